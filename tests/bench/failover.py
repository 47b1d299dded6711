#!/usr/bin/env python3
"""Measures how long a cluster of three managers and two workers needs to recover."""
import random
import time

from report import begin, median, row, runs
from waiting_tasks import fill

from lib.lab import Lab
from lib.programs import SLEEPER
from lib.waiting import wait_for
from lib.writer import Writer

MANAGERS = ("m1", "m2", "m3")


def kill_leaders(lab, count):
    """Seconds from each kill -9 until a later write is accepted."""
    writers = [Writer([lab[name]], prefix=name) for name in MANAGERS]
    for writer in writers:
        writer.start()
    times = []
    try:
        for _ in range(count):
            leader = lab.leader()
            begun = time.monotonic()
            wait_for("writes on each manager",
                     lambda begun=begun: all(first_after([one], begun) for one in writers), 30)
            leader.kill_daemon()
            killed = time.monotonic()
            accepted = wait_for("an accepted write",
                                lambda killed=killed: first_after(writers, killed), 30, 0.005)
            times.append(accepted - killed)
            leader.start_daemon()
            lab.wait_ready(MANAGERS, 3)
    finally:
        for writer in writers:
            writer.stop()
    lost = {name: value for writer in writers for name, value in writer.lost(lab.leader()).items()}
    return times, sum(len(writer.accepted_at) for writer in writers), lost


def first_after(writers, moment):
    """When the first write was acknowledged that was requested after `moment`."""
    times = [pair for writer in writers for pair in list(writer.accepted_at)]
    return min((acknowledged for sent, acknowledged in times if sent >= moment), default=None)


def power_off_workers(lab, count):
    """Seconds from each power loss until all tasks run on the other boards."""
    manager = lab.leader()
    manager.es("service", "create", "--detach", "--name", "web", "--replicas", "10", *SLEEPER)
    manager.wait_running("web", 10)
    times = []
    for number in range(count):
        victim = ("w1", "w2")[number % 2]
        started = time.monotonic()
        lab[victim].power_off()
        wait_for("ten tasks elsewhere",
                 lambda victim=victim: victim not in (spread := manager.placement("web")) and
                 sum(spread.values()) == 10, 60, interval=0.02)
        times.append(time.monotonic() - started)
        lab[victim].power_on()
        wait_for("the board to be back",
                 lambda victim=victim: manager.nodes()[victim]["Status"] == "Ready", 60)
        # A node that returns takes no task until it has reported what became of its earlier ones.
        node = next(node for node, name in manager.node_names().items() if name == victim)
        wait_for("its earlier tasks to end",
                 lambda node=node: all(task["Status"]["State"] in ("shutdown", "failed")
                                       for task in manager.get("/tasks") if task.get("NodeID") == node), 10)
        manager.es("service", "update", "--detach", "--force", "--update-parallelism", "0", "web")
        wait_for("tasks on it",
                 lambda victim=victim: victim in (spread := manager.placement("web"))
                 and sum(spread.values()) == 10, 60)
    return times


def power_off_idle_leaders(lab, count):
    """Seconds from each power loss of a quiescent leader until a write is accepted, and until the tasks run elsewhere."""
    times = []
    for _ in range(count):
        leader = lab.leader()
        survivors = [lab[name] for name in MANAGERS if lab[name] is not leader]
        leader.es("service", "create", "--name", "managed", "--replicas", "3", "--constraint", "node.role==manager", *SLEEPER)
        wait_for("Raft to quiesce", lambda survivors=survivors: survivors[0].metric("edgeswarm_raft_resting"), 60)
        time.sleep(random.random())  # any moment between two probes
        lab.lan.unplug(leader.port)  # or the kernel would close its connections
        started = time.monotonic()
        leader.power_off()
        wait_for("a write", lambda survivors=survivors: survivors[0].es("node", "update", "--label-add", f"at={time.time_ns()}", "w1"), 30)
        written = time.monotonic()
        wait_for("three tasks", lambda survivors=survivors: sum(len(board.shims()) for board in survivors) == 3, 60, interval=0.02)
        times.append((written - started, time.monotonic() - started))
        survivors[0].es("service", "rm", "managed")
        leader.power_on()
        lab.wait_ready(MANAGERS, 3)
    return zip(*times)


def main():
    count = runs(10)
    begin(f"failover ({count} leaders killed, {max(count // 2, 2)} boards without power)")
    with Lab() as lab:
        lab.form()
        leaders, writes, lost = kill_leaders(lab, count)
        row("leader killed → next write accepted, median", median(leaders), "s", 1, digits=2)
        row("worst", max(leaders), "s", digits=2)
        row(f"acknowledged writes lost, of {writes}", len(lost), "", 0)
        writes, tasks = power_off_idle_leaders(lab, count)
        row("idle leader without power → write, median", median(writes), "s", digits=2)
        row("worst", max(writes), "s", digits=2)
        row("→ its tasks run elsewhere, median", median(tasks), "s", 5, digits=2)
        row("worst", max(tasks), "s", digits=2)
        fill(lab.leader(), 0, 10_000)
        beside_tasks, _, lost = kill_leaders(lab, count)
        row("the same beside 10,000 tasks, median", median(beside_tasks), "s", round(median(leaders) + 1, 2), digits=2)
        row("acknowledged writes lost", len(lost), "", 0)
        for service in lab.leader().get("/services"):
            lab.leader().request("DELETE", f"/services/{service['ID']}")
        boards = power_off_workers(lab, max(count // 2, 2))
        row("node killed → its tasks run elsewhere, median", median(boards), "s", 5, digits=2)
        row("worst", max(boards), "s", digits=2)


main()
