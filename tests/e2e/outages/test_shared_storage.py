"""Shared storage gets no second writer when only the daemon of a board stops."""
import os

import pytest

from lib.advice import commands_in
from lib.outages import placing_on
from lib.programs import SLEEPER
from lib.status import problems
from lib.waiting import wait_for

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(["m1"], ["w1"])
    return lab


def test_a_board_ends_only_the_writers_that_another_could_replace(lab):
    manager, worker = lab["m1"], lab["w1"]
    shared = ("--mount", f"type=bind,src={os.path.dirname(lab.write('shared/file', ''))},dst=/shared",
              "--container-label", "edgeswarm.binds=shared")
    flags = {"free": (), "once": ("--restart-condition", "none"), "pinned": ("--constraint", "node.hostname==w1")}
    with placing_on(lab, "w1"):
        for name, own in flags.items():
            manager.es("service", "create", "-d", "--name", name, *shared, *own, *SLEEPER)
            manager.wait_running(name, 1)
    tasks = {name: manager.tasks(name)[0]["ID"] for name in flags}

    def fenced():
        return {name for name, task in tasks.items() if os.path.exists(f"{worker.run_dir}/tasks/{task}/lease")}
    wait_for("the fences", lambda: fenced() == {"free", "once"})
    worker.stop_daemon()
    wait_for("a board that is down", lambda: ("node-down", "w1") in problems(manager), 60, 0.5)
    manager.es("service", "update", "-d", "--constraint-rm", "node.hostname==w1", "pinned")
    wait_for("the replacement", lambda: manager.placement("free").get("m1"), 120, 0.5)
    assert set(worker.tasks_with_shims()) == {tasks["pinned"]}
    assert not manager.placement("pinned").get("m1")
    remedy, = commands_in(problems(manager)["task-pending", "pinned"]["Cause"])
    assert remedy[:3] == ["node", "rm", "--force"]
    worker.start_daemon()
    wait_for("a new task in spite of the policy", lambda: [task for task in manager.running("once") if task["ID"] != tasks["once"]], 60)
    manager.wait_running("pinned", 1)


def test_the_removal_of_a_dead_board_frees_its_pinned_writer(lab):
    manager, worker = lab["m1"], lab["w1"]
    manager.es("service", "update", "--constraint-add", "node.hostname==w1", "pinned", timeout=120)
    task, = manager.running("pinned")
    wait_for("no fence", lambda: not os.path.exists(f"{worker.run_dir}/tasks/{task['ID']}/lease"))
    worker.power_off()
    wait_for("a board that is down", lambda: ("node-down", "w1") in problems(manager), 60, 0.5)
    manager.es("service", "update", "-d", "--constraint-rm", "node.hostname==w1", "pinned")
    remedy, = wait_for("the advice", lambda: commands_in(problems(manager).get(("task-pending", "pinned"), {}).get("Cause", "")), 60, 0.5)
    manager.es(*remedy)
    wait_for("the replacement", lambda: manager.placement("pinned") == {"m1": 1}, 60)
