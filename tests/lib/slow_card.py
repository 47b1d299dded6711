"""Data directories on ext4 on a model of an ordinary SD card (card_server.py), and probes that suffer from it."""
import contextlib
import os
import subprocess
import sys
import threading
import time

from .board import Board
from .card import STOP_FILE_SYSTEM
from .card_server import set_fault
from .waiting import wait_for

# What a board with 1 GB lets pile up without the package's settings.
DIRTY_BYTES = 150_000_000


def missing_requirement():
    missing = [path for path in ("/dev/fuse", "/dev/loop-control") if not os.path.exists(path)]
    return f"the model of a card needs {missing[0]}" if missing else None


class SlowCard:
    """A block device with an empty file system. Close it after the machines that have mounted it."""
    def __init__(self, directory, size_mib=2000):
        backing, served = os.path.join(directory, "card"), os.path.join(directory, "served-card")
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-e", "remount-ro", "-E", "assume_storage_prezeroed=1", backing,
                        f"{size_mib}M"], check=True, stdout=subprocess.DEVNULL)
        open(served, "w").close()
        self._backing = backing
        self.fail("none")
        program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "card_server.py")
        self._server = subprocess.Popen(["unshare", "--mount", "nice", "-n-15", sys.executable, program, backing, served])
        wait_for("the card", lambda: os.path.getsize(f"/proc/{self._server.pid}/root{served}") > 0)
        self.device = subprocess.run(["nsenter", "--mount", f"--target={self._server.pid}", "losetup", "--find", "--show",
                                      served], check=True, capture_output=True, text=True).stdout.strip()
        self._sysfs = f"/sys/block/{os.path.basename(self.device)}"
        self._set({"queue/scheduler": "mq-deadline", "queue/max_sectors_kb": 512, "bdi/max_bytes": DIRTY_BYTES,
                   "bdi/strict_limit": 1})

    def _set(self, settings):
        for name, value in settings.items():
            with contextlib.suppress(OSError), open(f"{self._sysfs}/{name}", "w") as file:  # bdi's are from Linux 6.2
                file.write(str(value))

    def mount(self, machine, directory):
        machine.run("sh", "-c", f"mkdir -p {directory}; mountpoint -q {directory} || mount -o noatime {self.device} {directory}")

    def fail(self, kind, offset=0):
        """`kind`: read-only, hang, drop-writes or none; or for the block at `offset`: unreadable or zeros."""
        if kind == "zeros":
            with open(self._backing, "r+b") as file:
                os.pwrite(file.fileno(), bytes(4096), offset)
        else:
            set_fault(self._backing + ".fault", kind, offset)

    def is_unmounted(self):
        with contextlib.suppress(OSError):
            os.close(os.open(self.device, os.O_RDONLY | os.O_EXCL))
            subprocess.run(["blockdev", "--flushbufs", self.device], check=True)
            return True
        return False

    def debugfs(self, request, *flags):
        return subprocess.run(["debugfs", *flags, "-R", request, self.device], check=True, capture_output=True, text=True).stdout

    def e2fsck(self):
        assert subprocess.run(["e2fsck", "-fy", self.device], check=False, capture_output=True).returncode <= 1

    def written_bytes(self):
        with open(f"{self._sysfs}/stat") as file:
            return int(file.read().split()[6]) * 512

    def busy_s(self):
        with open(f"{self._sysfs}/stat") as file:
            return int(file.read().split()[9]) / 1000

    def close(self):
        self._set({"queue/scheduler": "none", "bdi/max_ratio": 100, "bdi/strict_limit": 0})
        subprocess.run(["losetup", "--detach", self.device], check=False)
        self._server.kill()
        self._server.wait()


class CardBoard(Board):
    def __init__(self, lab, name, daemon_flags, size_mib):
        super().__init__(lab, name, len(lab.boards) + 1, daemon_flags)
        self.card = SlowCard(self.directory, size_mib)
        lab.boards[name] = self

    def start_daemon(self, wait=True, flags=()):
        self.card.mount(self.machine, self.data_dir)
        super().start_daemon(wait, flags)

    def sync(self):
        subprocess.run(["sync", "--file-system", self.data_path()], check=True)

    def cut_power(self):
        """Unlike power_off(), this loses what the kernel has not written to the card yet."""
        handle = os.open(self.data_path(), os.O_RDONLY)
        self.power_off()
        subprocess.run([sys.executable, "-c", STOP_FILE_SYSTEM, f"/proc/{os.getpid()}/fd/{handle}"], check=True)
        os.close(handle)
        wait_for("the end of its mount", self.card.is_unmounted, 60)

    def replace_card_by_copy(self):
        """Boots with a sound card that has what the failed one had."""
        self.card.fail("read-only")
        self.power_off()
        wait_for("the end of its mount", self.card.is_unmounted, 60)
        self.card.fail("none")
        self.card.e2fsck()
        self.power_on()

    def data_path(self):
        """Its data directory, as this machine reaches it."""
        return f"/proc/{self.machine.pid}/root{self.data_dir}"


@contextlib.contextmanager
def boards_on_cards(lab, *names, flags=(), size_mib=2000):
    with contextlib.ExitStack() as stack:
        boards = []
        for name in names:
            boards.append(CardBoard(lab, name, flags, size_mib))
            stack.callback(boards[-1].card.close)
            stack.callback(boards[-1].power_off)
            stack.callback(boards[-1].card.fail, "none")
            boards[-1].power_on()
        yield boards


class Repeated:
    """Repeats an action ten times a second during a `with` block. Its first exception is raised at the end."""
    def __init__(self, action):
        self.longest_s = 0
        self._action, self._error, self._done = action, None, threading.Event()
        self._thread = threading.Thread(target=self._run)

    def _run(self):
        while self._error is None and not self._done.wait(0.1):
            began = time.monotonic()
            try:
                self._action()
            except Exception as error:  # pylint: disable=broad-except
                self._error = error
            self.longest_s = max(self.longest_s, time.monotonic() - began)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, kind, *_):
        self._done.set()
        self._thread.join()
        if self._error is not None and kind is None:
            raise self._error


def synced_rows(directory):
    """Appends a row to a file and syncs it, as a database does."""
    def append():
        with open(os.path.join(directory, "rows"), "ab", buffering=0) as rows:
            rows.write(b"a row\n")
            os.fdatasync(rows)
    return Repeated(append)
