"""A story stops at its first failure, and selecting one of its tests runs those before it."""
import re
import subprocess
import sys

import pytest

from lib.lab import ROOT

FILE = """
import pytest

@pytest.fixture(scope="module", params=["good", "bad"])
def preset(request): return request.param

@pytest.mark.story
def test_first(preset): pass

@pytest.mark.story
def test_second(preset): assert preset == "good"

def test_other(preset): pass

@pytest.mark.story
def test_third(preset): pass
"""


@pytest.mark.parametrize("arguments, expected", [
    (["test_a.py::test_second[good]"], "first[good] PASSED, second[good] PASSED"),
    (["-k", "third and good"], "first[good] PASSED, second[good] PASSED, third[good] PASSED"),
    (["-k", "other and good"], "other[good] PASSED"),
    (["-k", "bad"], "first[bad] PASSED, second[bad] FAILED, other[bad] PASSED, third[bad] SKIPPED"),
    (["test_a.py::test_second[bad]", "test_a.py::test_first[bad]", "test_a.py::test_first[good]"],
     "first[bad] PASSED, second[bad] FAILED, first[good] PASSED")])
def test_what_runs(tmp_path, arguments, expected):
    (tmp_path / "test_a.py").write_text(FILE)
    result = subprocess.run([sys.executable, "-B", "-m", "pytest", "-p", "stories", "-v", *arguments], cwd=tmp_path, text=True,
                            env={"PYTHONPATH": f"{ROOT}/tests", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}, capture_output=True, check=False)
    assert ", ".join(re.findall(r"^test_a.py::test_(\S+ \w+)", result.stdout, re.M)) == expected, result
    assert result.returncode == ("FAILED" in expected)
