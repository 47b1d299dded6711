"""The age of a mirror after a power cut. A Pi has no hardware clock, and its daemon starts before NTP sets the time."""
import pathlib
import subprocess
import uuid

import pytest

from lib.lab import ROOT
from lib.outages import placing_on, set_failover
from lib.volume_copies import RECORDER, mount, wait_for_pending
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    library = f"{lab.directory}/clock_status.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library, f"{ROOT}/tests/tools/clock_status.c"], check=True)
    lab.synchronized = pathlib.Path(lab.write("synchronized", ""))
    manager = lab.board("m1")
    manager.stop_daemon()
    manager.environment = {"LD_PRELOAD": library, "CLOCK_SYNCHRONIZED": str(lab.synchronized)}
    manager.start_daemon()
    set_failover(lab.form(("m1",), ("w1",)), stateful_delay=1, startup_grace=1)
    return lab


def replace_boot_id(board):
    """The boards share a kernel, whose boot ID outlasts their power cuts."""
    boot_id = pathlib.Path("/proc/sys/kernel/random/boot_id").read_bytes().strip()
    states = list(pathlib.Path(board.data_dir, "volumes/.mirrors").rglob("mirror"))
    assert any(boot_id in state.read_bytes() for state in states)
    for state in states:
        state.write_bytes(state.read_bytes().replace(boot_id, str(uuid.uuid4()).encode()))


def test_clock_is_synchronized_after_the_start(lab):
    manager = lab["m1"]
    with placing_on(lab, "w1"):
        manager.es("service", "create", "-d", "--name", "db", *mount("db"), *RECORDER)
        manager.wait_running("db", 1)
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/db/copies"))
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=5m", "db")
    wait_for("a complete mirror", lambda: any(mirror.get("Complete") for copy in manager.get("/edgeswarm/v1/volumes/db/copies")
                                              for mirror in copy.get("Mirrors", [])))
    manager.power_off()
    lab["w1"].power_off()
    replace_boot_id(manager)
    lab.synchronized.unlink()

    manager.power_on()
    wait_for_pending(manager, "db", "its mirror on m1, of unknown age", "volume promote db")
    lab.synchronized.touch()
    wait_for_pending(manager, "db", "its mirror on m1, which was", " old by then", "volume promote db")
