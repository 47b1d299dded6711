"""A disk for scheduled backups: a file system on a loop device, which stands for a USB disk."""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

from .backups import COMMAND_TIMEOUT_S, key_flags
from .board import processes, namespace_of
from .lab import CACHE
from .waiting import wait_for

YEARLY = f"0 0 1 {(time.gmtime().tm_mon + 5) % 12 + 1} *"  # months from now
EXFAT = f"{CACHE}/exfat"


def number_of(file):
    return int(file.name.split("-")[2])


def base_of(file):
    """The number of its base, or None for a full file."""
    found = re.search(r"-base-(\d+)", file.name)
    return int(found[1]) if found else None


def is_complete(file):
    return "-incomplete-" not in file.name


class BackupDisk:
    def __init__(self, board, size_mib=64):
        self.board = board
        self.mount_point = f"{board.directory}/usb"
        self._image = f"{board.directory}/usb.img"
        os.mkdir(self.mount_point)
        self._format(size_mib)

    def _format(self, size_mib):
        subprocess.run(["mkfs.ext4", "-q", self._image, f"{size_mib}M"], check=True, stdout=subprocess.DEVNULL)

    def mount(self):
        self.board.machine.run("mount", "-o", "loop", self._image, self.mount_point)

    def unmount(self):
        self.board.machine.run("umount", self.mount_point)

    @property
    def path(self):
        """The directory as the board sees it."""
        return pathlib.Path(f"/proc/{self.board.machine.pid}/root{self.mount_point}")

    def files(self, pattern="edgeswarm-*"):
        return sorted(self.path.glob(pattern))

    def numbers(self):
        """Of the complete backups."""
        return [number_of(file) for file in self.files("edgeswarm-*[Z0-9l].backup") if is_complete(file)]

    @contextlib.contextmanager
    def full(self, room_bytes=0):
        """Meanwhile, a backup has only that much room."""
        usage = shutil.disk_usage(self.path)
        with open(self.path / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, usage.free - usage.total // 10 - room_bytes)
        yield
        (self.path / "filler").unlink()

    def schedule(self, manager, *words):
        """Runs `backup schedule` for this disk, and returns its CompletedProcess."""
        return manager.call("backup", "schedule", *key_flags(manager.lab), "--node", self.board.name, "--dir", self.mount_point,
                            *words, timeout=COMMAND_TIMEOUT_S)


class ExfatDisk(BackupDisk):
    """It has the driver in user space, which works with every kernel. tests/qemu/test_usb_disks.py has that of Linux."""

    _ENVIRONMENT = ("env", f"PATH={EXFAT}/sbin:{EXFAT}/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin",
                    "LD_LIBRARY_PATH=" + ":".join(f"{EXFAT}/{one}/{os.uname().machine}-linux-gnu" for one in ("lib", "usr/lib")))

    def _format(self, size_mib):
        with open(self._image, "wb") as image:
            image.truncate(size_mib << 20)
        subprocess.run([*self._ENVIRONMENT, "mkfs.exfat", self._image], check=True, stdout=subprocess.DEVNULL)

    def mount(self):
        """The kernel frees the detached loop device when the mount ends."""
        self.board.machine.run(*self._ENVIRONMENT, "sh", "-ec", f"device=$(losetup --find --show {self._image}); "
                               f"trap 'losetup --detach $device' EXIT; mount.exfat-fuse $device {self.mount_point}")


def backup_process(board):
    """The ID of the process that makes a backup on this board, or None."""
    namespace = os.readlink(f"/proc/{board.machine.pid}/ns/pid")
    for pid in processes():
        with contextlib.suppress(OSError):
            if namespace_of(pid) == namespace and pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() == b"edgeswarm-backup\0":
                return pid
    return None


def stop_in_the_middle(leader, disk):
    """Requests a backup, and stops its process once the file exists, before it has derived its key. Returns its ID."""
    leader.es("backup", "run", "--detach")
    pid = wait_for("the process of the backup", lambda: backup_process(leader), 30, 0.005)
    wait_for("the new file", lambda: disk.files("*-partial"), 30, 0.005)
    os.kill(pid, signal.SIGSTOP)
    return pid


def outcome(manager):
    """Waits for the end of the requested backup, and returns the schedule's document."""
    def ended():
        schedule = manager.get("/edgeswarm/v1/backup/schedule")
        return not schedule["Requested"] and schedule
    return wait_for("the end of the backup", ended, 180, 0.2)
