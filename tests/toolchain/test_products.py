"""The files that are shipped: their size, how they are linked, and that they run. The products must be built."""
import os
import pathlib
import re
import subprocess

import pytest

from lib.lab import ROOT

MAX_BYTES = 9_500_000  # for the boards; see docs/BENCHMARKS.md
# As readelf calls the processor, the type of file (DYN: position-independent), and the emulator.
PRODUCTS = {"x86_64": ("Advanced Micro Devices X86-64", "DYN", "qemu-x86_64-static"),
            "aarch64": ("AArch64", "DYN", "qemu-aarch64-static"),
            "armv7": ("ARM", "EXEC", "qemu-arm-static")}

pytestmark = pytest.mark.parametrize("preset", PRODUCTS)


def built(preset, name):
    return pathlib.Path(ROOT, "build", preset, name)


def readelf(*args):
    return subprocess.check_output(["readelf", *args], text=True, env={**os.environ, "LC_ALL": "C"})


def test_size(preset):
    size = built(preset, "edgeswarm").stat().st_size
    print(f"{size:,} bytes")
    assert size <= (10_500_000 if preset == "x86_64" else MAX_BYTES)


@pytest.mark.parametrize("program", ["edgeswarm", "crun"])
def test_static(preset, program):
    machine, file_type, _ = PRODUCTS[preset]
    headers = readelf("--file-header", "--program-headers", "--dynamic", built(preset, program))
    assert re.search(r"Machine: +(.*)", headers)[1] == machine
    assert re.search(r"Type: +(\w+)", headers)[1] == file_type
    assert re.findall("INTERP|NEEDED", headers) == []


@pytest.mark.parametrize("program", ["edgeswarm", "crun", "services/daemon/shim/edgeswarm-shim"])
def test_large_pages(preset, program):
    """The kernel of a Raspberry Pi 5 has pages of 16 KiB, also for 32-bit programs."""
    segments = re.findall(r"LOAD .* (0x\w+)$", readelf("--program-headers", "--wide", built(preset, program)), re.M)
    assert min(int(alignment, 16) for alignment in segments) >= (4096 if preset == "x86_64" else 16384)


def test_hardening(preset):
    """Relocated data becomes read-only up to its last page, and nothing is both writable and executable."""
    headers = readelf("--program-headers", "--wide", built(preset, "edgeswarm"))
    start, size = (int(number, 16) for number in re.search(r"GNU_RELRO +\w+ (\w+) \w+ \w+ (\w+)", headers).groups())
    assert (start + size) % (4096 if preset == "x86_64" else 16384) == 0
    assert "GNU_STACK" in headers and "RWE" not in headers


def test_runs(preset):
    """Not crun: it executes a copy of itself, which needs a whole emulated machine (tests/qemu)."""
    assert "edgeswarm" in subprocess.check_output([PRODUCTS[preset][2], built(preset, "edgeswarm"), "--help"], text=True, timeout=60)


def test_states_its_feature_level(preset):
    """`bundle apply` of a later version reads it from the file (docs/internals/formats/upgrade.md)."""
    levels = re.findall(rb"edgeswarm feature level: (\d*)", built(preset, "edgeswarm").read_bytes())
    assert levels == re.findall(rb"kFeatureLevel = (\d+)", pathlib.Path(ROOT, "core/model/feature_level.h").read_bytes())


def test_debug_symbols(preset):
    """They are beside the product and not in it, and belong to this build."""
    product, symbols = built(preset, "edgeswarm"), built(preset, "edgeswarm.debug")
    assert ".debug_line" in readelf("--sections", "--wide", symbols)
    assert re.findall(r"\.symtab|\.debug_line", readelf("--sections", "--wide", product)) == []
    first, second = (re.search(r"Build ID: (\w+)", readelf("--notes", path))[1] for path in (product, symbols))
    assert first == second


def test_exceptions_of_the_api_can_be_caught(preset):
    """Only the API has unwind tables. No other copy of a template may replace one of its copies."""
    if preset == "armv7":
        pytest.skip("all layers of this product have unwind tables")
    frames = readelf("--debug-dump=frames,no-follow-links", built(preset, "edgeswarm")).split("Contents of the .debug_frame")[0]
    unwound = {int(start, 16) for start in re.findall(r" FDE .* pc=(\w+)\.\.", frames)}
    services = built(preset, "services/liblayer_api.a")
    shared = set(re.findall(r" FUNC +WEAK +\w+ +\d+ (\S+)", readelf("--symbols", "--wide", services)))
    linked = re.findall(r": (\w+) +\w+ FUNC .* (\S+)$", readelf("--symbols", "--wide", built(preset, "edgeswarm.debug")), re.M)
    checked = {name: int(address, 16) in unwound for address, name in linked if name in shared and re.search("nlohmann|8function", name)}
    assert len(checked) > 100 and [name for name, is_unwound in checked.items() if not is_unwound] == []


def test_no_path_of_this_machine(preset):
    content = built(preset, "edgeswarm").read_bytes()
    assert [path for path in (ROOT, os.path.expanduser("~")) if f"{path}/".encode() in content] == []
