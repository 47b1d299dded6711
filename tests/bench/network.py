#!/usr/bin/env python3
"""Measures the networks of tasks, compared with those of their nodes, in one run."""
import datetime
import json
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from report import begin, cpu_ns, median, pss_mib, row, runs
from lib.docker_engine import DockerEngines  # after `report`, which finds its library

from lib.connections import build_connections
from lib.lab import Lab
from lib.outside import Outside
from lib.programs import SLEEPER, shell
from lib.tasks import address_of, enter_netns, stop, vips_of
from lib.waiting import wait_for

MANAGER, SERVER, CLIENT = NODES = ("m1", "w1", "w2")
SERVICES, REPLICAS = 200, 5
UPDATES = 40  # of one measurement
PERSIST_DELAY_S = 72  # seconds until a node has written what is new, and no longer keeps it twice
DURATION_S = "1"  # of each measurement
PAIRS = 5  # for each round: a single ratio varies by a tenth


class Netns:
    """Runs programs on a machine, or in a network there."""

    def __init__(self, machine, *network):
        self.machine = machine
        self.enter = ["nsenter", *network] if network else []

    def run(self, *command):
        return self.machine.run(*self.enter, *command).stdout

    def start(self, *command):
        return self.machine.start(*self.enter, *command, output=subprocess.DEVNULL)


def netns_of(board, task):
    return Netns(board.machine, f"--net={board.run_dir}/networks/{task['ID']}")


def ratio(rounds, first, second):
    """The median of first() / second(), which take turns, so that both see the same load."""
    return median([first() / second() for _ in range(PAIRS * rounds)])


def create(manager, name, *args):
    manager.es("service", "create", "-d", "--name", name, *args)


def on(node):
    return ("--constraint", f"node.hostname=={node}")


def megabits(client, address):
    report = json.loads(client.run("iperf3", "-J", "-t", DURATION_S, "-c", address))
    return report["end"]["sum_received"]["bits_per_second"] / 1e6


def measure_paths(lab, tool, rounds):
    """Returns a function that measures the throughput between tasks again."""
    manager = lab[MANAGER]
    manager.es("network", "create", "front")
    create(manager, "server", *on(SERVER), "--network", "front", "--publish", "8080:80", *SLEEPER)
    create(manager, "client", *on(CLIENT), "--network", "front", *SLEEPER)
    task = manager.wait_running("server", 1)[0]
    server = netns_of(lab[SERVER], task)
    client = netns_of(lab[CLIENT], manager.wait_running("client", 1)[0])
    address = address_of(task)
    vip = vips_of(manager, "server")[0]

    hosts = Netns(lab[SERVER].machine), Netns(lab[CLIENT].machine)
    for netns in (server, hosts[0]):
        netns.start("iperf3", "-s")
    server.start(tool, "serve", "80")

    def per_second(netns, where, port):
        _, failed, speed = netns.run(tool, "open", where, port, DURATION_S).split()
        if failed != "0":
            raise SystemExit(f"{failed} connections to {where} failed")
        return float(speed)
    wait_for("the servers", lambda: megabits(client, address) and megabits(hosts[1], lab[SERVER].ip)
             and per_second(client, vip, "80"))
    row("throughput between tasks / between nodes",
        ratio(rounds, lambda: megabits(client, address),
              lambda: megabits(hosts[1], lab[SERVER].ip)), "", digits=2)
    row("connections/s to a VIP / direct",
        ratio(rounds, lambda: per_second(client, vip, "80"),
              lambda: per_second(client, address, "80")), "", least=0.95, digits=2)
    outside = Netns(lab.lan.machine)
    row("through another node / to the task's node",
        ratio(rounds, lambda: per_second(outside, lab[CLIENT].ip, "8080"),
              lambda: per_second(outside, lab[SERVER].ip, "8080")), "", digits=2)
    results = [client.run(tool, "query", "127.0.0.11", "server", DURATION_S).split()
               for _ in range(rounds)]
    row("DNS responses a second", median([float(speed) for speed, _ in results]), "")
    row("99 % of them within", median([float(p99_us) for _, p99_us in results]), "µs")
    return lambda: megabits(client, address)


def measure_docker(lab, tool, rounds, our_megabits):
    """Containers in an overlay network of Docker Swarm. Its VIPs and published ports need IPVS,
    which few kernels for tests have."""
    root = os.environ.get("ES_DOCKER_ENGINE", "")
    if not os.path.isdir(root):
        return print("There is no Docker engine to compare with.")
    with DockerEngines(lab, root) as engines:
        address, processes = engines.run_in_swarm()
        server, client = (Netns(engines.machines[number], "--net", "--target", process)
                          for number, process in processes.items())
        host = Netns(engines.machines[202])
        for netns in (server, Netns(engines.machines[201])):
            netns.start("iperf3", "-s")
        wait_for("the servers", lambda: megabits(client, address) and megabits(host, "10.88.0.201"))
        row("Docker: throughput of containers / nodes",
            ratio(rounds, lambda: megabits(client, address), lambda: megabits(host, "10.88.0.201")), "",
            digits=2)
        # Docker's firewall also slows its nodes down, so the two ratios do not say which is faster.
        row("throughput of our tasks / Docker's containers",
            ratio(rounds, our_megabits, lambda: megabits(client, address)), "", digits=2)
        speeds = [client.run(tool, "query", "127.0.0.11", "c201", DURATION_S).split()[0]
                  for _ in range(rounds)]
        row("Docker: DNS responses a second", median([float(one) for one in speeds]), "")


def measure_delay(lab, rounds):
    """From the moment at which a task runs until each node passes connections on to it."""
    lab.outside = Outside(lab)
    delays = []
    for number in range(rounds):
        reached = {}

        def poll(name, port):
            while lab.outside.fetch(lab[name].ip, port) == "":
                pass
            reached[name] = time.time()
        port = 9000 + number
        pollers = [threading.Thread(target=poll, args=(name, port)) for name in NODES]
        for thread in pollers:
            thread.start()
        create(lab[MANAGER], f"late{number}", "--publish", f"{port}:80",
               *shell("trap exit TERM; nc -ll -p 80 -e hostname & sleep 1d & wait"))
        for thread in pollers:
            thread.join()
        task = lab[MANAGER].running(f"late{number}")[0]
        began = datetime.datetime.fromisoformat(task["Status"]["Timestamp"][:26] + "+00:00")
        delays.append((max(reached.values()) - began.timestamp()) * 1000)
    row("task runs → every node leads to it", median(delays), "ms", 200)


# Prints the time whenever the number of addresses of tasks.server changes.
WATCHER = r"""
import socket, time
client, before = socket.socket(socket.AF_INET, socket.SOCK_DGRAM), None
while True:
    client.sendto(b"\0\1\1\0\0\1" + bytes(6) + b"\5tasks\6server\0\0\1\0\1", ("127.0.0.11", 53))
    if (count := client.recv(512)[7]) != before:
        print(time.time(), flush=True)
    before = count
    time.sleep(0.002)
"""


def measure_names(lab, rounds):
    """From the command, which is earlier than the start or end of the task, until another node knows."""
    manager, board = lab[MANAGER], lab[CLIENT]
    watcher = board.machine.start(*enter_netns(board, manager.running("client")[0]), "python3", "-c", WATCHER,
                                  output=subprocess.PIPE)
    watcher.stdout.readline()
    delays = {2: [], 1: []}
    for replicas in rounds * list(delays):
        # A new task would wait for the end of the one before it in its slot.
        wait_for("the earlier change", lambda: len(manager.tasks("server")) == 3 - replicas)
        started = time.time()
        manager.es("service", "scale", "-d", f"server={replicas}")
        delays[replicas].append((float(watcher.stdout.readline()) - started) * 1000)
    stop(watcher)
    row("scale up → the name has the new task", median(delays[2]), "ms", 200)
    row("scale down → the name no longer has it", median(delays[1]), "ms", 200)


def measure_many(lab):
    """What a node with no task of a service pays for its endpoints and updates."""
    manager, board = lab[MANAGER], lab[CLIENT]
    manager.es("network", "create", "--subnet", "10.64.0.0/16", "large")
    create(manager, "watcher", *on(CLIENT), "--network", "large", *SLEEPER)
    manager.wait_running("watcher", 1)

    def run_all(change, replicas):
        count = SERVICES * replicas

        def running():
            tasks = manager.get("/tasks")
            return sum(task["Status"]["State"] == "running" for task in tasks) >= count
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(change, range(SERVICES)))
        wait_for(f"{count:,} tasks", running, 600, 1)
    begun = time.monotonic()
    run_all(lambda number: create(manager, f"many{number}", "--network", "large", "--constraint",
                                  f"node.hostname!={CLIENT}", *SLEEPER), 1)
    time.sleep(PERSIST_DELAY_S)
    before = pss_mib(board.pid)
    run_all(lambda number: manager.es("service", "scale", "-d", f"many{number}={REPLICAS}"),
            REPLICAS)
    row(f"{SERVICES} services of {REPLICAS} tasks run after", time.monotonic() - begun - PERSIST_DELAY_S, "s")
    time.sleep(PERSIST_DELAY_S)
    row("memory of a node for a task on another node",
        (pss_mib(board.pid) - before) * 2**20 / (SERVICES * (REPLICAS - 1)), "B", 300)
    row("all memory of this node's daemon, PSS", pss_mib(board.pid), "MiB", digits=1)
    row("the same of the manager", pss_mib(manager.pid), "MiB", digits=1)
    measure_updates(manager, board)


def measure_updates(manager, board):
    """Each update takes a task away: the node changes its rules, and later removes the route."""
    def spent(work):
        begun, used = time.monotonic(), cpu_ns(board.pid)
        work()
        return time.monotonic() - begun, (cpu_ns(board.pid) - used) / 1e6

    def update(first):
        known = board.metric("edgeswarm_network_endpoints")
        for number in range(first, first + UPDATES):
            manager.es("service", "scale", "-d", f"many{number}={REPLICAS - 1}")
        wait_for("the node to receive all updates",
                 lambda: board.metric("edgeswarm_network_endpoints") == known - UPDATES, interval=2)
    idle_s, idle_ms = spent(lambda: time.sleep(10))
    rounds = [spent(lambda: update(first)) for first in range(0, SERVICES, UPDATES)]
    row("processor time of the node for an update",
        median([(ms - idle_ms * s / idle_s) / UPDATES for s, ms in rounds]), "ms", 1, digits=2)
    row("the same with gossip and other idle work", median([ms / UPDATES for _, ms in rounds]), "ms",
        digits=2)


def main():
    rounds = runs(5)
    begin("network")
    with Lab(own_binaries=True) as lab:
        tool = build_connections(lab)
        lab.form(managers=NODES[:1], workers=NODES[1:])
        measure_docker(lab, tool, rounds, measure_paths(lab, tool, rounds))
        measure_delay(lab, rounds)
        measure_names(lab, rounds)
        measure_many(lab)


if __name__ == "__main__":
    main()
