"""The workflows for GitHub Actions, as far as they can be checked without GitHub."""
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.skipif(not shutil.which("actionlint"), reason="actionlint is not on PATH")
def test_actionlint_accepts_the_workflows():
    workflows = sorted(ROOT.glob(".github/workflows/*.yml"))
    assert workflows
    result = subprocess.run(["actionlint", *workflows], cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_tag_needs_the_full_tier_and_makes_only_a_draft():
    jobs = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())["jobs"]
    assert "|| startsWith(github.ref, 'refs/tags/v')" in jobs["full"]["if"]
    assert "full" in jobs["release"]["needs"] and jobs["draft"]["needs"] == "release"
    assert " --draft " in jobs["draft"]["steps"][-1]["run"]


def test_no_workflow_has_a_secret():
    assert [path.name for path in ROOT.glob(".github/workflows/*") if "secrets" in path.read_text()] == []
