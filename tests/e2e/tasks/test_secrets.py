"""Tasks read secrets and configs, which no disk has in plaintext. m1 has crun, and w1 has runc."""
import base64
import hashlib
import os
import shutil
import subprocess
import time

import pytest

from lib.outside import Outside
from lib.programs import SLEEPER, shell
from lib.tasks import output_of
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

PASSWORD = "pw-" + os.urandom(12).hex()
SECRET_SERVER = shell("trap exit TERM; nc -ll -p 80 -e cat /run/secrets/password & sleep 1d & wait")


@pytest.fixture(scope="module")
def lab(lab):
    lab.board("m1")
    lab.board("w1", "--runtime", shutil.which("runc"))
    lab.form(managers=("m1",), workers=("w1", "w2"))
    lab.outside = Outside(lab)
    lab["m1"].docker("secret", "create", "-l", "tier=db", "password", "-", input=PASSWORD)
    lab["m1"].es("config", "create", "site", "-", input="listen 80\n")
    return lab


def on(node):
    return ("--constraint", f"node.hostname=={node}")


def test_targets(lab):
    """A task sees them read-only, at their targets, with their owners and modes."""
    for client, node in ((lab["m1"].docker, "m1"), (lab["m1"].es, "w1")):
        lines = output_of(
            client, *on(node), "--read-only", "--secret", "password", "--config", "site",
            "--secret", "source=password,target=/etc/app/key,uid=12,gid=34,mode=0640",
            *shell("for f in /run/secrets/password /etc/app/key /site; do "
                   "echo $(stat -c '%u:%g %a' $f) $(cat $f); echo >$f || chmod 0 $f || continue; exit 1; done; "
                   "grep -cE 'password (tmpfs .*noswap|ramfs)' /proc/mounts"))
        assert lines == [f"0:0 444 {PASSWORD}", f"12:34 640 {PASSWORD}", "0:0 444 listen 80", "1"]


def test_largest(lab):
    """The largest files arrive unchanged."""
    sums = []
    for kind, size in (("secret", 500 * 1024), ("config", 1000 * 1024)):
        path, data = os.path.join(lab.directory, kind), os.urandom(size)
        with open(path, "wb") as file:
            file.write(data)
        output = lab["m1"].call(kind, "create", "large", path).stderr
        assert f"less than {size} bytes" in output
        os.truncate(path, size - 1)
        lab["m1"].es(kind, "create", "large", path)
        sums.append(hashlib.md5(data[:-1]).hexdigest())
    lines = output_of(lab["m1"].es, *on("w1"), "--secret", "large", "--config", "large",
                      "busybox", "md5sum", "/run/secrets/large", "/large")
    assert [line.split()[0] for line in lines] == sums, lines


def test_templates(lab):
    """A template reads its task, labels, variables and other files."""
    manager = lab["m1"]
    manager.docker("config", "create", "--template-driver", "golang", "filled", "-",
                   input='{{.Node.Hostname}} {{.Service.Labels.rack}} {{env "A"}} {{secret "key"}} {{config "site"}}')
    args = (*on("w1"), "-l", "rack=7", "-e", "A=b", "--config", "site", "--config", "filled",
            "busybox", "cat", "/filled")
    lines = output_of(manager.docker, "--secret", "src=password,target=key", *args)
    assert lines == [f"w1 7 b {PASSWORD} listen 80"]
    lines = output_of(manager.docker, *args)
    assert "that the service does not mount" in lines[0], lines


def test_secret_confined(lab):
    """A secret is only on the nodes that need it, never in plaintext on a disk, and gone with its task."""
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "db", *on("w1"), "--secret", "password", *SLEEPER)
    manager.wait_running("db", 1)
    assert lab["w1"].has_in_memory(PASSWORD) and not lab["w2"].has_in_memory(PASSWORD), "expected it only on w1"
    forms = (PASSWORD, base64.b64encode(PASSWORD.encode()).decode())
    # From outside of the boards, only their disks are visible.
    found = subprocess.run(["grep", "-rlF", "\n".join(forms), *(one.directory for one in lab.boards.values())],
                           capture_output=True, text=True, check=False).stdout
    assert found == ""
    shown = str([manager.get(path) for path in ("/secrets", "/secrets/password", "/configs", "/tasks")])
    assert not any(form in shown for form in forms), "expected no secret in the API"
    as_config = manager.request("GET", "/configs/" + manager.get("/secrets/password")["ID"])
    assert as_config[0] == 404, as_config
    manager.es("node", "update", "--availability", "drain", "w1")
    wait_for("the end of its file system", lambda: not any("/files" in one for one in lab["w1"].mounts()))


def test_list_and_update(lab):
    """Both clients list and show them, and only labels can change."""
    manager = lab["m1"]
    for client in (manager.docker, manager.es):
        names = client("secret", "ls", "-f", "label=tier", "--format", "{{.Name}}")
        assert names == "password"
        assert "bGlzdGVuIDgwCg==" in client("config", "inspect", "site"), "expected the content"
    secret = manager.get("/secrets/password")
    path = f"/secrets/password/update?version={secret['Version']['Index']}"
    for change, status in (({"Data": "eA=="}, 400), ({"Name": "other"}, 400), ({}, 200),
                           ({"Labels": {"a": "b"}}, 200), ({}, 500)):
        response = manager.request("POST", path, {**secret["Spec"], **change})
        assert response[0] == status, (f"{status} for {change}", response)
    events = manager.docker("events", "--since", "1", "--until", str(time.time()), "-f", "secret=password",
                            "--format", "{{.Action}}").split()
    assert events == ["create", "update"]


def test_refusals(lab):
    """Bad names, references and templates are refused."""
    create = "service create -d {} busybox".format
    for line, content, reason in (
            ("secret create PASSWORD -", "x", "secret password already exists"),
            ("secret create a/b -", "x", "invalid name"),
            (f"config create {'n' * 65} -", "x", "invalid name"),
            ("secret create empty -", "", "larger than 0"),
            ("secret create --template-driver golang t -", "{{hush", "the template of the secret is wrong; check"),
            ("config create --template-driver golang t -", "{{.Bogus}}", "unknown placeholder {{.Bogus}}"),
            ("config create --template-driver jinja t -", "x", 'must be "golang"'),
            (create("--secret site"), "", "secret not found: site"),
            (create("--secret src=password,target=../x"), "", 'without ".."'),
            (create("--secret src=password,uid=www"), "", "must be numbers"),
            (create("--secret src=password,mode=4755"), "", "between 0 and 0777"),
            (create("--secret src=password,target=/site --config site"), "", "conflicting target")):
        output = lab["m1"].call(*line.split(), input=content).stderr
        assert reason in output


def test_in_use_by_old_tasks(lab):
    """A config stays while a task that has not been updated yet needs it."""
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "slow", "--replicas", "2", "--config", "site", *SLEEPER)
    manager.wait_running("slow", 2)
    manager.es("service", "update", "-d", "--update-delay", "1h", "--config-rm", "site", "slow")
    output = manager.call("config", "rm", "site").stderr
    assert "in use by the following service: slow" in output


def test_rotation(lab):
    """An update rotates a secret, and its task has it after a power cut without the manager."""
    manager = lab["m1"]

    def wait_for_response(text):
        wait_for(text, lambda: lab.outside.fetch(lab["w1"].ip, 8080) == text)
    manager.es("service", "create", "-d", "--name", "db", *on("w1"), "-p", "8080:80", "--secret", "password",
               "--update-monitor", "1ms", *SECRET_SERVER)  # so that each version is a target for a rollback
    wait_for_response(PASSWORD)
    output = manager.docker("secret", "rm", "password", check=False).stderr
    assert "secret 'password' is in use by the following service: db" in output
    old = "password"
    for client, new in ((manager.docker, "second"), (manager.es, "third")):
        client("secret", "create", new, "-", input=new)
        client("service", "update", "-d", "--secret-rm", old, "--secret-add", f"src={new},target=password", "db")
        wait_for_response(new)
        client("secret", "rm", old)
        old = new
    output = manager.call("service", "rollback", "-d", "db").stderr
    assert "secret not found: second" in output
    output_of(manager.es, *on("w1"), "busybox", "true")  # its end is reported when everything is on disk
    for name in ("m1", "w1"):
        lab[name].power_off()
    lab["w1"].power_on()
    wait_for_response("third")
