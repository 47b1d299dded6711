"""A data directory that commit 81fb309c has written still starts (tests/data/make_data_directory.py)."""
import os
import subprocess

import pytest

from lib.board import Board
from lib.lab import ROOT
from lib.upgrades import upgrade_state
from lib.waiting import wait_for

OLD_FEATURE_LEVEL = 5


@pytest.fixture(scope="module")
def board(lab):
    if os.uname().machine != "x86_64":
        pytest.skip("the image in the data directory is for x86-64")
    board = lab.boards["m1"] = Board(lab, "m1", 1)
    os.mkdir(board.data_dir)
    subprocess.run(["tar", "--xattrs", "--xattrs-include=*", "-xf", f"{ROOT}/tests/data/81fb309c.tar.xz", "-C", board.data_dir], check=True)
    return board


def expect_services(board, starts):
    """The page has a line from each start of the task, with the contents of its image, its secret and its config."""
    board.wait_running("db", 1)
    board.wait_running("worker", 2)
    wait_for("the page", lambda: board.lab.lan.machine.run(
        "busybox", "wget", "-qY", "off", "-O-", f"http://{board.ip}:8080/starts", check=False).stdout == starts * "image secret config\n")


def test_on_trial(board):
    """During its trial, a program keeps the feature level of the one before it."""
    board.environment = {"EDGESWARM_TRIAL": str(OLD_FEATURE_LEVEL)}
    board.power_on()
    expect_services(board, 2)
    assert upgrade_state(board)["FeatureLevel"] == OLD_FEATURE_LEVEL
    board.expect_refusal("older version", "swarm", "update", "--managers", "3")


def test_services_and_volumes(board):
    board.power_off()
    board.environment = {}
    board.power_on()
    expect_services(board, 3)
    assert board.get("/volumes/unused")["Labels"] == {"kept": "yes"}
    assert upgrade_state(board)["FeatureLevel"] > OLD_FEATURE_LEVEL
    board.es("service", "scale", "worker=3")
