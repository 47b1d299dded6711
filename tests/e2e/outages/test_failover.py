"""PostgreSQL on three boards with slow cards outlives its board without a command, and never has two writers."""
import os
import threading
import time

import pytest

from lib.outages import unplugged
from lib.postgresql import check_integrity, query, start_database
from lib.slow_card import boards_on_cards, missing_requirement
from lib.waiting import TIMEOUT_SCALE, Failed, regardless_of_load, wait_for

BOARDS = ("m1", "m2", "m3")
MAX_OUTAGE_S, MAX_LOSS_S = 45, 20


@pytest.fixture(scope="module")
def lab(lab):
    if reason := missing_requirement():
        pytest.skip(reason)
    with boards_on_cards(lab, *BOARDS):
        lab.form(BOARDS, (), with_image=False)
        start_database(lab)
        lab["m1"].es("volume", "update", "--label-add", "edgeswarm.volume.mirror=10s", "--label-add", "edgeswarm.volume.failover=30s", "db")
        yield lab


def wait_until_armed(lab):
    """Returns the board of the volume, that of its mirror, and the third."""
    def boards():
        (copy,) = [one for one in lab.manager().get("/edgeswarm/v1/volumes/db/copies") if one["State"] == "bound"]
        assert copy["FailoverArmed"], copy
        names = [copy["Node"], copy["Mirrors"][0]["Node"]]
        query(lab[names[0]], "SELECT 1")
        return [lab[name] for name in names + [one for one in BOARDS if one not in names]]
    return wait_for("an armed failover", boards, 180, 0.5)


class Client(threading.Thread):
    """Inserts rows from a board itself, and keeps the time of each acknowledgement."""

    def __init__(self, board):
        super().__init__()
        self.board, self.acknowledged, self._is_over = board, {}, threading.Event()

    def run(self):
        while not self._is_over.wait(0.5):
            number = time.monotonic_ns() // 10_000_000 % 100_000_000 * 10 + BOARDS.index(self.board.name)
            try:
                query(self.board, f"INSERT INTO readings VALUES ({number})", timeout=regardless_of_load(3), machine=self.board.machine)
                self.acknowledged[number] = time.monotonic()
            except Failed:
                pass

    def wait_for_commit(self, after, timeout=30):
        return wait_for(f"a commit through {self.board.name}",
                        lambda: min((at for at in list(self.acknowledged.values()) if at > after), default=None), timeout, 0.2)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self._is_over.set()
        self.join()


def test_power_cut(lab):
    owner, mirror, third = wait_until_armed(lab)
    assert "failover armed" in third.es("volume", "ls")
    with Client(third) as client:
        client.wait_for_commit(time.monotonic() + 12)
        cut_at = time.monotonic()
        owner.power_off()
        outage_s = client.wait_for_commit(time.monotonic() + 1, 90) - cut_at
    rows = set(map(int, query(third, "SELECT number FROM readings")))
    loss_s = cut_at - min((at for number, at in client.acknowledged.items() if number not in rows), default=cut_at)
    print(f"it answered after {outage_s:.1f} s, and lacks {loss_s:.1f} s")
    check_integrity(mirror)
    assert f"failed over to {mirror.name}" in " ".join(third.call("status").stdout.split())
    assert [one["Name"] for one in third.get("/edgeswarm/v1/history") if one["Kind"] == "failover"] == ["db"]
    owner.power_on()
    wait_for("the old copy", lambda: "copy from before a failover" in " ".join(third.call("status").stdout.split()), 90, 0.5)
    assert wait_until_armed(lab)[0] is mirror
    assert outage_s <= MAX_OUTAGE_S * TIMEOUT_SCALE and loss_s <= MAX_LOSS_S * TIMEOUT_SCALE


@pytest.mark.parametrize("daemon", ["runs", "is dead"])
def test_owner_is_cut_off(lab, daemon):
    """Clients on both sides write. The last commit of the old owner is before the first of the new one."""
    owner, mirror, third = wait_until_armed(lab)
    with Client(owner) as near, Client(third) as far:
        near.wait_for_commit(0)
        with unplugged(owner):
            cut_at = time.monotonic()
            if daemon == "is dead":
                owner.kill_daemon()
            near.wait_for_commit(cut_at)
            first_at = far.wait_for_commit(cut_at + 3, 90)
            far.wait_for_commit(first_at + 2)
            assert max(near.acknowledged.values()) < first_at
            assert owner.machine.run("pgrep", "-x", "postgres", check=False).returncode == 1
    if daemon == "is dead":
        owner.start_daemon()
    check_integrity(mirror)
    assert wait_until_armed(lab)[0] is mirror


@pytest.mark.parametrize("role", [0, 1], ids=["owner", "mirror"])
def test_orderly_stop_disarms(lab, role):
    """The database outlives a daemon that is stopped for longer than the lease."""
    boards = wait_until_armed(lab)
    started = query(boards[0], "SELECT pg_postmaster_start_time()")
    boards[role].stop_daemon()
    assert "failover not armed" in boards[2].es("volume", "ls")
    with Client(boards[0]) as client:
        client.wait_for_commit(time.monotonic() + 18)
    boards[role].start_daemon()
    assert query(wait_until_armed(lab)[0], "SELECT pg_postmaster_start_time()") == started


def test_export_and_comparison(lab):
    """An export comes from the mirror, with the last commit."""
    owner, mirror, third = wait_until_armed(lab)
    volume = f"{owner.data_path()}/volumes/db/_data"
    with open(f"{volume}/marker", "w") as file:
        file.write("fresh")
    os.sync()
    before = owner.card.written_bytes()
    third.es("volume", "export", "db", f"{lab.directory}/db.tar", timeout=180)
    assert owner.card.written_bytes() - before < os.path.getsize(f"{lab.directory}/db.tar") / 10
    assert third.machine.run("tar", "-xOf", f"{lab.directory}/db.tar", "./marker").stdout == "fresh"
    assert "is equal" in third.es("volume", "verify", "db", timeout=300)
    (path,) = (f"{mirror.data_path()}/volumes/.mirrors/{one}/_data/marker" for one in os.listdir(f"{mirror.data_path()}/volumes/.mirrors"))
    with open(path, "w") as file:
        file.write("stale")
    third.expect_refusal('"marker" had changed on the mirror', "volume", "verify", "db", timeout=300)
    with open(path) as file:
        assert file.read() == "fresh"


def test_owner_alone(lab):
    """It stops, also across a reboot, until its operator overrides that."""
    owner, *others = wait_until_armed(lab)
    for board in others:
        board.power_off()
    wait_for("the end of the database", lambda: owner.machine.run("pgrep", "-x", "postgres", check=False).returncode == 1, 30, 0.5)
    wait_for("the remedy in `status`", lambda: "volume unfence db" in " ".join(owner.call("status").stdout.split()), 60, 1)
    owner.expect_refusal("nothing was changed", "volume", "unfence", "db", input="")
    owner.es("volume", "unfence", "db", input="y\n")
    with Client(owner) as client:
        client.wait_for_commit(0, 90)
