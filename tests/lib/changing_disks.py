"""Boards whose volumes are on a USB disk that can be unmounted, pulled, renamed, filled and covered."""
import contextlib
import errno
import fcntl
import os
import struct
import subprocess

from .board import Board
from .lab import CACHE
from .namespaces import Machine
from .waiting import wait_for

FS_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
DISK_MIB = 400
_EXT4 = ("mkfs.ext4", "-q", "-b", "4096", "-E", "assume_storage_prezeroed=1")
# FUSE is bindfs, which keeps owners and modes, above an ext4.
FORMAT_COMMANDS = {"ext4": _EXT4, "xfs": ("mkfs.xfs", "-q"), "btrfs": ("mkfs.btrfs", "-q", "--mixed"), "fuse": _EXT4}
BINDFS = ("env", f"LD_LIBRARY_PATH={CACHE}/bindfs/lib/{os.uname().machine}-linux-gnu", f"{CACHE}/bindfs/usr/bin/bindfs")


def attach(image):
    """Returns a new loop device, open. The kernel frees it when it is neither open nor mounted, also if the test is killed."""
    path = subprocess.check_output(["losetup", "--find", "--show", image], text=True).strip()
    device = open(path, "rb", 0)
    subprocess.run(["losetup", "--detach", path], check=True)
    return device


class BoardWithDisk(Board):
    """`is_listed`: /etc/fstab has a line for the disk."""

    def __init__(self, lab, name, file_system, is_listed):
        super().__init__(lab, name, len(lab.boards) + 1)
        lab.boards[name] = self
        self.file_system, self.is_listed = file_system, is_listed
        self.volumes_dir = f"{self.data_dir}/volumes"
        self._mount_point = f"{self.directory}/below-fuse" if file_system == "fuse" else self.volumes_dir
        self._image = f"{self.directory}/usb.img"
        for path in (self.volumes_dir, self._mount_point):
            os.makedirs(path, exist_ok=True)
        with open(self._image, "wb") as image:
            image.truncate(DISK_MIB << 20)
        subprocess.run([*FORMAT_COMMANDS[file_system], self._image], check=True, capture_output=True)
        self._device = attach(self._image)

    def seen(self, path):
        return f"/proc/{self.machine.pid}/root{path}"

    def power_on(self):
        self.machine = Machine(self.name)
        if self.is_listed:
            fstab = self.lab.write(f"{self.name}/fstab", f"LABEL=USB {self.volumes_dir} auto nofail 0 0\n")
            self.machine.run("mount", "--bind", fstab, "/etc/fstab")
        self.mount()
        self.port = self.lab.lan.plug_in(self.machine, self.number)
        self.start_daemon()
        return self

    def _is_device_free(self):
        with contextlib.suppress(OSError):
            os.close(os.open(self._device.name, os.O_RDONLY | os.O_EXCL))
            return True

    def mount(self, has_new_name=False):
        wait_for("the end of the disk's last mount", self._is_device_free, 60)
        if has_new_name:
            with self._device:
                self._device = attach(self._image)
        wait_for("a mount of the disk", lambda: self._succeeds("mount", "-o", "noatime", self._device.name, self._mount_point), 20, 0.2)
        if self.file_system == "fuse":
            # With a cache, the task itself would see two names of one file differ for a second.
            self.machine.start(*BINDFS, "-f", "-o", "attr_timeout=0", self._mount_point, self.volumes_dir, output=subprocess.DEVNULL)
            wait_for("bindfs", lambda: self._succeeds("mountpoint", "-q", self.volumes_dir))

    def _succeeds(self, *command):
        result = self.machine.run(*command, check=False)
        assert result.returncode == 0, result.stderr
        return True

    def unmount(self, *points):
        """Waits until nothing uses the disk."""
        for point in points or dict.fromkeys((self.volumes_dir, self._mount_point)):
            wait_for(f"a free {point}", lambda: self._succeeds("umount", point), 60, 0.2)

    def _stop_file_system(self, directory):
        """Nothing more reaches the device. A kernel that cannot do this for Btrfs loses nothing."""
        try:
            fcntl.ioctl(directory, FS_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        except OSError as error:
            if self.file_system != "btrfs" or error.errno != errno.ENOTTY:
                raise
        finally:
            os.close(directory)

    def pull_disk(self):
        """Each access fails from now on, and what was not written is lost."""
        self._stop_file_system(os.open(self.seen(self._mount_point), os.O_RDONLY))

    def cut_power(self):
        directory = os.open(self.seen(self._mount_point), os.O_RDONLY)
        self.power_off()
        self._stop_file_system(directory)

    @contextlib.contextmanager
    def full_disk(self):
        path = self.seen(f"{self._mount_point}/.filler")
        with open(path, "wb") as filler:
            for step in (32 << 20, 1 << 20, 4 << 10):
                with contextlib.suppress(OSError):
                    while True:
                        os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, step)
        yield
        os.unlink(path)

    @contextlib.contextmanager
    def covered(self, path):
        """Meanwhile, an exact copy of the directory is mounted on top of it."""
        copy = f"{self.directory}/cover"
        self.machine.run("sh", "-ec", f"rm -rf {copy}; cp -a {path} {copy}; mount --bind {copy} {path}")
        yield
        self.unmount(path)

    def release_disk(self):
        self._device.close()
