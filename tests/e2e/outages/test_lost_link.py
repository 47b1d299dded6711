"""A board loses its link. Its stateless tasks run elsewhere at once, and nothing on it restarts if it is soon back."""
import os
import time

import pytest

from lib.outages import placing_on, set_failover, start_web, tasks_by_board, unplugged, wait_for_only, wait_for_responders
from lib.outside import Outside
from lib.programs import SLEEPER
from lib.waiting import SLOWDOWN, expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1", "w2"))
    lab.outside = Outside(lab)
    return lab


def wait_for_replacement(lab, lost):
    """Returns the three responders of `web` when none is on the lost board."""
    return wait_for_responders(lab["m1"], 3, lambda found: all(one.board != lost for one in found), 20)


def test_short_outage(lab):
    """The original stays with its process, its replacement stops, and the placement is as before."""
    before = start_web(lab, 3)
    with unplugged(lab["w1"]):
        meanwhile = wait_for_replacement(lab, "w1")
        assert {one.board for one in before - meanwhile} == {"w1"}
    for board in lab.boards.values():
        wait_for_responders(board, 3, lambda found: found == before)
    wait_for_only(lab, before)
    # The leader removes it when its node has reported the end of the process.
    wait_for("no trace of the replacement",
             lambda: {task["ID"] for task in lab["m1"].tasks("web")} == {one.task for one in before})


def test_outdated_original(lab):
    """If the service was updated meanwhile, the replacement stays."""
    before = start_web(lab, 3)
    with unplugged(lab["w2"]):
        replaced = wait_for_replacement(lab, "w2")
        lab["m1"].es("service", "update", "-d", "--env-add", "VERSION=2", "--update-parallelism", "0", "web")
        updated = wait_for_responders(lab["m1"], 3, lambda found: not found & (before | replaced))
    wait_for_only(lab, updated)
    assert wait_for_responders(lab["w2"], 3) == updated


def test_ineligible_node(lab):
    """If the board was drained meanwhile, the replacement stays."""
    start_web(lab, 3)
    with unplugged(lab["w1"]):
        replaced = wait_for_replacement(lab, "w1")
        lab["m1"].es("node", "update", "--availability", "drain", "w1")
    wait_for_only(lab, replaced)
    assert wait_for_responders(lab["m1"], 3) == replaced


def test_long_outage(lab):
    """After the time of keep-original, the replacement stays."""
    set_failover(lab["m1"], keep_original=1, rebalance_delay=3600)
    start_web(lab, 3)
    with unplugged(lab["w2"]):
        replaced = wait_for_replacement(lab, "w2")
        expect_unchanged("the tasks", lambda: tasks_by_board(lab), 2)
    wait_for_only(lab, replaced)
    assert wait_for_responders(lab["w2"], 3) == replaced


def test_stateful_tasks_wait(lab):
    """Tasks that can write to a directory that all boards share or to an anonymous volume are replaced only after the stateful delay."""
    manager, delay_s = lab["m1"], 10 * SLOWDOWN
    set_failover(manager, stateful_delay=delay_s)
    file = lab.write("host/file", "")
    directory = f"type=bind,src={os.path.dirname(file)},dst=/host"
    stateless = {"readonly": directory + ",readonly", "file": f"type=bind,src={file},dst=/file", "tmpfs": "type=tmpfs,dst=/scratch",
                 "cache": "src=cache,dst=/cache,volume-label=edgeswarm.volume.disposable=true"}
    stateful = {"directory": directory, "anonymous": "dst=/data"}
    with placing_on(lab, "w1"):
        for name, mount in (stateless | stateful).items():
            manager.es("service", "create", "-d", "--name", name, "--mount", mount, "--container-label", "edgeswarm.binds=shared", *SLEEPER)
            manager.wait_running(name, 1)
    before = tasks_by_board(lab)

    def replaced():
        elsewhere = {task for name, tasks in tasks_by_board(lab).items() if name != "w1" for task in tasks}
        return {name for name in stateless | stateful if any(task["ID"] in elsewhere for task in manager.tasks(name))}
    began = time.monotonic()
    with unplugged(lab["w1"]):
        wait_for("replacements of only the stateless tasks", lambda: replaced() == set(stateless))
        wait_for("a replacement of a stateful task", lambda: replaced() & set(stateful), 30)
        assert time.monotonic() - began >= delay_s
        wait_for("all replacements", lambda: replaced() == set(stateless | stateful))
    wait_for("only the originals", lambda: tasks_by_board(lab) == before, 30)
