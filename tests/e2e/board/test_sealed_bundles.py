"""A bundle for one site, with secrets, a login and alerts that are sealed to the site's key."""
import base64
import hashlib
import itertools
import json
import os
import pathlib
import subprocess
from unittest.mock import ANY

import pytest

from lib.backups import PASSPHRASE, STATE_ONLY, inspect, key_flags
from lib.lan import SWITCH_ADDRESS
from lib.registry import Registry
from lib.waiting import wait_for

STACK = """
services:
  web:
    image: ${IMAGE}
    command: [sh, -c, "grep -q hush /run/secrets/password && exec sleep 1d"]
    stop_grace_period: 0s
    environment: [TOKEN]
    secrets: [password]
secrets:
  password: {file: ./password}
"""
URL = f"http://{SWITCH_ADDRESS}:8000"
SEQUENCES = itertools.count(1)
pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = Registry(lab)
    manager = lab.form(("m1",), ("w1",), flags=lab.registry.daemon_flags, with_image=False)
    manager.es("node", "update", "--availability", "pause", "w1")
    lab.registry.log_in(manager.es)
    lab.key, lab.other_key = f"{lab.directory}/a.key", f"{lab.directory}/b.key"
    keys = "\n".join(laptop(lab, "key", key).stdout for key in (lab.key, lab.other_key))
    lab.config = lab.write("edgeswarm.conf", f"{keys}\nbundle-url = {URL}/a.bundle\n")
    variables = lab.write("shop-7.env", f"IMAGE={lab.registry.push(lab.image(), 'private:1')}\nTOKEN=hush-token\n")
    lab.stack = ("--with-registry-auth", "--env-file", variables, "-s", "shop=" + lab.write("compose.yaml", STACK))
    lab.file = pathlib.Path(lab.write("www/a.bundle", ""))
    lab.lan.machine.start("busybox", "httpd", "-f", "-p", "8000", "-h", str(lab.file.parent), output=subprocess.DEVNULL)
    lab.site = lab.write("shop-7.pub", manager.es("site", "key", "--name", "shop-7"))
    return lab


def laptop(lab, *args):
    return subprocess.run([lab.binary, "bundle", *map(str, args)], capture_output=True, text=True, check=False,
                          env={**os.environ, "DOCKER_CONFIG": lab["m1"].directory})


def create(lab, *args, site=None, password="hush-2"):
    lab.write("password", password)
    made = laptop(lab, "create", "-k", lab.key, "--sequence", next(SEQUENCES), "--site", site or lab.site, *args, lab.file)
    assert made.returncode == 0, made.stderr
    return str(lab.file)


def apply(board, *args, refusal=None):
    """Without a file, it checks the channel."""
    result = board.on_board("bundle", "apply", "--config", board.lab.config, *args)
    assert (result.returncode != 0, (refusal or "") in result.stderr) == (refusal is not None, True), result.stdout + result.stderr
    assert "hush-" not in result.stdout + result.stderr


def in_task(board, *command):
    (task,) = wait_for("a task", board.tasks_with_shims)
    return board.es("exec", task, *command)


def alerts(board):
    return board.es("alert", "ls", "--format", "{{.Name}}@{{.Site}}").split()


def sign_again(lab, key, **changes):
    first, manifest, _, parts = lab.file.read_bytes().split(b"\n", 3)
    signed = b"%s\n%s\n" % (first, json.dumps(json.loads(manifest) | changes).encode())
    public = subprocess.check_output(["openssl", "pkey", "-in", key, "-pubout", "-outform", "DER"])
    signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=signed)
    return lab.write("forged.bundle", b"%s%s %s\n%s" % (signed, base64.b64encode(public), base64.b64encode(signature), parts))


def test_nothing_secret_is_packed_without_a_key(lab):
    lab.write("password", "hush")
    for args, reason in ((lab.stack, "needs a sealed stack"), (lab.stack[1:], "--public-env"),
                         (("--public-env", *lab.stack[1:]), "cannot contain secrets"),
                         (("--alerts", lab.write("alerts", f"a --url {URL}")), "cannot contain alerts"),
                         (("--site", "none.pub"), "none.pub"), (("--site", lab.key), "not the public key of a site")):
        assert reason in laptop(lab, "create", "-k", lab.key, "--site", "shop-7", *args, lab.file).stderr
    for text, reason in (("\n# a\na --ulr b", "line 3"), ("a", "must be NAME --url"), (f"a --url {URL} --template {{{{", "template"),
                         (f"a --url {URL}\na --url {URL}", "an earlier alert"), (f"a --url {URL} --heartbeat 1s", "from 5s")):
        assert reason in laptop(lab, "create", "-k", lab.key, "--site", lab.site, "--alerts", lab.write("alerts", text), lab.file).stderr
    assert lab.file.read_bytes() == b""


def test_secret_login_and_alert_arrive(lab):
    manager = lab["m1"]
    manager.es("alert", "add", "by-hand", "--url", URL)
    create(lab, *lab.stack, "--alerts", lab.write("alerts", f"team --url {URL}/hush-url\n"), password="hush-1")
    assert not [text for text in (b"hush", base64.b64encode(b"hush-1"), b"private", b"Logins") if text in lab.file.read_bytes()]
    apply(manager)
    assert in_task(manager, "sh", "-c", "echo $TOKEN $(cat /run/secrets/password)") == "hush-token hush-1"
    assert alerts(manager) == ["by-hand@shop-7", "team@shop-7"]
    assert "hush-" not in manager.log_tail(1000) and not manager.files_with("hush-")


def test_only_a_changed_secret_is_a_release(lab):
    manager = lab["m1"]
    before = manager.tasks_with_shims()
    apply(manager, create(lab, *lab.stack, password="hush-1"))
    assert manager.tasks_with_shims() == before and len(alerts(manager)) == 2
    apply(manager, create(lab, *lab.stack, password="wrong"), refusal="shop_web")
    assert in_task(manager, "cat", "/run/secrets/password") == "hush-1"
    apply(manager, create(lab, *lab.stack))
    assert in_task(manager, "cat", "/run/secrets/password") == "hush-2"


def test_a_large_directory_is_sealed(lab):
    """The second bundle has a damaged copy of the directory, which the site must not fetch, because it is unchanged."""
    manager = lab["m1"]
    noise = os.urandom(2 << 20)
    lab.write("large/plan.png", noise)
    lab.write("large/secrets.yaml", "hush-large")
    stack = (*lab.stack[:-1], "shop=" + lab.write("large.yaml", STACK.replace("environment: [TOKEN]", "volumes: [./large:/app:ro]")))
    create(lab, *stack)
    content = lab.file.read_bytes()
    parts = json.loads(content.split(b"\n")[1])["Parts"]
    assert [part.get("Kind") for part in parts] == ["files", "stack"]
    assert not [text for text in (b"hush", b"secrets.yaml", b"large", noise[:32], noise[-32:]) if text in content]
    apply(manager)
    assert in_task(manager, "sh", "-c", "cat /app/secrets.yaml; md5sum </app/plan.png") == f"hush-large{hashlib.md5(noise).hexdigest()}  -"
    create(lab, *stack, password="hush-3")
    content = lab.file.read_bytes()
    lab.file.write_bytes(content[:1 << 20] + bytes(64) + content[(1 << 20) + 64:])
    apply(manager)
    assert in_task(manager, "cat", "/run/secrets/password", "/app/secrets.yaml") == "hush-3hush-large"


def test_the_schedule_of_backups_arrives(lab):
    """The first backup is made at once. A bundle with the same schedule, or with none, starts no other."""
    manager, disk = lab["m1"], pathlib.Path(lab.write("disk/note", "")).parent
    flags = ("--backup", f"0 3 1 1 * --node m1 --dir {disk} --allow-system-disk " + " ".join(key_flags(lab)))
    assert "needs a sealed bundle" in laptop(lab, "create", "-k", lab.key, *flags, f"{lab.directory}/open.bundle").stderr
    apply(manager, create(lab, *flags))
    assert not [text for text in (PASSPHRASE.encode(), base64.b64encode(PASSPHRASE.encode())) if text in lab.file.read_bytes()]
    wait_for("the backup", lambda: "BackupAge" in json.loads(manager.es("site", "report")), 60)
    (backup,) = disk.glob("*.backup")
    assert inspect(lab, str(backup))
    before = manager.get("/edgeswarm/v1/backup/schedule") | {"AgeSeconds": ANY}
    for more in (flags, ("--window", "any")):
        apply(manager, create(lab, *more))
        assert manager.get("/edgeswarm/v1/backup/schedule") == before
    apply(manager, create(lab, "--backup", "none"))
    assert manager.request("GET", "/edgeswarm/v1/backup/schedule")[0] == 404 and backup.exists()


def test_another_site_refuses(lab):
    reason = "is for the site shop-8, but this is shop-7"
    path = create(lab, "-i", lab.image(), site="shop-8")
    apply(lab["m1"], refusal=reason)
    apply(lab["m1"], path, refusal=reason)
    apply(lab["w1"], path, refusal="does not know its own")
    path = create(lab, "-p", lab.binary, site="shop-8")
    lab["m1"].expect_refusal(reason, "upgrade", path)
    apply(lab["m1"], "--local", path, refusal=reason)


def test_a_sealed_part_opens_in_no_other_bundle(lab):
    create(lab, *lab.stack)
    for key, changes in ((lab.other_key, {}), (lab.key, {"Name": "other"}), (lab.key, {"Sequence": next(SEQUENCES)})):
        apply(lab["m1"], sign_again(lab, key, **changes), refusal="sealed for another bundle or signer")
    assert lab["w1"].request("POST", "/edgeswarm/v1/site/open")[0] == 503


def test_the_old_key_works_until_the_new_one_is_used(lab):
    manager, old = lab["m1"], lab.site
    lab.site = lab.write("new.pub", manager.es("site", "key", "--rotate"))
    apply(manager, create(lab, *lab.stack, site=old))
    create(lab, "--alerts", lab.write("alerts", ""))
    apply(manager)
    assert alerts(manager) == ["by-hand@shop-7"]
    apply(manager, create(lab, *lab.stack, site=old), refusal="a key that this site does not have")


def test_a_restore_brings_the_key_back(lab):
    backup, new = f"{lab.directory}/state.backup", lab["w1"]
    lab["m1"].es("backup", "create", *STATE_ONLY, *key_flags(lab), backup)
    new.es("leave")
    lab["m1"].power_off()
    new.es("restore", "--wait", "0s", *key_flags(lab), backup, timeout=180)
    assert new.es("site", "key") == pathlib.Path(lab.site).read_text()
    apply(new, create(lab, "--alerts", lab.write("alerts", f"later --url {URL}")))
    assert alerts(new) == ["by-hand@shop-7", "later@shop-7"]
