"""A scheduled job runs at its time and on request. No client waits for that, and no change runs it."""
import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story

JOB = (SLEEPER[0], "true")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    return lab


def row(board, name):
    return next(one for one in board.json_lines("service", "ls") if one["Name"] == name)


def test_changes_do_not_run_it(lab):
    board = lab["m1"]
    board.es("service", "create", "--name", "leap", "--mode", "replicated-job", "--schedule", "0 3 29 2 *",
             "--schedule-timezone", "Europe/Berlin", *JOB)
    board.docker("service", "update", "--env-add", "A=1", "leap")
    board.docker("service", "create", "--name", "all", "--mode", "global-job", "--label", "edgeswarm.schedule=manual", *JOB)
    path = lab.write("jobs.yaml", f"jobs:\n  a:\n    image: {JOB[0]}\n    triggers:\n      schedule: ['0 3 29 2 *']\n")
    for _ in range(2):
        board.es("stack", "deploy", "-c", path, "s")
    assert board.get("/tasks") == []
    assert row(board, "leap")["LastRun"] == "never"
    assert board.get("/services/leap")["JobStatus"]["NextExecution"].endswith("-02-29T02:00:00Z")


def test_run_now(lab):
    board = lab["m1"]
    for count in (1, 2):
        board.es("service", "run", "leap")
        assert [task["Status"]["State"] for task in board.tasks("leap")] == ["complete"] * count
    assert row(board, "leap")["LastRun"].endswith(" ago")


def test_due_time(lab):
    board = lab["m1"]
    board.es("service", "update", "--schedule", "* * * * *", "all")
    wait_for("a run", lambda: any(task["Status"]["State"] == "complete" for task in board.tasks("all")), 80, 0.5)
