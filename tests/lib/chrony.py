"""Debian's chronyd on a machine of a lab. It runs with -x, and so never changes the clock that all these machines share."""
import glob
import os

import pytest

from .lab import CACHE
from .waiting import wait_for

PACKAGE = os.path.join(CACHE, "chrony")
LIBRARIES = ":".join(glob.glob(f"{PACKAGE}/usr/lib/*-linux-*") + glob.glob(f"{PACKAGE}/lib/*-linux-*"))

# Only in the machine's own mounts: the daemon finds chronyc, and no clock chip.
INSTALL = r"""
mount -t tmpfs tmpfs /usr/local/sbin
printf '#!/bin/sh\nLD_LIBRARY_PATH=%s exec %s "$@"\n' "$2" "$1/usr/bin/chronyc" >/usr/local/sbin/chronyc
chmod +x /usr/local/sbin/chronyc
[ ! -d /sys/class/rtc ] || mount -t tmpfs tmpfs /sys/class/rtc
"""


class Chrony:
    """`directory`: for a board, its own, so that its daemon finds the socket. Skips the test without the program."""

    def __init__(self, machine, directory):
        if not os.path.isdir(PACKAGE):
            pytest.skip("needs the chrony of `./dev tools e2e`")
        self._machine = machine
        self._directory = os.path.join(directory, "chrony")
        self._socket = os.path.join(self._directory, "chronyd.sock")
        self._process = None
        os.makedirs(self._directory, 0o700, exist_ok=True)
        machine.run("sh", "-ec", INSTALL, "sh", PACKAGE, LIBRARIES)

    def start(self, *directives):
        with open(os.path.join(self._directory, "log"), "ab") as log:
            self._process = self._machine.start(
                f"{PACKAGE}/usr/sbin/chronyd", "-x", "-d", "-u", "root", f"bindcmdaddress {self._socket}", "cmdport 0",
                f"pidfile {self._directory}/pid", *directives, output=log, environment={"LD_LIBRARY_PATH": LIBRARIES})
        wait_for("the socket of chronyd", lambda: os.path.exists(self._socket))
        return self

    def stop(self):
        self.ask("shutdown")
        self._process.wait(timeout=20)

    def ask(self, command, check=True):
        return self._machine.run("/usr/local/sbin/chronyc", "-c", "-n", "-h", self._socket, *command.split(), check=check).stdout

    def sources(self):
        """The mark of each source by its address; * is the one that it follows."""
        return {row[2]: row[1] for row in (line.split(",") for line in self.ask("sources").splitlines())}

    def allows(self, address):
        return "allowed" in self.ask(f"accheck {address}")
