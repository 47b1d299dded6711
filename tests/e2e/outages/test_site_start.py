"""The whole site starts after a power cut. Tasks start again where they were, also if their board or the switch is late."""
import time

import pytest

from lib.outages import (flush, on, placing_on, power_off_site, set_failover, start_web, tasks_by_board, unplugged, wait_for_only,
                         wait_for_responders)
from lib.outside import Outside
from lib.programs import SLEEPER
from lib.waiting import SLOWDOWN, expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

WORKERS = ("w1", "w2")
GRACE_S = 8 * SLOWDOWN  # above the time after which a silent node is down


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), WORKERS)
    lab.outside = Outside(lab)
    return lab


def places(responders):
    return {(one.board, one.task) for one in responders}


def wait_for_new_containers(lab, before):
    """Waits until the same tasks respond from the same boards. Returns their responders."""
    after = wait_for_responders(lab["m1"], len(before), lambda found: places(found) == places(before) and not found & before)
    wait_for_only(lab, after)
    lab["m1"].wait_running("web", len(before))
    assert len(lab["m1"].tasks("web")) == len(before), "expected no failed task and no replacement"
    return after


def wait_for_own_task(lab, responders):
    own = {one.task for one in responders if one.board == "m1"}
    wait_for("the manager's own task", lambda: tasks_by_board(lab)["m1"] == own)


def test_restart_policy_ignored(lab):
    """Power cuts and orderly shutdowns are no failures: neither the delay nor the attempts of the restart policy apply."""
    responders = start_web(lab, 3, "--restart-condition", "on-failure", "--restart-delay", "1h", "--restart-max-attempts", "1",
                           "--replicas-max-per-node", "1")  # or the other boards would take the tasks of one that shuts down
    for is_orderly in (False, True, False):
        if is_orderly:
            for name in ("w1", "m1", "w2"):  # with and without a manager
                lab[name].shut_down()
        else:
            power_off_site(lab)
        for board in lab.boards.values():
            board.power_on()
        lab.wait_ready(lab.boards, 1)
        responders = wait_for_new_containers(lab, responders)


def test_condition_none(lab):
    """A task with the restart condition `none` has failed after a power cut."""
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "once", "--restart-condition", "none", *on("m1"), *SLEEPER)
    manager.wait_running("once", 1)
    flush(lab, "m1")
    manager.power_off()
    manager.power_on()
    wait_for("its failure", lambda: [task["Status"]["State"] for task in manager.tasks("once")] == ["failed"])
    assert manager.shims() == []
    lab.wait_ready(lab.boards, 1)


def test_lost_node_is_no_attempt(lab):
    """A task is replaced each time that its board is lost, whatever its maximum of attempts."""
    with placing_on(lab, "w1"):
        (first,) = start_web(lab, 1, "--restart-max-attempts", "1", "--constraint", "node.role==worker")
    assert first.board == "w1"
    for lost, other in (WORKERS, WORKERS[::-1]):
        lab[lost].power_off()
        wait_for_responders(lab["m1"], 1, lambda found: {one.board for one in found} == {other})
        lab[lost].power_on()
        lab.wait_ready(lab.boards, 1)


def test_late_boards(lab):
    """Boards that boot 12 s after the manager keep their tasks."""
    before = start_web(lab, 3)
    power_off_site(lab)
    lab["m1"].power_on()
    began = time.monotonic()
    wait_for_own_task(lab, before)
    expect_unchanged("the tasks", lambda: tasks_by_board(lab), began + 12 - time.monotonic())
    assert {lab["m1"].nodes()[name]["Status"] for name in WORKERS} == {"Unknown"}
    for name in WORKERS:
        lab[name].power_on()
    wait_for_new_containers(lab, before)


def test_manager_without_link(lab):
    """An only manager moves nothing while it has no link, whether it boots like this or loses it later."""
    manager = lab["m1"]
    set_failover(manager, startup_grace=GRACE_S)
    before = start_web(lab, 3)
    power_off_site(lab)
    with unplugged(manager.power_on()):
        for name in WORKERS:
            lab[name].power_on()
        wait_for_own_task(lab, before)
        expect_unchanged("the manager's tasks", manager.tasks_with_shims, GRACE_S + 3)
    after = wait_for_new_containers(lab, before)
    lab.wait_ready(lab.boards, 1)
    with unplugged(manager):
        expect_unchanged("the tasks", lambda: tasks_by_board(lab), GRACE_S)
    lab.wait_ready(lab.boards, 1)
    wait_for_responders(manager, 3, lambda found: found == after)
    wait_for_only(lab, after)


def test_board_stays_off(lab):
    """The tasks of a board that does not come back move when the startup grace has passed."""
    set_failover(lab["m1"], startup_grace=GRACE_S)
    start_web(lab, 3)
    power_off_site(lab)
    began = time.monotonic()
    for name in ("w1", "m1"):
        lab[name].power_on()
    wait_for("a third task", lambda: sum(map(len, tasks_by_board(lab).values())) == 3, 30)
    assert time.monotonic() - began >= GRACE_S
    wait_for_responders(lab["m1"], 3)
