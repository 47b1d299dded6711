#!/usr/bin/env python3
"""Measures the mirror of a large PostgreSQL database with one new row a second, on models of SD cards, beside rsync."""
import contextlib
import glob
import os
import subprocess
import sys
import threading
import time

from report import begin, row
from lib.lab import CACHE, Lab  # after `report`, which finds its library
from lib.postgresql import query, start_database
from lib.slow_card import Repeated, boards_on_cards
from lib.waiting import Failed, wait_for

SIZE_MB = int(sys.argv[1]) if len(sys.argv) > 1 else 2000
CACHE_BYTES = SIZE_MB * 1_000_000 // 4
# The period spans two checkpoint intervals of PostgreSQL. A short one would overrate the first insert, which creates
# the table's free space map: with 2 GB, that one pass writes 1 MB.
MEASURED_S = 600
WRITEBACK_INTERVAL_S = 30  # the default of vm.dirty_expire_centisecs, which the boards have; this machine may wait longer


def limit_cache(board, name):
    """The daemon and its tasks then find a quarter of the database in memory."""
    directory = f"/sys/fs/cgroup/memory/{name}" if os.path.isdir("/sys/fs/cgroup/memory") else f"/sys/fs/cgroup/{name}"
    os.mkdir(directory)
    limit = "memory.limit_in_bytes" if "/memory/" in directory else "memory.max"
    for file, value in ((limit, CACHE_BYTES), ("cgroup.procs", board.pid)):
        with open(f"{directory}/{file}", "w") as setting:
            setting.write(str(value))
    return directory


def bytes_read(pid):
    with open(f"/proc/{pid}/io") as file:
        return int(file.readline().split()[1])


def rsync_bytes(source, target, change):
    """What the processes of one pass of rsync read, on the owner's side, for the same change."""
    command = [f"{CACHE}/rsync/usr/bin/rsync", "-a", "--inplace", "--no-whole-file", "--stats", f"{source}/", target]
    environment = {"LD_LIBRARY_PATH": f"{CACHE}/rsync/usr/lib/{os.uname().machine}-linux-gnu"}
    subprocess.run(command, env=environment, check=False, capture_output=True)
    change()
    said = subprocess.run(command, env=environment, check=False, capture_output=True, text=True).stdout
    return int(said.split("Total transferred file size: ")[1].split()[0].replace(",", ""))


class FreezeWatch(threading.Thread):
    """Finds the longest time for which a freezer process exists on a board."""

    def __init__(self, board):
        super().__init__(daemon=True)
        self.longest_s, self._children = 0, f"/proc/{board.pid}/task/{board.pid}/children"

    def is_frozen(self):
        with contextlib.suppress(OSError), open(self._children) as file:
            return any(open(f"/proc/{pid}/comm").read().startswith("edgeswarm-freez") for pid in file.read().split())

    def run(self):
        since = time.monotonic()
        while not time.sleep(0.01):
            since = since if self.is_frozen() else time.monotonic()
            self.longest_s = max(self.longest_s, time.monotonic() - since)


def measure(lab, owner, other):
    def age_s():
        nodes = owner.get("/edgeswarm/v1/readings").values()
        return max((one.get("AgeNanoseconds") or 0 for node in nodes for one in node.get("Mirrors") or []), default=0) / 1e9

    def insert():
        query(owner, "INSERT INTO bulk VALUES ('row')", timeout=60)

    wait_for("a fresh mirror", lambda: 0 < age_s() < 5, 3600, 1)
    os.sync()
    freezes = FreezeWatch(owner)
    freezes.start()
    read, written, began, ages = bytes_read(owner.pid), other.card.written_bytes(), time.monotonic(), []
    for elapsed_s in range(WRITEBACK_INTERVAL_S, MEASURED_S + 1, WRITEBACK_INTERVAL_S):
        while time.monotonic() < began + elapsed_s:
            insert()
            ages.append(age_s())
            time.sleep(1 - (time.monotonic() - began) % 1)
        other.machine.run("sync", "-f", other.data_dir)
    passes = sum(later < earlier for earlier, later in zip(ages, ages[1:]))
    read, written = (bytes_read(owner.pid) - read) / passes, other.card.written_bytes() - written
    row("longest freeze", freezes.longest_s, "s", 0.5, 2)
    row("highest age of a mirror of 10 s", max(ages), "s", 15, 1)
    row("writes to the mirror's card, each day", written / MEASURED_S * 86400 / 1e9, "GB", 1, 2)
    row("bytes that a pass reads", read / 1e3, "kB")

    answers = [time.monotonic()]

    def probe():
        with contextlib.suppress(Failed):
            query(other, "SELECT 1", timeout=1)
            answers.append(time.monotonic())
    with Repeated(probe):
        owner.es("volume", "move", "db", other.name, timeout=600)
        moved_at = time.monotonic()
        wait_for("an answer", lambda: answers[-1] > moved_at + 1, 120)
    row("outage of a move", max(later - earlier for earlier, later in zip(answers, answers[1:])), "s", 6, 1)
    owner.es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "db")
    by_rsync = rsync_bytes(f"{other.data_path()}/volumes/db/_data", f"{lab.directory}/rsync",
                           lambda: (insert(), query(owner, "CHECKPOINT", timeout=120)))
    row("  as a part of the files that rsync reads", read / by_rsync * 100, "%", 1, 3)


def main():
    begin(f"The mirror of PostgreSQL with {SIZE_MB} MB")
    with contextlib.ExitStack() as stack:
        cgroups = []
        stack.callback(lambda: [os.rmdir(one) for one in cgroups])
        lab = stack.enter_context(Lab())
        owner, other = stack.enter_context(boards_on_cards(lab, "m1", "w1", size_mib=2 * SIZE_MB + 1500))
        lab.form(("m1",), ("w1",), with_image=False)
        owner.es("node", "update", "--availability", "pause", "w1")
        start_database(lab)
        owner.es("node", "update", "--availability", "active", "w1")
        # Without a log and a vacuum, the card takes the data once, and not four times.
        for setting in ("wal_level = minimal", "max_wal_senders = 0", "autovacuum = off"):
            query(owner, f"ALTER SYSTEM SET {setting}")
        owner.es("service", "update", "--force", "db", timeout=120)
        query(owner, "CREATE TABLE bulk AS SELECT repeat(md5(random()::text), 30) AS body "
              f"FROM generate_series(1, {SIZE_MB * 976})", timeout=3600)
        query(owner, "CHECKPOINT", timeout=600)
        for path in glob.glob(f"{owner.data_path()}/volumes/db/_data/base/*/*"):
            with open(path) as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        cgroups.append(limit_cache(owner, os.path.basename(lab.directory)))
        owner.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=10s", "db")
        measure(lab, owner, other)


main()
