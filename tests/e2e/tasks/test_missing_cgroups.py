"""Hosts without some or all cgroups: `info` says so once, and commands that need them say what is
missing."""
import shutil

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

NO_CGROUPS = "its daemon sees no cgroup file system"


def restart_without(board, mount):
    """Acts like other boot options, or like `ip netns exec`."""
    board.stop_daemon()
    board.machine.run("umount", "-R", mount)
    board.start_daemon()


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.board("m1")
    board.es("init")
    lab.load_everywhere(lab.image())
    return lab


def test_warnings(lab):
    """`info` shows no warning without a problem."""
    info = lab["m1"].get("/info")
    assert not any("using OCI runtime" in warning for warning in info["Warnings"]), \
        ("no log line among the warnings", info["Warnings"])
    assert "using OCI runtime" in lab["m1"].log_tail(1000)


def test_runtime(lab):
    """`info` names the runtime in use."""
    for name in ("crun", "runc"):
        path = shutil.which(name)
        if path is None:
            pytest.skip(f"no {name} here")
        lab["m1"].stop_daemon()
        lab["m1"].start_daemon(flags=["--runtime", path])
        output = lab["m1"].get("/info")["DefaultRuntime"]
        assert output == name


def test_no_memory_controller(lab):
    """Without the memory controller, a limit gives a warning and a reservation waits with that reason."""
    manager = lab["m1"]
    memory = "/sys/fs/cgroup/memory"
    if manager.machine.run("mountpoint", "-q", memory, check=False).returncode != 0:
        pytest.skip("the memory controller has no mount of its own here")
    restart_without(manager, memory)
    create = ("service", "create", "--detach", "--name")

    def is_warned():  # true once the leader knows the node's description
        output = manager.call(*create, "limited", "--limit-memory", "16m", *SLEEPER).stderr
        if "memory limits are not enforced on 1 node (m1): its memory controller is off\n" in output:
            return True
        manager.es("service", "rm", "limited")
        return False

    wait_for("a warning", is_warned)
    manager.wait_running("limited", 1)
    reserving = manager.call(*create, "reserving", "--reserve-memory", "16m", *SLEEPER)
    assert "memory cannot be reserved on 1 node (m1): its memory controller is off\n" in reserving.stderr
    reason = wait_for("a reason", lambda: next((task["Status"].get("Err") for task in manager.tasks("reserving")), None))
    assert reason == "no suitable node (memory controller off on 1 node)"
    manager.es("service", "rm", "limited", "reserving")


def test_no_cgroups(lab):
    """Without any cgroup file system the node says so once, and refuses tasks with that reason."""
    manager = lab["m1"]
    restart_without(manager, "/sys/fs/cgroup")
    warnings = [warning for warning in manager.get("/info")["Warnings"] if "cgroup" in warning]
    assert len(warnings) == 1 and NO_CGROUPS in warnings[0]
    manager.es("service", "create", "--detach", "--name", "web", "--restart-condition", "none", *SLEEPER)
    reason = wait_for("a reason", lambda: next((task["Status"].get("Err") for task in manager.tasks("web")), None))
    assert NO_CGROUPS in reason
