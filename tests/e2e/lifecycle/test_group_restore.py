"""The volumes of a service come back together, only on their own board, and no deletion is silent."""
import pathlib

import pytest

from lib.backups import back_up, inspect, key_flags
from lib.outages import placing_on
from lib.programs import shell
from lib.volume_copies import copies_of, mount, wait_for_copies
from lib.waiting import wait_for

pytestmark = pytest.mark.story

WRITER = shell("trap exit TERM; echo opened | tee -a /data/log /wal/log; sleep 1d & wait")


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1",))
    with placing_on(lab, "w1"):
        manager.es("service", "create", "-d", "--name", "db", *mount("db"), *mount("wal", target="/wal"), *WRITER)
        wait_for_copies(lab, "wal", w1="opened")
    manager.es("volume", "create", "db.restored-feb")
    wait_for("its report", lambda: manager.get("/edgeswarm/v1/volumes/db.restored-feb/copies"))
    lab.backup = back_up(manager)
    return lab


def test_a_name_is_only_a_name(lab):
    assert "db.restored-feb" in " ".join(inspect(lab, lab.backup))


def test_one_stop_for_the_group(lab):
    for volume in ("db", "wal"):
        pathlib.Path(lab["w1"].data_dir, "volumes", volume, "_data/log").write_text("later\n")
    done = lab["m1"].call("volume", "restore", *key_flags(lab), lab.backup, "db", "wal")
    assert done.returncode == 0 and "WARNING" not in done.stderr, done.stderr
    for volume in ("db", "wal"):
        wait_for_copies(lab, volume, w1="opened opened")
    assert len(lab["m1"].tasks("db")) == 2


def test_back_from_the_earlier_copies(lab):
    db, wal = sorted(name for name in lab["m1"].es("volume", "ls", "-q").split() if ".replaced-" in name)
    lab["m1"].expect_refusal("takes pairs", "volume", "restore", "--from-volume", db, "db", wal)
    lab["m1"].expect_refusal("no such volume", "volume", "restore", "--from-volume", db, "db", "typo", "wal")
    wait_for("no import", lambda: ".restored-" not in lab["w1"].es("volume", "ls", "-q"))
    lab["m1"].es("volume", "restore", "--from-volume", db, "db", wal, "wal")
    for volume in ("db", "wal"):
        wait_for_copies(lab, volume, w1="later opened")
    lab["m1"].es("volume", "rm", db)
    wait_for("a line in the log", lambda: f'deleting volume volume={db} reason="requested by a client"' in lab["w1"].log_tail(200))


def test_one_alone_names_the_other(lab):
    done = lab["m1"].call("volume", "restore", *key_flags(lab), lab.backup, "db")
    assert done.returncode == 0 and "WARNING: its tasks also mount wal," in done.stderr, done.stderr


def test_a_worker_gets_no_data_for_a_name(lab):
    lab["w1"].es("volume", "create", "bait")
    wait_for("its report", lambda: lab["m1"].get("/edgeswarm/v1/volumes/bait/copies"))
    lab["m1"].expect_refusal("add --node w1", "volume", "restore", "--from-volume", "wal", "bait")
    assert copies_of(lab, "bait") == {"w1": []}
    lab["m1"].es("volume", "restore", "--from-volume", "--node", "w1", "wal", "bait")
    assert copies_of(lab, "bait")["w1"][0] == "later"
