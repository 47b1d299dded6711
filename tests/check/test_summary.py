"""The last line of `./dev test` counts what has run, and nothing else."""
import pytest

from summary import counts_of, main

DOCTEST = """[doctest] test cases: 12 | 11 passed | 1 failed | 3 skipped
[doctest] assertions: 90 | 89 passed | 1 failed |
[doctest] Status: FAILURE!
2 test cases skipped
"""


@pytest.mark.parametrize("name, has_passed, output, passed, failed, skipped", [
    ("sim.raft", True, "seed 1\n25 passed, 0 failed\n", 25, 0, 0),
    ("sim.raft", False, "25 passed, 0 failed\nSegmentation fault\n", 25, 1, 0),
    ("unit.raft", False, DOCTEST, 9, 1, 2),
    ("e2e.a", False, "5 cuts\n==== 1 failed, 7 passed, 2 skipped, 1 warning, 2 errors in 61.2s (0:01:01) ====\n", 7, 3, 2),
    ("e2e.a", True, "==== 4 skipped, 2 deselected in 0.1s ====\n", 0, 0, 4),
    ("e2e.a", False, "", 0, 1, 0),
    ("check.rules", True, "", 1, 0, 0),
    ("build.asan", True, "", 0, 0, 0),
    ("build.asan", False, "", 0, 1, 0)])
def test_counts(name, has_passed, output, passed, failed, skipped):
    counts = counts_of(name, has_passed, output)
    assert (counts["passed"], counts["failed"], counts["skipped"]) == (passed, failed, skipped)


@pytest.mark.parametrize("no_skips, reasons, status", [
    ("", "SKIP: needs root", 0),
    ("1", "SKIP: needs root", 1),
    ("1", "SKIP a frozen task: needs cgroup v1", 0),
    ("1", "SKIPPED [1] test_a.py:7: needs cgroup v1", 0),
    ("1", "SKIPPED [1] test_a.py:7: needs cgroup v1\nSKIPPED [1] test_a.py: no rclone here", 1),
    ("1", "", 1)])
def test_only_listed_skips_are_allowed(tmp_path, monkeypatch, capsys, no_skips, reasons, status):
    monkeypatch.setenv("ES_NO_SKIPS", no_skips)
    results = tmp_path / "results.xml"
    results.write_text(f'<testcase name="e2e.a" status="run"><system-out>{reasons}\n1 passed, 2 skipped</system-out></testcase>')
    assert main(results, tmp_path) == status
    assert capsys.readouterr().out.endswith(f"1 passed, {status} failed, 2 skipped\n")
