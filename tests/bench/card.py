#!/usr/bin/env python3
"""Measures the life of two real images on a model of an SD card, beside Docker Swarm: first deploy, boot, update and removal."""
import collections
import contextlib
import os
import subprocess
import time

from report import begin, row
from real_images import IMAGES, layers_of  # after `report`, which finds its library

from lib.docker_engine import DockerEngines
from lib.lab import Lab
from lib.scripted_registry import ScriptedRegistry
from lib.slow_card import SlowCard, boards_on_cards, synced_rows
from lib.waiting import wait_for

Cost = collections.namedtuple("Cost", "time_s card_s written_mb cpu_s fsync_s")
# The step, its figure, and the target as a part of Docker's.
TARGETS = (("first deploy", "time_s", 0.4), ("first deploy", "written_mb", None), ("first deploy", "cpu_s", 0.55), ("boot", "card_s", 0.4),
           ("update", "written_mb", 0.03), ("removal", "written_mb", 0.2))
FIGURES = {"time_s": ("time", "s"), "card_s": ("time of the card", "s"), "written_mb": ("written", "MB"), "cpu_s": ("processor time", "s")}
MAX_WRITTEN_PER_COMPRESSED_BYTE = 1.25


class Edgeswarm:
    def __init__(self, stack, lab, flags):
        (self.board,) = stack.enter_context(boards_on_cards(lab, "m1", flags=flags))
        self.card, self.ip, self.run, self.data_path = self.board.card, self.board.ip, self.board.docker, self.board.data_path
        self.power_off, self.power_on = self.board.power_off, self.board.power_on
        self.board.es("init")

    def pid(self):
        return self.board.pid


class Docker:
    NUMBER = 201

    def __init__(self, stack, lab, flags):
        self.card, self.ip = stack.enter_context(contextlib.closing(SlowCard(lab.directory))), f"10.88.0.{self.NUMBER}"
        self.engines = DockerEngines(lab, os.environ["ES_DOCKER_ENGINE"], 1, flags)
        self.data_dir = f"{self.engines.directory}/{self.NUMBER}/data"
        stack.callback(self.power_off)
        self.card.mount(self.engines.machines[self.NUMBER], self.data_dir)
        self.engines.start()
        self.engines.form_swarm()

    def run(self, *words, **options):
        return self.engines.docker(self.NUMBER, *words, **options)

    def pid(self):
        return self.engines.manager_pid()

    def data_path(self):
        return f"/proc/{self.engines.machines[self.NUMBER].pid}/root{self.data_dir}"

    def power_off(self):
        self.engines.power_off()

    def power_on(self):
        self.engines.plug_in()
        self.card.mount(self.engines.machines[self.NUMBER], self.data_dir)
        self.engines.start()


def cpu_s(pid):
    """Includes threads and children that have ended."""
    with open(f"/proc/{pid}/stat") as file:
        return sum(map(int, file.read().rpartition(")")[2].split()[11:15])) / os.sysconf("SC_CLK_TCK")


def sync(node):
    subprocess.run(["sync", "--file-system", node.data_path()], check=True)


def measure(node, action, is_boot=False):
    """Lasts until the card has the data."""
    sync(node)
    if is_boot:
        node.power_off()
        wait_for("the end of the card's mount", node.card.is_unmounted, 60)
    began_s, busy_s, written, used_s = time.monotonic(), node.card.busy_s(), node.card.written_bytes(), 0 if is_boot else cpu_s(node.pid())
    with contextlib.nullcontext() if is_boot else synced_rows(node.data_path()) as neighbour:
        action()
        sync(node)
    return Cost(time.monotonic() - began_s, node.card.busy_s() - busy_s, (node.card.written_bytes() - written) / 1e6,
                cpu_s(node.pid()) - used_s, neighbour.longest_s if neighbour else 0)


def measure_life(kind, image):
    with Lab() as lab, contextlib.ExitStack() as stack:
        registry = ScriptedRegistry(lab, 6000)
        registry.send_media_types()
        first, second = (registry.add(str(build), *layers_of(image, build)) for build in (1, 2))
        node = kind(stack, lab, ("--insecure-registry", registry.address))

        def until_answer(port, action, *words):
            action(*words)
            request = ("curl", "-so", "/dev/null", f"http://{node.ip}:{port}/")
            wait_for("an answer", lambda: lab.lan.machine.run(*request, check=False).returncode == 0, 600, interval=0.1)

        create = ("service", "create", "-d", "--name", "app", "--network", "host", "--env", "PORT=8001", "--stop-grace-period", "10ms",
                  first, "sh", "-c", image.script)
        update = ("service", "update", "-d", "--image", second, "--env-add", "PORT=8002", "app")
        costs = {"first deploy": measure(node, lambda: until_answer(8001, node.run, *create)),
                 "boot": measure(node, lambda: until_answer(8001, node.power_on), is_boot=True),
                 "update": measure(node, lambda: until_answer(8002, node.run, *update))}
        node.run("service", "rm", "app")
        wait_for("no containers", lambda: not node.run("ps", "-aq"), 120, interval=0.5)

        def remove():
            node.run("image", "prune", "-af", timeout=300)
            return not node.run("images", "-aq")
        costs["removal"] = measure(node, lambda: wait_for("no images", remove, 60, interval=0.5))
        return costs


def main():
    begin("card")
    for name, image in IMAGES.items():
        compressed_mb = sum(len(stored) for stored, _ in layers_of(image, 1)) / 1e6
        print(f"{name}, {compressed_mb:.0f} MB in the registry")
        ours = measure_life(Edgeswarm, image)
        theirs = measure_life(Docker, image) if os.path.isdir(os.environ.get("ES_DOCKER_ENGINE", "")) else None
        for step, figure, target in TARGETS:
            row(f"{step}: {FIGURES[figure][0]}", getattr(ours[step], figure), FIGURES[figure][1], digits=1)
            if theirs:
                row("  edgeswarm / Docker", getattr(ours[step], figure) / getattr(theirs[step], figure), "", target, 3)
        row("first deploy: written / compressed image", ours["first deploy"].written_mb / compressed_mb, "",
            MAX_WRITTEN_PER_COMPRESSED_BYTE, 2)
        row("longest fsync of a neighbour", max(one.fsync_s for one in ours.values()), "s", 1, 2)


if __name__ == "__main__":
    main()
