"""A board that has rebooted gets its share of stateless tasks back. Other changes move tasks only on demand."""
import time

import pytest

from lib.outages import placing_on, set_failover, shares, start_web, tasks_by_board, wait_for_only, wait_for_responders
from lib.outside import Outside
from lib.programs import SLEEPER
from lib.waiting import expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

DELAY_S = 3
REPLICAS = 6
EVEN = {"m1": 2, "w1": 2, "w2": 2}


@pytest.fixture(scope="module")
def lab(lab):
    set_failover(lab.form(("m1",), ("w1", "w2")), rebalance_delay=DELAY_S)
    lab.outside = Outside(lab)
    return lab


def wait_for_shares(lab, wanted):
    responders = wait_for_responders(lab["m1"], REPLICAS, lambda found: shares(found) == wanted)
    wait_for_only(lab, responders)
    return responders


def watch_moves(lab, target):
    """Waits until the board has its share. Meanwhile, `web` has all its replicas, and at most one task more."""
    processes, desired = set(), set()

    def has_share():
        # The target is counted last, so a task that moves meanwhile is not missed.
        counts = {name: len(lab[name].shims()) for name in sorted(lab.boards, key=lambda name: name == target)}
        processes.add(sum(counts.values()))
        desired.add(len(lab["m1"].tasks("web", desired_state="running")))
        return counts == EVEN
    wait_for(f"the share of {target}", has_share, 60)
    assert min(processes) >= REPLICAS and max(desired) <= REPLICAS + 1, (processes, desired)


@pytest.mark.parametrize("name, how", [("w1", "power_off"), ("w2", "shut_down")])
def test_share_returns(lab, name, how):
    """After the delay, the tasks of a start-first service move back one at a time, and no other task restarts."""
    before = start_web(lab, REPLICAS, "--update-order", "start-first")
    getattr(lab[name], how)()
    wait_for_responders(lab["m1"], REPLICAS, lambda found: name not in shares(found))
    began = time.monotonic()
    lab[name].power_on()
    watch_moves(lab, name)
    assert time.monotonic() - began >= DELAY_S
    assert {one.board for one in before - wait_for_shares(lab, EVEN)} == {name}


def test_on_demand(lab):
    """The end of a pause moves nothing. `service rebalance` moves only as many tasks as necessary."""
    with placing_on(lab, "w1"):
        before = start_web(lab, REPLICAS)
    expect_unchanged("the tasks", lambda: tasks_by_board(lab), DELAY_S + 2)
    lab["m1"].es("service", "rebalance", "web")
    assert len(before & wait_for_shares(lab, EVEN)) == 2


def test_only_stateless_tasks_move(lab):
    """Without a name, `service rebalance` applies to all services, but leaves stateful tasks and jobs where they are."""
    manager = lab["m1"]
    with placing_on(lab, "w2"):
        manager.es("service", "create", "-d", "--name", "stateful", "--replicas", "2", "--mount", "dst=/data", *SLEEPER)
        manager.es("service", "create", "-d", "--name", "job", "--mode", "replicated-job", "--replicas", "2", *SLEEPER)
        wait_for("four tasks", lambda: len(lab["w2"].shims()) == 4)
        fixed = set(lab["w2"].tasks_with_shims())
        start_web(lab, REPLICAS)
    manager.es("service", "rebalance")
    web = {one.task for one in wait_for_responders(manager, REPLICAS, lambda found: shares(found) == EVEN)}
    wait_for("the end of the moved tasks", lambda: set().union(*tasks_by_board(lab).values()) == web | fixed)
    expect_unchanged("the tasks", lambda: tasks_by_board(lab), 2)
    assert fixed <= tasks_by_board(lab)["w2"]
