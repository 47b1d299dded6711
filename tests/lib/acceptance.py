"""An AcceptanceRun: `./dev acceptance` at the terminal of a Laptop, with the test as the user and as the boards' firmware."""
import contextlib
import os
import pathlib
import pty
import re
import shutil
import sys

from .lab import ROOT
from .waiting import TIMEOUT_SCALE, wait_for

# Lists what a run must leave as it was. Logs, the backups of dpkg and groupadd, and the ID of a lab's board may differ.
STATE_SCRIPT = r"""
{ find /etc /root /home /boot /var/lib /var/tmp -xdev ! -path '/var/lib/dpkg/*' ! -path '/var/lib/systemd*' ! -path '/var/lib/sudo*' \
    ! -path '/var/lib/edgeswarm/*' ! -name '*-' ! -name .pwd.lock ! -name machine-id \
    \( -type f -exec cksum {} + -o -type l -print \) || true
  ls -d /root/* /var/lib/edgeswarm* /run/edgeswarm* /usr/*/edgeswarm /usr/bin/docker || true
  ip -o -4 address | cut -d ' ' -f 2-7; ls /sys/class/net; nft list tables; dpkg-query -W || true
  cat /proc/sys/vm/dirty_ratio /proc/sys/net/ipv4/ip_forward; cut -d ' ' -f 2 /proc/mounts | grep edgeswarm || true
  cat /proc/[0-9]*/comm | grep -E 'edgeswarm|perl' || true
} 2>/dev/null | sort"""


def state_of(board):
    return board.sh(STATE_SCRIPT).splitlines()


class AcceptanceRun:
    """The laptop is no Debian, and has only Python, ssh and dirname."""

    def __init__(self, laptop, arguments):
        self.output = ""
        self._boards = [board for board in laptop.lab.boards.values() if board.is_running]
        self._report = pathlib.Path(laptop.directory, "acceptance-report.md")
        self._report.unlink(missing_ok=True)
        programs = pathlib.Path(laptop.directory, "few-programs")
        if not programs.exists():
            programs.mkdir()
            for name, path in (("python3", sys.executable), ("ssh", f"{laptop.directory}/bin/ssh"), ("dirname", shutil.which("dirname"))):
                (programs / name).symlink_to(path)
        self._terminal, other_end = pty.openpty()
        os.set_blocking(self._terminal, False)
        self._process = laptop.start(f"exec setsid --ctty --wait env PATH={programs} ES_OS_RELEASE=/none ES_TIMEOUT_SCALE={TIMEOUT_SCALE} "
                                     f"{ROOT}/dev acceptance {arguments} >&0 2>&0", stdin=other_end)
        os.close(other_end)

    def _has_ended(self):
        """Also collects the output, and starts each board that has shut down for a reboot."""
        for board in self._boards:
            if not board.is_running:
                board.power_off()
                board.power_on()
        has_ended = self._process.poll() is not None
        with contextlib.suppress(OSError):
            while text := os.read(self._terminal, 65536).decode(errors="replace").replace("\r", ""):
                print(text, end="", flush=True)
                self.output += text
        return has_ended

    @property
    def words(self):
        """The output without its line breaks and alignment."""
        return " ".join(self.output.split())

    def expect(self, pattern):
        wait_for(pattern, lambda: self._has_ended() or re.search(pattern, self.words), 900, 0.2)
        found = re.search(pattern, self.words)
        assert found, f"it has ended without {pattern}"
        return found

    def type(self, text):
        os.write(self._terminal, text.encode())

    def pull_plug(self, board):
        self._boards.remove(board)
        board.power_off()

    def plug_in(self, board):
        self._boards.append(board.power_on())

    def finish(self):
        """Returns the exit code."""
        wait_for("the end of the run", self._has_ended, 900, 0.2)
        os.close(self._terminal)
        self._process.communicate()
        return self._process.returncode

    @property
    def report(self):
        """Is None if there is no file."""
        return self._report.read_text() if self._report.exists() else None

    def checks(self, result, board=r"\w+"):
        """The names of the checks with this result, on any board or on the one with this number."""
        return set(re.findall(rf"^\| ([^|]+) \| {board} \| {result} \|", self.report, re.M))

    def expect_anonymous_report(self):
        private = r"\d+\.\d+\.\d+\.\d+|\w\w:\w\w:|::|@|ESWTKN|AAAA|[a-z0-9]{25}|careful|raspberry|/tmp/"
        assert not re.findall("|".join((private, *(board.name for board in self._boards))), self.report)
