"""What tests/data/freeze_site.py shares with the test that starts from its archives. tests/data/README.md lists their files."""
import json
import os
import pathlib
import shutil
import subprocess

from .lan import SWITCH_ADDRESS
from .waiting import wait_for
from .webhooks import Webhooks

TAR = ("tar", "--sparse", "--xattrs", "--xattrs-include=*", "--numeric-owner")
CHANNEL_URL = f"http://{SWITCH_ADDRESS}:8000/shop-7.bundle"
BACKUP_DIRECTORY = "/mnt/edgeswarm-backups"
IMPORT_MIB = 60  # the memory that the job `import` takes
CONTEXTS = "laptop/.config/edgeswarm/contexts.json"
# It runs the last word, the remote command, against the board that an earlier word names.
SSH = """#!/bin/sh
for word; do
  case ${{word#*@}} in m1 | w1) board=${{word#*@}} ;; esac
done
EDGESWARM_HOST=unix://{lab}/$board/run/docker.sock PATH={lab}:$PATH exec sh -c "$word"
"""


def start_servers(lab):
    """Starts the receiver of alerts and the server of the channel. Returns the flags of the daemons."""
    lab.hooks = Webhooks(lab)
    os.mkdir(f"{lab.directory}/www")
    lab.lan.machine.start("busybox", "httpd", "-f", "-p", "8000", "-h", f"{lab.directory}/www", output=subprocess.DEVNULL)
    return "--config", f"{lab.directory}/edgeswarm.conf", *lab.hooks.daemon_flags


def mount_disk(board):
    """The schedule of backups names a directory, which must have the same path in each lab."""
    os.makedirs(f"{board.lab.directory}/disk/edgeswarm-backups", exist_ok=True)
    board.machine.run("mount", "--bind", f"{board.lab.directory}/disk", "/mnt")


def laptop(lab, *args):
    home = f"{lab.directory}/laptop"
    os.chmod(lab.write("bin/ssh", SSH.format(lab=lab.directory)), 0o755)
    environment = {"HOME": home, "PATH": f"{lab.directory}/bin:/usr/bin:/bin", "XDG_RUNTIME_DIR": lab.directory}
    result = subprocess.run([lab.binary, *args], cwd=home, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def freeze_access(lab, directory):
    """Writes what the owner keeps to reach the running site: a context that has met it, and its join tokens."""
    laptop(lab, "context", "create", "shop", "ssh://pi@w1", "ssh://pi@m1")
    laptop(lab, "context", "use", "shop")
    laptop(lab, "node", "ls")
    shutil.copyfile(f"{lab.directory}/{CONTEXTS}", f"{directory}/contexts.json")
    os.remove(f"{lab.directory}/{CONTEXTS}")
    tokens = {role: lab["m1"].es("join-token", "-q", role) for role in ("worker", "manager")}
    pathlib.Path(directory, "tokens.json").write_text(json.dumps(tokens, indent=2) + "\n")


def create_bundle(lab, sequence, *flags):
    """Returns the path of a bundle whose secret is secret-SEQUENCE."""
    lab.write("laptop/password", f"secret-{sequence}\n")
    laptop(lab, "bundle", "create", "-k", "signing", "--key-list", "keys.list", "--site", "shop-7.pub", "--sequence", str(sequence),
           "--alerts", "alerts", "--prune", "-s", "shop=shop.yaml", *flags, f"{sequence}.bundle")
    return f"{lab.directory}/laptop/{sequence}.bundle"


def publish(lab, path):
    """Replaces the file on the server, and has the manager check its channel."""
    subprocess.run(["cp", path, f"{lab.directory}/www/shop-7.bundle"], check=True)
    result = lab["m1"].on_board("bundle", "apply", "--config", f"{lab.directory}/edgeswarm.conf")
    assert result.returncode == 0, result.stdout + result.stderr


def wait_for_start(board, line):
    """Each start of shop_db adds a line to its volume, with the contents of its image, secret and config. Returns all lines."""
    def served():
        page = board.lab.lan.machine.run("curl", "-sm2", "--noproxy", "*", f"http://{board.ip}:8080/starts", check=False)
        lines = page.stdout.splitlines()
        assert lines[-1:] == [line], lines
        return lines
    return wait_for(f"the line {line!r}", served, 60, 0.2)


def repair_outcomes(manager):
    return [repair["Outcome"] for channel in json.loads(manager.es("site", "report"))["Channels"] for repair in channel.get("Repairs", ())]


def specifications(manager):
    """All that the owner has set, as the API shows it."""
    found = {kind: {one["ID"]: one["Spec"] for one in manager.get(f"/{kind}")} for kind in ("services", "nodes", "secrets", "configs")}
    found["networks"] = {one["Id"]: {key: one[key] for key in ("Name", "IPAM", "Labels")}
                         for one in manager.get("/networks") if one["Scope"] == "swarm"}
    return found | {"cluster": manager.get("/swarm")["Spec"]}
