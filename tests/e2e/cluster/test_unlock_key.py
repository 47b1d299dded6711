"""No unlock key takes effect before our client has shown it."""
import re
import subprocess

import pytest

from lib.autolock import key_file, restart
from lib.waiting import wait_for

KEY = re.compile(r"SWMKEY-1-\S+")


def start(board, *args, stdout=subprocess.PIPE):
    return subprocess.Popen([board.lab.binary, "--run-dir", board.run_dir, *args], text=True,
                            stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.DEVNULL)


def test_output_fails(lab):
    """A client that cannot print the key changes nothing."""
    board = lab.board("first")

    def run_without_output(*args):
        with open("/dev/full", "w") as full:
            assert start(board, *args, stdout=full).wait(30) != 0

    run_without_output("init", "--autolock")
    assert restart(board) == "inactive"
    board.es("init")
    run_without_output("swarm", "update", "--autolock")
    assert board.get("/swarm/unlockkey")["UnlockKey"] == ""
    key = KEY.search(board.es("swarm", "update", "--autolock"))[0]
    run_without_output("unlock-key", "--rotate")
    assert restart(board) == "locked"
    board.es("unlock", input=key)
    lab.wait_ready(["first"], 1)
    board.power_off()


@pytest.fixture(scope="module")
def board(lab):
    """An only manager with autolock."""
    lab.board("m1").es("init", "--autolock")
    lab.wait_ready(["m1"], 1)
    return lab["m1"]


def test_kill_after_success(lab, board):
    """When the client has succeeded, the disk has the new lock."""
    for _ in range(5):
        key = board.es("unlock-key", "--rotate", "-q")
        assert restart(board) == "locked"
        board.es("unlock", input=key)
        lab.wait_ready(["m1"], 1)


@pytest.mark.parametrize("moment", ["printed", "locked"])
def test_kill_during_rotation(lab, moment, board):
    """After a kill of the client and the daemon, the old key or the printed one unlocks."""
    for _ in range(4):
        keys, before = [board.es("unlock-key", "-q")], key_file(board)
        with start(board, "unlock-key", "--rotate", "-q") as client:
            if moment == "printed":
                keys.append(client.stdout.readline().strip())
            else:
                wait_for("another lock", lambda before=before: key_file(board) != before)
            client.kill()
            assert restart(board) == "locked"
            keys += KEY.findall(client.stdout.read())
        assert any(board.call("unlock", input=key).returncode == 0 for key in keys)
        lab.wait_ready(["m1"], 1)
        assert board.es("unlock-key", "-q") in keys


def test_init(lab):
    """init --autolock prints the key that unlocks; a member prints none."""
    board = lab.board("other")
    keys = KEY.findall(board.es("init", "--autolock"))
    again = board.call("init", "--autolock")
    assert again.returncode != 0 and not KEY.search(again.stdout)
    assert len(keys) == 1 and restart(board) == "locked"
    board.es("unlock", input=keys[0])
