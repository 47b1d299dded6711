#!/usr/bin/env python3
"""Measures commits through the API, and their cost on the disk, beside etcd in one run."""
import contextlib
import operator
import os
import random
import subprocess

from report import begin, median, row, runs, written_bytes

from lib.lab import ROOT, Lab
from peers import etcd_leader

ROUND_SECONDS = 0.5  # short, because the speed of a shared machine changes within seconds
WARM_UP_COMMITS = 3000  # commits of one client: then the store's log has its full size


class Server:
    """The leader of a cluster. `args` are its address for tests/tools/commits.c."""

    def __init__(self, name, machine, pid, *args):
        self.name, self.machine, self.pid, self.args = name, machine, pid, args

    def load(self, program, clients, seconds):
        """Returns commits, seconds, and the bytes that the leader has written."""
        before = written_bytes(self.pid)
        result = self.machine.run(program, *self.args, str(clients), str(seconds), check=False)
        if result.returncode != 0:
            raise SystemExit(f"bench: {self.name}: {result.stderr}")
        return (*map(float, result.stdout.split()), written_bytes(self.pid) - before)


def edgeswarm(lab, name, nodes):
    lab.form([f"m{number}" for number in range(1, nodes + 1)], (), with_image=False)
    leader = lab.leader()
    return Server(name, leader.machine, leader.pid, "edgeswarm", leader.socket_path)


def other_edgeswarm(stack, nodes):
    lab = stack.enter_context(Lab())
    lab.binary = os.path.abspath(os.environ["ES_OTHER"])
    return edgeswarm(lab, "other", nodes)


def compare(servers, program, title, clients, count):
    """The servers take turns in a changing order, so that all see the same load. The first one is ours."""
    rounds = [{server.name: server.load(program, clients, ROUND_SECONDS) for server in random.sample(servers, len(servers))}
              for _ in range(count)]
    rates, costs = {}, {}
    for server in servers:
        commits, took, written = zip(*(one[server.name] for one in rounds))
        rates[server.name] = list(map(operator.truediv, commits, took))
        costs[server.name] = sum(written) / sum(commits)
    ours, cost = rates.pop("this"), costs.pop("this")
    row(f"{title}: commits a second", median(ours), "")
    for name, theirs in rates.items():
        row(f"  peer: {name}", median(theirs), "")
        row(f"  this ÷ {name}, median of the rounds", median(list(map(operator.truediv, ours, theirs))), "", digits=2, least=1)
    row(f"{title}: disk a commit", cost, "B", 4600 if clients == 1 else round(costs.get("etcd", 0)) or None)
    for name, value in costs.items():
        row(f"  peer: {name}", value, "B")


def main():
    count = runs(15)
    begin(f"store ({count} rounds of {ROUND_SECONDS} s)")
    for nodes in (1, 3):
        with contextlib.ExitStack() as stack:
            lab = stack.enter_context(Lab())
            program = os.path.join(lab.directory, "commits")
            subprocess.run(["gcc", "-O2", "-o", program, os.path.join(ROOT, "tests/tools/commits.c")], check=True)
            servers = [edgeswarm(lab, "this", nodes)]
            if os.environ.get("ES_OTHER"):
                servers.append(other_edgeswarm(stack, nodes))
            if os.access(os.environ.get("ES_ETCD", ""), os.X_OK):
                machine, pid, ip = etcd_leader(stack, lab, nodes)
                servers.append(Server("etcd", machine, pid, "etcd", ip))
            for server in servers:
                commits = 0
                while commits < WARM_UP_COMMITS:
                    commits += server.load(program, 1, 0.5)[0]
            for clients in (1, 16, 64):
                compare(servers, program, f"{nodes} node{'s'[:nodes - 1]}, {clients} client{'s'[:clients - 1]}", clients, count)


main()
