"""A reboot empties a tmpfs and /tmp. Bound directories return there, but files, sockets and the directories of disks do not."""
import json
import shutil
import tempfile

import pytest

from lib.namespaces import Machine
from lib.waiting import wait_for

pytestmark = pytest.mark.story

LOST = ("disk/data", "bare", "file", "pipe")


def mount_run(board):
    board.machine.run("mount", "-n", "-t", "tmpfs", "none", "/run")


def reboot(board):
    board.power_off()
    shutil.rmtree(f"{board.lab.temporary}/a")
    board.machine = Machine(board.name)
    mount_run(board)
    board.port = board.lab.lan.plug_in(board.machine, board.number)
    board.start_daemon()


def wait_directories(board):
    paths = ("/run/frames", "/run/read", f"{board.lab.temporary}/a/b")
    wait_for("the directories", lambda: board.machine.run("stat", "-c", "%u:%a", *paths, check=False).stdout.split() == [
        "1000:750", "0:755", "0:755"])
    assert board.machine.run("ls", "-d", *(f"/run/{name}" for name in LOST), check=False).stdout == ""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",))
    with tempfile.TemporaryDirectory(dir="/tmp") as lab.temporary:
        yield lab


def test_reboot_of_a_stopped_stack(lab):
    manager, board = lab["m1"], lab["w1"]
    manager.es("node", "update", "--availability", "pause", "m1")
    mount_run(board)
    lab.write("disk/data/marker", "")
    board.machine.run("sh", "-ec", "cd /run; install -d -o 1000 -m 750 frames; touch file; mkfifo pipe; "
                      f"for name in disk bare; do mkdir $name; mount -n --bind {lab.directory}/disk $name; done")
    binds = {"app": ["/run/frames:/a", "/var/run/read:/b:ro", f"{lab.temporary}/a/b:/c"],
             **{name[:4]: [f"/run/{name}:/a"] for name in LOST}}
    common = {"image": "busybox", "command": "sleep 1d", "init": True, "restart": "no"}
    services = {name: {**common, "volumes": volumes} for name, volumes in binds.items()}
    services["app"]["tmpfs"] = "/owned:uid=1000"
    manager.es("stack", "deploy", "-c", lab.write("project/c.yaml", json.dumps({"services": services})), "site")
    ties = str(manager.get("/edgeswarm/v1/overview?tasks=1")["Volumes"])
    assert "/run/disk/data" in ties and "/run/frames" not in ties
    manager.es("stack", "stop", "site")
    reboot(board)
    manager.es("stack", "start", "--detach", "site")
    manager.wait_running("site_app", 1)
    wait_for("the task without its pipe", lambda: "does not exist" in str(manager.tasks("site_pipe")))
    wait_directories(board)


def test_tmpfs_with_an_owner_is_empty_at_each_start(lab):
    lab["m1"].es("exec", "site_app", "touch", "/owned/pid")
    lab["m1"].es("service", "update", "--force", "--update-monitor", "100ms", "site_app")
    assert lab["m1"].es("exec", "site_app", "ls", "/owned") == ""


def test_reboot_without_a_leader(lab):
    lab["m1"].power_off()
    reboot(lab["w1"])
    wait_directories(lab["w1"])
    wait_for("the task", lambda: lab["w1"].get("/containers/json"))
    wait_directories(lab["w1"])  # The other tasks have had their turn by now.
