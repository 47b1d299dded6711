"""Measures three idle managers with both processors. It needs a quiet machine, so the release tier runs it alone."""
import time

from guests.virt import VirtGuest
from lib.waiting import wait_for

BOARDS = {"n1": "aarch64", "n2": "aarch64", "n3": "armv7"}
IDLE_PERIOD_S = 40
MAX_SENT_BYTES_PER_SECOND = 600


def counters(board):
    """The time, the bytes sent, and the daemon's processor time in nanoseconds."""
    sent, *threads = map(int, board.sh("cat /sys/class/net/eth0/statistics/tx_bytes; "
                                       "cut -d ' ' -f 1 /proc/$(cat /run/daemon.pid)/task/*/schedstat").split())
    return time.monotonic(), sent, sum(threads)


def test_traffic(lab):
    """Each of three idle managers sends at most SENT_BYTES_A_SECOND."""
    first, *others = boards = [VirtGuest(lab, name, preset, {}).power_on() for name, preset in BOARDS.items()]
    first.es("init", "--managers", "0")
    for board in others:
        board.es("join", first.es("join-token", "-q", "manager"))

    def costs():
        before = [counters(board) for board in boards]
        time.sleep(IDLE_PERIOD_S)  # the measurement itself, not a wait for something
        growth = [[now - then for now, then in zip(counters(board), old)] for board, old in zip(boards, before)]
        found = ", ".join(f"{sent / seconds:.0f} B/s and {used_ns / seconds / 1e7:.2f} %" for seconds, sent, used_ns in growth)
        assert all(sent / seconds <= MAX_SENT_BYTES_PER_SECOND for seconds, sent, _ in growth), ("little traffic", found)
        return found
    print(wait_for("an idle period", costs, 15))  # the first one includes the end of the joins
