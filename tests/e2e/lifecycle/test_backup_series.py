"""Scheduled backups of PostgreSQL with two volumes under load, among power cuts, a failover and a full disk. Each one restores.

ES_BACKUPS sets the number of runs that succeed (5), and ES_BACKUP_SEED the seed (random by default, and printed).
The first half of them has no mirror.
"""
import contextlib
import itertools
import os
import pathlib
import random
import shutil
import sys
import threading
import time

import pytest

from lib.backup_disk import YEARLY, BackupDisk, base_of, is_complete, number_of, outcome
from lib.backups import COMMAND_TIMEOUT_S, read, restore
from lib.card import STOP_FILE_SYSTEM, cut_power, mount_card
from lib.lab import Lab
from lib.postgresql import RowWriter, check_integrity, query, start_database
from lib.waiting import Failed, regardless_of_load, wait_for

pytestmark = pytest.mark.story

BACKUPS = int(os.environ.get("ES_BACKUPS", "5"))
SEED = int(os.environ.get("ES_BACKUP_SEED") or random.SystemRandom().randrange(1 << 32))
BOARDS = ("m1", "m2", "m3")  # The last one has the disk, and never the database.
KEEP = 3
RUNS_PER_BASE = 30
ACCOUNTS = 20_000


class Site:
    def __init__(self, lab):
        self.lab = lab
        self.random = random.Random(SEED)
        for name in BOARDS:
            mount_card(lab.board(name), 2000)
        lab.form(BOARDS, (), with_image=False)
        self.manager = lab["m3"]
        self.disk = BackupDisk(self.manager, 1000)
        self.disk.mount()
        start_database(lab, "db", "--mount", "src=wal,dst=/wal", "--env", "POSTGRES_INITDB_ARGS=--waldir=/wal --data-checksums",
                       "--constraint", "node.hostname!=m3")
        query(self.manager, f"CREATE TABLE accounts AS SELECT generate_series(1, {ACCOUNTS}) AS id, 0 AS balance;"
              "CREATE INDEX ON accounts (id); CREATE INDEX ON accounts (balance)", 60)
        self.owner().machine.run("sync", "-f", self.owner().data_dir)  # the image's start script syncs nothing
        self.writer = RowWriter([self.manager])
        self.lost_by_failover = set()
        self.archive = pathlib.Path(lab.directory, "archive")  # It also has the files that have expired.
        self.archive.mkdir()
        self.required_rows = {}  # by the name of a file
        self.run_s = 0

    def bound_copy(self, volume):
        copies = [one for one in self.manager.get(f"/edgeswarm/v1/volumes/{volume}/copies") if one["State"] == "bound"]
        assert len(copies) == 1, copies
        return copies[0]

    def owner(self):
        return self.lab[self.bound_copy("db")["Node"]]

    def wait_until_armed(self):
        wait_for("an armed failover", lambda: all(self.bound_copy(one).get("FailoverArmed") for one in ("db", "wal")), 240, 0.5)

    def cut(self, *boards):
        for board in boards:
            if board is self.disk.board:
                board.kill_daemon()
                board.machine.run(sys.executable, "-c", STOP_FILE_SYSTEM, self.disk.mount_point)
            cut_power(board)

    def boot(self, *boards):
        for board in boards:
            board.power_on()
            if board is self.disk.board:
                self.disk.mount()
            mount_card(board)
        self.lab.wait_ready(BOARDS, len(BOARDS))
        self.writer.wait_for_commits(180)

    @contextlib.contextmanager
    def collecting(self):
        """The files that appear meanwhile must have the rows that are acknowledged now."""
        self.writer.wait_for_commits(60)
        rows = set(self.writer.committed[self.manager.name]) - self.lost_by_failover
        yield
        files = self.disk.files("*.backup")
        for file in files:
            assert base_of(file) in (None, *map(number_of, files)), f"expected the base of {file.name}"
            if file.name in self.required_rows:
                assert file.read_bytes() == (self.archive / file.name).read_bytes(), f"{file.name} has changed"
                continue
            shutil.copy(file, self.archive)
            self.required_rows[file.name] = rows
            print(f"      {file.name}: {file.stat().st_size:,} bytes", flush=True)
        newest = list(filter(is_complete, sorted(self.archive.iterdir())))[-KEEP:]
        # The first file is the only scheduled one, so it stays.
        assert set(map(number_of, newest)) <= set(self.disk.numbers()) <= {1, *map(number_of, newest), *map(base_of, files)}


@contextlib.contextmanager
def transfers(board):
    """Changes balances, but not their sum. After a checkpoint, the tables no longer fit the log of an earlier instant."""
    stopping = threading.Event()

    def run():
        for first in itertools.cycle(range(1, ACCOUNTS, 50)):
            if stopping.wait(0.3):
                return
            with contextlib.suppress(Failed):  # during an outage
                query(board, f"UPDATE accounts SET balance = balance + id % 2 * 2 - 1 WHERE id BETWEEN {first} AND {first + 49};"
                      "CHECKPOINT", regardless_of_load(10))
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()


def no_fault(_):
    pass


def cut_during_a_run(site, *boards):
    with site.collecting():
        site.manager.es("backup", "run", "--detach")
        wait_for("the new file", lambda: site.disk.files("*-partial"), 30, 0.005)
        time.sleep(site.random.uniform(0, 0.8) * site.run_s)  # the moment of the cut
        site.cut(*boards)
        site.boot(*boards)
        print("      the interrupted run:", outcome(site.manager).get("Error") or "has succeeded")


def cut_of_the_site(site):
    cut_during_a_run(site, *reversed(site.lab.boards.values()))


def cut_of_the_owner(site):
    cut_during_a_run(site, site.owner())


def cut_of_its_neighbour(site):
    cut_during_a_run(site, site.lab["m2" if site.owner().name == "m1" else "m1"])


def cut_of_the_disk(site):
    cut_during_a_run(site, site.disk.board)


def full_disk(site):
    with site.collecting(), site.disk.full(room_bytes=-20 << 20):
        site.manager.expect_refusal("the disk is almost full", "backup", "run", timeout=COMMAND_TIMEOUT_S)


def new_mirror(site):
    for volume in ("db", "wal"):
        site.manager.es("volume", "update", "--mirror", "10s", "--failover", "30s", volume)
    site.wait_until_armed()


def failover(site):
    """The database itself loses the rows since the last pass, so no later backup can have them."""
    site.wait_until_armed()
    assert site.writer.lost(site.manager) == []
    owner = site.owner()
    site.cut(owner)
    wait_for("the failover", lambda: site.owner() is not owner, 180, 0.5)
    site.boot(owner)
    site.lost_by_failover = set(site.writer.lost(site.manager))
    print(f"      the failover has lost {len(site.lost_by_failover)} rows")


def events():
    """One for each run after the first. Each half has as many of its events as fit."""
    cuts = [cut_of_the_owner, cut_of_the_disk, cut_of_its_neighbour]
    unmirrored = (BACKUPS - 1) // 2
    for count, kinds in ((unmirrored, [cut_of_the_site, full_disk, *cuts]),
                         (BACKUPS - 1 - unmirrored, [new_mirror, failover, cut_of_the_site, full_disk, *cuts])):
        by_run = dict(zip(range(0, count, max(1, count // len(kinds))), kinds))
        yield from (by_run.get(run, no_fault) for run in range(count))


@pytest.fixture(scope="module")
def site(lab):
    return Site(lab)


def test_backups_among_faults(site):
    print(f"    ES_BACKUP_SEED={SEED}", flush=True)
    with site.writer, transfers(site.manager):
        for number, event in enumerate([no_fault, *events()], 1):
            print(f"{number:4}. {event.__name__}", flush=True)
            event(site)
            with site.collecting():
                began = time.monotonic()
                result = (site.disk.schedule(site.manager, "--keep", str(KEEP), YEARLY) if number == 1
                          else site.manager.call("backup", "run", timeout=COMMAND_TIMEOUT_S))
                assert result.returncode == 0, result.stderr
                site.run_s = time.monotonic() - began
            if event is new_mirror:  # A run that cannot use the mirror requests a comparison, and reads the owner.
                assert site.bound_copy("db")["RequestedComparisons"] == 0
    files = list(site.archive.iterdir())
    distances = [number_of(file) - base_of(file) for file in files if base_of(file)]
    assert sum(map(is_complete, files)) >= BACKUPS
    assert len(distances) > len(files) / 2 and max(distances) < RUNS_PER_BASE


def test_each_backup_restores(site):
    for board in site.lab.boards.values():
        board.power_off()
    for name, rows in site.required_rows.items():
        file = site.archive / name
        with Lab() as lab:
            board = lab.board("new")
            if not is_complete(file) and "lacks volume" in read(lab, "inspect", file).stderr:
                print(f"{name} says that it lacks the database", flush=True)
                continue
            restore(board, str(file), wait_s=0, expected_status=0 if is_complete(file) else 1)
            board.es("node", "rm", "--force", *BOARDS)
            found = wait_for(f"the database of {name}", lambda: query(board, "SELECT number FROM readings"), 120, 0.2)
            assert rows - set(map(int, found)) == set(), name
            assert query(board, "SELECT count(*), sum(balance), max(balance) > 0 FROM accounts") == [f"{ACCOUNTS}|0|t"], name
            check_integrity(board)
            print(f"{name} has its {len(rows)} rows", flush=True)
