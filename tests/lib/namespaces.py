"""A Machine: a process that holds its own namespaces. Killing it is like pulling the power plug."""
import ctypes
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from .waiting import TIMEOUT_SCALE, wait_for

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_PDEATHSIG = 1

# Process 1 of the machine. It ignores SIGCHLD (bash can do this, dash cannot), so the kernel itself
# reaps orphans.
HOLDER = "mount -t proc proc /proc; ip link set lo up; trap '' CHLD; exec sleep infinity"


def die_with_parent():
    """Runs in the child: even if the test is killed with SIGKILL, no process remains."""
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def children_of(pid):
    try:
        with open(f"/proc/{pid}/task/{pid}/children") as file:
            return [int(word) for word in file.read().split()]
    except OSError:
        return []


def command_of(pid):
    try:
        with open(f"/proc/{pid}/comm") as file:
            return file.read().strip()
    except OSError:
        return ""


class Machine:
    """Has its own network, mounts, processes and host name.

    `persistent`: for clusters that remain after this program ends.
    """

    def __init__(self, name, persistent=False):
        self.name = name
        self.persistent = persistent
        self._unshare = subprocess.Popen(
            ["unshare", "--net", "--mount", "--pid", "--uts", "--fork",
             *([] if persistent else ["--kill-child=KILL"]),
             "bash", "-c", f"hostname {name}; {HOLDER}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            preexec_fn=None if persistent else die_with_parent, start_new_session=True)
        self.pid = wait_for(f"the namespaces of {name}", self._holder, timeout=10, interval=0.005)

    def _holder(self):
        children = children_of(self._unshare.pid)
        return children[0] if children and command_of(children[0]) == "sleep" else None

    def inside(self, *command, new_process_tree=True, network_of=None):
        """The command line that runs `command` here, optionally with another machine's network."""
        network = f"/proc/{(network_of or self).pid}/ns/net"
        return ["nsenter", "--target", str(self.pid), f"--net={network}", "--uts", "--mount",
                *(["--pid"] if new_process_tree else []), "--", *command]

    def run(self, *command, **options):
        options.setdefault("timeout", 120 * TIMEOUT_SCALE)
        options.setdefault("check", True)
        return subprocess.run(self.inside(*command), capture_output=True, text=True, **options)

    def start(self, *command, output, network_of=None, environment=None):
        """Starts a program and returns its Popen (of nsenter, which ends with the program)."""
        return subprocess.Popen(self.inside(*command, network_of=network_of),
                                stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                env={**os.environ, **(environment or {})},
                                preexec_fn=None if self.persistent else die_with_parent,
                                start_new_session=True)

    def in_network(self, make):
        """Returns make(). The sockets that it creates belong to this machine."""
        def work():
            with open(f"/proc/{self.pid}/ns/net") as namespace:
                if LIBC.setns(namespace.fileno(), 0) != 0:
                    raise OSError(ctypes.get_errno(), "setns")
            return make()
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(work).result()

    @property
    def is_on(self):
        return self._unshare.poll() is None

    def power_off(self, on_delay=lambda: None):
        """Ends all processes at once, because the kernel kills a process tree when its process 1
        dies. Calls `on_delay` repeatedly while that takes long."""
        if self.is_on:
            os.kill(self.pid, signal.SIGKILL)
        while self.is_on:
            try:
                self._unshare.wait(timeout=0.2)
            except subprocess.TimeoutExpired:
                on_delay()
