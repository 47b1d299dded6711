"""A bundle of a released commit delivers each kind of bound path, and makes the same service, so that no task restarts."""
import pathlib

import pytest

from lib import frozen_bundle
from lib.lab import ROOT, Lab, missing_requirement

FROZEN = pathlib.Path(ROOT, "tests/data/bundles")


@pytest.mark.parametrize("commit", sorted(path.name for path in FROZEN.iterdir()))
def test_bound_paths(commit: str) -> None:
    if reason := missing_requirement():
        pytest.skip(reason)
    with Lab() as lab:
        lab.form(("m1",), ())
        assert frozen_bundle.apply(lab["m1"], str(FROZEN / commit)) == (FROZEN / commit / "service.json").read_text()
        for path, text in frozen_bundle.FILES.items():
            assert lab["m1"].es("exec", "paths_app", "cat", f"/m/{path}") == text
