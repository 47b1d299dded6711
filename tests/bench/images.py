#!/usr/bin/env python3
"""Measures a pull, a roll-out and an update beside Docker Swarm, and a small image on many nodes."""
import os
import subprocess
import time

from report import begin, row, runs
from lib.docker_engine import DockerEngines  # after `report`, which finds its library

from lib.archives import busybox_layer
from lib.lab import Lab
from lib.releases import MAX_DAEMON_MIB, host_files, peak_mib, received_bytes, release_layer, roll_out
from lib.scripted_registry import ScriptedRegistry

BASE, TOP = "/usr/lib/gcc", "/usr/include"  # large and small files
NODES = 5


def measure(machines, work):
    """Seconds, and the megabytes that all machines have received."""
    subprocess.run(["sync"], check=True)
    before, started = sum(map(received_bytes, machines)), time.monotonic()
    work()
    return time.monotonic() - started, (sum(map(received_bytes, machines)) - before) / 1e6


def measure_cluster(client, machines, images):
    pull_s, _ = measure(machines, lambda: client("pull", "-q", images[0]))
    client("rmi", images[0])
    first = measure(machines, lambda: roll_out(client, "app", images[0], NODES, timeout=900))
    update = measure(machines, lambda: roll_out(client, "app", images[1], NODES, is_update=True, timeout=900))
    client("service", "rm", "app")
    return pull_s, *first, *update


def compare_with_docker(lab):
    registry = ScriptedRegistry(lab, 6000)
    registry.send_media_types()
    flags = ("--insecure-registry", registry.address)
    base = [busybox_layer(lab), release_layer(host_files(BASE), 1)]
    tops = [release_layer(host_files(TOP), number) for number in (1, 2)]
    images = [registry.add(str(number), *base, top) for number, top in enumerate(tops)]
    top_mb = len(tops[1][0]) / 1e6
    row("the image", sum(len(stored) for stored, _ in (*base, tops[0])) / 1e6, "MB")
    row("its top layer", top_mb, "MB")

    manager = lab.form(("m1",), [f"w{number}" for number in range(1, NODES)], flags, with_image=False)
    *ours, update_mb = measure_cluster(lambda *words: manager.es(*words, timeout=600),
                                       [board.machine for board in lab.boards.values()], images)
    ours.append((update_mb - top_mb) / (NODES - 1))
    names = (("pull on one node", "s", 0.5), ("first roll-out", "s", 0.6), ("  received by all nodes", "MB", 1.1),
             ("update", "s", 0.5), ("  received by a node from others", "MB", 0.05))
    for (name, unit, _), value in zip(names, ours):
        row(name, value, unit, digits=1)
    row("largest resident set of a daemon", max(map(peak_mib, lab.boards.values())), "MiB", MAX_DAEMON_MIB, 1)

    root = os.environ.get("ES_DOCKER_ENGINE", "")
    if not os.path.isdir(root):
        return print("There is no Docker engine to compare with.")
    with DockerEngines(lab, root, NODES, flags) as engines:
        engines.form_swarm()
        first = next(iter(engines.machines))
        *theirs, update_mb = measure_cluster(lambda *words: engines.docker(first, *words, timeout=600),
                                             list(engines.machines.values()), images)
    for (name, unit, target), our, their in zip(names, ours, (*theirs, update_mb / NODES)):
        row(f"Docker: {name.strip()}", their, unit, digits=1)
        row("  edgeswarm / Docker", our / their, "", target, 2)


def measure_many_nodes(lab, count):
    manager = lab.form(("m1",), [f"w{number}" for number in range(1, count)], with_image=False)
    lab.load_everywhere(lab.image(), ["m1"])
    took, _ = measure([], lambda: roll_out(manager.es, "app", "busybox", count, timeout=300))
    row(f"busybox from one node to {count}", took, "s", digits=1)
    row("  resident set of that node", peak_mib(manager), "MiB", MAX_DAEMON_MIB, 1)


def main():
    count = runs(100)
    begin("images")
    with Lab() as lab:
        compare_with_docker(lab)
    with Lab() as lab:
        measure_many_nodes(lab, count)


main()
