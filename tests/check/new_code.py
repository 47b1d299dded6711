#!/usr/bin/env python3
"""Runs clang-tidy on the lines of C++, and mypy on the Python files, that are newer than the commit BASE.

usage: tests/check/new_code.py BUILD

Tests are linted, too, but need no type annotations. A C++ file is not linted again while it stays as it was when it was found clean.
Prints the findings, and then exits with 1. tests/toolchain/test_new_code.py proves that it can fail.
"""
import hashlib
import json
import os
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from compiler import LANGUAGE_FLAGS
from headers import flags_of

BASE = "d29bef3e"
# These are added to the checks of .clang-tidy, which has the reasons against two of them. The other exclusions report style, or each
# access to an optional that an assertion guards.
CHECKS = ",".join(("bugprone-*", "performance-*", "clang-analyzer-core.*",
                   "-bugprone-easily-swappable-parameters", "-bugprone-implicit-widening-of-multiplication-result",
                   "-bugprone-unchecked-optional-access", "-performance-enum-size", "-performance-inefficient-string-concatenation",
                   "-performance-unnecessary-copy-initialization", "-performance-unnecessary-value-param"))
# The analyzer's default depth would take minutes for one file.
ANALYZER_FLAGS = ("-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=20000")
# The files of one such directory are linted together, because most of the time goes into the headers that they share.
UNIT = re.compile(r"core/|platform/linux/|services/(?:client|onboard)/|services/(?:shared|daemon(?!/shim))/|tests/unit/\w+/|tests/sim/")
MAX_FILES_PER_UNIT = 16
PYTHON_TESTS = re.compile(r"(^|/)(test_\w+|conftest)\.py$|^tests/(lib|e2e|qemu|bench)/")

Ranges = list[tuple[int, int]]


def git(root: Path, *words: str) -> str:
    return subprocess.run(["git", *words], cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout


def untracked_files(root: Path, *patterns: str) -> list[str]:
    return git(root, "ls-files", "--others", "--exclude-standard", "--", *patterns).splitlines()


def new_lines(root: Path, base: str) -> dict[str, Ranges]:
    """Returns the first and the last line of each new run of lines, by the path of its C++ file. A run of comments has no findings."""
    patterns = ("*.cpp", "*.h")
    found: dict[str, Ranges] = defaultdict(list)
    for part in git(root, "diff", "--unified=0", "--find-renames", "--no-prefix", base, "--", *patterns).split("\n+++ ")[1:]:
        for first, count, lines in re.findall(r"^@@ \S+ \+(\d+)(?:,(\d+))? @@.*\n((?:[-+\\].*\n?)*)", part, re.M):
            if re.search(r"^\+ *(?!//)\S", lines, re.M):
                found[part.partition("\n")[0]].append((int(first), int(first) + int(count or 1) - 1))
    for path in untracked_files(root, *patterns):
        found[path] = [(1, (root / path).read_text().count("\n") + 1)]
    return found


def units_of(paths: list[str]) -> list[list[str]]:
    groups: dict[str, list[str]] = defaultdict(list)
    for path in sorted(paths):
        directory = UNIT.match(path)
        groups[directory[0] if directory else path].append(path)
    return [group[at:at + MAX_FILES_PER_UNIT] for group in groups.values() for at in range(0, len(group), MAX_FILES_PER_UNIT)]


def tidy(root: Path, lines: dict[str, Ranges], flags: list[str]) -> str:
    """Returns the findings in these lines. The analyzer looks into included files only if the unit has this name."""
    with tempfile.TemporaryDirectory() as directory:
        unit = Path(directory, "UnifiedSource.cpp")
        unit.write_text("".join(f'#include "{root / path}"  // NOLINT\n' for path in lines))
        line_filter = json.dumps([{"name": path, "lines": ranges} for path, ranges in lines.items()])
        result = subprocess.run(["clang-tidy-22", "--quiet", f"--config-file={root}/.clang-tidy", f"--checks={CHECKS}",
                                 f"--line-filter={line_filter}", unit, "--", *LANGUAGE_FLAGS, "-w", f"-I{root}", *flags, *ANALYZER_FLAGS],
                                capture_output=True, text=True, check=False)
    # Two files that the build never compiles together may define the same name.
    if "clang-diagnostic-error" in result.stdout and len(lines) > 1:
        files = list(lines.items())
        return "".join(tidy(root, dict(half), flags) for half in (files[:len(files) // 2], files[len(files) // 2:]))
    return (result.stdout or result.stderr) if result.returncode else ""


def cpp_findings(root: Path, base: str, flags: list[str], cache: Path) -> list[str]:
    lines = new_lines(root, base)
    rules = Path(__file__).read_bytes() + (root / ".clang-tidy").read_bytes()
    marks = {path: cache / hashlib.sha256(rules + repr((path, ranges)).encode() + (root / path).read_bytes()).hexdigest()
             for path, ranges in lines.items()}
    cache.mkdir(parents=True, exist_ok=True)

    def lint(unit: list[str]) -> str:
        findings = tidy(root, {path: lines[path] for path in unit}, flags)
        for path in [] if findings else unit:
            marks[path].touch()
        return findings
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        units = units_of([path for path in lines if not marks[path].exists()])
        return list(filter(None, pool.map(lint, sorted(units, key=len, reverse=True))))


def python_findings(root: Path, base: str) -> list[str]:
    added = git(root, "diff", "--name-only", "--find-renames", "--diff-filter=A", base, "--", "*.py").splitlines()
    results = (subprocess.run([sys.executable, "-m", "mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent",
                               "--ignore-missing-imports", f"--cache-dir={os.devnull}", path],
                              cwd=root, capture_output=True, text=True, check=False)
               for path in added + untracked_files(root, "*.py") if not PYTHON_TESTS.search(path))
    return [result.stdout + result.stderr for result in results if result.returncode]


if __name__ == "__main__":
    CACHE = Path(os.environ.get("EDGESWARM_CACHE") or Path.home() / ".cache/edgeswarm", "lint")
    sys.exit("\n".join(python_findings(Path.cwd(), BASE) + cpp_findings(Path.cwd(), BASE, flags_of(sys.argv[1]), CACHE)) or None)
