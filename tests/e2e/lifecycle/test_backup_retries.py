"""A backup outlasts a board that is silent for a moment."""
import subprocess

import pytest

from lib.backups import inspect, key_flags
from lib.waiting import TIMEOUT_SCALE, wait_for


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1",), with_image=False)
    manager.es("swarm", "update", "--dispatcher-heartbeat", "60s")  # so that w1 does not count as down
    lab["w1"].es("volume", "create", "db")
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/db/copies"))
    return lab


def test_silent_board(lab):
    path = f"{lab.directory}/site.backup"
    with lab["w1"].frozen():
        backup = subprocess.Popen([lab.binary, "--run-dir", lab["m1"].run_dir, "backup", "create", *key_flags(lab), path],
                                  stderr=subprocess.PIPE, text=True)
        first_line = backup.stderr.readline()
    _, rest = backup.communicate(timeout=60 * TIMEOUT_SCALE)
    assert (first_line, backup.returncode) == ("w1 does not answer; trying again\n", 0), rest
    assert ["volume", "db", "w1"] in [line.split()[:3] for line in inspect(lab, path)]
