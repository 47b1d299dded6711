"""The recovery pages of docs/guide as one drill, with PostgreSQL on three boards.

After each step, the database passes pg_amcheck, and has every row that is older than the copy from which it runs.
"""
import contextlib
import itertools
import pathlib
import shutil

import pytest

from lib.backups import PASSPHRASE, destroy
from lib.guide import Reader
from lib.outages import STARTUP_GRACE_S, placing_on
from lib.postgresql import RowWriter, check_integrity, query, start_database
from lib.upgrades import UPGRADE_TIMEOUT, Builds, years
from lib.volume_copies import wait_for_pending
from lib.waiting import wait_for

pytestmark = pytest.mark.story

THREE = ("pi-1", "pi-2", "pi-3")
VOLUME = "demo_data"
BULK_ROWS = 50_000  # so that the index has several levels


class Rows:
    """The rows that the database must have."""

    def __init__(self, lab):
        self.lab = lab
        self.required = set()
        self._first_numbers = itertools.count(0, 1_000_000)

    @contextlib.contextmanager
    def writing(self, *names):
        with RowWriter([self.lab[name] for name in names], next(self._first_numbers)) as writer:
            writer.wait_for_commits(60)
            yield writer

    def require(self, writer):
        """Adds those that have been committed by now."""
        self.required |= {number for numbers in writer.committed.values() for number in list(numbers)}

    def check(self, name):
        board = self.lab[name]
        (numbers,) = wait_for("the database", lambda: [set(map(int, query(board, "SELECT number FROM readings")))], 180, 0.5)
        assert self.required and self.required <= numbers, sorted(self.required - numbers)
        assert sum(number < 0 for number in numbers) == BULK_ROWS
        check_integrity(board)
        print(f"{len(self.required)} required rows and {len(numbers) - BULK_ROWS - len(self.required)} others")


@pytest.fixture(scope="module")
def lab(lab):
    lab.builds = Builds(lab)
    for name in THREE:
        lab.board(name, *lab.builds.daemon_flags)
    lab.reader, lab.rows = Reader(lab), Rows(lab)
    lab.reader.follow("start/install.md", "Create the cluster")
    lab.wait_ready(THREE, 3)
    with placing_on(lab, "pi-3"):
        start_database(lab, VOLUME)
    query(lab["pi-1"], f"INSERT INTO readings SELECT generate_series({-BULK_ROWS}, -1)")
    return lab


def owner(lab):
    (name,) = wait_for("the task", lambda: lab.manager().placement("db"), 60)
    return lab[name]


def test_promoted_mirror(lab):
    """The board of the database is destroyed while clients write."""
    manager = lab["pi-1"]
    with lab.rows.writing("pi-1", "pi-2") as writer:
        lab.reader.follow("data/mirrors.md", "Mirror a volume")
        wait_for("a mirror", lambda: " old" in manager.es("volume", "ls", "--format", "{{.Mirror}}"), 120, 0.5)

        # A later pass, which sends only changes. A copy that has the new file is newer than the required rows.
        manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=15s", VOLUME)
        writer.wait_for_commits(60)
        lab.rows.require(writer)
        marker = wait_for_marker(lab)
        writer.wait_for_commits(60)
        destroy(lab["pi-3"])
    wait_for("pi-3 to be down", lambda: manager.nodes()["pi-3"]["Status"] == "Down", STARTUP_GRACE_S + 30)
    wait_for_pending(manager, "db", f"volume promote {VOLUME}", " old")
    lab.reader.follow("data/mirrors.md", "Promote the mirror")
    lab.rows.check("pi-1")
    assert owner(lab).name == marker


def wait_for_marker(lab):
    """Writes a file into the volume, and returns the name of the board whose mirror gets it."""
    pathlib.Path(owner(lab).data_dir, "volumes", VOLUME, "_data/marker").touch()
    return wait_for("the file in the mirror", lambda: next((
        name for name, board in lab.boards.items() if list(pathlib.Path(board.data_dir, "volumes").glob(".mirrors/*/_data/marker"))),
        None), 120, 0.5)


def test_replaced_manager(lab):
    """A new board takes the place of the destroyed manager. No row is lost meanwhile."""
    lab.board("pi-4", *lab.builds.daemon_flags)
    with lab.rows.writing("pi-1", "pi-2") as writer:
        for heading in ("Remove the node", "Add a new board"):
            lab.reader.follow("operate/recovery.md", heading)
        lab.wait_ready(("pi-1", "pi-2", "pi-4"), 3)
        lab.reader.follow("operate/recovery.md", "Give it tasks")
        writer.wait_for_commits(60)
    lab.rows.require(writer)
    lab.rows.check("pi-4")


def test_new_card(lab):
    """The manager with the database gets a new card, as in "Write new cards" of upgrades.md. No row is lost."""
    board, manager = owner(lab), lab["pi-4"]
    with lab.rows.writing("pi-4") as writer:
        manager.es("node", "update", "--availability", "drain", board.name)
        wait_for(f"no volume on {board.name}", lambda: board.name not in manager.es("volume", "ls"), 180, 0.5)
        destroy(board)
        wait_for("the removal", lambda: manager.call("node", "rm", board.name).returncode == 0, 90, 0.5)
        board.power_on().es("join", manager.es("join-token", "-q", "manager"))
        lab.wait_ready(("pi-1", "pi-2", "pi-4"), 3)
        writer.wait_for_commits(120)
    lab.rows.require(writer)
    lab.rows.check(board.name)


def test_restored_backup(lab):
    """All three boards are destroyed. One file brings back the image, the secret, the service and its data."""
    with lab.rows.writing("pi-1", "pi-2") as writer:
        lab.rows.require(writer)
        lab.reader.follow("data/backup.md", "Make a backup", typed=f"{PASSPHRASE}\n" * 2)
        (contents,) = lab.reader.follow("data/backup.md", "Check it", typed=f"{PASSPHRASE}\n")
        assert VOLUME in contents and "postgres:15-alpine" in contents
        destroy(lab["pi-1"], lab["pi-2"], lab["pi-4"])
    manager = lab["pi-1"]
    manager.move_to(9)
    manager.power_on()
    lab.reader.follow("data/backup.md", "Restore", typed=f"{PASSPHRASE}\n")
    lab.rows.check("pi-1")

    this = manager.get("/info")["Swarm"]["NodeID"]
    old_nodes = [node for node in manager.get("/nodes") if node["ID"] != this]
    assert [node["Spec"]["Labels"] for node in old_nodes] == [{"edgeswarm.manager-candidate": "true"}] * 3
    manager.es("node", "rm", *(node["ID"] for node in old_nodes))
    for name in THREE[1:]:
        lab[name].power_on().es("join", manager.es("join-token", "-q", "manager"))
    lab.wait_ready(THREE, 3)
    wait_for("a new mirror", lambda: " old" in manager.es("volume", "ls", "--format", "{{.Mirror}}"), 120, 0.5)


def test_broken_build(lab):
    """It undoes itself, and a good one follows. The database does not restart, and loses no row."""
    def start_time():
        return query(lab["pi-1"], "SELECT pg_postmaster_start_time()")
    before = years(lab), start_time()
    shutil.copy(lab.builds.bundle(lab.builds.broken("late crash")), lab.reader.home("pi-1") / "new.bundle")
    with lab.rows.writing(*THREE) as writer:
        lab.reader.follow("operate/upgrades.md", "If the new version fails")
        assert years(lab) == before[0]
        lab.rows.require(writer)
        lab.rows.check("pi-2")
        lab["pi-1"].es("upgrade", lab.builds.bundle(lab.builds.newer()), timeout=UPGRADE_TIMEOUT)
        writer.wait_for_commits(60)
    assert (years(lab), start_time()) == (dict.fromkeys(THREE, lab.builds.year), before[1])
    lab.rows.require(writer)
    lab.rows.check("pi-3")
    wait_for("no problem", lambda: lab["pi-1"].es("status"), 60, 1)
