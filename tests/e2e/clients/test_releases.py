"""The commands around a release, with real daemons. The leader's rules are in tests/scenario/cluster/releases."""
import json
import signal
import subprocess

import pytest

from lib.status import problems, wait_problem
from lib.waiting import TIMEOUT_SCALE, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(workers=("w1",))
    return lab


def service(script="sleep 1d", version="1", on="w1", **keys):
    return {"image": "busybox", "command": ["sh", "-c", script], "stop_grace_period": "0s", "environment": {"V": version},
            "deploy": {"update_config": {"monitor": "1s"}, "placement": {"constraints": [f"node.hostname=={on}"]}}, **keys}


def deploy_args(lab, name, services, **sections):
    project = {"name": name, "services": services, "volumes": {"data": {}}, **sections}
    return "stack", "deploy", "-c", lab.write(f"{name}/compose.yaml", json.dumps(project))


def start_client(board, *args, until):
    """Returns the running client when it has printed a line with this text."""
    client = subprocess.Popen([board.lab.binary, "-H", f"unix://{board.socket_path}", *args], text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert any(until in line for line in client.stdout)
    return client


def expect_end(client, status, text=""):
    said = client.communicate(timeout=120 * TIMEOUT_SCALE)[0]
    assert client.returncode == status and text in said, said


def held_release(lab, board, name):
    """Deploys version 1, and returns a client whose version 2 waits in its step until finish_step()."""
    def args(version, script):
        waits = {"step": {"condition": "service_completed_successfully"}}
        return deploy_args(lab, name, {"step": service(script, version), "app": service(version=version, depends_on=waits)})
    board.es(*args("1", "true"))
    return start_client(board, *args("2", "until [ -e /go ]; do sleep 0.1; done; sleep 1"), until=": updating")


def finish_step(board, name):
    wait_for("the step", lambda: board.call("exec", f"{name}_step", "touch", "/go").returncode == 0, 60)


def version_of(board, name):
    return board.es("exec", name, "sh", "-c", "echo $V")


def test_ctrl_c(lab):
    client = held_release(lab, lab["m1"], "c")
    client.send_signal(signal.SIGINT)
    expect_end(client, 130, "the release goes on")
    assert version_of(lab["m2"], "c_app") == "1"
    finish_step(lab["m2"], "c")
    wait_for("the new version", lambda: version_of(lab["m2"], "c_app") == "2", 30)


def test_newer_release(lab):
    client = held_release(lab, lab["m1"], "n")
    lab["m2"].es(*deploy_args(lab, "n", {"app": service(version="3")}), "--prune")
    expect_end(client, 1, "release 3 has replaced it")
    assert version_of(lab["m1"], "n_app") == "3"


def test_leader_dies(lab):
    leader = lab.leader()
    other = next(lab[name] for name in ("m1", "m2") if lab[name] is not leader)
    client = held_release(lab, other, "l")
    leader.power_off()
    finish_step(other, "l")
    expect_end(client, 0)
    assert version_of(other, "l_app") == "2"
    leader.power_on()
    lab.wait_ready(list(lab.boards), 3)


def test_other_target_port(lab):
    """The published port leads to the old task until the new one is healthy."""
    def args(port, wait):
        return deploy_args(lab, "p", {"web": service(
            f"{wait}; echo {port} >/index.html; httpd -f -p {port}", ports=[f"8080:{port}"],
            deploy=service()["deploy"] | {"update_config": {"monitor": "1s", "order": "start-first"}},
            healthcheck={"test": f"wget -qO- 127.0.0.1:{port}", "interval": "1s"})})

    def page():
        return lab.lan.machine.run("busybox", "wget", "-qO-", f"{lab['m1'].ip}:8080", check=False).stdout.strip()
    lab["m1"].es(*args(80, "true"))
    client = start_client(lab["m1"], *args(81, "until [ -e /go ]; do sleep 0.1; done"), until="health check")
    assert page() == "80"
    (new,) = [task for task in lab["m1"].tasks("p_web") if "/go" in str(task["Spec"])]
    lab["w1"].es("exec", new["ID"], "touch", "/go")
    expect_end(client, 0)
    assert page() == "81"


def test_variables_and_dry_run(lab):
    board = lab["m1"]
    args = deploy_args(lab, "e", {"app": service(version="$WORD")})
    board.es(*args, "--env-file", lab.write("site.env", "WORD=first"))
    assert version_of(board, "e_app") == "first"
    args = deploy_args(lab, "e", {"app": service(version="$WORD"), "built": {"build": "."}})
    said = board.es(*args, "--dry-run", "--env-file", lab.write("site.env", "WORD=second"))
    assert " V" in said and "e_built" in said and "first" not in said and "second" not in said, said
    assert len(board.get("/services")) == 1


def test_configs_that_exceed_one_request(lab):
    configs = {name: {"file": lab.write(f"f/{name}", name * 450_000)} for name in "abcdef"}
    args = deploy_args(lab, "f", {name: service(configs=[name]) for name in configs}, configs=configs)
    lab["m2"].es(*args, timeout=120)
    assert lab["m2"].es("exec", "f_f", "wc", "-c", "/f") == "450000 /f"
    assert lab["m2"].es(*args, "--dry-run").splitlines()[-1] == "Nothing would change."


def test_stop_and_start(lab):
    board = lab["m1"]
    board.es(*deploy_args(lab, "s", {"db": service("echo start >>/data/log; sleep 1d", volumes=["data:/data"])}))
    board.es("stack", "stop", "s")
    wait_for("no process", lambda: not lab["w1"].shims())
    assert not problems(board)
    assert board.es("stack", "run", "s_db", "cat", "/data/log") == "start"
    board.es("stack", "start", "s")
    wait_for("the second start", lambda: board.es("exec", "s_db", "cat", "/data/log").split() == ["start", "start"])
    assert len(board.json_lines("stack", "history", "s")) == 1


def test_run_where_the_service_cannot_start(lab):
    board = lab["m2"]
    broken = service("echo kept >/data/file; exit 1", volumes=["data:/data"], secrets=["key"])
    board.es(*deploy_args(lab, "r", {"db": broken}, secrets={"key": {"file": lab.write("key", "hush\n")}}), "-d")
    wait_for("a crash", lambda: any(task["Status"]["State"] == "failed" for task in board.tasks("r_db")))
    result = board.call("stack", "run", "-i", "db", "sh", "-c", "cat /data/file /run/secrets/key -; exit 7", input="typed")
    assert (result.returncode, result.stdout.split()) == (7, ["kept", "hush", "typed"]), result
    assert board.call("stack", "run", "r_db").returncode == 1
    assert board.call("stack", "run", "r_db", "no-such-program").returncode in (126, 127)
    assert len(board.get("/services")) == 1


@pytest.mark.parametrize("victim", ["client", "manager"])
def test_run_leaves_nothing(lab, victim):
    lab["m1"].es(*deploy_args(lab, "k", {"app": service()}))
    client = start_client(lab["m2"], "stack", "run", "k_app", "sh", "-c", "echo started; sleep 1d", until="started")
    assert len(lab["w1"].shims()) == 2
    (client.kill if victim == "client" else lab["m2"].stop_daemon)()
    client.communicate(timeout=60 * TIMEOUT_SCALE)
    assert client.returncode != 0
    wait_for("the end of the container", lambda: len(lab["w1"].shims()) == 1 and len(lab["m1"].get("/services")) == 1, 90, 0.5)
    if victim == "manager":
        lab["m2"].start_daemon()
        lab.wait_ready(list(lab.boards), 3)


def test_release_waits_for_a_dead_board(lab):
    board = lab["m1"]
    board.es(*deploy_args(lab, "w", {"sensor": service(), "web": service(on="m1")}))
    lab["w1"].power_off()
    wait_problem(board, "node-down", "w1")
    board.expect_refusal("has succeeded, but not all services run: w_sensor",
                         *deploy_args(lab, "w", {"sensor": service(), "web": service(version="2", on="m1")}))
    board.expect_refusal("the release goes on",
                         *deploy_args(lab, "w", {"sensor": service(version="2"), "web": service(version="2", on="m1")}), timeout=120)
    assert "w_sensor" in wait_problem(board, "release-waiting", "w")["Cause"]
    lab["w1"].power_on()
    wait_for("the new version", lambda: version_of(board, "w_sensor") == "2" and not problems(board), 60, 0.5)
