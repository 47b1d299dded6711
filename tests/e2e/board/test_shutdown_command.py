"""`edgeswarm shutdown` on boards without systemd, and the signals that an init sends to all processes."""
import os
import pathlib
import signal

import pytest

from lib.programs import shell
from lib.waiting import wait_for

MANAGERS = ("m1", "m2", "m3")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=MANAGERS, workers=())
    lab.node = lab.leader()
    lab.report = pathlib.Path(lab.write("d/report", ""))
    lab.node.es("service", "create", "-d", "--name", "db", "--constraint", f"node.hostname=={lab.node.name}",
                "--stop-signal", "USR1", "--mount", f"type=bind,src={lab.report.parent},dst=/d",
                *shell("trap 'echo saving; sleep 1; echo done; echo saved >>/d/report; exit' USR1; "
                       "echo started >>/d/report; sleep 1d & wait"))
    return lab


@pytest.fixture
def board(lab):
    """The board of the task, which runs."""
    wait_for("the task", lambda: last_report(lab) == "started", 30)
    return lab.node


def last_report(lab):
    return "".join(lab.report.read_text().split()[-1:])


def expect_shutdown(lab, message):
    result = lab.node.on_board("shutdown")
    assert result.returncode == 0 and message in result.stdout, result
    assert last_report(lab) == "saved"
    wait_for("no shim", lambda: not lab.node.shims())


def test_shutdown_and_cancel(lab, board):
    """The leader stops its task and hands over; after --cancel, the task runs again."""
    expect_shutdown(lab, "have stopped")
    wait_for("another leader", lambda: lab.leader() is not board)
    assert "shutdown --cancel" in board.get("/info")["Swarm"]["Error"]
    board.es("shutdown", "--cancel")
    wait_for("the task", lambda: last_report(lab) == "started")


def test_other_pid_namespace(lab, board):
    """Outside the daemon's PID namespace, the command signals no process."""
    board.kill_daemon()
    try:
        board.expect_refusal("cannot find the processes of task", "shutdown")
        assert last_report(lab) == "started"
    finally:
        board.start_daemon()


def test_crashed_daemon_and_signals(lab, board):
    """The shim survives SIGTERM and SIGHUP, and the task gets its signal without a daemon."""
    board.kill_daemon()
    (shim,) = board.shims()
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        os.kill(shim, number)
    try:
        expect_shutdown(lab, "without the daemon")
    finally:
        board.start_daemon()


def test_locked_manager(lab, board):
    """The tasks of a locked manager get their signal, too."""
    board.es("swarm", "update", "--autolock")
    wait_for("the lock", lambda: "needs the current unlock key" in board.log_tail(200))
    board.kill_daemon()
    board.start_daemon()
    assert board.get("/info")["Swarm"]["LocalNodeState"] == "locked"
    expect_shutdown(lab, "without the daemon")
