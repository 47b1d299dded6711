#!/usr/bin/env python3
"""Measures `exec true` in a task of the manager and of a worker, and in a container of a Docker engine."""
import contextlib
import os
import subprocess
import time

from report import begin, median, row, runs

from lib.docker_engine import DockerEngines
from lib.lab import Lab
from lib.programs import SLEEPER

DOCKER_ROOT = os.environ.get("ES_DOCKER_ENGINE", "")


def took_ms(command):
    started = time.monotonic()
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)
    return 1000 * (time.monotonic() - started)


def main():
    count = runs(30)
    begin(f"exec ({count} runs, medians)")
    with Lab() as lab, contextlib.ExitStack() as stack:
        manager = lab.form(("m1",), ("w1",))
        manager.es("service", "create", "--detach", "--name", "app", "--mode", "global", *SLEEPER)
        manager.wait_running("app", 2)
        ways = {name: [lab.binary, "--run-dir", manager.run_dir, "exec", f"app.{node}", "true"]
                for name, node in (("local", "m1"), ("remote", "w1"))}
        if os.path.isdir(DOCKER_ROOT):
            engines = stack.enter_context(DockerEngines(lab, DOCKER_ROOT, count=1))
            engines.run_in_swarm()
            ways["peer: docker exec, local"] = [*engines.environment, "docker", "-H", f"unix://{engines.directory}/201/socket",
                                                "exec", "c201", "/busybox", "true"]
        times = {name: [] for name in ways}
        for _ in range(count):
            for name, command in ways.items():
                times[name].append(took_ms(command))
    local, remote, *docker = (median(values) for values in times.values())
    for name, values in times.items():
        row(name, median(values), "ms", digits=1)
    row("remote, against local", remote / local, "x", target=2, digits=2)
    for peer in docker:
        row("remote, against Docker's local", remote / peer, "x", target=1, digits=2)


main()
