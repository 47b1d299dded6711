"""A second board gets a copy of the only manager's card. It stays out, and the workers' tasks keep
running."""
import time

import pytest

from lib.copied_card import STAYS_OUT, copy_card
from lib.programs import STAYS
from lib.waiting import wait_for

TOLD = "another board uses a copy of this node's identity"
MEMBERS = ("m1", "w1", "w2")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1", "w2"))
    return lab


def wait_stays_out(copy, original):
    """Starts the copy. Returns the seconds until both boards have reported the problem."""
    sizes = copy.log_size(), original.log_size()
    began = time.monotonic()
    copy.start_daemon()
    wait_for("the copy to say that it stays out", lambda: STAYS_OUT in copy.log_tail(200, since=sizes[0]), 20)
    wait_for("the original to say so", lambda: TOLD in original.log_tail(200, since=sizes[1]), 10)
    return time.monotonic() - began


def test_copied(lab):
    """A copy of the only manager stays out, says why, and changes nothing that runs."""
    original = lab["m1"]
    original.es("service", "create", "--detach", "--name", "old", "--replicas", "3", *STAYS)
    original.wait_running("old", 3)
    copy = copy_card(lab, original, "m1copy")
    # The copy's card does not know these tasks. As their leader it would stop them.
    original.es("service", "create", "--detach", "--name", "new", "--replicas", "4", *STAYS)
    original.wait_running("new", 4)
    tasks = {name: lab[name].task_ids() for name in MEMBERS}
    took = wait_stays_out(copy, original)
    assert "this one stays out" not in original.log_tail(200), original.log_tail(9)
    answer = copy.call("service", "ls")
    assert answer.returncode != 0 and "stays out" in answer.stderr + answer.stdout
    lab.wait_ready(MEMBERS, 1)
    assert {name: lab[name].task_ids() for name in MEMBERS} == tasks, (tasks, original.placement("new"))
    # A restart of the original, and then of the copy, changes nothing.
    original.kill_daemon()
    original.start_daemon()
    lab.wait_ready(MEMBERS, 1)
    copy.kill_daemon()
    again = wait_stays_out(copy, original)
    assert {name: lab[name].task_ids() for name in MEMBERS} == tasks, (tasks, original.placement("new"))
    original.es("service", "update", "--detach", "--replicas", "6", "new")
    original.wait_running("new", 6)
    assert not copy.task_ids(), "expected no task on the copy"
    lab.boards.pop(copy.name)
    copy.power_off()
    print(f"noticed after {took:.1f} and {again:.1f} s")


def test_cold(lab):
    """Original and copy start after the cluster was off: the board that starts later stays out."""
    original = lab["m1"]
    copy = copy_card(lab, original, "m1twin")
    original.kill_daemon()
    original.start_daemon()
    lab.wait_ready(MEMBERS, 1)
    took = wait_stays_out(copy, original)
    original.es("service", "create", "--detach", "--name", "after", "--replicas", "2", *STAYS)
    original.wait_running("after", 2)
    lab.boards.pop(copy.name)
    copy.power_off()
    print(f"noticed after {took:.1f} s")
