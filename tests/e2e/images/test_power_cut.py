"""A board loses its power, and all unwritten data, while it receives an update from another node."""
import hashlib
import os

import pytest

from lib.archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from lib.card import cut_power, mount_card
from lib.programs import SLEEPER
from lib.releases import received_bytes
from lib.slow_link import shape
from lib.waiting import wait_for

FILES, FILE_BYTES = 100, 40_000  # with their inodes, enough for a packed layer


def load_release(lab, name):
    """Returns the checksum of its files."""
    contents = [os.urandom(FILE_BYTES) for _ in range(FILES)]
    layer = gzip_layer(tar_of([member(f"data{number:03}", data=data) for number, data in enumerate(contents)]))
    lab.load_everywhere(lab.write("load.tar", archive_of_layers([busybox_layer(lab), layer], name)), ["m1"])
    return hashlib.md5(b"".join(contents)).hexdigest()


def wait_for_files(board, checksum):
    def has_files():
        (container,) = board.es("ps", "-q").split() or [None]
        return container and board.es("exec", container, "sh", "-c", "cat /data* | md5sum").split()[0] == checksum
    wait_for(f"a task with the files {checksum}", has_files, 120, interval=0.2)


@pytest.fixture(scope="module")
def lab(lab):
    lab.board("m1")
    mount_card(lab.board("w1"))
    manager = lab.form(("m1",), ("w1",), with_image=False)
    lab.checksum = load_release(lab, "app:first")
    manager.es("service", "create", "--name", "app", "--mode", "global", "--constraint", "node.role==worker",
               "--restart-delay", "0s", "--update-monitor", "100ms", "app:first", *SLEEPER[1:])
    return lab


@pytest.mark.parametrize("percent", (10, 60, 100, None), ids=("early", "late", "at the last byte", "as the task starts"))
def test_update(lab, percent):
    """The board boots with the running version, or with the whole new one. Then the update completes."""
    manager, board, image = lab["m1"], lab["w1"], f"app:{percent}".lower()
    checksum = load_release(lab, image)
    shape(lab, "8mbit")
    before = received_bytes(board.machine)
    manager.es("service", "update", "-d", "--image", image, "app")
    if percent:
        wait_for(f"{percent} % of the layer", lambda: received_bytes(board.machine) - before >= percent * FILES * FILE_BYTES / 100,
                 60, interval=0.005)
    else:
        wait_for_files(board, checksum)
    cut_power(board)
    with manager.frozen():  # so the board shows what it has by itself
        mount_card(board.power_on())
        if percent != 100:
            wait_for_files(board, lab.checksum if percent else checksum)
    wait_for_files(board, checksum)
    lab.checksum = checksum
