#!/usr/bin/env python3
"""Measures the cost of updating one service while 1 to 10,000 other tasks wait."""
import time

from report import begin, median, pss_mib, row, runs

from waiting_tasks import post, fill, spec

from lib.lab import Lab

SIZES = (1, 1_000, 5_000, 10_000)


def processor_ms(pid):
    """Processor time of the daemon's main thread, with nanosecond resolution."""
    with open(f"/proc/{pid}/task/{pid}/schedstat") as file:
        return int(file.read().split()[0]) / 1e6


def wait_until_quiet(pid):
    before = processor_ms(pid)
    while True:
        time.sleep(0.2)
        now = processor_ms(pid)
        if now - before < 2:
            return
        before = now


def update(board, number):
    """Milliseconds of processor time for a new label, including all consequences."""
    probe = board.get("/services/probe")
    started = processor_ms(board.pid)
    post(board, f"/services/probe/update?version={probe['Version']['Index']}", spec("probe", 1, {"n": str(number)}))
    wait_until_quiet(board.pid)
    return processor_ms(board.pid) - started


def main():
    count = runs(9)
    begin(f"grow ({count} updates, medians)")
    with Lab() as lab:
        board = lab.board("m1")
        board.es("init")
        post(board, "/services/create", spec("probe", 1))
        tasks, empty = 1, None
        for size in SIZES:
            started = time.monotonic()
            fill(board, tasks, size)
            tasks = size
            took = time.monotonic() - started
            wait_until_quiet(board.pid)
            cost = median([update(board, number) for number in range(count)])
            empty = empty or cost  # without other tasks
            row(f"update of a service beside {size} tasks", cost, "ms", round(2 * empty, 1), 2)
        row("the last 5,000 tasks: 100 services created", took, "s", 1, 2)
        row("memory with 10,000 waiting tasks, PSS", pss_mib(board.pid), "MiB", 20, 1)


main()
