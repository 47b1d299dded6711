"""A project makes the request that it made in ac887033, because another one would restart each task of each site."""
import json
import lzma

import pytest

from lib.lab import binary_path, missing_requirement
from lib.recorded_requests import RECORDING, meaning_of, request_of


def test_requests_are_equal() -> None:
    if reason := missing_requirement():  # The archives of bound paths have the owner of the files.
        pytest.skip(reason)
    recorded = json.loads(lzma.decompress(RECORDING.read_bytes()))
    assert len(recorded) > 150
    for name, one in recorded.items():
        assert meaning_of(request_of(binary_path(), one["files"])) == meaning_of(one["request"]), name
