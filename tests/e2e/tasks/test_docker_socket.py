"""Tasks that bind /var/run/docker.sock, and this path on the node. The board has its own /run, and the default run directory."""
import os
import signal
import socket
import subprocess

import pytest

from lib.programs import SLEEPER
from lib.systemd_board import SystemdBoard, missing_for_systemd
from lib.task_socket import pid_of
from lib.waiting import wait_for

SOURCES = ("/var/run/docker.sock", "/run/docker.sock", "/run/edgeswarm/docker.sock")


def bind(source, target="/api.sock"):
    return "--mount", f"type=bind,readonly,src={source},dst={target}"


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.board("m1")
    board.stop_daemon()
    board.machine.run("sh", "-ec", f"mount -t tmpfs tmpfs /run; mkdir /run/edgeswarm; mount --bind {board.run_dir} /run/edgeswarm")
    board.daemon_flags += ["--run-dir", "/run/edgeswarm"]
    board.start_daemon()
    lab.form(("m1",), ())
    return lab


def start(board, name, *flags):
    board.es("service", "create", "-d", "--name", name, "--network", "host", *flags, *SLEEPER)
    return board.wait_running(name, 1)[0]


def connect(pid):
    """Connects through the mount of the task whose first process this is, and sends a request."""
    client = socket.socket(socket.AF_UNIX)
    client.settimeout(20)
    client.connect(f"/proc/{pid}/root/api.sock")
    client.sendall(b"GET /_ping HTTP/1.0\r\n\r\n")
    return client


def expect_response(client):
    with client, client.makefile("rb") as response:
        assert b" 200 " in response.readline()


def test_restarts(lab):
    """Each source gives the API. It outlasts the daemon, and a request that is sent meanwhile gets its response."""
    board = lab["m1"]
    tasks = [start(board, f"tool{number}", *bind(source)) for number, source in enumerate(SOURCES)]
    pids = [pid_of(board, task) for task in tasks]
    for sig in (signal.SIGTERM, signal.SIGKILL):
        board.kill_daemon(sig)
        assert "cannot connect to the daemon" in board.call("version").stderr
        clients = [connect(pid) for pid in pids]
        board.start_daemon()
        for client in clients:
            expect_response(client)
    assert [pid_of(board, task) for task in tasks] == pids
    assert "socket:" not in board.es("exec", tasks[0]["ID"], "ls", "-l", "/proc/1/fd")


def test_connection_limit(lab):
    """Tasks that use up their connections do not lock the operator out."""
    board = lab["m1"]
    pid = pid_of(board, start(board, "greedy", *bind(SOURCES[0])))
    clients = [socket.socket(socket.AF_UNIX) for _ in range(150)]
    for client in clients:
        client.connect(f"/proc/{pid}/root/api.sock")
    board.es("node", "ls")
    for client in clients:
        client.close()


def test_user(lab):
    """The socket belongs to root and to the task's group."""
    board = lab["m1"]
    task = start(board, "user", "--user", "1234:567", *bind(SOURCES[0]))
    assert board.es("exec", task["ID"], "stat", "-c", "%u:%g %a", "/api.sock") == "0:567 660"


def test_volumes_directory(lab):
    """With the socket, /var/lib/docker/volumes is the node's directory of volumes, even before it has one."""
    board = lab["m1"]
    task = start(board, "agent", *bind(SOURCES[0]), *bind("/var/lib/docker/volumes", "/volumes"))
    board.es("volume", "create", "later")
    assert board.es("exec", task["ID"], "ls", "-d", "/volumes/later/_data")


def test_other_sources(lab):
    """No other source is mapped, and only the socket causes the warning."""
    board = lab["m1"]
    board.machine.run("mount", "-t", "tmpfs", "tmpfs", "/var/lib")
    try:
        for number, source in enumerate(("/var/lib/docker/volumes", "/var/run/docker.sock.old", "/var/lib/docker.sock")):
            assert "root" not in board.call("service", "create", "-d", "--name", f"other{number}", "--restart-condition", "none",
                                            *bind(source), *SLEEPER).stderr
            wait_for("the error", lambda number=number, source=source: f"does not exist: {source}"
                     in "".join(task["Status"].get("Err", "") for task in board.tasks(f"other{number}")))
    finally:
        board.machine.run("umount", "/var/lib")
    stack = lab.write("stack.yaml", "services: {a: {image: busybox, deploy: {replicas: 0}, volumes: [/run/docker.sock:/s]}}")
    assert "root on the cluster" in board.call("stack", "deploy", "-d", "-c", stack, "stack").stderr


def test_path_on_the_node(lab):
    """The docker CLI needs no -H. What takes the path later is left alone, and tasks still get edgeswarm's API."""
    board = lab["m1"]
    assert "m1" in board.machine.run(board.binary, "-H", "unix:///var/run/docker.sock", "node", "ls").stdout
    board.stop_daemon()
    assert "docker.sock" not in board.machine.run("ls", "/run").stdout
    board.start_daemon()
    # As dockerd does.
    board.machine.run("python3", "-c", "import os, socket; path = '/var/run/docker.sock'; os.unlink(path); "
                      "socket.socket(socket.AF_UNIX).bind(path)")
    board.stop_daemon()
    board.start_daemon()
    assert board.machine.run("stat", "-c", "%F", "/run/docker.sock").stdout.strip() == "socket"
    expect_response(connect(pid_of(board, start(board, "beside", *bind(SOURCES[0])))))


def test_systemd(lab):
    """The socket outlasts `systemctl restart`, which an upgrade of the package runs, and docker.socket can take the path."""
    if reason := missing_for_systemd():
        pytest.skip(reason)
    board = SystemdBoard(lab, "s1")
    lab.write("s1/units/docker.socket", "[Unit]\nDefaultDependencies=no\n[Socket]\nListenStream=/run/docker.sock\n")
    lab.write("s1/units/docker.service", "[Service]\nExecStart=/usr/bin/true\n")
    board.power_on().es("init")
    board.es("load", "-i", lab.image())
    pid = pid_of(board, start(board, "tool", *bind(SOURCES[0])))
    subprocess.run(["cp", "--remove-destination", lab.binary, f"{board.directory}/edgeswarm"], check=True)
    board.systemctl("restart", "edgeswarm")
    expect_response(connect(pid))
    assert os.path.islink(f"{board.directory}/run/docker.sock")
    board.systemctl("start", "docker.socket")
    assert not os.path.islink(f"{board.directory}/run/docker.sock")
