"""Host directories on exFAT, which has no owners, links or extended attributes, and refuses the flags of renameat2(2) as NTFS does."""
import os
import pathlib
import shutil

import pytest

from lib.backup_disk import EXFAT, YEARLY, ExfatDisk
from lib.backups import back_up, destroy, extract, restore
from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story
MANY = [f"{number}.jpg" for number in range(300)]  # more than one call of getdents(2) gets from FUSE


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists(EXFAT) or not os.path.exists("/dev/fuse"):
        pytest.skip("needs /dev/fuse and the programs for exFAT (./dev tools e2e)")
    lab.form(["m1"], [])
    lab.disk = ExfatDisk(lab["m1"])
    return lab


def test_a_directory_that_the_disk_cannot_hold_keeps_no_other_service_away(lab):
    """The files were on a disk with owners and links, and the new board has exFAT in its place."""
    board, top = lab["m1"], pathlib.Path(lab.disk.mount_point)
    for name in ("photos", "links", "cases"):
        (top / name).mkdir()
        board.es("service", "create", "--name", name, "--mount", f"type=bind,src={top}/{name},dst=/files",
                 "--mount", f"src={name},dst=/data", *SLEEPER)
    for name in MANY:
        (top / "photos" / name).write_text(name)
    board.es("exec", "photos", "sh", "-ec", "cd /files; mkdir a; echo wedding >a/1; ln a/1 a/2; chown -R 33:33 .; chmod 600 a/1; "
             "touch -d '2020-01-02 03:04:06' a/1")
    board.es("exec", "links", "sh", "-ec", "echo rows >/data/rows; ln -s target /files/link")
    board.es("exec", "cases", "sh", "-ec", "echo small >/files/name; echo large >/files/NAME")
    modified_s = (top / "photos/a/1").stat().st_mtime
    lab.backup = back_up(board)
    destroy(board)
    for directory in top.iterdir():
        shutil.rmtree(directory)
    board.power_on()
    lab.disk.mount()
    said = " ".join(restore(board, lab.backup, wait_s=0, expected_status=1).split())
    assert "it is a symbolic link" in said and "only in case" in said, said
    board.wait_running("photos", 1, 60)
    photos = lab.disk.path / "photos"
    assert {file.name: file.read_text() for file in photos.glob("*.jpg")} == {name: name for name in MANY}
    assert [(photos / name).read_text() for name in ("a/1", "a/2")] == ["wedding\n"] * 2
    assert (photos / "a/1").stat().st_mtime == modified_s and len(os.listdir(photos)) == len(MANY) + 1
    assert pathlib.Path(board.data_dir, "volumes/links/_data/rows").read_text() == "rows\n"
    assert not board.running("links") and not board.running("cases")


def test_the_advised_disk_gets_the_rest(lab):
    board = lab["m1"]
    for name in ("links", "cases"):
        better = pathlib.Path(lab.directory, f"better-{name}")
        better.mkdir()
        board.machine.run("mount", "--bind", str(better), f"{lab.disk.mount_point}/{name}")
    restore(board, lab.backup, wait_s=0)
    for name in ("links", "cases"):
        board.wait_running(name, 1, 60)
    assert board.es("exec", "links", "readlink", "/files/link") == "target"
    assert board.es("exec", "cases", "cat", "/files/name", "/files/NAME").split() == ["small", "large"]


def test_a_directory_on_it_lacks_the_backups_inside(lab):
    board = lab["m1"]
    inner = f"{lab.disk.mount_point}/photos/backups"
    board.machine.run("mkdir", inner)
    assert lab.disk.schedule(board, "--no-images", "--dir", inner, YEARLY).returncode == 0
    file = wait_for("the file", lambda: lab.disk.files("photos/backups/*.backup"))[0]
    with extract(lab, str(file), f"{lab.disk.mount_point}/photos") as archive:
        assert "./a/1" in archive.getnames() and not any("backups" in name for name in archive.getnames())
