"""The core behaves the same on every processor. The tests of platform and services need a real kernel: see tests/qemu."""
import os
import subprocess

import pytest

from lib.lab import ROOT

EMULATORS = {"aarch64": "qemu-aarch64-static", "armv7": "qemu-arm-static"}
# armv7 has 32-bit words and an unsigned char, which matters to code that handles bytes.
UNITS = ["unit_base", "unit_wire", "unit_model", "unit_state", "unit_identity", "unit_third_party", "unit_json"]
# The variants of OpenSSL's code: preset and environment. See OPENSSL_ia32cap(3); in OPENSSL_armcap, 1 is NEON.
VARIANTS = {"x86-64": ("dev", "OPENSSL_ia32cap=~0x1000020000000000:0"),
            "SSSE3": ("dev", "OPENSSL_ia32cap=~0x1000000000000000:0"),
            "AVX": ("dev", "OPENSSL_ia32cap=~0:0"),
            "AVX2": ("dev", "OPENSSL_ia32cap=~0:~0xa0210000"),
            "aarch64": ("aarch64", "OPENSSL_armcap=0"),
            "aarch64-NEON": ("aarch64", "OPENSSL_armcap=1"),
            "aarch64-SHA2": ("aarch64", "QEMU_CPU=cortex-a76"),
            "aarch64-SVE": ("aarch64", "QEMU_CPU=max"),
            "armv7": ("armv7", "OPENSSL_armcap=0"),
            "armv7-NEON": ("armv7", "QEMU_CPU=cortex-a7"),
            "armv7-SHA2": ("armv7", "QEMU_CPU=max")}


def run(preset, program, *args, variables=()):
    subprocess.run(["./dev", "build", preset, program], cwd=ROOT, check=True)
    emulator = [EMULATORS[preset]] if preset in EMULATORS else []
    result = subprocess.run([*emulator, f"build/{preset}/tests/{program}", *args], cwd=ROOT, capture_output=True, text=True, check=False,
                            env={**os.environ, **dict(variables)})
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr
    return result.stdout


def traces(preset):
    return [line for line in run(preset, "simulate", "--seeds", "6", "--twice", "0", "--hash").splitlines() if line.startswith("seed")]


@pytest.fixture(scope="module")
def native_traces():
    return traces("dev")


@pytest.mark.parametrize("preset", EMULATORS)
def test_same_traces(preset, native_traces):
    assert len(native_traces) == 6
    assert traces(preset) == native_traces


@pytest.mark.parametrize("program", UNITS)
def test_units_with_32_bits(program):
    run("armv7", program)


@pytest.mark.parametrize("variant", VARIANTS)
def test_variants_of_assembler_code(variant):
    preset, variable = VARIANTS[variant]
    assert " 2 passed" in run(preset, "unit_third_party", "--test-case=OpenSSL:*", variables=[variable.split("=")])
