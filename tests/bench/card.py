#!/usr/bin/env python3
"""Measures a first deploy and an update on a model of an SD card, beside Docker Swarm."""
import contextlib
import io
import os
import subprocess
import tarfile
import time

from report import begin, row
from lib.docker_engine import DockerEngines  # after `report`, which finds its library

from lib.archives import busybox_layer, gzip_layer
from lib.lab import Lab
from lib.releases import roll_out
from lib.scripted_registry import ScriptedRegistry
from lib.slow_card import SlowCard, boards_on_cards, synced_rows

BASE, TOP = ["/usr/include"], ["/usr/lib/python3", "/usr/lib/gcc"]
# The targets for time and for written bytes, as parts of Docker's.
TARGETS = {"first deploy": (1.1, 0.9), "update": (0.4, 0.1)}


def built_layer(roots, build):
    """Each build has other times in all files, and other content in one of a hundred."""
    paths = sorted(os.path.join(top, name) for root in roots for top, _, names in os.walk(root) for name in names)
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w") as tar:
        for number, path in enumerate(one for one in paths if not os.path.islink(one)):
            with open(path, "rb") as file:
                data = file.read()
            if number % 100 == 0 and len(data) < 1 << 20:
                data += b"build %d" % build
            info = tarfile.TarInfo("opt" + path)
            info.size, info.mtime = len(data), 1_700_000_000 + build
            tar.addfile(info, io.BytesIO(data))
    return gzip_layer(output.getvalue())


def measure(run, card, directory, images):
    """For each image: the seconds until the card has it, the megabytes written, and the longest fsync."""
    results = []
    for image in images:
        subprocess.run(["sync", "-f", directory], check=True)
        before, began = card.written_bytes(), time.monotonic()
        with synced_rows(directory) as neighbour:
            roll_out(run, "app", image, 1, timeout=600, is_update=bool(results))
            subprocess.run(["sync", "-f", directory], check=True)
        results.append((time.monotonic() - began, (card.written_bytes() - before) / 1e6, neighbour.longest_s))
    return results


def measure_docker(lab, root, flags, images):
    with contextlib.closing(SlowCard(lab.directory)) as card:
        engines = DockerEngines(lab, root, 1, flags)
        ((number, machine),) = engines.machines.items()
        data = f"{engines.directory}/{number}/data"
        card.mount(machine, data)
        with engines:
            engines.form_swarm()
            return measure(lambda *words: engines.docker(number, *words, timeout=600), card,
                           f"/proc/{machine.pid}/root{data}", images)


def main():
    begin("card")
    with Lab() as lab:
        registry = ScriptedRegistry(lab, 6000)
        registry.send_media_types()
        flags = ("--insecure-registry", registry.address)
        base = [busybox_layer(lab), built_layer(BASE, 0)]
        images = [registry.add(str(build), *base, built_layer(TOP, build)) for build in (1, 2)]
        with boards_on_cards(lab, "m1", flags=flags) as (board,):
            board.es("init")
            ours = measure(lambda *words: board.es(*words, timeout=600), board.card, board.data_path(), images)
        root = os.environ.get("ES_DOCKER_ENGINE", "")
        theirs = measure_docker(lab, root, flags, images) if os.path.isdir(root) else (None, None)
    for (name, targets), our, their in zip(TARGETS.items(), ours, theirs):
        for index, (what, unit) in enumerate((("time", "s"), ("written", "MB"))):
            row(f"{name}: {what}", our[index], unit, digits=1)
            if their:
                row("  edgeswarm / Docker", our[index] / their[index], "", targets[index], 2)
        row(f"{name}: longest fsync of a neighbour", our[2], "s", 1, 2)


if __name__ == "__main__":
    main()
