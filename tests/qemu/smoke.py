#!/usr/bin/env python3
"""One board of each ARM processor: limits, a killed daemon, power cuts, and a clock in 1970.

The kernel's processes and files are the evidence, not what the daemon says about its tasks.
"""
import functools
import os
import shlex

from guests.power_loss import PowerLoss
from guests.virt import DATA_DIR, PRESETS, VirtGuest, busybox_of, image_for
from lib.lab import ROOT
from lib.suite import Suite
from lib.waiting import expect, expect_equal, expect_in, wait_for

MIB = 1 << 20
TASK = "sleep 100000"
SERVICE = ("--name", "kept", "--restart-delay", "0s", "--stop-grace-period", "0s",
           "--reserve-memory", "16m", "--limit-memory", "32m", "--reserve-cpu", "0.1", "--limit-cpu", "0.5",
           "--limit-pids", "40", "busybox", *TASK.split())

suite = Suite()
steps = []


def step(name):
    """Adds a test for each processor. It gets the board as the steps before it have left it."""
    return lambda function: steps.append((name, function))


def unit_tests():
    with open(os.path.join(ROOT, "tests/qemu/units.list")) as file:
        return [words for line in file if (words := shlex.split(line, comments=True))]


@functools.cache
def board_for(lab, preset):
    for board in lab.boards.values():
        board.power_off()
    (other,) = set(PRESETS) - {preset}  # its busybox makes a layer that no other image has
    files = {"busybox.tar": image_for(lab, preset),
             "other.tar": lab.image("other", f"{PRESETS[preset][2]}={busybox_of(other)}", compress="none")}
    for program, *_ in unit_tests():
        folder = f"tests/unit/{program.removeprefix('unit_')}"  # it may have files that the test reads
        files |= {program: f"{ROOT}/build/{preset}/tests/{program}", folder: f"{ROOT}/{folder}"}
    board = VirtGuest(lab, preset, preset, {name: path for name, path in files.items() if os.path.exists(path)})
    board.power_loss = PowerLoss(board)
    return board.power_on()


@step("init creates a cluster, and the idle manager has at most 8 MiB")
def init(board):
    board.es("init")
    pss_mib = board.pss_mib()
    expect(pss_mib <= 8, "at most 8 MiB", pss_mib)
    return f"{pss_mib:.1f} MiB"


@step("a task of a loaded image has its limits and reservations in its cgroup")
def limits(board):
    board.es("image", "load", "-i", "/files/busybox.tar")
    board.es("service", "create", "-d", *SERVICE)
    (pid,) = board.wait_processes(TASK, 1)
    wanted = {"memory.max": 32 * MIB, "cpu.max": "50000 100000", "pids.max": 40,
              "memory.low": 16 * MIB, "memory.min": 16 * MIB, "../memory.min": 16 * MIB, "cpu.weight": 10}
    script = f"cd {board.cgroup_of(pid)} && grep -H '' {' '.join(wanted)}"
    wait_for("the settings", lambda: expect_equal(
        board.sh(script).splitlines(), [f"{name}:{value}" for name, value in wanted.items()]) or True, pause=0.5)
    expect_in("Seccomp:\t2", board.sh(f"cat /proc/{pid}/status"))


@step("the kernel kills a task that exceeds its memory, and the task's status says so")
def out_of_memory(board):
    board.es("service", "create", "-d", "--name", "greedy", "--restart-condition", "none", "--limit-memory", "16m",
             "busybox", "sh", "-c", "x=x; while :; do x=$x$x; done")
    wait_for("the reason", lambda: "out of memory" in board.es("service", "ps", "--no-trunc", "greedy"), 60, pause=0.5)
    expect_in("Memory cgroup out of memory: Killed process", board.sh("dmesg | grep 'out of memory'"))
    board.es("service", "rm", "greedy")


@step("a daemon that was killed adopts its task")
def adoption(board):
    (pid,) = board.wait_processes(TASK, 1)
    board.kill_daemon()
    board.start_daemon()
    # Only a daemon that has adopted the task can run a program in it, and notices its end.
    task = os.path.basename(board.cgroup_of(pid))
    inside = wait_for("exec", lambda: board.es("exec", task, "readlink", "/proc/self/ns/pid"), pause=0.5)
    expect_equal(inside, board.sh(f"readlink /proc/{pid}/ns/pid"))
    expect_equal(board.processes(TASK), [pid])
    board.sh(f"kill -9 {pid}")
    wait_for("a new process", lambda: set(board.processes(TASK)) - {pid}, 60, pause=0.5)


@step("the unit tests pass under this kernel")
def units(board):
    passed = 0
    for program, *arguments in unit_tests():
        output = board.sh(f"cd /files && {shlex.join(['./' + program, '--no-colors', *arguments])}", 300)
        expect("SKIP" not in output, f"no skipped case in {program}", output)
        passed += int(output.split("test cases:")[1].split("|")[1].split()[0])
    return f"{passed} cases"


def lost_writes(board, acknowledged):
    names = wait_for("the services", lambda: board.es("service", "ls", "--format", "{{.Name}}").split(), 60, pause=0.5)
    return sorted(acknowledged - set(names))


def expect_whole(board):
    """The task runs again, an image that was being loaded is complete or absent, and writes succeed."""
    board.wait_processes(TASK, 1)
    if "other" in board.es("image", "ls"):
        expect_equal(board.sh("edgeswarm image save other | md5sum"), board.other_sum)
    board.es("service", "rm", "kept")
    board.wait_processes(TASK, 0)


@step("after a power cut in the middle of writes, and a boot in 1970, everything is back")
def power_cut(board):
    board.other_sum = board.sh("edgeswarm image load -q -i /files/other.tar >&2 && edgeswarm image save other | md5sum")
    board.power_loss.cut_during_writes()
    board.clock = "1970-01-01T00:00:10"
    board.power_on()
    expect_equal(board.sh("date +%Y"), "1970")
    expect_equal(lost_writes(board, board.power_loss.acknowledged), [])
    expect_whole(board)
    return f"0 of {len(board.power_loss.acknowledged)} acknowledged writes lost"


def restart_from(board, cut):
    """As good as a boot from this disk: the kernel recovers its file system, and no task runs."""
    wait_for("the last task to go", lambda: not board.sh("ls /run/edgeswarm/tasks"), pause=0.2)
    board.kill_daemon()
    board.sh(f"umount {DATA_DIR} && rm -r /run/edgeswarm && mount -t ext4 $(disk {cut.disk}) {DATA_DIR}")
    board.start_daemon()


@step("no acknowledged write is lost if the disk drops or tears what was not flushed")
def unflushed(board):
    loss = board.power_loss
    damaged = sum(cut.damaged for cut in loss.cuts)
    expect(damaged > 0, "writes that were dropped or torn", "none")
    for cut in loss.cuts:
        restart_from(board, cut)
        lost = lost_writes(board, cut.acknowledged)
        expect(not lost, f"no loss on {cut.disk} ({cut.fate})", lost)
        expect_whole(board)
    restart_from(board, loss.control)
    expect(lost_writes(board, loss.control.acknowledged), "a loss on a disk that ignores flushes", "none")
    expect_equal(board.sh("dmesg | grep 'EXT4-fs error' || true"), "")
    return f"{len(loss.cuts)} cuts, {damaged} writes dropped or torn, 0 acknowledged writes lost"


for each in PRESETS:
    for title, action in steps:
        suite.test(f"{each}: {title}")(lambda lab, preset=each, action=action: action(board_for(lab, preset)))
suite.run()
