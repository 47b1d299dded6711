"""One board of each ARM processor runs a task: limits, a lack of memory, a killed daemon.

The kernel's processes and files are the evidence, not what the daemon says about its tasks.
"""
import hashlib
import os
import tarfile

import pytest

from guests.virt import PRESETS, VirtGuest, busybox_of, image_for
from lib.archives import archive_of_layers, gzip_layer, member, tar_of
from lib.waiting import wait_for

pytestmark = pytest.mark.story

MIB = 1 << 20
APP_FILES = [os.urandom(300_000).hex().encode() for _ in range(8)]
TASK = "sleep 100000"
SERVICE = ("--name", "kept", "--restart-delay", "0s", "--stop-grace-period", "0s",
           "--reserve-memory", "16m", "--limit-memory", "32m", "--reserve-cpu", "0.1", "--limit-cpu", "0.5",
           "--limit-pids", "40", "busybox", *TASK.split())


def release(lab, preset, build):
    """The path of an image with 5 MB of files, of which each build changes one."""
    with tarfile.open(lab.image(arch=f"{PRESETS[preset][2]}={busybox_of(preset)}", compress="none")) as archive:
        busybox = archive.extractfile(max(archive, key=lambda one: one.size)).read()
    files = [member(f"app/{number}", data=data) for number, data in enumerate(APP_FILES + [b"%d" % build])]
    layers = [gzip_layer(busybox), gzip_layer(tar_of(files))]
    architecture = PRESETS[preset][2].partition("/")[0]
    return lab.write(f"app-{preset}-{build}.tar", archive_of_layers(layers, f"app:{build}", architecture=architecture))


@pytest.fixture(scope="module")
def board(lab, preset):
    releases = {f"app-{build}.tar": release(lab, preset, build) for build in (1, 2)}
    board = VirtGuest(lab, preset, preset, {"busybox.tar": image_for(lab, preset), **releases})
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
              "memory.low": 16 * MIB, "memory.min": 16 * MIB, "../memory.min": 16 * MIB, "cpu.weight": 133}
    script = f"cd {board.cgroup_of(pid)} && grep -H '' {' '.join(wanted)}"

    def has_settings():
        assert board.sh(script).splitlines() == [f"{name}:{value}" for name, value in wanted.items()]
        return True
    wait_for("the settings", has_settings, interval=0.5)
    assert "Seccomp:\t2" in board.sh(f"cat /proc/{pid}/status")


def test_cpu_shares(board):
    """Under cgroup v2, a reservation holds against several tasks without one, and a program of the host.

    The board has one processor, of which `kept` has reserved a tenth, and `busy` half.
    """
    spinners = {"busy": "md5sum /dev/zero", "plain": "sha1sum /dev/zero"}
    for name, flags in (("busy", ("--reserve-cpu", "0.5")), ("plain", ("--replicas", "2"))):
        board.es("service", "create", "-d", "--name", name, "--stop-grace-period", "0s", *flags,
                 "busybox", *spinners[name].split())
    (busy,) = board.wait_processes(spinners["busy"], 1)
    plain, _ = board.wait_processes(spinners["plain"], 2)
    assert board.sh(f"cat {board.cgroup_of(plain)}/cpu.weight") == "100"
    groups = (board.cgroup_of(busy), board.cgroup_of(plain), "/sys/fs/cgroup")
    usage = "grep -h ^usage_usec " + " ".join(f"{group}/cpu.stat" for group in groups)

    def fair_share():
        used = [int(word) for word in board.sh(f"({usage}; sha256sum /dev/zero & sleep 3; {usage}; kill $!)").split()[1::2]]
        reserved, unreserved, whole = (late - early for early, late in zip(used, used[3:]))
        assert reserved / whole >= 0.5 and unreserved / whole >= 0.03, (reserved, unreserved, whole)
        return reserved / whole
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


def test_packed_layers(board):
    """A task reads the files of a packed layer, which redirect into the pack of an image that has been removed."""
    for build in (1, 2):
        board.es("image", "load", "-i", f"/files/app-{build}.tar")
    board.es("image", "rm", "app:1")
    board.es("service", "create", "-d", "--name", "app", "--stop-grace-period", "0s", "app:2", "sleep", "200000")
    (pid,) = board.wait_processes("sleep 200000", 1)
    assert board.sh(f"cat /proc/{pid}/root/app/* | md5sum").split()[0] == hashlib.md5(b"".join(APP_FILES) + b"2").hexdigest()
    count = "cat /sys/block/loop*/loop/backing_file 2>/dev/null | grep -c /images/packs/ || true"
    assert board.sh(count) == "2"
    board.es("service", "rm", "app")
    wait_for("no loop devices", lambda: board.sh(count) == "0", 60, interval=0.5)
