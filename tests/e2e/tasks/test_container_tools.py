"""What scripts and dashboards use: restart, the filters of ps, the sources of mounts, and the figures of stats."""
import json
import os

import pytest

from lib.programs import SLEEPER, shell
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",))
    return lab


def start(lab, name, *args):
    lab["m1"].es("service", "create", "-d", "--name", name, "--constraint", "node.hostname==w1", *args)
    return lab["m1"].wait_running(name, 1)[0]["ID"]


@pytest.mark.parametrize("mode, condition", [("replicated", "none"), ("global", "on-failure")])
def test_restart(lab, mode, condition):
    """restart replaces the task at once, on a worker too, whatever its restart policy says."""
    manager, worker = lab["m1"], lab["w1"]
    task = start(lab, mode, "--mode", mode, "--restart-condition", condition, "--restart-delay", "1h",
                 *shell("trap 'exit 0' TERM; sleep 1d & wait"))
    for client in (worker.docker, worker.es):
        client("restart", "-t", "1", task)
        worker.expect_refusal("is not running", "restart", task)
        old = task
        (task,) = wait_for("another task", lambda old=old: {one["ID"] for one in manager.running(mode)} - {old})
        assert manager.get(f"/tasks/{old}")["Status"]["State"] == "shutdown"
    manager.es("service", "rm", mode)


def test_filters(lab):
    """Docker's client passes these filters on."""
    worker = lab["w1"]
    wait_for("the end of earlier tasks", lambda: not worker.docker("ps", "-q"))
    old = start(lab, "old", "--publish", "published=8080,target=80,mode=host", *SLEEPER)[:12]
    new = start(lab, "new", *SLEEPER)[:12]
    for filter_, expected in ((f"before={new}", [old]), (f"since={old}", [new]), ("publish=8000-8080", [old]),
                              ("publish=80", []), ("expose=80/tcp", [old]), ("expose=80/udp", []), ("is-task=false", []),
                              (r"name=^(old|new)\.\d", [new, old]), ("isolation=default", [new, old])):
        assert worker.docker("ps", "-q", "-f", filter_).split() == expected, filter_
    worker.es("kill", old)
    assert worker.docker("ps", "-aq", "-f", "exited=137", "-f", "name=^old").split() == [old]


def test_mounts_and_stats(lab):
    """A volume has its path as the source. stats has the counters of memory, and those of throttling under a limit."""
    worker = lab["w1"]
    task = start(lab, "busy", "--mount", "src=data,dst=/data", "--limit-cpu", "0.05", "--limit-memory", "32M",
                 "--stop-grace-period", "10ms", *shell("touch /data/mark; while :; do :; done"))
    (mount,) = json.loads(worker.docker("container", "inspect", task))[0]["Mounts"]
    wait_for("the file in the source", lambda: os.path.exists(f"{mount['Source']}/mark"))

    def throttled():
        stats = worker.get(f"/containers/{task}/stats?stream=0&one-shot=1")
        return min(stats["cpu_stats"]["throttling_data"].values()) > 0 and stats
    memory = wait_for("throttling", throttled)["memory_stats"]
    assert memory["stats"].get("anon", memory["stats"].get("rss")) > 0 and memory["stats"]["pgfault"] > 0
