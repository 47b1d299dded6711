"""Reboots and power-offs under a real systemd, and restarts of only the daemon."""
import os
import pathlib

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.outside import PORT, Outside
from lib.programs import shell
from lib.systemd_board import SystemdBoard, missing_for_systemd
from lib.waiting import wait_for

# It saves for longer than the board's default stop timeout, and needs its output and the network for that.
DATABASE = shell(f"trap 'echo saving; sleep 3; echo still saving; nc -w 2 {SWITCH_ADDRESS} {PORT} >>/d/db; exit' USR1; "
                 "trap 'echo TERM >>/d/db' TERM; echo started >>/d/db; sleep 1d & while :; do wait; done")
STUBBORN = shell("trap 'echo TERM >>/d/stubborn' TERM; echo started >>/d/stubborn; sleep 1d & while :; do wait; done")


@pytest.fixture(scope="module")
def lab(lab):
    if reason := missing_for_systemd():
        pytest.skip(reason)
    Outside(lab)
    board = SystemdBoard(lab, "m1").power_on()
    os.mkdir(f"{board.directory}/d")
    board.es("init")
    board.es("load", "-i", lab.image())
    create = ("service", "create", "-d", "--network", "host", "--mount", "type=bind,src=/d,dst=/d")
    board.es(*create, "--name", "db", "--stop-signal", "USR1", "--stop-grace-period", "1h", *DATABASE)
    board.es(*create, "--name", "stubborn", "--stop-grace-period", "1s", *STUBBORN)
    return lab


def reports(board):
    return {path.name: path.read_text().split() for path in pathlib.Path(board.directory, "d").iterdir()}


@pytest.fixture
def board(lab):
    """The board, with both tasks running."""
    board = lab["m1"]
    if not board.is_running:
        for path in pathlib.Path(board.directory, "d").iterdir():
            path.unlink()
        board.power_on()
    wait_for("the tasks", lambda: reports(board) == {"db": ["started"], "stubborn": ["started"]}, 30)
    return board


def expect_orderly(board, how):
    board.shut_down(how)
    assert reports(board) == {"db": ["started", board.ip], "stubborn": ["started", "TERM"]}


def test_restart_of_the_daemon(board):
    """What an operator or an upgrade does to the units stops no task."""
    board.systemctl("restart", "edgeswarm")
    board.systemctl("daemon-reload")
    board.run("systemctl", "restart", "edgeswarm*")
    board.systemctl("stop", "edgeswarm")
    board.systemctl("start", "edgeswarm")
    assert reports(board) == {"db": ["started"], "stubborn": ["started"]}


def test_reboot(board):
    """Each task gets its own signal and grace period, while the network is still up."""
    since = board.log_size()
    expect_orderly(board, "reboot")
    assert "The tasks of this node have stopped." in board.log_tail(200, since)


def test_stopped_daemon(board):
    """They also get them without a daemon."""
    board.systemctl("stop", "edgeswarm")
    expect_orderly(board, "poweroff")


def test_hung_daemon(board):
    """A daemon that does not respond delays the power-off only by seconds."""
    board.systemctl("kill", "--kill-who=main", "--signal=STOP", "edgeswarm")
    expect_orderly(board, "poweroff")
