"""`./dev test resume` repeats only a pass, and only one of exactly the same files."""
import os
import subprocess

import pytest

from lib.lab import ROOT


@pytest.fixture
def run(tmp_path):
    """Runs a shell command as a test in a repository of its own. Returns its status and output."""
    source = tmp_path / "source"
    source.mkdir()
    environment = {"PATH": os.environ["PATH"], "ES_PASSED": str(tmp_path / "passed")}
    environment |= {f"GIT_{who}_{what}": "a" for who in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}

    def test(command, resume="1", name="e2e.one"):
        result = subprocess.run([f"{ROOT}/tests/tools/resumable.sh", name, "sh", "-c", command], cwd=source, text=True,
                                env=environment | {"ES_RESUME": resume}, stdout=subprocess.PIPE, check=False)
        return result.returncode, result.stdout.strip()
    assert test("git init -q && git commit -q --allow-empty -m one", name="setup") == (0, "")
    return test


def test_pass_is_repeated(run):
    assert [run("echo first"), run("echo second"), run("echo third", resume="")] == [(0, "first"), (0, "first"), (0, "third")]


def test_failure_is_not_repeated_and_cancels_a_pass(run):
    assert [run("echo first"), run("exit 3", resume=""), run("echo third")] == [(0, "first"), (3, ""), (0, "third")]


@pytest.mark.parametrize("change", ["touch new", "git commit -q --allow-empty -m two"])
def test_other_files_run_again(run, change):
    assert [run("echo first"), run(change, name="change"), run("echo second")] == [(0, "first"), (0, ""), (0, "second")]


def test_change_during_the_test_voids_it(run):
    assert [run("touch new; echo first"), run("rm new", name="undo"), run("echo second")] == [(0, "first"), (0, ""), (0, "second")]
