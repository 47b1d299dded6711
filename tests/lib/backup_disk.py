"""A disk for scheduled backups: ext4 on a loop device, which stands for a USB disk."""
import contextlib
import os
import pathlib
import signal
import subprocess

from .backups import COMMAND_TIMEOUT_S, key_flags
from .board import processes, namespace_of
from .waiting import wait_for


class BackupDisk:
    def __init__(self, board, size_mib=64):
        self.board = board
        self.mount_point = f"{board.directory}/usb"
        self._image = f"{board.directory}/usb.img"
        os.mkdir(self.mount_point)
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
        return [int(file.name.split("-")[2]) for file in self.files("edgeswarm-*Z.backup")]

    def schedule(self, manager, *words):
        """Runs `backup schedule` for this disk, and returns its CompletedProcess."""
        return manager.call("backup", "schedule", *key_flags(manager.lab), "--node", self.board.name, "--dir", self.mount_point,
                            *words, timeout=COMMAND_TIMEOUT_S)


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
