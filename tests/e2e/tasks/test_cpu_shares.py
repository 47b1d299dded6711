"""Reservations hold, and tasks without one share the rest. tests/qemu/test_smoke.py shows this under cgroup v2."""
import os
import time

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

SPINNER = ("--stop-grace-period", "0s", "busybox", "taskset", "1", "md5sum", "/dev/zero")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    return lab


def cpu_ticks(pids):
    ticks = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as file:
            ticks += sum(map(int, file.read().split()[13:15]))
    return ticks


def start(board, name, replicas, *args):
    """Returns the process IDs of the tasks."""
    board.es("service", "create", "-d", "--name", name, "--replicas", str(replicas), *args)
    pids = set()
    for task in board.wait_running(name, replicas):
        for path in board.cgroups():
            if path.endswith(task["ID"]):
                with open(f"{path}/cgroup.procs") as file:
                    pids.update(file.read().split())
    return pids


def test_shares(lab):
    """On one CPU, a quarter of the machine outweighs a task without a reservation 8 times, and with several processors up to 22 times."""
    board = lab["m1"]
    start(board, "idle", 4, *SLEEPER)
    reserved = start(board, "reserved", 1, "--reserve-cpu", str(len(os.sched_getaffinity(0)) / 4), *SPINNER)
    plain = start(board, "plain", 2, *SPINNER)

    def has_its_share():
        before = cpu_ticks(reserved), cpu_ticks(plain)
        time.sleep(2)  # the measurement itself, not a wait for something
        own, others = cpu_ticks(reserved) - before[0], cpu_ticks(plain) - before[1]
        assert 0.75 <= own / max(own + others, 1) <= 0.96, (own, others)
        return True
    wait_for("the shares", has_its_share, 20)
    board.es("service", "rm", "idle", "reserved", "plain")
