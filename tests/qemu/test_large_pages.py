"""The smoke test with pages of 16 KiB, which the kernel of a Raspberry Pi 5 has."""
import pytest
from test_smoke import *  # noqa: F401,F403

pytestmark = pytest.mark.story


def test_page_size(board):
    assert board.sh("grep -m1 KernelPageSize /proc/self/smaps").split()[1] == "16"
