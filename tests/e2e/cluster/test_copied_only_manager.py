"""A second board gets a copy of the only manager's card. It is fenced, and the workers' tasks keep
running."""
import time

import pytest

from lib.copied_card import FENCED_ON_CLONE, copy_card
from lib.programs import SLEEPER
from lib.waiting import wait_for

CONFLICT_ON_ORIGINAL = "another board uses a copy of this node's identity"
MEMBERS = ("m1", "w1", "w2")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1", "w2"))
    return lab


def start_until_fenced(clone, original):
    """Starts the clone. Returns the seconds until both boards have reported the problem."""
    sizes = clone.log_size(), original.log_size()
    began = time.monotonic()
    clone.start_daemon()
    wait_for("the clone to log that it is fenced", lambda: FENCED_ON_CLONE in clone.log_tail(200, since=sizes[0]), 20)
    wait_for("the original to log the conflict", lambda: CONFLICT_ON_ORIGINAL in original.log_tail(200, since=sizes[1]), 10)
    return time.monotonic() - began


def test_clone_is_fenced(lab):
    """A clone of the only manager is fenced, says why, and changes nothing that runs."""
    original = lab["m1"]
    original.es("service", "create", "--detach", "--name", "old", "--replicas", "3", *SLEEPER)
    original.wait_running("old", 3)
    clone = copy_card(lab, original, "m1copy")
    # The clone's card does not know these tasks. As their leader it would stop them.
    original.es("service", "create", "--detach", "--name", "new", "--replicas", "4", *SLEEPER)
    original.wait_running("new", 4)
    tasks = {name: lab[name].task_ids() for name in MEMBERS}
    took = start_until_fenced(clone, original)
    assert "this one is fenced" not in original.log_tail(200), original.log_tail(9)
    result = clone.call("service", "ls")
    assert result.returncode != 0 and "is fenced" in result.stderr + result.stdout
    lab.wait_ready(MEMBERS, 1)
    assert {name: lab[name].task_ids() for name in MEMBERS} == tasks, (tasks, original.placement("new"))
    # A restart of the original, and then of the clone, changes nothing.
    original.kill_daemon()
    original.start_daemon()
    lab.wait_ready(MEMBERS, 1)
    clone.kill_daemon()
    clone.start_daemon()
    clone.expect_refusal("is fenced", "service", "ls")
    clone.expect_refusal("fenced again", "node", "unfence")
    assert {name: lab[name].task_ids() for name in MEMBERS} == tasks, (tasks, original.placement("new"))
    original.es("service", "update", "--detach", "--replicas", "6", "new")
    original.wait_running("new", 6)
    assert not clone.task_ids(), "expected no task on the clone"
    lab.boards.pop(clone.name)
    clone.power_off()
    print(f"noticed after {took:.1f} s")


def test_cold_start(lab):
    """Original and clone start after the cluster was off: the board that starts later is fenced."""
    original = lab["m1"]
    clone = copy_card(lab, original, "m1twin")
    original.kill_daemon()
    original.start_daemon()
    lab.wait_ready(MEMBERS, 1)
    took = start_until_fenced(clone, original)
    original.es("service", "create", "--detach", "--name", "after", "--replicas", "2", *SLEEPER)
    original.wait_running("after", 2)
    lab.boards.pop(clone.name)
    clone.power_off()
    print(f"noticed after {took:.1f} s")
