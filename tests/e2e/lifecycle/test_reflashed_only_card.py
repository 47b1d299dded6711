"""The only card of a site is flashed again, and its services begin with empty volumes. The advice leads to the backup's data."""
import re

import pytest

from lib.advice import commands_in
from lib.backups import back_up, destroy, key_flags
from lib.programs import SLEEPER
from lib.status import problems
from lib.waiting import wait_for

pytestmark = pytest.mark.story


def start_site(lab):
    board = lab["m1"]
    board.es("init")
    lab.load_everywhere(lab.image())
    board.es("service", "create", "--name", "till", "--mount", "src=sales,dst=/data", *SLEEPER)
    return board


def wait_for_row(board, row):
    wait_for("the row", lambda: board.call("exec", "till", "cat", "/data/row").stdout == row, 90, 0.5)


def test_restore_names_the_command_for_the_data(lab):
    lab.board("m1")
    board = start_site(lab)
    board.es("exec", "till", "sh", "-c", "echo sold >/data/row")
    lab.backup = back_up(board)
    destroy(board)
    board.power_on()
    start_site(lab)
    board.expect_refusal("edgeswarm volume restore FILE VOLUME", "restore", *key_flags(lab), lab.backup)
    board.es("volume", "restore", *key_flags(lab), lab.backup, "sales", timeout=120)
    wait_for_row(board, "sold\n")


def test_status_names_it_after_a_whole_restore(lab):
    board = lab["m1"]
    board.es("exec", "till", "rm", "/data/row")
    board.es("leave", "--force")
    said = " ".join(board.es("restore", *key_flags(lab), "--wait", "0s", lab.backup, timeout=120).split())
    assert "volume restore --from-volume sales.restored-" in said
    old = re.search(r"m1-\w+", said)[0]
    board.es("volume", "abandon", "sales", "--node", old)
    board.es("node", "rm", "--force", old)
    (cause,) = wait_for("the advice", lambda: [one["Cause"] for (_, name), one in problems(board).items() if ".restored-" in name])
    board.es(*commands_in(cause)[0], timeout=120)
    wait_for_row(board, "sold\n")
