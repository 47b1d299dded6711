"""exec, cp, top, stats and port-forward reach the tasks of other boards through a manager."""
import contextlib
import hashlib
import http.server
import io
import json
import os
import pty
import random
import select
import socket
import socketserver
import subprocess
import tarfile
import threading

import pytest

from lib.waiting import Failed, regardless_of_load, wait_for

SERVER = ("busybox", "sh", "-c", "nc -ll -p 7 -e cat & exec httpd -f -p 127.0.0.1:80 -h /etc")
DATA = random.Random(1).randbytes(6 << 20)  # many windows of a stream


@pytest.fixture(scope="module")
def lab(lab):
    lab.board("closed", "--remote-exec", "no")
    manager = lab.form(managers=("m1", "m2"), workers=("w1", "closed"))
    for name, *flags in (("web", "--replicas", "2", "--constraint", "node.hostname==w1"), ("agent", "--mode", "global")):
        manager.es("service", "create", "--detach", "--name", name, "--stop-grace-period", "0s",
                   "--hostname", "{{.Node.Hostname}}-{{.Task.ID}}", *flags, *SERVER)
    manager.wait_running("web", 2)
    manager.wait_running("agent", 4)
    return lab


def command(board, *args):
    return [board.lab.binary, "--run-dir", board.run_dir, *args]


@contextlib.contextmanager
def started(words, **options):
    with subprocess.Popen(words, **options) as program:
        try:
            yield program
        finally:
            program.kill()


def test_names(lab):
    """A service, a slot, the node of a global task and an ID each lead to the right container, from any manager."""
    first, second = (f"w1-{task['ID']}" for task in lab["m1"].running("web"))
    for manager in (lab["m1"], lab["m2"]):
        for name, expected in (("web", first), ("web.2", second), (second[3:11], second), ("agent.m1", "m1-"), ("agent.m2", "m2-")):
            wait_for(f"{name} on {manager.name}", lambda: manager.es("exec", name, "hostname").startswith(expected))
    assert lab["w1"].es("exec", "web.2", "hostname") == second
    lab["m1"].expect_refusal("No such container, task or service: nothing", "exec", "nothing", "true")
    lab["m1"].expect_refusal("web.3 is not running", "exec", "web.3", "true")
    lab["closed"].expect_refusal("only a manager", "exec", "web", "true")


def test_streams_and_status(lab):
    done = lab["m1"].call("exec", "web", "sh", "-c", "echo out; echo err >&2; exit 7")
    assert (done.returncode, done.stdout, done.stderr) == (7, "out\n", "err\n")
    echoed = subprocess.run(command(lab["m1"], "exec", "-i", "web", "cat"), input=DATA, capture_output=True, timeout=120, check=True)
    assert hashlib.sha256(echoed.stdout).digest() == hashlib.sha256(DATA).digest()


def test_lost_output_is_an_error(lab):
    """The command has succeeded, but the link breaks while the end of its output waits for a slow client."""
    size, manager = 500_000, lab["m1"]  # more than the window and the client's buffers, less than all buffers
    words = command(manager, "exec", "web.1", "sh", "-c", f"head -c {size} /dev/zero; touch /tmp/written")
    with started(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
        with contextlib.suppress(Failed):  # with smaller buffers, the command is cut off instead
            wait_for("its end", lambda: lab["w1"].call("exec", "web.1", "ls", "/tmp/written").returncode == 0, regardless_of_load(5))
        manager.machine.run("ss", "--kill", "--tcp", "dst", manager.get("/nodes/w1")["Status"]["Addr"], check=False)
        output, errors = client.communicate(timeout=60)
    wait_for("a new link", lambda: manager.es("exec", "web.1", "true") == "")
    assert client.returncode != 0 or len(output) == size, (len(output), errors)


def test_log(lab):
    """Both sides log each exec once, without its command."""
    sizes = {name: lab[name].log_size() for name in ("m2", "w1")}
    lab["m2"].es("exec", "web.2", "echo", "hush")
    for name, message in (("m2", "remote exec requested task=web.2."), ("w1", "remote exec accepted task=web.2.")):
        log = lab[name].log_tail(100, sizes[name])
        assert log.count(message) == 1 and "hush" not in log, log


def test_terminal_and_lost_client(lab):
    """A shell gets a terminal, and ends when its client is killed; so does a command whose output nobody reads."""
    master, slave = pty.openpty()
    with started(command(lab["m1"], "exec", "-it", "web", "sh", "-i"), stdin=slave, stdout=slave, stderr=slave), \
            started(command(lab["m1"], "exec", "web", "yes", "flood"), stdout=subprocess.PIPE):
        seen = bytearray()

        def shows(text):
            while select.select([master], [], [], 0)[0]:
                seen.extend(os.read(master, 4096))
            return text in seen
        wait_for("a prompt", lambda: shows(b"# "))
        os.write(master, b"echo $((6 * 7))\n")
        wait_for("the answer", lambda: shows(b"42"))
        wait_for("both commands", lambda: all(one in lab["m1"].es("top", "web.1") for one in ("sh -i", "yes flood")))
    os.close(master)
    os.close(slave)
    wait_for("their end", lambda: not any(one in lab["m1"].es("top", "web.1") for one in ("sh -i", "yes flood")))


def test_cp(lab):
    source = lab.write("tree/data", DATA)
    lab["m1"].es("cp", os.path.dirname(source), "web.2:/tmp/")
    assert lab["w1"].es("exec", "web.2", "sha256sum", "/tmp/tree/data").startswith(hashlib.sha256(DATA).hexdigest())
    lab["m2"].es("cp", "web.2:/tmp/tree/data", source + ".back")
    with open(source + ".back", "rb") as file:
        assert file.read() == DATA
    lab["m1"].expect_refusal("web has 2 tasks; name one, such as web.1", "cp", source, "web:/tmp/")


def ask_hostile_node(lab, answer, *args):
    """Runs a command against a stand-in for the daemon of a task's node, which responds with `answer`."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = b'[{"ID": "%s", "Name": "web.1", "Local": true}]' % (25 * b"1") if "running-tasks" in self.path else answer
            self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
    path = os.path.join(lab.directory, "hostile.sock")
    with socketserver.UnixStreamServer(path, Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            return subprocess.run([lab.binary, "-H", f"unix://{path}", *args], capture_output=True, timeout=60, check=False)
        finally:
            server.shutdown()
            os.unlink(path)


@pytest.mark.parametrize("name", (".profile", "app/../.profile"))
def test_cp_writes_only_what_was_asked_for(lab, name):
    profile = lab.write("home/.profile", "mine")
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(tarfile.TarInfo(name))
    ask_hostile_node(lab, archive.getvalue(), "cp", "web:/app", os.path.dirname(profile))
    assert os.path.getsize(profile) == len("mine")


def test_top_passes_on_no_escape_sequence(lab):
    shown = ask_hostile_node(lab, json.dumps({"Titles": ["\033[2J"], "Processes": [["\033[2J"]]}).encode(), "top", "web")
    assert shown.returncode == 0 and b"\033" not in shown.stdout, shown


def test_stats(lab):
    rows = lab["m1"].json_lines("stats", "--no-stream", "agent")
    assert {row["Name"].split(".")[-1] for row in rows} == {task["ID"] for task in lab["m1"].running("agent")}
    assert all(int(row["PIDs"]) >= 2 for row in rows), rows


@contextlib.contextmanager
def forwarded(board, name, port):
    """Yields a function that connects, and the program. The port is on this machine's loopback address."""
    with started(command(board, "port-forward", name, f"0:{port}"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as program:
        local_port = int(program.stdout.readline().split()[1].split(":")[1])
        yield lambda: socket.create_connection(("127.0.0.1", local_port), 30), program


def hostname_at(connect):
    with connect() as client, contextlib.suppress(ConnectionError):
        client.sendall(b"GET /hostname HTTP/1.0\r\n\r\n")
        return client.makefile().read().split("\n\n")[-1].strip()
    return ""


def test_port_forward(lab):
    """Reaches a port on the task's loopback address, follows the slot to a new task, and passes on a half-close."""
    with forwarded(lab["m2"], "web.2", 80) as (connect, _):
        assert hostname_at(connect) == "w1-" + lab["m1"].running("web")[1]["ID"]
        lab["m1"].es("service", "update", "--force", "--update-monitor", "1s", "web")
        wait_for("the new task", lambda: hostname_at(connect) == "w1-" + lab["m1"].wait_running("web", 2)[1]["ID"])
    for board, name in ((lab["m1"], "web"), (lab["closed"], "agent")):
        with forwarded(board, name, 7) as (connect, _), connect() as client:
            client.sendall(b"ping")
            client.shutdown(socket.SHUT_WR)
            assert client.makefile().read() == "ping"
    with forwarded(lab["m1"], "web", 81) as (connect, program):
        assert hostname_at(connect) == ""
        assert "nothing in the task accepts connections at port 81" in program.stderr.readline()


def test_switched_off(lab):
    for words in (("exec", "agent.closed", "true"), ("cp", "agent.closed:/etc/hostname", "-")):
        lab["m1"].expect_refusal("remote-exec = no", *words)
    assert "httpd" in lab["m1"].es("top", "agent.closed")
    lab["closed"].es("exec", "agent", "true")


def test_a_stream_allows_only_its_purpose(lab):
    """Otherwise the log could be evaded, and the setting, too."""
    task = lab["closed"].tasks_with_shims()[0]
    for request in (f"POST /containers/{task}/exec", f"POST /containers/{task}/kill", "GET /info", f"GET /containers/{task[:8]}/top"):
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(30)
            client.connect(lab["m1"].socket_path)
            client.sendall(f"POST /edgeswarm/v1/tasks/{task}/stream?purpose=inspect HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            assert client.recv(4096).startswith(b"HTTP/1.1 101 ")
            client.sendall(f"{request} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            assert client.recv(4096).startswith(b"HTTP/1.1 403 "), request


def test_silent_board(lab):
    """Commands give up a board that does not answer, name it, and show what the others have."""
    with lab["w1"].frozen():
        lab["m1"].expect_refusal("on node w1: it ", "exec", "agent.w1", "true")
    wait_for("w1 to answer again", lambda: lab["m1"].es("exec", "agent.w1", "true") == "")
    with lab["w1"].frozen():
        partial = lab["m1"].call("stats", "--no-stream", "--format", "json", "agent")
    assert len([json.loads(line) for line in partial.stdout.splitlines()]) == 3
    assert partial.returncode == 1 and partial.stderr.count("on node w1") == 1, partial.stderr


def test_without_a_quorum(lab):
    """Reading commands answer from the local copy and say so, exec works, and Docker's client gets Swarm's error."""
    manager = lab["m1"]
    lab.wait_ready(list(lab.boards), 2)
    manager.wait_running("web", 2)
    lab["m2"].power_off()
    for words, expected in ((("node", "ls"), "closed"), (("service", "ls"), "web"), (("service", "ps", "web"), "web.2"),
                            (("service", "inspect", "web"), "busybox"), (("service", "logs", "web"), "")):
        shown = manager.call(*words)
        assert shown.returncode == 0 and expected in shown.stdout, (words, shown)
        assert shown.stderr.count("this is a local copy, at least ") == 1, (words, shown.stderr)
    assert manager.es("exec", "web", "hostname").startswith("w1-")
    assert "does not have a leader" in manager.docker("node", "ls", check=False).stderr
    manager.expect_refusal("does not have a leader", "service", "scale", "web=3")
    manager.power_off()
    manager.power_on()
    assert "web" in manager.es("service", "ls"), "the local copy must outlive a restart"
    lab["m2"].power_on()
    wait_for("a current answer", manager.has_leader, 30)
