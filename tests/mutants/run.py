#!/usr/bin/env python3
"""Checks that the tests kill the mutants in this directory (docs/internals/testing.md#mutants).

usage: run.py [--apply-only] [WORD]...

Runs the mutants whose name contains a WORD; by default, all. The patches are applied to a copy of the checkout in
build/mutants, never to the checkout itself. Each test must pass without the mutant, and fail with it.
"""
import filecmp
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPY = ROOT / "build/mutants"
PROGRAMS = COPY / "build/dev/tests"
PYTEST = ["env", f"EDGESWARM={COPY}/build/dev/edgeswarm", "/usr/bin/python3", "-B", "-m", "pytest"]
TEST_TIMEOUT_S = 900  # a mutant that makes a test hang does not count as killed
SEEDS_PER_RUN = 10  # the first seed that fails is enough


class Test:
    """unit:MODULE[:PATTERN], scenario:GRAMMAR/NAME, sim:SEEDS or e2e:SUBJECT/FILE:TEST."""

    def __init__(self, name):
        self.name = name
        kind, _, rest = name.partition(":")
        if kind == "unit":
            module, _, pattern = rest.partition(":")
            self.target = f"unit_{module}"
            self.runs = [["--abort-after=1", "--test-case-exclude=slow:*", f"--test-case=*{pattern.replace('_', '?')}*"]]
        elif kind == "scenario" and (ROOT / f"tests/scenario/{rest}.txt").is_file():
            self.target = "scenario"
            self.runs = [[rest.partition("/")[0], f"tests/scenario/{rest}.txt"]]
        elif kind == "sim" and rest.isdigit():
            self.target = "simulate"
            self.runs = [["--from", str(first), "--seeds", str(SEEDS_PER_RUN), "--twice", "0", "--no-shrink"]
                         for first in range(1, int(rest) + 1, SEEDS_PER_RUN)]
        elif kind == "e2e":
            file, _, test = rest.replace("/", "/test_").partition(":")
            self.target = "edgeswarm"
            self.runs = [[f"tests/e2e/{file}.py::test_{test}"]]
        else:
            raise SystemExit(f"mutants: there is no test '{name}'; see docs/internals/testing.md#mutants")

    def run(self):
        """Returns 'passed', 'failed', or why the test has no result."""
        program = PYTEST if self.target == "edgeswarm" else [PROGRAMS / self.target]
        for arguments in self.runs:
            try:
                done = subprocess.run([*program, *arguments], cwd=COPY, capture_output=True, timeout=TEST_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                return f"no result within {TEST_TIMEOUT_S} s"
            if done.returncode == 2:
                return (done.stderr or done.stdout).decode(errors="replace").strip()[-200:]
            if b"test cases: 0 |" in b" ".join(done.stdout.split()):
                return "no test case has this name"
            if done.returncode:
                return "failed"
        return "passed"


class Mutant:
    def __init__(self, patch):
        self.patch, self.name = patch, patch.stem
        header = re.search(r"^Killed-by: (.+)$", patch.read_text(encoding="utf-8"), re.M)
        if not header:
            raise SystemExit(f"mutants: {patch} has no line 'Killed-by: TEST...'")
        self.tests = [Test(name) for name in header.group(1).split()]

    def apply(self, directory, *options):
        """Returns git's error; empty after success."""
        # Below the root of a repository, git would silently skip the paths of the patch.
        environment = {**os.environ, "GIT_CEILING_DIRECTORIES": str(directory.parent)}
        done = subprocess.run(["git", "apply", *options, self.patch], cwd=directory, env=environment, capture_output=True, text=True)
        return done.stderr.strip() if done.returncode else ""


def copy_checkout():
    """Writes only the files that differ, so that builds stay incremental. This also undoes a patch of an interrupted run."""
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
    names = {name for name in listed.split("\0") if (ROOT / name).is_file()}
    for old in [path for top in COPY.glob("*") if top.name != "build" for path in top.rglob("*") if path.is_file()]:
        if str(old.relative_to(COPY)) not in names:
            old.unlink()
    for name in names:
        if not (COPY / name).is_file() or not filecmp.cmp(ROOT / name, COPY / name, shallow=False):
            (COPY / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, COPY / name)


def build(tests):
    """Returns the compiler's errors; empty after success."""
    done = subprocess.run([COPY / "dev", "build", "dev", *sorted({test.target for test in tests})], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    return f"does not compile:\n{done.stdout[-2000:]}" if done.returncode else ""


def unexpected_results(tests, expected):
    return "; ".join(f"{test.name}: {result}" for test in tests if (result := test.run()) != expected)


def run_mutant(mutant):
    """Returns why the mutant was not killed; empty if each of its tests failed."""
    if error := mutant.apply(COPY):
        return error
    try:
        return build(mutant.tests) or unexpected_results(mutant.tests, "failed")
    finally:
        mutant.apply(COPY, "--reverse")


def results(mutants, apply_only):
    """(name, error) of each check."""
    if apply_only:
        yield from ((f"{mutant.name} applies", mutant.apply(ROOT, "--check")) for mutant in mutants)
        return
    copy_checkout()
    tests = {test.name: test for mutant in mutants for test in mutant.tests}.values()
    if any(test.target == "edgeswarm" for test in tests):
        for command in (["setup", "tests"], ["tools", "docker"], ["tools", "e2e"]):
            subprocess.run([ROOT / "dev", *command], check=True)
    error = build(tests) or unexpected_results(tests, "passed")
    yield f"{len(tests)} tests pass without a mutant", error
    if not error:
        yield from ((f"{mutant.name} is killed", run_mutant(mutant)) for mutant in mutants)


def main():
    words = [word for word in sys.argv[1:] if word != "--apply-only"]
    patches = sorted(Path(__file__).resolve().parent.glob("*.patch"))
    for word in words:
        if not any(word in patch.stem for patch in patches):
            raise SystemExit(f"mutants: no name in tests/mutants contains '{word}'")
    mutants = [Mutant(patch) for patch in patches if any(word in patch.stem for word in words or [""])]
    passed, failed, start = 0, 0, time.monotonic()
    for name, error in results(mutants, "--apply-only" in sys.argv):
        print(f"FAILED {name}: {error}" if error else f"ok {name} ({time.monotonic() - start:.0f} s)", flush=True)
        passed, failed, start = passed + (not error), failed + bool(error), time.monotonic()
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
