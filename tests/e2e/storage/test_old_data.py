"""Data of versions that were never released is refused (tests/data/README.md)."""
import os
import pathlib
import shutil
import subprocess

from lib.board import Board
from lib.lab import ROOT


def board_with_data(lab, name, number, level):
    board = lab.boards[name] = Board(lab, name, number)
    os.mkdir(board.data_dir)
    subprocess.run(["tar", "--xattrs", "--xattrs-include=*", "-xf", f"{ROOT}/tests/data/{level}.tar.xz", "-C", board.data_dir], check=True)
    return board


def test_unsupported_data(lab):
    """The daemon refuses data of a version that was never released in one sentence, and changes no file."""
    board = board_with_data(lab, "old", 9, "level-5")

    def files():
        return {path: path.read_bytes() for path in pathlib.Path(board.data_dir).rglob("*") if path.is_file()}
    before = files()
    result = lab.lan.machine.run(lab.binary, "daemon", "--data-dir", board.data_dir, "--run-dir", board.run_dir, check=False)
    assert result.returncode != 0
    assert "never released and is not supported" in (result.stdout + result.stderr).splitlines()[-1]
    assert files() == before
    # The advice for its images leads to the refusal of its store.
    assert f"the images in {board.data_dir}/images are" in result.stdout + result.stderr
    os.rename(f"{board.data_dir}/images", f"{board.data_dir}/old-images")
    before = files()
    result = lab.lan.machine.run(lab.binary, "daemon", "--data-dir", board.data_dir, "--run-dir", board.run_dir, check=False)
    assert result.returncode != 0
    assert "this data is from a version of edgeswarm that was never released" in (result.stdout + result.stderr).splitlines()[-1]
    assert files() == before


def test_unsupported_level(lab):
    """The store of this level has today's format, so only its tables show that it is too old."""
    board = board_with_data(lab, "nine", 10, "level-9")
    shutil.rmtree(f"{board.data_dir}/images", ignore_errors=True)  # They would be refused first.
    result = lab.lan.machine.run(lab.binary, "daemon", "--data-dir", board.data_dir, "--run-dir", board.run_dir, check=False)
    assert result.returncode != 0
    assert "never released and is not supported" in (result.stdout + result.stderr).splitlines()[-1]
