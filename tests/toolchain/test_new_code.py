"""Proves that tests/check/new_code.py can fail, and that it spares old lines."""
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from lib.lab import ROOT

sys.path.insert(0, f"{ROOT}/tests/check")
from new_code import cpp_findings, python_findings  # noqa: E402

NULL = "int {}() {{ int* none = nullptr; return *none; }}\n"


@pytest.fixture
def root(tmp_path):
    root = tmp_path / "repository"
    (root / "core").mkdir(parents=True)
    shutil.copy(f"{ROOT}/.clang-tidy", root)
    (root / "core/old.cpp").write_text(NULL.format("old"))
    (root / "old.py").write_text("def old(untyped): pass\n")
    subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a commit -qm a", shell=True, cwd=root, check=True)
    return root


def found_in(root):
    text = "".join(cpp_findings(root, "HEAD", [], root.parent / "cache"))
    return sorted(re.findall(r"/(\w+\.\w+:\d+):\d+: error: .*\[([\w.-]+)", text))


def test_only_new_lines_are_linted(root):
    (root / "core/old.cpp").write_text(NULL.format("old") + "int clean() { return 0; }\n")
    assert found_in(root) == []
    (root / "core/old.cpp").write_text(NULL.format("old") + NULL.format("added"))
    (root / "core/new.h").write_text("inline double half(int whole) { return 1.0 * (whole / 2); }\n")
    expected = [("new.h:1", "bugprone-integer-division"), ("old.cpp:2", "clang-analyzer-core.NullDereference")]
    assert found_in(root) == expected
    assert found_in(root) == expected, "a finding must not count as a clean result"


def test_files_that_define_the_same_name_are_linted_alone(root):
    for name in ("one", "two"):
        (root / f"core/{name}.cpp").write_text("static " + NULL.format("same"))
    assert [place for place, _ in found_in(root)] == ["one.cpp:1", "two.cpp:1"]


def test_new_python_files_need_types_unless_they_are_tests(root):
    for name in ("new.py", "test_new.py"):
        pathlib.Path(root, name).write_text("def new(untyped): pass\n")
    (root / "typed.py").write_text("def typed(number: int) -> int: return number\n")
    assert [finding.partition(":")[0] for finding in python_findings(root, "HEAD")] == ["new.py"]
