"""The unit tests of units.list pass under the kernel of the card image, on each ARM processor."""
import os
import shlex

import pytest

from guests.virt import DATA_DIR, VirtGuest
from lib.lab import ROOT

with open(os.path.join(ROOT, "tests/qemu/units.list")) as file:
    COMMANDS = [args for line in file if (args := shlex.split(line, comments=True))]


@pytest.fixture(scope="module")
def board(lab, preset):
    files = {}
    for program, *_ in COMMANDS:
        directory = f"tests/unit/{program.removeprefix('unit_')}"  # it may have files that the test reads
        files |= {program: f"{ROOT}/build/{preset}/tests/{program}", directory: f"{ROOT}/{directory}"}
    board = VirtGuest(lab, preset, preset, {name: path for name, path in files.items() if os.path.exists(path)})
    yield board.power_on()
    board.power_off()


@pytest.mark.parametrize("command", COMMANDS, ids=lambda args: args[0])
def test_unit(board, command):
    # Writes are tracked only on ext4, and /tmp is in memory.
    output = board.sh(f"cd /files && TMPDIR={DATA_DIR} ./{shlex.join([*command, '--no-colors'])}", 300)
    print(output)
    assert "SKIP" not in output
