"""`status` reports a scheduled job that a wrong clock keeps from running."""
import contextlib
import time

import pytest

from lib.advice import follow_advice
from lib.status import problems, wait_problem
from lib.waiting import wait_for
from lib.wrong_clock import offset_clock_library, restart_with_clock


@pytest.fixture(scope="module")
def lab(lab):
    offset_clock_library(lab)
    manager = lab.form(("m1", "m2", "m3"), ())
    manager.es("service", "create", "-d", "--name", "backup", "--mode", "replicated-job", "--schedule", "0 3 * * *", "busybox", "true")
    return lab


@contextlib.contextmanager
def wrong_clock(board, offset_s):
    restart_with_clock(board, offset_s)
    try:
        yield
    finally:
        restart_with_clock(board, 0)
    wait_for("a clean status", lambda: not problems(board), 60)


def follower(lab):
    return next(lab[node["Description"]["Hostname"]] for node in lab["m1"].get("/nodes") if not node["ManagerStatus"].get("Leader"))


def test_clock_at_1970(lab):
    board = follower(lab)
    with wrong_clock(board, 1000 - int(time.time())):
        assert "NTP" in wait_problem(board, "clock-not-set", "backup")["Cause"]


def test_clock_of_the_leader_is_behind(lab):
    board = follower(lab)
    with wrong_clock(board, 2 * 86400):
        assert "has not started" in wait_problem(board, "job-overdue", "backup")["Cause"]
        follow_advice(board, "job-overdue", "backup", shows="ahead|behind|[+-]")


def test_skew(lab):
    """Every manager names the same board, also that board itself."""
    board = follower(lab)
    with wrong_clock(board, -8):
        for manager in lab.boards.values():
            assert "behind" in wait_problem(manager, "clock-skew", board.name)["Cause"]
            assert [name for kind, name in problems(manager) if kind == "clock-skew"] == [board.name]
