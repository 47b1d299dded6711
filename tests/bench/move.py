#!/usr/bin/env python3
"""Moves the volume of PostgreSQL under light writes over 100 Mbit/s, and compares the outage with that of `rsync -a`.

Then it mirrors the volume, and measures the passes that follow changes to 1 % of the pages.

Writes are counted at a block device of each board. /proc/PID/io would count the whole folio around each changed page.
"""
import itertools
import os
import pathlib
import random
import subprocess
import sys
import threading
import time

from report import begin, row, runs, sent_bytes

from lib.card import mount_card, written_bytes
from lib.lab import Lab
from lib.postgresql import INSERT_INTERVAL_S, VOLUME, query, start_database
from lib.slow_link import shape
from lib.tasks import stop
from lib.waiting import Failed, wait_for

RSYNC_ROOT = os.environ.get("ES_RSYNC", "")
BATCH_ROWS = 20_000
ROWS_PER_PAGE = 8
# 896 bytes that cannot be compressed.
PAYLOAD = " || ".join(f"sha512(int8send(id * 16::bigint + {part}))" for part in range(14))


def volumes_of(board):
    """The card is mounted only in the board's namespace."""
    return f"/proc/{board.pid}/root{board.data_dir}/volumes"


def data_of(board):
    return f"{volumes_of(board)}/{VOLUME}/_data"


def size_of(board):
    return int(subprocess.run(["du", "-sb", data_of(board)], capture_output=True, text=True, check=False).stdout.split()[0])


def fill(manager, owner, size):
    """Returns the number of rows."""
    for statement in ("ALTER SYSTEM SET max_wal_size = '96MB'", "SELECT pg_reload_conf()",
                      "CREATE TABLE samples (id integer PRIMARY KEY, seen integer, payload bytea)"):
        query(manager, statement)
    for rows in itertools.count(0, BATCH_ROWS):
        if size_of(owner) >= size:
            # As `pgbench -i` does. Otherwise, autovacuum rewrites the whole table during the move, which is no light load.
            query(manager, "VACUUM ANALYZE", timeout=300)
            query(manager, "CHECKPOINT")
            return rows
        query(manager, f"INSERT INTO samples SELECT id, 0, {PAYLOAD} FROM generate_series({rows}, {rows + BATCH_ROWS - 1}) id")


class Writer(threading.Thread):
    """Each transaction changes a random row of the large table, and adds one to the small table."""

    def __init__(self, board, rows):
        super().__init__(daemon=True)
        self.board, self.rows = board, rows
        self.commits = {}  # the time, by the number of the row
        self.stopping = threading.Event()

    def run(self):
        for number in itertools.count():
            if self.stopping.wait(INSERT_INTERVAL_S):
                return
            try:
                query(self.board, f"UPDATE samples SET seen = seen + 1 WHERE id = {random.randrange(self.rows)}; "
                                  f"INSERT INTO readings VALUES ({number})")
                self.commits[number] = time.monotonic()
            except Failed:
                pass

    def wait_for_commits(self):
        count = len(self.commits)
        wait_for("commits", lambda: len(self.commits) >= count + 10, 120)

    def longest_gap_s(self):
        times = sorted(self.commits.values())
        return max(later - earlier for earlier, later in zip(times, times[1:]))


def measure_move(manager, source, target, rows):
    writer = Writer(manager, rows)
    writer.start()
    writer.wait_for_commits()
    started, sent, written = time.monotonic(), sent_bytes(source.pid), written_bytes(target)
    manager.es("volume", "move", VOLUME, target.name, timeout=3600)
    wait_for("the task on the target", lambda: manager.placement("db") == {target.name: 1}, 600, 0.5)
    row("move: in all", time.monotonic() - started, "s", digits=1)
    row("move: sent by the source", (sent_bytes(source.pid) - sent) / 1e6, "MB")
    row("move: written by the target", (written_bytes(target) - written) / 1e6, "MB")
    writer.wait_for_commits()
    writer.stopping.set()
    writer.join()
    row("move: committed rows lost", len(set(writer.commits) - set(map(int, query(manager, "SELECT number FROM readings")))), "", target=0)
    row("move: longest time between two commits", writer.longest_gap_s(), "s", digits=1)
    return writer.longest_gap_s()


def wait_for_pass(owner, holder, marker):
    """Waits until the mirror has all that was written before the call."""
    pathlib.Path(data_of(owner), marker).touch()
    mirrors = pathlib.Path(volumes_of(holder), ".mirrors")
    wait_for("a pass", lambda: any(mirrors.glob(f"*/_data/{marker}")) and not any(mirrors.glob("*/journal*")), 600, 0.5)


def measure_mirror(manager, owner, holder, rows):
    """The figures include what PostgreSQL adds to such changes: its write-ahead log, new versions of rows, and the index."""
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=30s", VOLUME)
    query(manager, "CHECKPOINT")
    wait_for_pass(owner, holder, "first")
    sent, written = sent_bytes(owner.pid), written_bytes(holder)
    query(manager, f"UPDATE samples SET seen = seen + 1 WHERE id IN (SELECT generate_series(0, {rows}, {100 * ROWS_PER_PAGE}))")
    query(manager, "CHECKPOINT")
    wait_for_pass(owner, holder, "second")
    percent = size_of(owner) / 100
    row("mirror, 1 % changed: sent", (sent_bytes(owner.pid) - sent) / percent, "%", target=10, digits=1)
    row("mirror, 1 % changed: written", (written_bytes(holder) - written) / percent, "%", target=10, digits=1)


def measure_rsync(lab, source, target):
    """Without the start on the target, and without a sync, which the move includes."""
    libraries = ":".join(entry.path for entry in os.scandir(f"{RSYNC_ROOT}/usr/lib") if entry.is_dir())
    rsync = ("env", f"LD_LIBRARY_PATH={libraries}", f"{RSYNC_ROOT}/usr/bin/rsync")
    os.mkdir(f"{target.directory}/copy")
    config = lab.write("rsyncd.conf", f"reverse lookup = no\n[copy]\npath = {target.directory}/copy\n"
                                      "read only = no\nuid = 0\ngid = 0\n")
    server = target.machine.start(*rsync, "--daemon", "--no-detach", "--log-file=/dev/null",
                                  f"--config={config}", output=subprocess.DEVNULL)
    try:
        wait_for("rsync", lambda: source.machine.run(*rsync, f"{target.ip}::", check=False).returncode == 0)
        started = time.monotonic()
        lab["m1"].es("service", "scale", "--detach", "db=0")
        wait_for("PostgreSQL to stop", lambda: not os.path.exists(f"{data_of(source)}/postmaster.pid"), 60, 0.02)
        data = f"{source.data_dir}/volumes/{VOLUME}/_data/"
        subprocess.run(source.machine.inside(*rsync, "-a", data, f"{target.ip}::copy"), check=True)
        return time.monotonic() - started
    finally:
        stop(server)


def main():
    size_mb = runs(1000)
    if not os.path.isdir(RSYNC_ROOT):
        sys.exit("bench: rsync is missing; run ./dev bench move")
    begin(f"move ({size_mb} MB, 100 Mbit/s)")
    with Lab() as lab:
        for name in ("w1", "w2"):
            mount_card(lab.board(name), 1000 + 2 * size_mb)
        manager = lab.form(("m1",), ("w1", "w2"), with_image=False)
        manager.es("node", "update", "--availability", "pause", "m1")
        start_database(lab)
        source, target = sorted((lab["w1"], lab["w2"]), key=lambda board: not os.path.exists(data_of(board)))
        rows = fill(manager, source, size_mb * 1e6)
        row("volume", size_of(source) / 1e6, "MB")
        shape(lab, "100mbit")
        down_s = measure_move(manager, source, target, rows)
        measure_mirror(manager, target, source, rows)
        manager.es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", VOLUME)
        rsync_s = measure_rsync(lab, target, source)
        row("peer: stop, and rsync -a", rsync_s, "s", digits=1)
        row("move, against rsync", down_s / rsync_s, "x", target=0.1, digits=3)


main()
