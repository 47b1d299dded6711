#!/usr/bin/env python3
"""Measures the time from `service create` until its tasks run, and the same with crun alone."""
import json
import os
import subprocess
import time

from report import begin, median, row, runs

from lib.board import Connection
from lib.lab import Lab
from lib.namespaces import Machine
from lib.waiting import wait_for

PROGRAM = ["sleep", "86400"]


def spec(name, replicas, is_full):
    task = {"ContainerSpec": {"Image": "busybox:latest", "Args": PROGRAM, "StopGracePeriod": 1_000_000}}
    if is_full:
        task["Networks"] = [{"Target": "net"}]
        task["ContainerSpec"]["Healthcheck"] = {"Test": ["CMD", "true"], "StartPeriod": 60 * 10**9,
                                                "StartInterval": 1_000_000}
    return {"Name": name, "Mode": {"Replicated": {"Replicas": replicas}}, "TaskTemplate": task}


def create(board, replicas, is_full=False):
    """Milliseconds from the request until the API reports that all tasks run."""
    connection = Connection(board.socket_path, 60)

    def running():
        # The cheapest request, on one connection, so that polling does not distort the result.
        connection.request("GET", "/services?status=true")
        return json.loads(connection.getresponse().read())[0]["ServiceStatus"]["RunningTasks"]
    started = time.monotonic()
    status, response = board.request("POST", "/services/create", spec("bench", replicas, is_full))
    assert status == 201, ("201", f"{status}: {response}")
    interval = 0.001 if replicas == 1 else 0.005
    wait_for("the tasks", lambda: running() == replicas, 60, interval)
    took = time.monotonic() - started
    board.es("service", "rm", "bench")
    wait_for("the tasks to be gone", lambda: not board.task_ids(), 60)
    return took * 1000


class Peer:
    """crun alone: the same root file system and program, without a daemon."""

    def __init__(self, lab):
        self.machine = Machine("peer")
        self.directory = os.path.join(lab.directory, "peer")
        os.makedirs(os.path.join(self.directory, "rootfs/bin"))
        subprocess.run(["cp", "-L", "/bin/busybox", os.path.join(self.directory, "rootfs/bin/sleep")],
                       check=True)
        # crun refuses to run if it sees a v2 tree that owns a controller.
        self.machine.run("umount", "/sys/fs/cgroup/unified", check=False)
        self.machine.run("sh", "-c", f"cd {self.directory} && crun spec")
        with open(os.path.join(self.directory, "config.json")) as file:
            self.config = json.load(file)

    def bundle(self, number):
        directory = os.path.join(self.directory, f"b{number}")
        os.makedirs(directory, exist_ok=True)
        config = {**self.config,
                  "root": {"path": os.path.join(self.directory, "rootfs"), "readonly": True}}
        config["process"] = {**config["process"], "terminal": False, "args": PROGRAM}
        config["linux"] = {**config["linux"], "cgroupsPath": f"/edgeswarm-bench/{number}"}
        with open(os.path.join(directory, "config.json"), "w") as file:
            json.dump(config, file)
        return directory

    def run(self, count):
        """Milliseconds to call `crun run --detach` `count` times, on all processors in parallel."""
        for number in range(count):
            self.bundle(number)
        root = f"crun --root {self.directory}/state"
        numbers = f"seq 0 {count - 1}"
        # A detached container keeps its outputs open, so a pipe would never end.
        one = f"{root} run --detach --bundle {self.directory}/bN N >/dev/null 2>&1 </dev/null"
        command = f"{numbers} | xargs -P {os.cpu_count()} -I N sh -c '{one}'"
        started = time.monotonic()
        self.machine.run("sh", "-c", command)
        took = time.monotonic() - started
        self.machine.run("sh", "-c", f"{numbers} | xargs -I N {root} delete --force N", check=False)
        return took * 1000

    def close(self):
        self.machine.power_off()
        for tree in os.scandir("/sys/fs/cgroup"):
            path = os.path.join(tree.path, "edgeswarm-bench")
            if os.path.isdir(path):
                os.rmdir(path)


def main():
    count = runs(9)
    begin(f"create ({count} runs, medians)")
    with Lab() as lab:
        board = lab.board("m1")
        board.es("init")
        board.es("image", "load", "-q", "-i", lab.image())
        create(board, 1)  # the first start is slower, because it fills caches
        ones, fifties, peer_ones, peer_fifties = [], [], [], []
        peer = Peer(lab)
        try:
            for _ in range(count):
                ones.append(create(board, 1))
                fifties.append(create(board, 50))
                peer_ones.append(peer.run(1))
                peer_fifties.append(peer.run(50))
        finally:
            peer.close()
        row("service create → 1 running task", median(ones), "ms", 50)
        row("service create → 50 running tasks", median(fifties), "ms", 600)
        row("worst of those: 1 task", max(ones), "ms")
        row("worst of those: 50 tasks", max(fifties), "ms")
        board.es("network", "create", "net")
        for replicas in (1, 50):
            row(f"with network and health check: {replicas}",
                median(create(board, replicas, True) for _ in range(count)), "ms")
        row("peer: crun run, 1 container", median(peer_ones), "ms")
        row("peer: crun run, 50 containers", median(peer_fifties), "ms")


main()
