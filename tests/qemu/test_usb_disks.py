"""A backup that is reported as written survives a power cut, on each file system that USB disks come with.

FAT keeps a file's size and first cluster in its directory entry. After a rename, the vfat driver of Linux 6.12 fills in the new entry
only when it writes the file's inode, so fsync of the directory stores an empty file. In a new directory, that call stores nothing.
See tests/upstream/vfat-rename-leaves-empty-file.sh.
"""
import os
import subprocess

import pytest

from guests.virt import VirtGuest

KEY = "-k /files/key"
# Each replaces the only earlier backup.
COMMANDS = {"by_hand": f"edgeswarm backup create {KEY} DIRECTORY/site.backup",
            "by_schedule": f"edgeswarm backup schedule {KEY} --node n1 --dir DIRECTORY --keep 1 @yearly"}
FORMATS = {"vfat": ("mkfs.vfat", "-F", "32"), "exfat": ("mkfs.exfat",), "ext4": ("mkfs.ext4", "-q")}


class DiskGuest(VirtGuest):
    extra_modules = ("vfat", "exfat", "nls_cp437", "nls_ascii", "nls_utf8")


@pytest.fixture(scope="module")
def board(lab):
    board = DiskGuest(lab, "n1", "aarch64", {"key": lab.write("key", "correct horse battery staple")})
    for name, command in FORMATS.items():
        board.disks[name] = lab.write(name, "")
        os.truncate(board.disks[name], 64 << 20)
        subprocess.run([*command, board.disks[name]], check=True, stdout=subprocess.DEVNULL)
    board.power_on().es("init")
    return board


@pytest.mark.parametrize("way", COMMANDS)
@pytest.mark.parametrize("file_system", FORMATS)
def test_backup_survives(board, file_system, way):
    directory = f"/tmp/usb/{way}"
    mount = f"mkdir -p /tmp/usb && mount -t {file_system} $(disk {file_system}) /tmp/usb && mkdir -p {directory}"
    # Without periodic writeback, the disk has only what was synced.
    board.sh(f"echo 0 >/proc/sys/vm/dirty_writeback_centisecs && {mount} && sync")
    board.lab.leader(60)
    for _ in range(2):
        board.sh(COMMANDS[way].replace("DIRECTORY", directory), 240)
    board.power_off()
    board.power_on().sh(mount)
    try:
        (name,) = board.sh(f"ls {directory}").split()
        assert name.endswith(".backup")
        board.sh(f"edgeswarm backup inspect {KEY} {directory}/{name}", 240)
    finally:
        board.sh("umount /tmp/usb")
