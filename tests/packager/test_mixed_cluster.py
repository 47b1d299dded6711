"""Nodes with the system's libraries ($EDGESWARM) work with nodes that have the pinned ones ($ES_PINNED_PROGRAM)."""
import os
import pathlib

import pytest

from lib import backups
from lib.lab import Lab
from lib.outages import placing_on
from lib.programs import SLEEPER
from lib.volume_copies import RECORDER, mount, wait_for_copies
from lib.waiting import wait_for

MANAGERS, WORKERS = ("m1", "m2", "m3"), ("w1",)


@pytest.fixture(scope="module", params=["system", "pinned"])
def lab(request):
    """m1, which signs the certificates, and the command line have one build. All other nodes have the other."""
    with Lab() as lab:
        builds = {"system": lab.binary, "pinned": os.environ["ES_PINNED_PROGRAM"]}
        first = builds.pop(request.param)
        (lab.binary,) = builds.values()
        for name in (*MANAGERS[1:], *WORKERS):
            lab.board(name)
        lab.binary = first
        lab.form(MANAGERS, WORKERS, with_image=False)
        lab["m1"].es("load", "-i", lab.image())
        yield lab


def test_image_reaches_all_nodes(lab):
    lab["m2"].es("service", "create", "-d", "--name", "all", "--mode", "global", *SLEEPER)
    lab["m1"].wait_running("all", 4, 60)


def test_volume_moves(lab):
    manager, content = lab["m1"], os.urandom(300_000) + b"text" * 100_000
    with placing_on(lab, "m1"):
        manager.es("service", "create", "-d", "--name", "db", *mount("db"), *RECORDER)
        wait_for_copies(lab, "db", m1="opened")
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/db/copies"))
    pathlib.Path(manager.data_dir, "volumes/db/_data/file").write_bytes(content)
    manager.es("volume", "move", "db", "w1")
    assert pathlib.Path(lab["w1"].data_dir, "volumes/db/_data/file").read_bytes() == content


def test_each_build_reads_the_backup_and_the_store_of_the_other(lab):
    lab["m1"].es("secret", "create", "kept", "-", input="text")
    backup = backups.back_up(lab["m1"])
    first, other = lab["m1"].binary, lab["m2"].binary
    lab.binary = other
    assert backups.inspect(lab, backup)
    for board in lab.boards.values():
        board.power_off()
    for board in lab.boards.values():
        board.binary = other if board.binary == first else first
        board.power_on()
    lab.wait_ready(lab.boards, len(MANAGERS))
    assert "kept" in lab["m1"].es("secret", "ls")
