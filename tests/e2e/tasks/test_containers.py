"""Both clients reach into the containers of a node, with crun and with runc."""
import fcntl
import json
import os
import pty
import select
import shutil
import signal
import socket
import struct
import subprocess
import termios
import time

import pytest

from lib.programs import shell
from lib.tasks import start_everywhere
from lib.waiting import TIMEOUT_SCALE, wait_for

SCRIPT = "trap exit TERM; trap 'echo signalled' USR1; echo begun; sleep 1d & while true; do wait; done"


@pytest.fixture(scope="module")
def lab(lab):
    lab.board("m1")
    lab.board("w1", "--runtime", shutil.which("runc"))
    lab.form(("m1",), ("w1",)).es("network", "create", "net")
    lab.tasks = start_everywhere(lab, "box", "--network", "net", "-e", "OWN=1", "--limit-memory", "64M", "--mount", "target=/data",
                                 "--mount", "type=tmpfs,target=/fixed,readonly", *shell(SCRIPT))
    return lab


class Client:
    def __init__(self, program, board):
        self.board = board
        self.command = [program, "-H", f"unix://{board.socket_path}"]

    def __call__(self, *args, status=0, input=b""):
        result = subprocess.run([*self.command, *args], input=input, capture_output=True, timeout=60 * TIMEOUT_SCALE, check=False)
        assert result.returncode == status
        return (result.stdout + result.stderr).decode("latin-1")

    def start(self, *args, **options):
        return subprocess.Popen([*self.command, *args], **{"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, **options})


@pytest.fixture(params=[("docker", "m1"), ("docker", "w1"), ("edgeswarm", "m1")], ids=["docker-crun", "docker-runc", "edgeswarm"])
def client(lab, request):
    program, board = request.param
    return Client(lab.binary if program == "edgeswarm" else program, lab[board])


@pytest.fixture
def box(lab, client):
    """The container on the board of the client."""
    return lab.tasks[client.board.name]["ID"]


def read_until(descriptor, text, poke=lambda: None):
    seen = bytearray()

    def has_text():
        poke()
        if select.select([descriptor], [], [], 0.1)[0]:
            seen.extend(os.read(descriptor, 4096))
        assert text.encode() in seen
        return True
    wait_for("the output", has_text)


def test_exec(client, box):
    """exec has streams, a status, a user, and the limits of the task."""
    assert client("exec", box, "sh", "-c", "echo err >&2; echo $OWN; exit 7", status=7) == "1\nerr\n"
    assert (client("exec", "-u", "nobody", "-w", "/tmp", "-e", "OWN=2", box, "sh", "-c", "echo $(id -u) $PWD $OWN")
            == "65534 /tmp 2\n")
    own, first = (client("exec", box, "sh", "-c", f"cd /proc/{pid}; cat cgroup; grep -E 'Cap|Seccomp:' status")
                  for pid in ("self", "1"))
    assert own == first
    data = os.urandom(3_000_000)
    assert client("exec", "-i", box, "cat", input=data) == data.decode("latin-1"), "expected the same bytes"
    assert "not found" in client("exec", box, "nothing", status=126)
    client("exec", "-d", box, "sleep", "4321")
    wait_for("the detached command", lambda: "sleep 4321" in client("top", box))
    client("exec", box, "sh", "-c", "kill $(ps | awk '/[s]leep 4321/ {print $1}')")


def test_terminal(client, box):
    """exec -it follows the size of the terminal; a lost client leaves nothing."""
    master, slave = pty.openpty()
    program = client.start("exec", "-it", box, "sh", stdin=slave, stdout=slave, stderr=slave)
    read_until(master, "# ")
    for rows in (31, 47):
        fcntl.ioctl(master, termios.TIOCSWINSZ, struct.pack("4H", rows, 99, 0, 0))
        program.send_signal(signal.SIGWINCH)
        read_until(master, f"{rows} 99", lambda: os.write(master, b"stty size\n"))
    writer = client.start("exec", box, "yes")
    writer.stdout.read(10)
    for one in (program, writer):
        one.kill()
        one.wait()
    wait_for("the end of both commands", lambda: client.board.metric("edgeswarm_local_jobs") == 0)


def test_copy(lab, client, box):
    """cp copies trees both ways, and no link leads out of the container."""
    tree = os.path.dirname(lab.write(f"{os.urandom(4).hex()}/large", os.urandom(2_000_000)))
    os.chmod(lab.write(f"{tree}/{'long' * 40}/run", "#!/bin/sh\necho ran"), 0o750)
    os.symlink(lab.directory, f"{tree}/host")
    client("cp", tree, f"{box}:/data/tree")
    assert client("exec", box, f"/data/tree/{'long' * 40}/run") == "ran\n"
    client("cp", f"{box}:/data/tree", tree + ".back")
    subprocess.run(["diff", "-r", "--no-dereference", tree, tree + ".back"], check=True)
    for path in ("/data/tree/host", f"/../..{lab.directory}", f"/proc/self/root{lab.directory}"):
        client("cp", f"{box}:{path}/owner", f"{tree}/stolen", status=1)
        client("cp", f"{tree}/large", f"{box}:{path}/injected", status=1)
    client("cp", f"{tree}/large", f"{box}:/fixed/", status=1)
    # A link from the first copy must not lead the second one to other files.
    victim = lab.write(f"{tree}.backup/keys/root", "mine")
    for change in ("ln -s ../keys /data/tree/way", "rm /data/tree/way; mkdir /data/tree/way; echo >/data/tree/way/root"):
        client("exec", box, "sh", "-c", change)
        subprocess.run([*client.command, "cp", f"{box}:/data/tree", f"{tree}.backup"], capture_output=True, check=False)
    with open(victim) as file:
        assert file.read() == "mine"
    client("exec", box, "rm", "-r", "/data/tree")


def test_head_has_no_body(lab):
    """`docker cp` asks for the path first, and sends its next request over the same connection."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(20 * TIMEOUT_SCALE)
        connection.connect(lab["m1"].socket_path)
        connection.sendall(f"HEAD /containers/{lab.tasks['m1']['ID']}/archive?path=/ HTTP/1.1\r\nHost: a\r\n\r\n"
                           "GET /_ping HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".encode())
        head, _, rest = connection.makefile("rb").read().partition(b"\r\n\r\n")
    assert b"X-Docker-Container-Path-Stat" in head and rest.startswith(b"HTTP/1.1 200 ")


def test_inspect_and_signal(client, box):
    """ps, inspect, logs, top, stats, attach and kill."""
    assert client("ps", "-q", "-f", r"name=^/box\.").strip() == box[:12]
    (inspected,) = json.loads(client("container", "inspect", box))
    assert ([inspected["State"]["Status"], inspected["Path"], inspected["Args"], inspected["HostConfig"]["Memory"]]
            == ["running", "sh", ["-c", SCRIPT], 64 << 20])
    assert f"HOSTNAME={box[:12]}" in inspected["Config"]["Env"]
    for filter_ in ("ancestor=busybox", "volume=/data", f"volume={inspected['Mounts'][0]['Name']}", "network=net"):
        assert [client("ps", "-q", "-f", filter_ + more).strip() for more in ("", "2")] == [box[:12], ""]
    assert "begun\n" in client("logs", box)
    assert "sleep 1d" in client("top", box)
    assert "/ 64" in json.loads(client("stats", "--no-stream", "--format", "json", box))["MemUsage"]
    for args in (("attach",), ("logs", "-f", "--tail", "0")):
        with client.start(*args, box) as program:
            try:
                read_until(program.stdout.fileno(), "signalled", lambda: client("kill", "-s", "USR1", box))
            finally:
                program.kill()


def test_attach(lab, client):
    """attach passes input to a task that has OpenStdin, with and without a terminal."""
    for has_terminal in (False, True):
        lab["m1"].request("POST", "/services/create", {"Name": "console", "TaskTemplate": {
            "Placement": {"Constraints": [f"node.hostname=={client.board.name}"]},
            "ContainerSpec": {"Image": "busybox", "Args": ["sh"], "OpenStdin": True, "TTY": has_terminal,
                              "StopGracePeriod": 10**7}}})
        box = lab["m1"].wait_running("console", 1)[0]["ID"]
        for number in (6, 7):  # the input stays open for the next client
            master, slave = pty.openpty()
            with client.start("attach", box, stdin=slave) as program:
                try:
                    read_until(program.stdout.fileno(), f"is {number * 7}",
                               lambda: os.write(master, f"echo is $(({number} * 7))\n".encode()))
                finally:
                    program.kill()
        if not has_terminal:  # more than all buffers hold
            script = lab.write("script", "sleep 0.1\n" + 20_000 * ": 123456789\n" + "echo all read\n")
            with open(script) as file, client.start("attach", box, stdin=file) as program:
                try:
                    read_until(program.stdout.fileno(), "all read")
                finally:
                    program.kill()
        lab["m1"].es("service", "rm", "console")


def test_stop(lab, client):
    """stop and kill end the task, wait tells how, and a new task takes its place."""
    manager = lab["m1"]
    service = manager.es("service", "create", "-d", "--restart-delay", "10ms", "--stop-grace-period", "10ms",
                         "--constraint", f"node.hostname=={client.board.name}", "busybox", "sleep", "1d")
    for args in (("stop", "-t", "1"), *[("rm", "-f")] * (client.command[0] == "docker"), ("kill",)):
        task = manager.wait_running(service, 1)[0]["ID"]
        waiter = client.start("wait", task)
        client(*args, task)
        assert waiter.communicate(timeout=20 * TIMEOUT_SCALE)[0] == b"137\n"
        wait_for("the failure", lambda: manager.get(f"/tasks/{task}")["Status"]["State"] == "failed")
        assert "is not running" in client("exec", task, "true", status=1)
    newest = manager.wait_running(service, 1)[0]["ID"]
    assert client("ps", "-q", "-n", "2").split() == [newest[:12], task[:12]]
    manager.es("service", "rm", service)
    assert "container kill " + task in client("events", "--since", "5m", "--until", str(time.time()), "-f", "event=kill")
