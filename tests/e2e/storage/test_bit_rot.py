"""A bit flips on a manager's data disk. It reports this, heals from its peers, and counts again."""
import itertools
import os
import pathlib

import pytest

from lib.programs import STAYS
from lib.waiting import Failed, wait_for

MANAGERS = ("m1", "m2", "m3")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(MANAGERS, ())
    return lab


def flip_a_bit(board, name, offset):
    """The board's daemon must be down."""
    with open(os.path.join(board.data_dir, "store", name), "r+b") as file:
        (byte,) = os.pread(file.fileno(), 1, offset)
        os.pwrite(file.fileno(), bytes([byte ^ 4]), offset)


def rot_in_a_page(board, _leader=None):
    """Stops the daemon, which writes all pages home. The last one holds a part of a large entry."""
    board.stop_daemon()
    flip_a_bit(board, "edge.pages", os.path.getsize(os.path.join(board.data_dir, "store", "edge.pages")) - 4000)


def rot_in_the_log(board, leader):
    """Kills the daemon, so that its last commits are only in the log. The bit is in the record before
    the last one, which has a large entry, and therefore no copy (docs/formats/store.md)."""
    def counts():
        return [board.metric(f"edgeswarm_store_{name}_total") for name in ("transactions", "checkpoints")]

    def ends_with_two_entries():  # and not with a checkpoint, or a fact that no peer has
        transactions, checkpoints = counts()
        for more in (1, 2):
            create(leader, f"last-{next(numbers)}")
            wait_for("a commit", lambda more=more: counts()[0] >= transactions + more)
        return counts() == [transactions + 2, checkpoints]
    numbers = itertools.count()
    wait_for("two entries at the end of the log", ends_with_two_entries)
    board.kill_daemon()
    with open(os.path.join(board.data_dir, "store", "edge.log"), "rb") as file:
        log = file.read()
    records = [at for at in range(0, len(log), 4096) if log[at:at + 16] == log[:16]]
    flip_a_bit(board, "edge.log", records[-2] + 2000)


def store_files(board):
    return {path.name: path.read_bytes() for path in pathlib.Path(board.data_dir, "store").iterdir()}


def create(board, name):
    board.es("service", "create", "--detach", "--name", name, "--replicas", "0", "--env", "PADDING=" + "x" * 6000, *STAYS)


def all_there(board, names):
    there = {row["Name"] for row in board.lines("service", "ls")}
    if not names <= there:
        raise Failed(f"{board.name} lacks {names - there}")
    return True


def heals(lab, tag, rot):
    leader = lab.leader()
    rotten, other = (lab[name] for name in MANAGERS if lab[name] is not leader)
    names = {f"{tag}-{number}" for number in range(6)}
    for name in sorted(names):
        create(leader, name)
    wait_for("the follower to have all", lambda: all_there(rotten, names), 10)
    repairs = rotten.metric("edgeswarm_store_repairs_total")
    rot(rotten, leader)
    start = rotten.log_size()
    rotten.start_daemon()
    wait_for("the rotten manager to have all", lambda: all_there(rotten, names), 15)
    said = [line for line in rotten.log_tail(100, since=start).splitlines() if "corrupt log entries" in line]
    assert len(said) == 1
    assert os.path.exists(os.path.join(rotten.data_dir, "store", "rot")), "expected the evidence is kept"
    # Without its vote nothing could be written now.
    other.kill_daemon()
    create(leader, f"{tag}-with-its-vote")
    other.start_daemon()
    wait_for("all managers", lambda: all_there(other, names | {f"{tag}-with-its-vote"}), 20)
    lab.wait_ready(MANAGERS, 3)
    # It has healed: the next start reports no damage.
    rotten.stop_daemon()
    start = rotten.log_size()
    rotten.start_daemon()
    wait_for("the healed manager", lambda: all_there(rotten, names | {f"{tag}-with-its-vote"}), 15)
    assert "corrupt log entries" not in rotten.log_tail(100, since=start), rotten.log_tail(9, since=start)
    assert rotten.get("/info")["Store"]["Repairs"] == repairs + 1, rotten.get("/info")["Store"]


def test_page(lab):
    """A follower with a flipped bit in a page reports it, heals from its peers and votes again."""
    heals(lab, "page", rot_in_a_page)


def test_record(lab):
    """A follower with a flipped bit in the store's log reports it, heals from its peers and votes again."""
    heals(lab, "record", rot_in_the_log)


def test_alone(lab):
    """A single manager with rot does not start, says why, and leaves its store as it is."""
    board = lab.board("m9")
    board.es("init")
    for number in range(6):
        create(board, f"s{number}")
    rot_in_a_page(board)
    before = store_files(board)
    start = board.log_size()
    board.start_daemon(wait=False)
    wait_for("the daemon to give up", lambda: not board.is_running, 10)
    assert "no other manager" in board.log_tail(9, since=start)
    assert store_files(board) == before, sorted(store_files(board))
