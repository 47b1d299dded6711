"""What a crash loop costs the card, counted at the block device below ext4."""
import os

import pytest

from lib.card import mount_card, written_bytes
from lib.programs import shell
from lib.waiting import wait_for

# 720 restarts a day at the limit of the backoff must leave a fifth of 100 MB for saved logs.
MAX_RESTART_BYTES = 110_000


@pytest.fixture(scope="module")
def lab(lab):
    for name in ("m1", "w1"):
        mount_card(lab.board(name))
    lab.form(("m1",), ("w1",))
    return lab


def start_loop(lab, board, name, script):
    """Returns a function that waits for a number of runs, and returns their output."""
    output = os.path.join(board.directory, name)  # not on the card
    open(output, "w").close()
    lab["m1"].es("service", "create", "--detach", "--name", name, "--restart-delay", "1s", "--constraint",
                 f"node.hostname=={board.name}", "--mount", f"type=bind,src={output},dst=/mnt/runs",
                 *shell(f"({script}) >> /mnt/runs; exit 1"))

    def wait_runs(count):
        def lines():
            with open(output) as file:
                found = file.read().split()
            return len(found) >= count and found
        return wait_for(f"{count} runs", lines, 40)
    return wait_runs


@pytest.mark.parametrize("name", ("w1", "m1"))
def test_restart(lab, name):
    """A restart costs at most 110 KB, on a worker and on a manager, and `info` counts all of it."""
    board = lab[name]
    wait_runs = start_loop(lab, board, f"loop-{name}", "echo ran")
    wait_runs(3)
    counted, totals = board.get("/info")["WrittenBytes"], []
    for count in (4, 5, 6):
        wait_runs(count)
        totals.append(written_bytes(board))
    # One of the two may include the growth of the store's log, which happens five times in its life.
    assert min(totals[1] - totals[0], totals[2] - totals[1]) <= MAX_RESTART_BYTES, totals
    assert board.get("/info")["WrittenBytes"] - counted >= totals[2] - totals[0] > 0
    assert "Written:" in board.es("info")
    lab["m1"].es("service", "rm", f"loop-{name}")


def test_new_root(lab):
    """A container never sees a file of the one before it."""
    wait_runs = start_loop(lab, lab["w1"], "writes", "test -e /lock && echo old || echo new; touch /lock")
    assert set(wait_runs(4)) == {"new"}
    lab["m1"].es("service", "rm", "writes")
    wait_for("no root file system", lambda: not [path for path in lab["w1"].mounts() if path.endswith("/rootfs")], 70)
