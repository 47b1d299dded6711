"""Fails if a cost that does not depend on the speed of the machine is above its limit.

Uses the product for x86-64, and the preset dev where a static program cannot be measured. The sizes
of the products are checked with them, and the cost of a commit in tests/e2e/storage/test_write_cost.py.
"""
import functools
import os
import pathlib
import re
import subprocess
import time

import pytest

from report import pss_mib, sent_bytes, written_bytes

from lib.lab import CACHE, ROOT, Lab
from lib.programs import SLEEPER
from lib.waiting import wait_for

# The targets of docs/BENCHMARKS.md
MAX_MANAGER_MIB, MAX_WORKER_MIB, MAX_FIFTY_TASKS_MIB = 8, 5, 18
MAX_SENT_BYTES_PER_SECOND = 600
# A fifth to a third above what was measured. Raise one only in a commit that says why.
MAX_ALLOCATIONS_PER_SECOND = 85  # between the timers of 30 and 60 seconds
MAX_ALLOCATIONS_PER_SECOND_OF_A_MINUTE = 180  # with them
MAX_WAKEUPS_PER_SECOND = 4.6  # they decide the processor time at idle
MAX_INSTRUCTIONS_MILLIONS = 2470

MANAGERS = ("m1", "m2", "m3")
# Time is counted in the probes of a follower.
TEN_SECONDS = 21  # each of the frequent timers of an idle node fires
ONE_MINUTE = 119  # no timer of a minute fires twice


@pytest.fixture(scope="module")
def lab(lab):
    lab.own_binaries = True  # daemons that share a file would each count only a part of it
    lab.form(MANAGERS, ())
    # On a busy machine, a node may be silent for so long that its tasks would be replaced.
    lab["m1"].es("swarm", "update", "--dispatcher-heartbeat", "60s")
    return lab


def at_most(limit, value, unit):
    assert value <= limit, f"expected at most {limit} {unit}"
    return f"{value:.4g} of {limit} {unit}"


def rates_while_quiescent(lab, leader, *counters, length=TEN_SECONDS, count=2):
    """By how much each counter grows in a second while Raft is quiescent: the least of `count` periods. On a busy machine, a
    late reply can end the quiescence; such a period does not count."""
    clock = next(lab[name] for name in MANAGERS if lab[name] is not leader)  # requests cost, too

    def probes():
        assert clock.metric("edgeswarm_raft_resting") == 1, "expected Raft to be quiescent"
        return clock.metric("edgeswarm_gossip_probes_total")

    def period():
        first, began, before = probes(), time.monotonic(), [counter() for counter in counters]
        while probes() < first + length:
            time.sleep(0.2)  # the measurement itself, not a wait for something
        return [(counter() - then) / (time.monotonic() - began) for counter, then in zip(counters, before)]
    periods = [wait_for("a quiescent period", period, 120 + 3 * length, 0.2) for _ in range(count)]
    return [min(column) for column in zip(*periods)]


def wakeups(pid):
    threads = pathlib.Path(f"/proc/{pid}/task").glob("*/status")
    return sum(int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", one.read_text(), re.M)[1]) for one in threads)


def test_traffic(lab):
    """An idle leader of three: network, wakeups and disk."""
    leader = lab.leader()
    sent, woken, written = rates_while_quiescent(lab, leader, *(
        functools.partial(one, leader.pid) for one in (sent_bytes, wakeups, written_bytes)))
    print(", ".join((at_most(MAX_SENT_BYTES_PER_SECOND, sent, "bytes sent"), at_most(MAX_WAKEUPS_PER_SECOND, woken, "wakeups"),
                     at_most(0, written, "bytes written a second"))))


@pytest.fixture(scope="module")
def worker(lab):
    worker = lab.board("w1")
    worker.es("join", lab["m1"].es("join-token", "-q", "worker"))
    worker.es("load", "-i", lab.image())
    return worker


def test_memory(lab, worker):
    """The memory of an idle manager and worker."""
    # A daemon gives memory back every ten seconds.
    print(wait_for("little memory", lambda: ", ".join((
       at_most(MAX_MANAGER_MIB, max(pss_mib(lab[name].pid) for name in MANAGERS), "MiB"),
       at_most(MAX_WORKER_MIB, pss_mib(worker.pid), "MiB"))), 30))


def test_fifty_tasks(lab, worker):
    """The memory of a worker with 50 tasks, and of their shims."""
    lab["m1"].es("service", "create", "-d", "--name", "fifty", "--replicas", "50", "--constraint", "node.role==worker", *SLEEPER)
    lab["m1"].wait_running("fifty", 50, timeout=180)
    print(at_most(MAX_FIFTY_TASKS_MIB, sum(map(pss_mib, [worker.pid, *worker.shims()])), "MiB"))


def test_allocations(lab):
    """The allocations of an idle leader."""
    for board in lab.boards.values():
        board.power_off()
    with Lab() as lab:
        lab.binary = os.path.join(ROOT, "build/dev/edgeswarm")
        library = os.path.join(lab.directory, "count_allocations.so")
        subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library,
                        os.path.join(ROOT, "tests/tools/count_allocations.c")], check=True)
        for name in MANAGERS:
            board = lab.board(name)
            board.stop_daemon()
            board.environment = {"LD_PRELOAD": library, "ALLOCATIONS": lab.write(f"{name}.count", bytes(8))}
            board.start_daemon()
        lab.form(MANAGERS, (), with_image=False)
        leader = lab.leader()
        counter = pathlib.Path(leader.environment["ALLOCATIONS"])

        def allocations():
            return int.from_bytes(counter.read_bytes(), "little")
        # The timers of 30 and 60 seconds can fall into three of four periods.
        (least,) = rates_while_quiescent(lab, leader, allocations, count=4)
        (mean,) = rates_while_quiescent(lab, leader, allocations, length=ONE_MINUTE, count=1)
        assert least > 0
        print(at_most(MAX_ALLOCATIONS_PER_SECOND, least, "a second between timers"))
        print(at_most(MAX_ALLOCATIONS_PER_SECOND_OF_A_MINUTE, mean, "a second of a whole minute"))


def test_instructions(tmp_path):
    """The instructions of the simulator's typical cluster."""
    # valgrind 3.19 cannot read the debug information of clang 19.
    subprocess.run(["strip", "-o", tmp_path / "simulate", f"{ROOT}/build/dev/tests/simulate"], check=True)
    output = subprocess.run([f"{CACHE}/valgrind/usr/bin/valgrind.bin", "--tool=cachegrind", "--cache-sim=no",
                             "--cachegrind-out-file=/dev/null", tmp_path / "simulate", "--speed"],
                            env={**os.environ, "VALGRIND_LIB": f"{CACHE}/valgrind/usr/libexec/valgrind"},
                            capture_output=True, text=True, check=True).stderr
    print(at_most(MAX_INSTRUCTIONS_MILLIONS, int(re.search(r"I +refs: +([\d,]+)", output)[1].replace(",", "")) / 1e6, "million"))
