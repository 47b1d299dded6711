"""Data of version 0.1.0 keeps working, and older data is refused (tests/data/make_data_directory.py)."""
import os
import pathlib
import subprocess

import pytest

from lib.backups import restore
from lib.board import Board
from lib.lab import ROOT
from lib.upgrades import upgrade_state
from lib.waiting import wait_for

OLDEST_FEATURE_LEVEL = 11

pytestmark = pytest.mark.skipif(os.uname().machine != "x86_64", reason="the image in the data is for x86-64")


def board_with_data(lab, name, number, level):
    board = lab.boards[name] = Board(lab, name, number)
    os.mkdir(board.data_dir)
    subprocess.run(["tar", "--xattrs", "--xattrs-include=*", "-xf", f"{ROOT}/tests/data/{level}.tar.xz", "-C", board.data_dir], check=True)
    return board


def expect_services(board, starts):
    """The page has a line from each start of the task, with the contents of its image, its secret and its config."""
    board.wait_running("db", 1)
    board.wait_running("worker", 2)
    wait_for("the page", lambda: board.lab.lan.machine.run(
        "busybox", "wget", "-qY", "off", "-O-", f"http://{board.ip}:8080/starts", check=False).stdout == starts * "image secret config\n")


@pytest.mark.story
def test_on_trial(lab):
    """During its trial, a program keeps the feature level of the one before it."""
    board = board_with_data(lab, "m1", 1, "level-11")
    board.environment = {"EDGESWARM_TRIAL": str(OLDEST_FEATURE_LEVEL)}
    board.power_on()
    expect_services(board, 2)
    assert upgrade_state(board)["FeatureLevel"] == OLDEST_FEATURE_LEVEL


@pytest.mark.story
def test_services_and_volumes(lab):
    board = lab["m1"]
    board.power_off()
    board.environment = {}
    board.power_on()
    expect_services(board, 3)
    assert board.get("/volumes/unused")["Labels"] == {"kept": "yes"}
    board.es("service", "scale", "worker=3")
    board.power_off()


def test_backup(lab):
    board = lab.board("new")
    restore(board, f"{ROOT}/tests/data/level-11.backup", wait_s=0)
    expect_services(board, 2)
    board.power_off()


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


def test_unsupported_level(lab):
    """The store of this level has today's format, so only its tables show that it is too old."""
    board = board_with_data(lab, "nine", 10, "level-9")
    result = lab.lan.machine.run(lab.binary, "daemon", "--data-dir", board.data_dir, "--run-dir", board.run_dir, check=False)
    assert result.returncode != 0
    assert "never released and is not supported" in (result.stdout + result.stderr).splitlines()[-1]
