#!/usr/bin/env python3
"""Measures commits through the API, and their cost on the disk, beside etcd in one run."""
import contextlib
import json
import os
import subprocess

from report import begin, median, row, runs

from lib.lab import ROOT, Lab
from lib.lan import PREFIX
from lib.namespaces import Machine, children_of
from lib.waiting import wait_for

ROUNDS = 3
WARM_UP = 3000  # commits of one client: then the store's log has its full size


class Server:
    """The leader of a cluster. `words` say to tests/tools/commits.c where it is."""

    def __init__(self, name, machine, pid, *words):
        self.name, self.machine, self.pid, self.words = name, machine, pid, words

    def written_bytes(self):
        with open(f"/proc/{self.pid}/io") as file:
            return int(dict(line.split(": ") for line in file)["write_bytes"])

    def load(self, program, clients, seconds):
        """Returns commits, seconds, and the bytes that the leader has written."""
        before = self.written_bytes()
        done = self.machine.run(program, *self.words, str(clients), str(seconds), check=False)
        if done.returncode != 0:
            raise SystemExit(f"bench: {self.name}: {done.stderr}")
        return (*map(float, done.stdout.split()), self.written_bytes() - before)


def edgeswarm(lab, name, nodes):
    lab.form([f"m{number}" for number in range(1, nodes + 1)], (), with_image=False)
    leader = lab.leader()
    return Server(name, leader.machine, leader.pid, "edgeswarm", leader.socket_path)


def other_edgeswarm(stack, nodes):
    lab = stack.enter_context(Lab())
    lab.binary = os.path.abspath(os.environ["ES_OTHER"])
    return edgeswarm(lab, "other", nodes)


def etcd(stack, lab, nodes):
    addresses = {number: f"{PREFIX}.{number}" for number in range(201, 201 + nodes)}
    peers = ",".join(f"e{number}=http://{ip}:2380" for number, ip in addresses.items())
    members = []
    for number, ip in addresses.items():
        machine = Machine(f"etcd{number}")
        stack.callback(machine.power_off)
        lab.lan.plug_in(machine, number)
        process = machine.start(
            os.environ["ES_ETCD"], "--name", f"e{number}", "--data-dir", f"{lab.folder}/etcd{number}",
            "--initial-cluster", peers, "--listen-peer-urls", f"http://{ip}:2380",
            "--initial-advertise-peer-urls", f"http://{ip}:2380", "--listen-client-urls", f"http://{ip}:2379",
            "--advertise-client-urls", f"http://{ip}:2379", output=subprocess.DEVNULL)
        members.append((machine, process, ip))

    def leader():
        for machine, process, ip in members:
            answer = machine.run("busybox", "wget", "-qO-", "-Y", "off", "--post-data", "{}",
                                 f"http://{ip}:2379/v3/maintenance/status", check=False)
            status = json.loads(answer.stdout or "{}")
            if "leader" in status and status["leader"] == status["header"]["member_id"]:
                return Server("etcd", machine, children_of(process.pid)[0], "etcd", ip)
        return None
    return wait_for("a leader of etcd", leader, 30)


def compare(servers, program, title, clients, seconds):
    """The servers take turns, so that all see the same load. The first one is ours."""
    rounds = [{server.name: server.load(program, clients, seconds) for server in servers} for _ in range(ROUNDS)]
    rates, costs = {}, {}
    for name in rounds[0]:
        commits, took, written = zip(*(one[name] for one in rounds))
        rates[name] = median([count / time for count, time in zip(commits, took)])
        costs[name] = sum(written) / sum(commits)
    rate, cost = rates.pop("this"), costs.pop("this")
    row(f"{title}: commits a second", rate, "", least=round(max(rates.values())) if rates else None)
    for name, value in rates.items():
        row(f"  peer: {name}", value, "")
    row(f"{title}: disk a commit", cost, "B", 4600 if clients == 1 else round(costs.get("etcd", 0)) or None)
    for name, value in costs.items():
        row(f"  peer: {name}", value, "B")


def main():
    seconds = runs(2)
    begin(f"store ({ROUNDS} rounds of {seconds} s)")
    for nodes in (1, 3):
        with contextlib.ExitStack() as stack:
            lab = stack.enter_context(Lab())
            program = os.path.join(lab.folder, "commits")
            subprocess.run(["gcc", "-O2", "-o", program, os.path.join(ROOT, "tests/tools/commits.c")], check=True)
            servers = [edgeswarm(lab, "this", nodes)]
            if os.environ.get("ES_OTHER"):
                servers.append(other_edgeswarm(stack, nodes))
            if os.access(os.environ.get("ES_ETCD", ""), os.X_OK):
                servers.append(etcd(stack, lab, nodes))
            for server in servers:
                commits = 0
                while commits < WARM_UP:
                    commits += server.load(program, 1, 0.5)[0]
            for clients in (1, 16, 64):
                compare(servers, program, f"{nodes} node{'s'[:nodes - 1]}, {clients} client{'s'[:clients - 1]}", clients, seconds)


main()
