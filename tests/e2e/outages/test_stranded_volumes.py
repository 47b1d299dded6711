"""The board of a volume is down, drained or removed. Its task waits until the board is back, or the volume is abandoned."""
import pathlib
import re

import pytest

from lib.advice import follow_advice
from lib.outages import placing_on, responders_at, set_failover, start_web, unplugged, wait_for_only, wait_for_responders
from lib.outside import Outside
from lib.status import wait_problem
from lib.volume_copies import RECORDER, copies_of, mount, reason_while_down, wait_for_copies, wait_for_pending
from lib.waiting import expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

STATEFUL_DELAY_S = 1


@pytest.fixture(scope="module")
def lab(lab):
    set_failover(lab.form(("m1",), ("w1", "w2")), stateful_delay=STATEFUL_DELAY_S)
    lab.outside = Outside(lab)
    return lab


def start_on(lab, name, volume):
    with placing_on(lab, name):
        lab["m1"].es("service", "create", "-d", "--name", volume, *mount(volume), *RECORDER)
        lab["m1"].wait_running(volume, 1)
    wait_for_copies(lab, volume, **{name: "opened"})


def all_output(board, *args):
    """What a command that must succeed prints, with its warnings."""
    result = board.call(*args)
    assert result.returncode == 0, result.stderr
    return result.stdout + result.stderr


def test_cable_out(lab):
    """While its board has no link, the task is pending with the way out. Then the same process goes on."""
    manager = lab["m1"]
    start_on(lab, "w1", "db")
    (task,) = manager.running("db")
    with unplugged(lab["w1"]):
        wait_for_pending(manager, "db", reason_while_down("db", "w1"))
        assert reason_while_down("db", "w1") in manager.es("service", "ps", "--no-trunc", "db")
        assert manager.es("service", "ls", "--format", "{{.Replicas}}").startswith("0/1")
        expect_unchanged("the copies", lambda: copies_of(lab, "db"), STATEFUL_DELAY_S + 2)
    wait_for("only the first task", lambda: [(one["ID"], one["DesiredState"]) for one in manager.tasks("db")] == [(task["ID"], "running")])
    assert copies_of(lab, "db") == {"w1": ["opened"]}
    assert lab["w1"].tasks_with_shims() == [task["ID"]]


def test_abandon(lab):
    """An abandoned volume starts empty elsewhere. The former owner gets no traffic, stops its task, and sets its copy aside."""
    manager, owner = lab["m1"], lab["w1"]
    with placing_on(lab, "w1"):
        (old,) = start_web(lab, 1, *mount("site"))
    pathlib.Path(owner.data_dir, "volumes/site/_data/log").write_text("precious")
    with unplugged(owner):
        wait_for_pending(manager, "web", reason_while_down("site", "w1"))
        output = all_output(manager, "volume", "abandon", "site")
        assert "w1" in output and "until" in output, "expected a warning that w1 may go on until it reaches a manager"
        (new,) = wait_for_responders(manager, 1, lambda found: found != {old})
        assert copies_of(lab, "site") == {"w1": ["precious"], new.board: []}
        assert owner.tasks_with_shims() == [old.task]

    def set_aside():
        seen.update(responders_at(manager, 1))
        return [name for name in owner.es("volume", "ls", "-q").split() if re.fullmatch(r"site\.abandoned-[0-9a-z]{8}", name)]
    seen = set()
    (name,) = wait_for("the copy to be set aside", set_aside, 30)
    assert seen == {new}
    wait_for_only(lab, {new})
    assert wait_for_responders(owner, 1) == {new}
    assert wait_problem(manager, "copy-set-aside", name)["Command"] == f"edgeswarm volume rm {name}"
    owner.es("volume", "prune", "-af")
    assert (copies_of(lab, name), copies_of(lab, "site")) == ({"w1": ["precious"]}, {new.board: []})
    follow_advice(manager, "copy-set-aside", name)


def test_drain(lab):
    """If no other node can take them, a drain names the volumes that it strands. Their tasks wait, and return when it ends."""
    manager = lab["m1"]
    start_on(lab, "w2", "readings")
    with placing_on(lab, "w2"):
        assert "volume readings stays on w2" in all_output(manager, "node", "update", "--availability", "drain", "w2")
        wait_for_pending(manager, "readings", "volume readings is on w2", "drained", "`edgeswarm volume abandon readings`")
        wait_for_copies(lab, "readings", w2="opened closed")
        manager.es("node", "update", "--availability", "active", "w2")
    wait_for_copies(lab, "readings", w2="opened closed opened")


def test_node_rm(lab):
    """`node rm` names the volumes that it strands, and their tasks wait until they are abandoned."""
    manager = lab["m1"]
    start_on(lab, "w2", "archive")
    lab["w2"].power_off()
    wait_for_pending(manager, "archive", reason_while_down("archive", "w2"))
    assert "archive" in all_output(manager, "node", "rm", "--force", "w2")
    wait_for_pending(manager, "archive", "volume archive is on w2", "`edgeswarm volume abandon archive`")
    expect_unchanged("the copies", lambda: copies_of(lab, "archive"), STATEFUL_DELAY_S + 2)
    assert copies_of(lab, "archive") == {"w2": ["opened"]}
    manager.es("volume", "abandon", "archive")
    wait_for("a new copy", lambda: list(copies_of(lab, "archive").values()) == [["opened"], ["opened"]])
