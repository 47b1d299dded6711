"""Boards on a model of an ordinary SD card: a busy card is not a broken one, and content is written once."""
import itertools
import os
import random
import subprocess

import pytest

from lib import slow_card
from lib.advice import follow_advice
from lib.archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from lib.lab import Lab
from lib.programs import SLEEPER, shell
from lib.slow_card import Repeated, boards_on_cards
from lib.status import problems, wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.skipif(slow_card.missing_requirement() is not None, reason=slow_card.missing_requirement() or "")
MB = 1_000_000


@pytest.fixture
def lab():
    """A lab for each test, because each has its own cards."""
    with Lab() as one:
        yield one


def release(lab, number):
    """An archive with 30 MB in 300 files. Releases differ in one file, and in the names of all."""
    prng = random.Random(1)
    files = [member(f"app/{number}-{i}", data=prng.randbytes(100_000)) for i in range(300)]
    layer = gzip_layer(tar_of([*files, member("release", data=b"%d\n" % number)]))
    return lab.write(f"app-{number}.tar", archive_of_layers([busybox_layer(lab), layer], f"app:{number}"))


def written_by(board, *command):
    before = board.card.written_bytes()
    board.es(*command)
    subprocess.run(["sync", "-f", board.data_path()], check=True)
    return board.card.written_bytes() - before


def free_bytes(board):
    disk = os.statvfs(board.data_path())
    return disk.f_bavail * disk.f_frsize


def test_content_is_written_once(lab):
    """It is also freed with the last image that has it, and not before."""
    with boards_on_cards(lab, "m1") as (board,):
        board.es("init")
        empty = free_bytes(board)
        assert written_by(board, "image", "load", "-i", release(lab, 1)) > 30 * MB
        assert written_by(board, "image", "load", "-i", release(lab, 2)) < 3 * MB
        board.es("image", "rm", "app:1")
        board.power_off()
        board.power_on()
        wait_for("a leader", board.has_leader)
        board.es("service", "create", "--name", "app", "app:2", *SLEEPER[1:])
        assert board.es("exec", "app", "sh", "-c", "cat /release; cat /app/* | wc -c; ls -a / | grep -c objects; true").split() == [
            "2", str(30 * MB), "0"]
        board.es("service", "rm", "app")
        wait_for("the removal of the image", lambda: board.call("image", "rm", "app:2").returncode == 0)
        wait_for("the free space", lambda: free_bytes(board) > empty - 3 * MB)


def test_busy_card(lab):
    """While tasks write as fast as all cards allow, the leader stays and no request fails."""
    with boards_on_cards(lab, "m1", "m2", "m3"):
        manager = lab.form(workers=())
        manager.es("service", "create", "-d", "--name", "recorder", "--mode", "global", "--stop-grace-period", "0s",
                   "--mount", "source=clips,target=/clips",
                   *shell("while :; do dd if=/dev/zero of=/clips/clip bs=1M count=200 conv=fsync; done"))
        numbers = itertools.count()
        with Repeated(lambda: manager.get("/tasks")), Repeated(
                lambda: lab["m2"].es("swarm", "update", "--task-history-limit", str(5 + next(numbers) % 2), timeout=90)):
            warning = wait_for("the warning", lambda: problems(manager).get(("disk-saturated", "m1")), 90, 1)
            follow_advice(manager, "disk-saturated", "m1", shows="recorder")
        assert "task recorder writes most" in warning["Cause"]
        assert lab.leader() is manager
        assert not any("has not finished a write" in board.log_tail(500) for board in lab.boards.values())


def test_writable_layer_fills_the_disk(lab):
    """Its task is replaced before a volume runs out of space. A volume that fills the disk is named."""
    with boards_on_cards(lab, "m1", size_mib=400) as (board,):
        lab.form(("m1",), ())
        board.es("service", "create", "--name", "db", "--mount", "source=rows,target=/rows", "--restart-condition", "none",
                 *shell("trap exit TERM; while dd if=/dev/zero of=/rows/row bs=4k count=1 conv=fsync; do sleep 0.1; done"))
        (database,) = board.running("db")
        board.es("service", "create", "-d", "--name", "hoarder", "--restart-condition", "none",
                 *shell("while :; do dd if=/dev/zero bs=1M count=4 conv=fsync >>/hoard; done"))
        assert "its writable layer held" in wait_problem(board, "task-evicted", "m1")["Cause"]
        wait_for("the reason", lambda: "the disk was almost full" in board.es("service", "ps", "--no-trunc", "hoarder"))
        wait_for("the free space", lambda: free_bytes(board) > 200 * MB)

        board.es("exec", "db", "fallocate", "-l", str(free_bytes(board) - 10 * MB), "/rows/large")
        wait_for("the name of the volume", lambda: "volume rows holds" in board.call("status").stdout.replace("\n" + " " * 9, " "))
        assert [task["ID"] for task in board.running("db")] == [database["ID"]]
