"""A bit flips on a manager's data disk. It reports this, heals from its peers, and counts again."""
import itertools
import os
import pathlib

import pytest

from lib.programs import SLEEPER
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


def corrupt_page(board, _leader=None):
    """Stops the daemon, which writes all pages to their slots. The last one holds a part of a large entry."""
    board.stop_daemon()
    flip_a_bit(board, "edge.pages", os.path.getsize(os.path.join(board.data_dir, "store", "edge.pages")) - 4000)


def corrupt_log_record(board, leader):
    """Kills the daemon, so that its last commits are only in the log. The bit is in the record before
    the last one, which has a large entry, and therefore no copy (docs/internals/formats/store.md)."""
    def counts():
        return [board.metric(f"edgeswarm_store_{name}_total") for name in ("transactions", "checkpoints")]

    def ends_with_two_entries():  # and not with a checkpoint, or a record that no peer has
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
    board.es("service", "create", "--detach", "--name", name, "--replicas", "0", "--env", "PADDING=" + "x" * 6000, *SLEEPER)


def has_services(board, names):
    there = {row["Name"] for row in board.json_lines("service", "ls")}
    if not names <= there:
        raise Failed(f"{board.name} lacks {names - there}")
    return True


def check_healing(lab, tag, corrupt):
    leader = lab.leader()
    damaged, other = (lab[name] for name in MANAGERS if lab[name] is not leader)
    names = {f"{tag}-{number}" for number in range(6)}
    for name in sorted(names):
        create(leader, name)
    wait_for("the follower to have all", lambda: has_services(damaged, names), 10)
    repairs = damaged.metric("edgeswarm_store_repairs_total")
    corrupt(damaged, leader)
    start = damaged.log_size()
    damaged.start_daemon()
    wait_for("the damaged manager to have all", lambda: has_services(damaged, names), 15)
    lines = [line for line in damaged.log_tail(100, since=start).splitlines() if "corrupt log entries" in line]
    assert len(lines) == 1
    assert os.path.exists(os.path.join(damaged.data_dir, "store", "rot")), "expected a copy of the corrupt data"
    # Without its vote nothing could be written now.
    other.kill_daemon()
    create(leader, f"{tag}-with-its-vote")
    other.start_daemon()
    wait_for("all managers", lambda: has_services(other, names | {f"{tag}-with-its-vote"}), 20)
    lab.wait_ready(MANAGERS, 3)
    # It has healed: the next start reports no damage.
    damaged.stop_daemon()
    start = damaged.log_size()
    damaged.start_daemon()
    wait_for("the healed manager", lambda: has_services(damaged, names | {f"{tag}-with-its-vote"}), 15)
    assert "corrupt log entries" not in damaged.log_tail(100, since=start), damaged.log_tail(9, since=start)
    assert damaged.get("/info")["Store"]["Repairs"] == repairs + 1, damaged.get("/info")["Store"]


def test_corrupt_page(lab):
    """A follower with a flipped bit in a page reports it, heals from its peers and votes again."""
    check_healing(lab, "page", corrupt_page)


def test_corrupt_log_record(lab):
    """A follower with a flipped bit in the store's log reports it, heals from its peers and votes again."""
    check_healing(lab, "record", corrupt_log_record)


def test_corrupt_only_manager(lab):
    """A single manager with a corrupt store does not start, says why, and leaves its store as it is."""
    board = lab.board("m9")
    board.es("init")
    for number in range(6):
        create(board, f"s{number}")
    corrupt_page(board)
    before = store_files(board)
    start = board.log_size()
    board.start_daemon(wait=False)
    wait_for("the daemon to give up", lambda: not board.is_running, 10)
    assert "no other manager" in board.log_tail(9, since=start)
    assert store_files(board) == before, sorted(store_files(board))
