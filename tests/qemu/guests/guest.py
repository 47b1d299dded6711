"""A Guest: a board that is a virtual machine."""
import json
import os
import shlex
import socket

from lib.board import Board
from lib.tasks import stop
from lib.waiting import wait_for

from .serial_shell import SerialShell

# For the kernel's command line. QEMU translates code again whenever its address or its rights change.
QUICK_EMULATION = "norandmaps rodata=off mitigations=off"


class Guest(Board):
    """It has the command line and the log of a Board, but this machine sees neither its processes
    nor its socket. A subclass describes the hardware in `qemu_command`."""
    can_reboot = False  # otherwise a reboot ends QEMU
    loader_end = ""  # what a boot loader prints last on the line of the shell

    def __init__(self, lab, name):
        super().__init__(lab, name, len(lab.boards) + 1)
        lab.boards[name] = self
        self.port = lab.lan.add_tap()
        self.mac = f"52:54:00:00:00:{self.number:02x}"
        self._shell = None

    def qemu_command(self):
        """QEMU with its devices. They can use the character device `shell` and the network `lan`."""
        raise NotImplementedError

    def power_on(self, wait=True):
        """Without `wait`, call wait_booted() later."""
        line = os.path.join(self.directory, "shell")
        with open(self.log_path, "ab") as log:
            self._process = self.lab.lan.machine.start(
                *self.qemu_command(), "-nodefaults", "-display", "none", *(() if self.can_reboot else ("-no-reboot",)),
                "-qmp", f"unix:{self.directory}/qmp,server=on,wait=off",
                "-chardev", f"socket,id=shell,path={line},server=on,wait=on",
                "-netdev", f"tap,id=lan,ifname={self.port},script=no,downscript=no", output=log)
        self._shell = SerialShell(self.name, line)
        if wait:
            self.wait_booted()
        return self

    def wait_booted(self):
        self._shell.wait_for_prompt(self.loader_end)
        self.wait_for_api()

    def wait_for_api(self):
        wait_for(f"the API of {self.name}", self.is_responding, 60, interval=0.5)

    def is_responding(self):
        return self.run("[ -S /run/edgeswarm/docker.sock ] && edgeswarm version").returncode == 0

    def power_off(self):
        """Cuts the power. The disks keep what they have received, and all else is lost."""
        if self.is_running:
            stop(self._process)
            self._shell.close()

    def _connect(self, name):
        connection = socket.socket(socket.AF_UNIX)
        connection.settimeout(60)
        connection.connect(os.path.join(self.directory, name))
        return connection

    def _qmp(self, command, **arguments):
        with self._connect("qmp") as connection, connection.makefile() as lines:
            lines.readline()  # the greeting
            for request in ({"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments}):
                connection.sendall(json.dumps(request).encode())
                response = next(one for one in map(json.loads, lines) if "event" not in one)
                assert "return" in response, response

    def run(self, script, timeout=60):
        return self._shell.run(script, timeout)

    def sh(self, script, timeout=60):
        """Runs a script that must succeed, and returns its output."""
        result = self.run(script, timeout)
        assert result.returncode == 0, \
            (f"success of `{script}` on {self.name}", f"status {result.returncode}: {(result.stdout + result.stderr)[-2000:]}")
        return result.stdout.strip()

    def call(self, *args, timeout=60):
        return self.run(shlex.join(["edgeswarm", *args]), timeout)

    def processes(self, command):
        """The IDs of the processes with this command line, as the kernel lists them."""
        lines = self.sh("busybox ps -o pid,args").splitlines()
        return [pid for pid, *args in map(str.split, lines) if args == command.split()]

    def wait_processes(self, command, count):
        def counted():
            found = self.processes(command)
            assert len(found) == count, found
            return [found]
        return wait_for(f"{count} of `{command}` on {self.name}", counted, 60, interval=0.5)[0]

    def cgroup_of(self, pid):
        return "/sys/fs/cgroup" + self.sh(f"cat /proc/{pid}/cgroup").removeprefix("0::")
