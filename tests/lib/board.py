"""A Board: one machine of the cluster, its daemon, and ways to use it."""
import contextlib
import errno
import http.client
import json
import mmap
import os
import re
import shutil
import signal
import socket
import subprocess
import urllib.parse
from collections.abc import Iterator

from .lan import PREFIX
from .leftovers import cgroups_of, remove_cgroups, thaw
from .namespaces import Machine, children_of, command_of
from .waiting import TIMEOUT_SCALE, Failed, wait_for


def mapped_parts(memory: int, first: int, end: int) -> Iterator[bytes]:
    """Reads a range of /proc/PID/mem, and skips the pages that the process has unmapped since its maps were read."""
    while first < end:
        try:
            part = os.pread(memory, end - first, first)
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            first += mmap.PAGESIZE
            continue
        assert part, "the process has ended"
        yield part
        first += len(part)


class Connection(http.client.HTTPConnection):
    def __init__(self, path, timeout):
        super().__init__("edgeswarm", timeout=timeout * TIMEOUT_SCALE)
        self._path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


class Board:
    """`host`: a machine that shares everything but its network, for several daemons on one host."""
    def __init__(self, lab, name, number, daemon_flags=(), host=None):
        self.lab = lab
        self.name = name
        self.number = number
        self.ip = f"{PREFIX}.{number}"
        self.daemon_flags = list(daemon_flags)
        self.environment = {}  # additional variables of the daemon
        self.directory = os.path.join(lab.directory, name)
        self.data_dir = os.path.join(self.directory, "data")
        self.run_dir = os.path.join(self.directory, "run")
        self.socket_path = os.path.join(self.run_dir, "docker.sock")
        self.log_path = os.path.join(self.directory, "daemon.log")
        self.host = host
        self.machine = None
        self.port = None
        self._process = None
        self.pid = None
        os.makedirs(self.directory, exist_ok=True)
        self.binary = lab.binary
        if lab.own_binaries:
            self.binary = shutil.copy2(lab.binary, os.path.join(self.directory, "edgeswarm"))

    # --- power and daemon

    def move_to(self, number):
        """DHCP gives it another address at the next start."""
        self.number = number
        self.ip = f"{PREFIX}.{number}"

    def power_on(self):
        self.machine = Machine(self.name, self.lab.persistent)
        self.port = self.lab.lan.plug_in(self.machine, self.number)
        self.start_daemon()
        return self

    def start_daemon(self, wait=True, flags=()):
        with open(self.log_path, "ab") as log:
            self._process = (self.host or self.machine).start(
                self.binary, "daemon", "--data-dir", self.data_dir, "--run-dir", self.run_dir,
                "--hostname", self.name, *self.daemon_flags, *flags, output=log,
                network_of=self.machine, environment=self.environment)
        self.pid = wait_for(f"a daemon on {self.name}", self._daemon_pid, timeout=10, interval=0.002)
        if wait:
            wait_for(f"the API of {self.name}", self.is_responding, timeout=20, interval=0.005)

    def _daemon_pid(self):
        if self._process.poll() is not None:
            raise Failed(f"the daemon of {self.name} ended with status {self._process.returncode}: "
                         f"{self.log_tail(5)}")
        for pid in children_of(self._process.pid):
            if command_of(pid) not in ("nsenter", ""):
                return pid
        return None

    def is_responding(self):
        if not self.is_running:  # it will not respond later either
            raise Failed(f"the daemon of {self.name} ended with status {self._process.returncode}: "
                         f"{self.log_tail(5)}")
        try:
            connection = Connection(self.socket_path, 5)
            connection.request("GET", "/_ping")
            return connection.getresponse().status == 200
        except OSError:
            return False

    @property
    def is_running(self):
        return self._process is not None and self._process.poll() is None

    def kill_daemon(self, sig=signal.SIGKILL):
        os.kill(self.pid, sig)
        self._process.wait(timeout=20 * TIMEOUT_SCALE)

    def freeze_daemon(self):
        os.kill(self.pid, signal.SIGSTOP)

    def thaw_daemon(self):
        """nsenter waits for the daemon, and stopped itself when the daemon stopped. Both must
        continue."""
        for pid in (self.pid, self._process.pid):
            os.kill(pid, signal.SIGCONT)

    @contextlib.contextmanager
    def frozen(self):
        """The daemon does nothing meanwhile. It has finished what it was doing."""
        self.get("/version")
        self.freeze_daemon()
        wait_for("nsenter to stop, too", lambda: os.waitid(
            os.P_PID, self._process.pid, os.WSTOPPED | os.WNOHANG), interval=0.005)
        try:
            yield
        finally:
            self.thaw_daemon()

    def stop_daemon(self):
        self.kill_daemon(signal.SIGTERM)

    def power_off(self):
        """Cuts the power: every process dies, and everything that a real board keeps in memory is
        gone."""
        if self.machine is None:
            return
        self.machine.power_off(on_delay=lambda: thaw(self.task_ids()))
        if self.port is not None:
            self.lab.lan.unplug_dead_machine(self.port)
        if self._process is not None:
            self._process.wait(timeout=20 * TIMEOUT_SCALE)
        remove_cgroups(self.task_ids())
        shutil.rmtree(self.run_dir, ignore_errors=True)

    def shut_down(self):
        """Powers off in order, as `poweroff` does: the tasks stop before the power goes."""
        self.es("shutdown")
        self.power_off()

    def task_ids(self):
        try:
            return sorted(os.listdir(os.path.join(self.run_dir, "tasks")))
        except OSError:
            return []

    def mounts(self):
        """Mounts below its directories, in its daemon's mount namespace."""
        with open(f"/proc/{(self.host or self.machine).pid}/mounts") as file:
            return [line.split()[1] for line in file
                    if line.split()[1].startswith(self.directory + "/")]

    def files_with(self, text):
        """The files of its data directory that contain the text."""
        return subprocess.run(["grep", "-rlF", "-D", "skip", "-e", text, self.data_dir],
                              capture_output=True, text=True, check=False).stdout.split()

    def has_in_memory(self, text):
        with open(f"/proc/{self.pid}/maps") as maps, open(f"/proc/{self.pid}/mem", "rb", 0) as memory:
            for addresses, permissions, *_ in map(str.split, maps):
                first, end = (int(one, 16) for one in addresses.split("-"))
                if permissions == "rw-p" and end - first < 2**27:
                    if any(text.encode() in part for part in mapped_parts(memory.fileno(), first, end)):
                        return True
        return False

    def task_leftovers(self):
        """The firewall rules, network devices and mounts that the board has for tasks."""
        lines = self.machine.run("sh", "-c", "nft list ruleset; ip -o link | grep -E ' es-| edgeswarm'", check=False).stdout
        return lines.splitlines() + [mount for mount in self.mounts() if "/networks/" in mount or "/tasks/" in mount]

    def has_no_task_leftovers(self):
        """A condition for wait_for() that names what is left."""
        assert self.task_leftovers() == []
        return True

    def shims(self):
        """Process ids, as the host sees them, of the shims of its tasks."""
        machine = self.host or self.machine
        namespace = os.readlink(f"/proc/{machine.pid}/ns/pid")
        return [pid for pid in processes() if command_of(pid).startswith("edgeswarm-shi")
                and namespace_of(pid) == namespace]

    def tasks_with_shims(self):
        """The tasks with a running shim."""
        return sorted(filter(None, (task_of(pid) for pid in self.shims())))

    def cgroups(self):
        """The existing cgroups of this board's tasks."""
        return cgroups_of(self.task_ids())

    # --- using it

    def es(self, *args, check=True, timeout=60, **options):
        """Runs the binary against this board and returns its output."""
        result = self.call(*args, timeout=timeout, **options)
        if check and result.returncode != 0:
            raise Failed(f"{format_command('edgeswarm', *args)} on {self.name} ended with "
                         f"{result.returncode}: "
                         f"{(result.stderr or result.stdout).strip()}")
        return result.stdout.strip()

    def call(self, *args, timeout=60, **options):
        """Runs the binary against this board. Returns its CompletedProcess, whatever its status."""
        assert "doctor" not in args[:1] or "--help" in args, "doctor opens connections of its own: use on_board()"
        environment = {**os.environ, "COLUMNS": "80", "DOCKER_CONFIG": self.directory}
        environment.pop("EDGESWARM_HOST", None)
        options.setdefault("stdin", subprocess.DEVNULL)
        if "input" in options:
            options.pop("stdin")
        try:
            return subprocess.run([self.lab.binary, "--run-dir", self.run_dir, *args],
                                  capture_output=True, text=True,
                                  timeout=timeout * TIMEOUT_SCALE, env=environment, **options)
        except subprocess.TimeoutExpired as expired:
            raise Failed(f"{format_command('edgeswarm', *args)} on {self.name} has not ended within "
                         f"{expired.timeout:g} s; it printed "
                         f"{(expired.stdout or b'')[-300:]!r}") from None

    def on_board(self, *args, before=()):
        """Runs the board's binary in the board's namespaces, and returns its CompletedProcess."""
        return self.machine.run(*before, self.binary, *args, check=False, stdin=subprocess.DEVNULL,
                                env={**os.environ, "EDGESWARM_HOST": f"unix://{self.socket_path}"})

    def docker(self, *args, check=True, timeout=60, **options):
        environment = {**os.environ, "DOCKER_HOST": f"unix://{self.socket_path}",
                       "DOCKER_CONFIG": self.directory}
        options.setdefault("stdin", subprocess.DEVNULL)
        if "input" in options:
            options.pop("stdin")
        result = subprocess.run(["docker", *args], capture_output=True, text=True, timeout=timeout * TIMEOUT_SCALE,
                                env=environment, **options)
        if check and result.returncode != 0:
            raise Failed(f"{format_command('docker', *args)} on {self.name} ended with {result.returncode}: "
                         f"{(result.stderr or result.stdout).strip()}")
        return result.stdout.strip() if check else result

    def expect_refusal(self, reason, *args, **options):
        """Our client must fail, with `reason` in its message."""
        result = self.call(*args, **options)
        assert result.returncode != 0 and reason in result.stderr, \
            (f"{reason!r} from {format_command(*args)}", result.stderr or result.stdout)

    def request(self, method, path, body=None, headers=None, timeout=30):
        """Sends one HTTP request. Returns the status and the body, parsed if it is JSON."""
        connection = Connection(self.socket_path, timeout)
        try:
            data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
            connection.request(method, path, data,
                               {"Content-Type": "application/json", **(headers or {})})
            response = connection.getresponse()
            raw = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise Failed(f"{method} {path} on {self.name}: {error!r}") from None
        finally:
            connection.close()
        try:
            return response.status, json.loads(raw)
        except ValueError:
            return response.status, raw.decode(errors="replace")

    def get(self, path, **options):
        status, body = self.request("GET", path, **options)
        assert status == 200, (f"200 from GET {path} on {self.name}", f"{status}: {body}")
        return body

    # --- its state

    def json_lines(self, *args):
        """Runs a listing command with `--format json`, and returns its rows."""
        return [json.loads(line) for line in self.es(*args, "--format", "json").splitlines()]

    def metric(self, name):
        found = re.search(f"^{name} (.*)$", self.get("/metrics"), re.M)
        assert found, f"expected the metric {name}"
        return float(found[1])

    def has_leader(self):
        """Whether this board is a manager that can read the current state. Its commands also answer from an old copy."""
        listed = self.call("node", "ls", "-q")
        return listed.returncode == 0 and "local copy" not in listed.stderr

    def nodes(self):
        return {node["Hostname"]: node for node in self.json_lines("node", "ls")}

    def tasks(self, service, **filters):
        """Tasks as the API returns them, the oldest slot first."""
        query = {"service": {service: True},
                 **{key.replace("_", "-"): {value: True} for key, value in filters.items()}}
        tasks = self.get("/tasks?filters=" + quote(json.dumps(query)))
        return sorted(tasks, key=lambda task: (task.get("Slot", 0), task["CreatedAt"]))

    def running(self, service):
        return [task for task in self.tasks(service) if task["Status"]["State"] == "running"
                and task["DesiredState"] == "running"]

    def node_names(self):
        return {node["ID"]: node["Description"]["Hostname"] for node in self.get("/nodes")}

    def placement(self, service):
        """How many running tasks of a service each board has."""
        names = self.node_names()
        counts = {}
        for task in self.running(service):
            name = names.get(task["NodeID"], task["NodeID"])
            counts[name] = counts.get(name, 0) + 1
        return counts

    def wait_running(self, service, count, timeout=30):
        def reached():
            running = self.running(service)
            if len(running) == count:
                return running or True
            states = [(task.get("Slot"), task["Status"]["State"], task["Status"].get("Err", ""))
                      for task in self.tasks(service)
                      if task["DesiredState"] == "running"]
            raise Failed(f"{len(running)} running; {states}")
        return wait_for(f"{count} running tasks of {service}", reached, timeout)

    def log_size(self):
        try:
            return os.path.getsize(self.log_path)
        except OSError:
            return 0

    def log_tail(self, lines=25, since=0):
        """The last lines of the daemon's log, among those written after its size was `since`."""
        try:
            with open(self.log_path, errors="replace") as file:
                file.seek(since)
                return "".join(file.readlines()[-lines:])
        except OSError:
            return ""


def format_command(*args):
    """A command for the message of a failed test, shortened, because an argument may have a megabyte."""
    return "`" + " ".join(word if len(word) <= 80 else word[:60] + "…" for word in args) + "`"


def quote(text):
    return urllib.parse.quote(text, safe="")


def processes():
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def task_of(shim):
    """The task id from the directory in a shim's command line. None: the shim has ended."""
    try:
        with open(f"/proc/{shim}/cmdline") as file:
            directories = re.findall("/tasks/([0-9a-z]+)", file.read())
    except OSError:
        return None
    return directories[0] if directories else None


def namespace_of(pid):
    try:
        return os.readlink(f"/proc/{pid}/ns/pid")
    except OSError:
        return ""
