#!/usr/bin/env python3
"""Measures `edgeswarm status` in a cluster of COUNT real daemons, three of them managers."""
import json
import time

from report import begin, median, pss_mib, row, runs

from waiting_tasks import post, spec

from lib.lab import Lab
from lib.waiting import wait_for

REPETITIONS = 15
SERVICES = 20


def timed_status(board):
    """Seconds of the whole command, and the number of nodes that have sent their readings."""
    started = time.monotonic()
    output = board.call("status", "--format", "json").stdout
    return time.monotonic() - started, sum(node["Readings"] is not None for node in json.loads(output)["Nodes"])


def measure(title, board, nodes):
    results = [timed_status(board) for _ in range(1 + REPETITIONS)]
    row(f"{title}, first call", results[0][0], "s", 0.5, 3)
    row(f"{title}, median", median([seconds for seconds, _ in results[1:]]), "s", 0.5, 3)
    row("  nodes that answered, at least", min(count for _, count in results), "", least=nodes)


def main():
    nodes = max(runs(100), 4)
    begin(f"status ({nodes} daemons, {SERVICES} services, {REPETITIONS} calls)")
    with Lab() as lab:
        lab.form(workers=[f"w{number}" for number in range(1, nodes - 2)], with_image=False)
        leader = lab.leader()
        follower = next(lab[name] for name in ("m1", "m2") if lab[name] is not leader)
        for number in range(SERVICES):
            post(leader, "/services/create", spec(f"service{number}", 10))
        wait_for("all tasks", lambda: len(leader.get("/tasks")) == 10 * SERVICES)
        measure("on the leader", leader, nodes)
        before_mib = pss_mib(follower.pid)
        measure("on a follower", follower, nodes)  # it first has to connect to every worker
        row("  growth of its memory, PSS", pss_mib(follower.pid) - before_mib, "MiB", digits=1)
        with lab["w1"].frozen():
            row("with a board that hangs", timed_status(leader)[0], "s", 2, 3)


main()
