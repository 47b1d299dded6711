"""exFAT has no change times. A backup reads each file there once while the tasks run, and again only if it may have changed."""
import os

import pytest

from lib.backup_disk import EXFAT, ExfatDisk
from lib.backups import back_up, extract
from lib.programs import shell
from lib.waiting import wait_for

PHOTO_BYTES = 2 << 20
PHOTOS = 20
# The two files have the same number, except for a moment. The first stays open, and the second does not.
COUNTER = shell("exec 3<>/photos/open; n=0; while :; do n=$((n + 1)); echo $n >&3; echo $n >>/photos/closed; usleep 20000; done")


def read_bytes(board):
    with open(f"/proc/{board.pid}/io") as counters:
        return int(counters.readline().split()[1])


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists(EXFAT) or not os.path.exists("/dev/fuse"):
        pytest.skip("needs /dev/fuse and the programs for exFAT (./dev tools e2e)")
    board = lab.form(("m1",), ())
    lab.disk = ExfatDisk(board, 128)
    lab.disk.mount()
    (lab.disk.path / "photos").mkdir()
    for number in range(PHOTOS):
        path = lab.disk.path / f"photos/{number}.jpg"
        path.write_bytes(bytes(PHOTO_BYTES - 1) + b"1")
        os.utime(path, (1e9, 1e9))
    board.es("service", "create", "--name", "album", "--stop-grace-period", "0s",
             "--mount", f"type=bind,source={lab.disk.mount_point}/photos,target=/photos", *COUNTER)
    wait_for("the counter", (lab.disk.path / "photos/closed").exists)
    return lab


def test_each_photo_is_read_once(lab):
    before = read_bytes(lab["m1"])
    path = back_up(lab["m1"], "--no-images")
    assert 1 <= (read_bytes(lab["m1"]) - before) / (PHOTOS * PHOTO_BYTES) < 1.5
    with extract(lab, path, f"{lab.disk.mount_point}/photos") as archive:
        counts = [len(archive.extractfile(f"./{name}").read().split()) for name in ("open", "closed")]
        assert counts[0] > 0 and counts[0] - counts[1] in (0, 1)
        assert len(archive.extractfile("./0.jpg").read()) == PHOTO_BYTES
