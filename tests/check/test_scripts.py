"""Lints all Python and shell scripts, and checks that the suite misses no test."""
import pathlib
import re
import subprocess
import sys

from lib.lab import ROOT

SUITE = "".join(path.read_text() for path in pathlib.Path(ROOT, "tests/suite").iterdir())


def shell_scripts():
    for top in ("dev", ".ci", "config", "services", "tests", "toolchains"):
        for path in (pathlib.Path(ROOT, top), *pathlib.Path(ROOT, top).rglob("*")):
            if path.is_file() and (path.suffix in (".sh", ".bash") or re.match(rb"#!.*sh\n", path.read_bytes()[:40])):
                yield path


def findings_of(*command):
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    return (result.stdout + result.stderr or "no output") if result.returncode else ""


def test_flake8():
    found = findings_of(sys.executable, "-m", "flake8", "tests", "toolchains")
    assert not found, found


def test_shellcheck():
    found = findings_of("shellcheck", "--format=gcc", *shell_scripts())
    assert not found, found


def test_slow_unit_tests_run_in_the_full_tier():
    slow = {path.parent.name for path in pathlib.Path(ROOT, "tests/unit").glob("*/*.cpp")
            if re.search(r'TEST_CASE\(\s*"slow:', path.read_text())}
    assert slow == set(re.search(r"foreach\(unit ([\w ]+)\) # check.scripts", SUITE)[1].split())


def test_toolchain_tests_are_registered():
    assert [path.name for path in pathlib.Path(ROOT, "tests/toolchain").glob("test_*.py") if path.name not in SUITE] == []


def test_each_test_of_virtual_boards_is_in_a_tier():
    single = re.findall(r"\$\{dev\} qemu (\w+)", SUITE)
    loops = re.findall(r"foreach\(name ([\w ]+)\)\n.*\$\{dev\} qemu \$\{name\}", SUITE)
    files = pathlib.Path(ROOT, "tests/qemu").rglob("test_*.py")
    assert {path.stem.removeprefix("test_") for path in files} == set(" ".join(single + loops).split())


def test_each_part_of_the_release_tier_can_be_named():
    """`./dev test release`, its help and the workflow know the same parts as the suite."""
    script = pathlib.Path(ROOT, "toolchains/dev/test.sh").read_text()
    parts = re.search(r"^parts=\((.*)\)", script, re.M)[1]
    assert set(parts.split()) == {"asan", "tsan", *re.findall(r"set\(tier release\.(\w+)", SUITE)}
    assert script.count(parts) == 2
    assert f"[{parts.replace(' ', ', ')}]" in pathlib.Path(ROOT, ".github/workflows/ci.yml").read_text()
