"""Data of versions that were never released is refused (tests/data/README.md)."""
import os
import subprocess

from lib.board import Board
from lib.lab import ROOT


def test_unsupported_level(lab):
    """The store of this level has today's format, so only its tables show that it is too old."""
    board = lab.boards["nine"] = Board(lab, "nine", 10)
    os.mkdir(board.data_dir)
    subprocess.run(["tar", "--xattrs", "--xattrs-include=*", "-xf", f"{ROOT}/tests/data/level-9.tar.xz", "-C", board.data_dir], check=True)
    result = lab.lan.machine.run(lab.binary, "daemon", "--data-dir", board.data_dir, "--run-dir", board.run_dir, check=False)
    assert result.returncode != 0
    assert "never released and is not supported" in (result.stdout + result.stderr).splitlines()[-1]
