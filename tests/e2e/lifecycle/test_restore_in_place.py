"""A stack that runs in place names its node's ID, which no restore brings back."""
import os
import shutil

import pytest

from lib.backups import back_up, destroy, restore

pytestmark = pytest.mark.story

PROJECT = """
services:
  app: {image: busybox, init: true, command: sleep 9999, volumes: ["./data:/data"], environment: {EDITION: "%d"}}
"""


def deploy(lab, board, edition, *flags):
    file = lab.write("shop/compose.yaml", PROJECT % edition)
    board.es("stack", "deploy", "--detach=false", *flags, "-c", file, "shop", cwd=os.path.dirname(file), timeout=120)


def restore_on(lab, old, new):
    file = back_up(lab[old])
    destroy(lab[old])
    shutil.rmtree(f"{lab.directory}/shop/data")
    board = lab[old].power_on() if new == old else lab.board(new)
    restore(board, file, wait_s=0)
    board.wait_running("shop_app", 1, 60)
    assert board.es("exec", "shop_app", "cat", "/data/row") == "orders"
    return board


def test_on_a_new_card(lab):
    """The next deploy and a rollback to a release of the old board stay there, too."""
    board = lab.form(["m1"], [])
    deploy(lab, board, 1, "--in-place")
    board.es("exec", "shop_app", "sh", "-c", "echo orders >/data/row")
    restore_on(lab, "m1", "m1")
    deploy(lab, board, 2)
    board.es("stack", "rollback", "shop", timeout=120)
    board.wait_running("shop_app", 1, 60)
    assert board.es("exec", "shop_app", "sh", "-c", "echo $EDITION $(cat /data/row)") == "1 orders"


def test_on_a_board_with_another_name(lab):
    for name in set(lab["m1"].nodes()) - {"m1"}:
        lab["m1"].es("node", "rm", "--force", name)
    restore_on(lab, "m1", "n1")
