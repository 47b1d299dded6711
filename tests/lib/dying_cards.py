"""PostgreSQL with a second volume on three boards, and six ways in which one of their cards fails."""
import glob
import os
import pathlib
import time

import pytest

from .postgresql import RowWriter, check_integrity, query, start_database
from .slow_card import boards_on_cards, missing_requirement
from .status import problems
from .waiting import regardless_of_load, wait_for

BOARDS = ("m1", "m2", "m3")
ARCHIVED_ROWS = 2000


class Site:
    """`owner`, `mirror` and `third` are the boards, as of the last wait_until_armed()."""

    def __init__(self, lab):
        self.lab = lab
        self.third = lab.form(BOARDS, (), with_image=False)
        start_database(lab, "db", "--mount", "src=dumps,dst=/dumps", "--mirror", "10s", "--failover", "30s")
        query(self.third, f"CREATE TABLE archive WITH (autovacuum_enabled = off) AS SELECT generate_series(1, {ARCHIVED_ROWS}) AS n", 60)
        for statement in ("VACUUM FREEZE archive", "COPY archive TO '/dumps/archive'", "CHECKPOINT"):
            query(self.third, statement, 60)
        for board in lab.boards.values():
            board.sync()  # PostgreSQL syncs neither the dump nor what the image's start script has written
        (self.resting_file,) = query(self.third, "SELECT pg_relation_filepath('archive')")
        self.wait_until_armed()
        self.mirrored_rows = set()

    def wait_until_armed(self):
        def names():
            copies = [one for name in ("db", "dumps") for one in self.third.get(f"/edgeswarm/v1/volumes/{name}/copies")
                      if one["State"] == "bound"]
            assert all(one["FailoverArmed"] for one in copies), copies
            return [copies[0]["Node"], copies[0]["Mirrors"][0]["Node"]]
        found = wait_for("an armed failover", names, 240, 1)
        self.owner, self.mirror, self.third = (self.lab[name] for name in found + [one for one in BOARDS if one not in found])

    def write_rows(self):
        """Returns when the mirror has more rows that the database has acknowledged."""
        with RowWriter([self.third], max(self.mirrored_rows, default=0) + 1000) as writer:
            writer.wait_for_commits(120)
        marker = f"after-{time.monotonic_ns()}"
        query(self.third, f"COPY (SELECT 1) TO '/dumps/{marker}'", 60)
        wait_for("the rows in the mirror", lambda: glob.glob(f"{self.mirror.data_path()}/volumes/.mirrors/*/_data/{marker}"), 120, 0.5)
        self.mirrored_rows |= set(writer.committed[self.third.name])

    def let_file_rest(self):
        """On a busy card, a file counts as being at rest after a minute."""
        changed_at = os.stat(self.owner.data_path() + self.path_on(self.owner)).st_ctime
        wait_for("a file at rest", lambda: time.time() > changed_at + 61, 70, 1)
        self.write_rows()

    def path_on(self, board):
        pattern = f"{board.data_path()}/volumes/{'db' if board is self.owner else '.mirrors/*'}/_data/{self.resting_file}"
        (path,) = wait_for("the file at rest", lambda: glob.glob(pattern), 60)
        return path.removeprefix(board.data_path())

    def place_on(self, board):
        """Where the card has the first block of the file at rest."""
        path = self.path_on(board)
        board.machine.run("sync", "-f", board.data_dir)
        return 4096 * int(board.card.debugfs(f"bmap {path} 0"))

    def lose_file(self, board):
        """e2fsck removes the name of a file whose inode the card has lost, and leaves the times of its directory."""
        path = self.path_on(board)
        board.cut_power()
        board.card.e2fsck()
        board.card.debugfs(f"clri {path}", "-w")
        board.card.e2fsck()
        board.power_on()

    def drop_writes(self, board):
        board.machine.run("sync", "-f", board.data_dir)
        board.card.fail("drop-writes")
        self.write_rows()
        self.write_rows()
        board.cut_power()
        board.card.fail("none")
        board.power_on()

    def wait_for_problem(self, kind, *words):
        def find():
            found = problems(self.third)
            matching = [one for one in found.values()
                        if one["Kind"] == kind and all(word in f"{one['Name']}: {one['Cause']}" for word in words)]
            assert matching, found
            return matching[0]
        return wait_for(f"the problem {kind} with {words}", find, 180, 1)

    def wait_for_commit(self, timeout):
        statement = "INSERT INTO readings VALUES (0) ON CONFLICT (number) DO UPDATE SET number = 0"
        wait_for("a commit", lambda: query(self.third, statement, regardless_of_load(3)) == [], timeout, 1)

    def check_data(self):
        self.wait_for_commit(180)
        assert self.mirrored_rows <= set(map(int, query(self.third, "SELECT number FROM readings")))
        assert query(self.third, "SELECT count(*) FROM archive") == [str(ARCHIVED_ROWS)]
        assert len(query(self.third, "SELECT pg_read_file('/dumps/archive')")) == ARCHIVED_ROWS
        check_integrity(self.third)

    def check_mirror(self):
        owned, mirrored = (pathlib.Path(board.data_path() + self.path_on(board)).read_bytes() for board in (self.owner, self.mirror))
        assert owned == mirrored
        wait_for("an equal mirror", lambda: self.third.es("volume", "verify", "db", timeout=240), 300, 1)


@pytest.fixture(scope="module", name="site")
def site_fixture(lab):
    if reason := missing_requirement():
        pytest.skip(reason)
    with boards_on_cards(lab, *BOARDS):
        yield Site(lab)
