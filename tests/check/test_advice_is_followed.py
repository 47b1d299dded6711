"""Each kind of problem, and each check of `doctor --site`, has a test that runs its advice, or a reason why not."""
import pathlib
import re

from lib.lab import ROOT

TESTS = "".join(path.read_text() for path in pathlib.Path(ROOT, "tests/e2e").glob("*/test_*.py"))


def left_out():
    names = []
    for line in pathlib.Path(ROOT, "tests/data/advice_left_out.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            listed, _, reason = line.partition(": ")
            assert reason, f"give a reason: {line}"
            names += listed.split(", ")
    return names


def test_each_is_followed_or_left_out():
    kinds = re.findall(r'^    \{"([a-z-]+)", k', pathlib.Path(ROOT, "core/model/problem_kinds.h").read_text(), re.MULTILINE)
    source = pathlib.Path(ROOT, "services/client/doctor/site.cpp").read_text()
    topics = {"site " + topic for call in re.findall(r'report\.add_\w+\(([^,]+),', source) for topic in re.findall('"([a-z]+)"', call)}
    followed = set(re.findall(r'follow_advice\([^,]+, "([a-z-]+)"', TESTS))
    followed |= {"site " + topic for topic in re.findall(r'follow_site_advice\([^,]+, "([a-z]+)"', TESTS)}
    assert len(kinds) > 50 and len(topics) > 5
    assert sorted([*followed, *left_out()]) == sorted([*kinds, *topics]), "see tests/lib/advice.py and tests/data/advice_left_out.txt"
