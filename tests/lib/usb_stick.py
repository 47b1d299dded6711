"""A USB stick for the boards of a lab: a loop device with ext4, which only one board sees as /dev/sda1."""
import contextlib
import os
import pathlib
import shutil
import stat
import subprocess
import tempfile

import pytest

# The boards of a lab share the host's /dev, so one with a stick gets a copy.
PRIVATE_DEV = """set -e; mount -t tmpfs tmpfs "$1"; cp -ax /dev/. "$1"
for name in pts shm; do mount --rbind /dev/$name "$1/$name"; done; mount --move "$1" /dev"""


class UsbStick:
    """A context manager. Read and write its files only while no board looks at it."""

    def __init__(self, lab, size="64M"):
        if shutil.which("mkfs.ext4") is None or not os.path.exists("/dev/loop-control"):
            pytest.skip("needs mkfs.ext4 and loop devices")
        self._mount_point = tempfile.mkdtemp(prefix="stick", dir=lab.directory)
        self._node = None
        subprocess.run(["mkfs.ext4", "-q", f"{self._mount_point}.img", size], check=True, capture_output=True)
        self.device = subprocess.check_output(["losetup", "--find", "--show", f"{self._mount_point}.img"], text=True).strip()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.pull()
        subprocess.run(["losetup", "--detach", self.device], check=True)

    @contextlib.contextmanager
    def mounted(self, options="rw"):
        """Yields its top directory. The mount has a namespace of its own, so that no new board inherits it."""
        with subprocess.Popen(["unshare", "--mount", "sh", "-ec", 'mount -o "$0" "$1" "$2"; echo; cat; umount "$2"',
                               options, self.device, self._mount_point], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            assert holder.stdout.readline(), "cannot mount the stick"
            yield pathlib.Path(f"/proc/{holder.pid}/root{self._mount_point}")

    def write(self, name, content):
        with self.mounted() as top:
            (top / name).parent.mkdir(parents=True, exist_ok=True)
            (top / name).write_bytes(content)

    def read(self, name):
        """Returns the bytes of a file, or None."""
        with self.mounted("ro") as top:
            return (top / name).read_bytes() if (top / name).exists() else None

    def written_sectors(self):
        return int(pathlib.Path("/sys/block", os.path.basename(self.device), "stat").read_text().split()[6])

    def plug(self, board):
        """No udev runs, so the caller starts `bundle apply --scheduled`."""
        self.pull()
        devices = f"/proc/{getattr(board, '_init', None) or board.machine.pid}/root/dev"
        if os.path.samefile(devices, "/dev"):
            board.machine.run("sh", "-c", PRIVATE_DEV, "sh", self._mount_point)
        self._node = pathlib.Path(devices, "sda1")
        os.mknod(self._node, stat.S_IFBLK | 0o600, os.stat(self.device).st_rdev)

    def pull(self):
        if self._node:
            self._node.unlink(missing_ok=True)
        self._node = None
