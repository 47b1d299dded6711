"""The core behaves the same on every processor. The tests of platform and services need a real kernel: see tests/qemu."""
import subprocess

import pytest

from lib.lab import PRESET, ROOT

EMULATORS = {"aarch64": "qemu-aarch64-static", "armv7": "qemu-arm-static"}
# armv7 has 32-bit words and an unsigned char, which matters to code that handles bytes.
UNITS = ["unit_base", "unit_wire", "unit_model", "unit_state", "unit_identity", "unit_third_party", "unit_json"]


def run(preset, program, *args):
    subprocess.run(["./dev", "build", preset, program], cwd=ROOT, check=True)
    emulator = [EMULATORS[preset]] if preset in EMULATORS else []
    result = subprocess.run([*emulator, f"build/{preset}/tests/{program}", *args], cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr
    return result.stdout


def traces(preset):
    return [line for line in run(preset, "simulate", "--seeds", "6", "--twice", "0", "--hash").splitlines() if line.startswith("seed")]


@pytest.fixture(scope="module")
def native_traces():
    return traces(PRESET)


@pytest.mark.parametrize("preset", EMULATORS)
def test_same_traces(preset, native_traces):
    assert len(native_traces) == 6
    assert traces(preset) == native_traces


@pytest.mark.parametrize("program", UNITS)
def test_units_with_32_bits(program):
    run("armv7", program)
