"""Slow links between the boards of a lab, and the failovers that they must not cause."""
import subprocess

RATE = "2mbit"
# The buffer of the bottleneck, as in a cheap router.
QUEUE = ("burst", "16kb", "latency", "200ms")


def shape(lab, rate=RATE):
    """Limits the rate at which a board sends, and at which the switch sends to it."""
    for board in lab.boards.values():
        for machine, device in ((board.machine, "eth0"), (lab.lan.machine, board.port)):
            command = machine.inside("tc", "qdisc", "replace", "dev", device, "root", "tbf", "rate", rate, *QUEUE,
                                     new_process_tree=False)
            subprocess.run(command, check=True, capture_output=True)


def log_sizes(lab):
    return {board: board.log_size() for board in lab.boards.values()}


def expect_no_failover(sizes):
    """Checks that there was no election, and that no node counted as dead."""
    for board, size in sizes.items():
        lines = board.log_tail(500, since=size)
        for text in ("now leads the cluster", "leader: node is down", "silent on"):
            assert text not in lines, f"{board.name}: {lines[-2000:]}"
