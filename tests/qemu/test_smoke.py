"""One board of each ARM processor runs a task: limits, a lack of memory, a killed daemon.

The kernel's processes and files are the evidence, not what the daemon says about its tasks.
"""
import os

import pytest

from guests.virt import VirtGuest, image_for
from lib.waiting import wait_for

pytestmark = pytest.mark.story

MIB = 1 << 20
TASK = "sleep 100000"
SERVICE = ("--name", "kept", "--restart-delay", "0s", "--stop-grace-period", "0s",
           "--reserve-memory", "16m", "--limit-memory", "32m", "--reserve-cpu", "0.1", "--limit-cpu", "0.5",
           "--limit-pids", "40", "busybox", *TASK.split())


@pytest.fixture(scope="module")
def board(lab, preset):
    board = VirtGuest(lab, preset, preset, {"busybox.tar": image_for(lab, preset)})
    yield board.power_on()
    board.power_off()


def test_init(board):
    """init creates a cluster, and the idle manager has at most 5 MiB. It is idle when it has unmapped the code of its start."""
    board.es("init")
    print(f"{board.pss_mib():.1f} MiB after init")
    wait_for("an idle manager with at most 5 MiB", lambda: board.pss_mib() <= 5, 60)
    print(f"{board.pss_mib():.1f} MiB when idle")


def test_limits(board):
    """A task of a loaded image has its limits and reservations in its cgroup."""
    board.es("image", "load", "-i", "/files/busybox.tar")
    board.es("service", "create", "-d", *SERVICE)
    (pid,) = board.wait_processes(TASK, 1)
    wanted = {"memory.max": 32 * MIB, "cpu.max": "50000 100000", "pids.max": 40,
              "memory.low": 16 * MIB, "memory.min": 16 * MIB, "../memory.min": 16 * MIB, "cpu.weight": 10}
    script = f"cd {board.cgroup_of(pid)} && grep -H '' {' '.join(wanted)}"

    def has_settings():
        assert board.sh(script).splitlines() == [f"{name}:{value}" for name, value in wanted.items()]
        return True
    wait_for("the settings", has_settings, interval=0.5)
    assert "Seccomp:\t2" in board.sh(f"cat /proc/{pid}/status")


def test_cpu_shares(board):
    """Under cgroup v2, a reservation holds against several tasks without one, and they get the rest.

    The board has one processor, of which `kept` has reserved a tenth, and `busy` half.
    """
    spinners = {"busy": "md5sum /dev/zero", "plain": "sha1sum /dev/zero"}
    for name, flags in (("busy", ("--reserve-cpu", "0.5")), ("plain", ("--replicas", "2"))):
        board.es("service", "create", "-d", "--name", name, "--stop-grace-period", "0s", *flags,
                 "busybox", *spinners[name].split())
    (busy,) = board.wait_processes(spinners["busy"], 1)
    plain, _ = board.wait_processes(spinners["plain"], 2)
    assert board.sh(f"cat {board.cgroup_of(plain)}/cpu.weight") == "100"
    usage = f"grep -h ^usage_usec {board.cgroup_of(busy)}/cpu.stat {board.cgroup_of(plain)}/../cpu.stat"

    def fair_share():
        used = [int(word) for word in board.sh(f"{usage}; sleep 3; {usage}").split()[1::2]]
        reserved, others = used[2] - used[0], used[3] - used[1]
        assert 0.5 <= reserved / (reserved + others) <= 0.62, (reserved, others)
        return reserved / (reserved + others)
    print(f"the reserved task got {wait_for('the shares', fair_share, 30):.0%}")
    board.es("service", "rm", *spinners)
    wait_for("the end of both", lambda: not any(map(board.processes, spinners.values())), interval=0.5)


def test_out_of_memory(board):
    """The kernel kills a task that exceeds its memory, and the task's status says so."""
    board.es("service", "create", "-d", "--name", "greedy", "--restart-condition", "none", "--limit-memory", "16m",
             "busybox", "sh", "-c", "x=x; while :; do x=$x$x; done")
    wait_for("the reason", lambda: "out of memory" in board.es("service", "ps", "--no-trunc", "greedy"), 60, interval=0.5)
    assert "Memory cgroup out of memory: Killed process" in board.sh("dmesg | grep 'out of memory'")
    board.es("service", "rm", "greedy")


def test_adoption(board):
    """A daemon that was killed adopts its task."""
    (pid,) = board.wait_processes(TASK, 1)
    board.kill_daemon()
    board.start_daemon()
    # Only a daemon that has adopted the task can run a program in it, and notices its end.
    task = os.path.basename(board.cgroup_of(pid))
    namespace = wait_for("exec", lambda: board.es("exec", task, "readlink", "/proc/self/ns/pid"), interval=0.5)
    assert namespace == board.sh(f"readlink /proc/{pid}/ns/pid")
    assert board.processes(TASK) == [pid]
    board.sh(f"kill -9 {pid}")
    wait_for("a new process", lambda: set(board.processes(TASK)) - {pid}, 60, interval=0.5)
