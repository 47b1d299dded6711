"""Boards and a Docker engine with private file systems, so that a bind mount creates nothing on the host or on another machine."""
import glob
import os
import shutil

from lib.board import Board
from lib.docker_engine import engine_environment
from lib.lab import CACHE
from lib.lan import SWITCH_ADDRESS
from lib.leftovers import CGROUPS, try_remove
from lib.waiting import wait_for

# /srv and /etc outlast a reboot. /media/memory stands for /tmp, which the machines must share because the lab is in it.
MOUNTS = f"""
cd "$1"
mkdir -p srv etc work
echo nameserver {SWITCH_ADDRESS} >etc/resolv.conf
mount -n --bind srv /srv
mount -n -t overlay -o lowerdir=/etc,upperdir=etc,workdir=work,index=off none /etc
for directory in /run /opt /var/lib /media /dev/shm; do mount -n -t tmpfs -o mode=755 none $directory; done
mkdir /media/memory
"""


class PrivateBoard(Board):
    def __init__(self, lab, name, daemon_flags):
        super().__init__(lab, name, len(lab.boards) + 1, daemon_flags)
        lab.boards[name] = self

    def start_daemon(self, wait=True, flags=()):
        self.machine.run("sh", "-ec", MOUNTS, "sh", self.directory)
        super().start_daemon(wait, flags)


class Engine(PrivateBoard):
    """Runs Debian's dockerd instead of edgeswarm."""

    def __init__(self, lab, name, daemon_flags):
        super().__init__(lab, name, daemon_flags)
        self._prefix = engine_environment(os.path.realpath(f"{CACHE}/host-programs"), self.directory)
        self._cgroup = f"{os.path.basename(lab.directory)}-{name}"

    def start_daemon(self):
        self.machine.run("sh", "-ec", MOUNTS, "sh", self.directory)
        os.makedirs(self.run_dir, exist_ok=True)
        with open(self.log_path, "ab") as log:
            self._process = self.machine.start(
                *self._prefix, "dockerd", "--data-root", self.data_dir, "-H", f"unix://{self.socket_path}", "--init-path",
                shutil.which("tini-static"), "--exec-opt", "native.cgroupdriver=cgroupfs", "--cgroup-parent", f"/{self._cgroup}",
                *self.daemon_flags, output=log)
        self.pid = wait_for(f"dockerd on {self.name}", self._daemon_pid)
        wait_for(f"the API of {self.name}", self.is_responding, 90)

    def shut_down(self):
        self.stop_daemon()
        self.power_off()

    def power_off(self):
        super().power_off()
        for pattern in ("{}/*/", "{}", "*/{}/*/", "*/{}"):
            for path in glob.glob(f"{CGROUPS}/{pattern.format(self._cgroup)}"):
                wait_for(f"{path} to be empty", lambda path=path: try_remove(path))
