"""A SystemdBoard: a board whose process 1 is a real systemd, with the units of config/systemd."""
import glob
import os
import shutil
import subprocess

from .board import Board
from .lab import ROOT
from .leftovers import try_remove
from .namespaces import children_of, command_of
from .waiting import TIMEOUT_SCALE, wait_for

SYSTEMD = "/usr/lib/systemd/systemd"
SYSTEM_UNITS = ("sysinit.target", "basic.target", "multi-user.target", "local-fs.target", "shutdown.target", "umount.target",
                "final.target", "poweroff.target", "systemd-poweroff.service", "reboot.target", "systemd-reboot.service",
                "network.target")

# Stands for the network manager of a board.
NETWORK_UNIT = """[Unit]
Wants=network.target
Before=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=/usr/bin/env ip link set eth0 down
"""

# Runs in the board's directory, in new namespaces. systemd gets this machine's /usr, and can change nothing that is
# shared with this machine: not the kernel's settings, the clock, the modules, or other cgroups.
BOOT = f"""
mount --bind . .
cd "$PWD"
mount --bind run run
eval "$MOUNT_USR"
mount -t proc proc proc
mount --bind proc/sys/net proc/sys/net
mount --rbind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs tmpfs dev
cp -R --preserve=mode /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount -l /mnt
exec env -i container=lab SYSTEMD_UNIT_PATH="$UNIT_PATH" setpriv --bounding-set -sys_boot,-sys_time,-sys_module,-sys_rawio \\
    {SYSTEMD} --unit=multi-user.target
"""


def cgroup2_mount():
    with open("/proc/mounts") as file:
        return next((words[1] for words in map(str.split, file) if words[2] == "cgroup2" and "rw" in words[3].split(",")), None)


def missing_for_systemd():
    """Why this machine cannot run a SystemdBoard, or None."""
    if not os.path.exists(SYSTEMD) or not os.path.islink("/bin"):
        return "no systemd in a merged /usr here (./dev setup)"
    if shutil.which("runc") is None:
        return "no runc here (./dev setup)"  # crun does not work without the controllers, which cgroup v1 may have
    if cgroup2_mount() is None:
        return "systemd needs a writable cgroup2 file system"
    return None


class SystemdBoard(Board):
    """Its directory is its root file system."""
    mount_usr = "mount --bind -o ro /usr usr"
    unit_path = "/units"

    def __init__(self, lab, name):
        super().__init__(lab, name, len(lab.boards) + 1)
        self.data_dir = f"{self.directory}/var/lib/edgeswarm"
        self.run_dir = f"{self.directory}/run/edgeswarm"
        self.socket_path = f"{self.run_dir}/docker.sock"
        self._cgroup = f"{cgroup2_mount()}/{os.path.basename(lab.directory)}.{name}"
        self._init = None
        self._make_root()
        self._install()
        lab.boards[name] = self

    def _write(self, path, text):
        self.lab.write(f"{self.name}/{path}", text)

    def _make_root(self):
        for name in ("usr", "proc", "sys", "dev", "mnt", "tmp", "units/multi-user.target.wants"):
            os.makedirs(f"{self.directory}/{name}")
        os.chmod(f"{self.directory}/tmp", 0o1777)
        for name in ("bin", "sbin", "lib", "lib64"):
            os.symlink(f"usr/{name}", f"{self.directory}/{name}")
        self._write("etc/passwd", "root:x:0:0::/root:/bin/sh\n")
        self._write("etc/edgeswarm.conf", f"runtime = {shutil.which('runc')}\nhostname = {self.name}\n")
        for name in SYSTEM_UNITS:
            shutil.copy(f"/usr/lib/systemd/system/{name}", f"{self.directory}/units")
        self._write("units/network.service", NETWORK_UNIT)
        # The default timeout is shorter than the grace periods in tests, as 90 s may be on a board.
        self._write("etc/systemd/system.conf", "[Manager]\nDefaultTimeoutStopSec=2\n")
        self._write("units/service.d/log.conf", "[Service]\nStandardOutput=append:/daemon.log\n")
        self._enable("network.service")

    def _enable(self, unit):
        os.symlink(f"../{unit}", f"{self.directory}/units/multi-user.target.wants/{unit}")

    def _install(self):
        shutil.copy2(self.binary, f"{self.directory}/edgeswarm")
        for path in glob.glob(f"{ROOT}/config/systemd/*"):
            with open(path) as file:
                self._write(f"units/{os.path.basename(path)}", file.read().replace("/usr/bin/edgeswarm", "/edgeswarm"))
        self._enable("edgeswarm.service")

    def start_daemon(self):
        """Boots."""
        os.makedirs(f"{self.directory}/run")
        os.mkdir(self._cgroup)
        with open(self.log_path, "ab") as log:
            self._process = self.machine.start(
                "sh", "-ec", f'echo 0 >{self._cgroup}/cgroup.procs; cd {self.directory}; '
                'exec unshare --mount --pid --cgroup --ipc --fork sh -ec "$0"', BOOT, output=log,
                environment={"MOUNT_USR": self.mount_usr, "UNIT_PATH": self.unit_path})
        self._init = wait_for("systemd", lambda: next((
            pid for unshare in children_of(self._process.pid) for pid in children_of(unshare)
            if command_of(pid) == "systemd"), None))
        self._wait_for_boot()

    def _wait_for_boot(self):
        wait_for(f"the API of {self.name}", self.is_responding)
        wait_for("the end of the boot", lambda: self.run("systemctl", "is-active", "edgeswarm-shutdown").returncode == 0)

    def run(self, *command):
        """Runs a program on the board, and returns its CompletedProcess."""
        return subprocess.run(["nsenter", "--target", str(self._init), "--mount", "--pid", "--net", "--", *command],
                              capture_output=True, text=True, timeout=60 * TIMEOUT_SCALE, check=False)

    def systemctl(self, *args):
        result = self.run("systemctl", *args)
        assert result.returncode == 0, (f"success of systemctl {args}", result.stderr)

    def shut_down(self, how):
        """`how`: "poweroff" or "reboot". Returns when all processes have ended; the board stays off."""
        self.run("systemctl", "start", "--no-block", "--job-mode=replace-irreversibly", f"{how}.target")
        wait_for(f"the {how} of {self.name}", lambda: not self.is_running, 30)
        self.power_off()

    def power_off(self):
        super().power_off()
        shutil.rmtree(f"{self.directory}/run", ignore_errors=True)
        for path, _, _ in os.walk(self._cgroup, topdown=False):
            wait_for(f"{path} to be empty", lambda path=path: try_remove(path))
