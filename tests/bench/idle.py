#!/usr/bin/env python3
"""Measures idle daemons beside dockerd, etcd and serf. Three managers are alone at first."""
import contextlib
import os
import time

from report import begin, cpu_ns, median, pss_mib, row, runs, sent_bytes, written_bytes

from lib.docker_engine import DockerEngines
from lib.lab import Lab
from lib.namespaces import children_of, command_of
from lib.programs import SLEEPER
from lib.webhooks import Webhooks
from peers import etcd_leader, serf_member

MANAGERS, WORKERS = ("m1", "m2", "m3"), ("w1", "w2")
LEADER, FOLLOWER = "leader of three", "follower"


def start_ms(board):
    board.stop_daemon()
    started = time.monotonic()
    board.start_daemon()
    return (time.monotonic() - started) * 1000


def start_peers(stack, lab):
    """The processes of one node of each."""
    peers = {}
    if os.access(os.environ.get("ES_ETCD", ""), os.X_OK):
        peers["  peer: etcd, leader of three"] = [etcd_leader(stack, lab, 3)[1]]
    if os.access(os.environ.get("ES_SERF", ""), os.X_OK):
        peers["  peer: serf, one of three"] = [serf_member(stack, lab, 3)]
    if os.path.isdir(os.environ.get("ES_DOCKER_ENGINE", "")):
        engines = stack.enter_context(DockerEngines(lab, os.environ["ES_DOCKER_ENGINE"]))
        engines.form_swarm()
        dockerd = engines.manager_pid()
        peers["  peer: dockerd, manager of two nodes"] = [dockerd, *containerd_of(dockerd)]
    return peers


def containerd_of(pid):
    """A program in Go starts its children from any thread."""
    return [child for thread in os.listdir(f"/proc/{pid}/task") for child in children_of(thread)
            if command_of(child) == "containerd"]


def measure_costs(nodes, seconds):
    """Returns, for each list of processes: % of a processor, bytes sent a second, and bytes written."""
    def read():
        return {name: (sum(map(cpu_ns, pids)) / seconds / 1e7, sent_bytes(pids[0]) / seconds, sum(map(written_bytes, pids)))
                for name, pids in nodes.items()}
    before = read()
    time.sleep(seconds)  # the measurement itself, not a wait for something
    return {name: [now - then for now, then in zip(values, before[name])] for name, values in read().items()}


def show(title, values, unit, target, digits):
    for name, value in values.items():
        is_ours = not name.startswith(" ")
        row(f"{title}, {name}" if is_ours else name, value, unit, target if is_ours else None, digits)


def three_managers(lab, seconds):
    with contextlib.ExitStack() as stack:
        leader = lab.leader()
        nodes = {LEADER: [leader.pid], FOLLOWER: [next(lab[name].pid for name in MANAGERS if lab[name] is not leader)],
                 **start_peers(stack, lab)}
        measure_costs(nodes, 10)  # they finish their start
        costs = measure_costs(nodes, seconds)
        show("PSS", {name: sum(map(pss_mib, pids)) for name, pids in nodes.items()}, "MiB", 8, 1)
        for index, column in enumerate((("processor", "%", 0.1, 3), ("sent", "B/s", 600, 0), ("disk", "B", 0, 0))):
            show(column[0], {name: cost[index] for name, cost in costs.items()}, *column[1:])


def with_alerts(lab, hooks, seconds):
    """A heartbeat of a minute falls into the measured time."""
    leader = lab.leader()
    leader.es("alert", "add", "team", "--url", hooks.url + "/team")
    leader.es("alert", "test")
    leader.es("alert", "add", "alive", "--heartbeat", "1m", "--url", hooks.url + "/ping")
    nodes = {"leader with alerts": [leader.pid]}
    measure_costs(nodes, 70)  # The history has these commands by then.
    (costs,) = measure_costs(nodes, max(seconds, 60)).values()
    row("PSS, leader with alerts", pss_mib(leader.pid), "MiB", 8, 1)
    for cost, (title, *rest) in zip(costs, (("processor", "%", 0.2, 3), ("sent", "B/s", 1200, 0), ("disk", "B", 0, 0))):
        row(f"{title}, leader with alerts", cost, *rest)
    leader.es("alert", "rm", "team", "alive")


def workers(lab):
    for name in WORKERS:
        lab.board(name).es("join", lab["m1"].es("join-token", "-q", "worker"))
    row("start → API responds, of a member, median", median([start_ms(lab["w2"]) for _ in range(5)]), "ms", 70)
    lab.wait_ready(MANAGERS + WORKERS, 3)
    busy = lab["w1"]
    busy.es("load", "-i", lab.image())
    lab["m1"].es("service", "create", "--name", "fifty", "--replicas", "50", "--constraint", "node.hostname==w1",
                 *SLEEPER, timeout=120)
    measure_costs({}, 90)  # The history has the command and the joins by then.
    costs = measure_costs({"w2": [lab["w2"].pid], "steady": [lab[name].pid for name in (*MANAGERS, "w1")]}, 60)
    processor, sent, written = costs["w2"]
    row("disk, managers and a worker with steady tasks", costs["steady"][2], "B", 0)
    row("PSS, leader of 50 tasks", pss_mib(lab.leader().pid), "MiB", digits=1)
    row("PSS, worker", pss_mib(lab["w2"].pid), "MiB", 5, digits=1)
    row("processor, worker", processor, "%", digits=3)
    row("sent, worker", sent, "B/s")
    row("disk, worker", written, "B", 0)
    shims = [pss_mib(pid) for pid in busy.shims()]
    row(f"PSS, worker with {len(shims)} tasks and their shims", pss_mib(busy.pid) + sum(shims), "MiB", 18, digits=1)
    row("PSS, one shim", sum(shims) / len(shims), "MiB", 0.2, digits=3)


def history(lab):
    """A write comes at most once a minute, so this measures two, and multiplies. The history is full by then."""
    leader = lab.leader()
    for number in range(110):
        leader.es("config", "create", f"c{number}", "-", input="x")
    measure_costs({}, 65)
    written = 0
    for number in range(2):
        leader.es("config", "rm", f"c{number}")
        written += measure_costs({"leader": [leader.pid]}, 65)["leader"][2]
    row("disk, a day with 50 entries in the history", written * 25 / 1e6, "MB", 1, 2)


def managers_with_tasks():
    with Lab(own_binaries=True) as lab:
        manager = lab.form(MANAGERS, ())
        for number in range(16):
            manager.es("service", "create", "--name", f"s{number}", "--replicas", "3", "--network", "host", *SLEEPER)
        time.sleep(30)
        row("PSS, three managers with 48 tasks, together", sum(pss_mib(lab[name].pid) for name in MANAGERS), "MiB", 21, 1)


def main():
    seconds = runs(30)
    begin(f"idle ({seconds} s watched)")
    # Each board has its own copy of the binary. Daemons that share the pages of one file would each
    # count only a part of them.
    with Lab(own_binaries=True) as lab, contextlib.closing(Webhooks(lab)) as hooks:
        lab.form(MANAGERS, (), hooks.daemon_flags, with_image=False)
        three_managers(lab, seconds)
        with_alerts(lab, hooks, seconds)
        workers(lab)
        history(lab)
    managers_with_tasks()


main()
