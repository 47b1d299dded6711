"""A task that binds the socket read-only gets a list of reads, and nothing that gives access."""
import base64
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess

import pytest

from lib.board import Connection
from lib.lab import ROOT
from lib.programs import SLEEPER
from lib.task_socket import pid_of
from lib.waiting import wait_for

SOURCE = "/var/run/docker.sock"
PRIVATE = "never-to-be-seen"
READS = {*"""/_ping /version /info /events /metrics /plugins /system/df /swarm /images/json /images/{}/json
             /containers/json /containers/{}/json /containers/{}/logs /containers/{}/stats /containers/{}/top
             /networks /networks/{} /volumes /volumes/{} /nodes /nodes/{}
             /services /services/{} /services/{}/logs /tasks /tasks/{} /tasks/{}/logs""".split(),
         *(f"/edgeswarm/v1/{name}" for name in
           "overview overview/local overview/losses history readings readings/{}/history running-tasks/{} stacks/{}/logs".split())}


def all_routes():
    """The method and the pattern of each route in the sources."""
    text = "".join(path.read_text() for path in pathlib.Path(ROOT, "services/daemon").rglob("*.cpp"))
    return {(method, re.sub(r"{.*?}", "{}", pattern)) for method, pattern in re.findall(r'Route{\s*"(\w+)",\s*"(.*?)"', text)}


def start(lab, name, node="m1", source=SOURCE, flags=()):
    """Returns the path of the new task's socket."""
    lab["m1"].es("service", "create", "-d", "--name", name, "--constraint", f"node.hostname=={node}",
                 "--mount", f"type=bind,readonly,src={source},dst=/api.sock", *flags, *SLEEPER)
    return f"/proc/{pid_of(lab[node], lab['m1'].wait_running(name, 1)[0])}/root/api.sock"


def ask(path, method, target, body=None):
    """Returns the status, and the headers and the body as one text."""
    with contextlib.closing(Connection(path, 30)) as connection:
        connection.request(method, target, body)
        response = connection.getresponse()
        return response.status, str(response.headers) + response.read().decode(errors="replace")


def is_refused(*request):
    status, text = ask(*request)
    return status == 403 and "remove :ro" in text


@pytest.fixture(scope="module")
def sockets(lab):
    manager = lab.form(("m1",), ("w1",))
    for kind in ("secret", "config"):
        manager.es(kind, "create", kind, lab.write(kind, PRIVATE))
    flags = "--secret", "secret", "--config", "config", "--mount", "src=data,dst=/data", "--label", "com.docker.stack.namespace=shop"
    return {"m1": start(lab, "tool", flags=flags), "w1": start(lab, "other", "w1")}


def test_owner_is_told(lab, sockets):
    """The first deploy says what :ro means, and the log names a refused route once."""
    manager = lab["m1"]
    assert "can only read" in manager.call("service", "create", "-d", "--name", "told", "--replicas", "0",
                                           "--mount", f"type=bind,ro,src={SOURCE},dst=/s", *SLEEPER).stderr
    assert is_refused(sockets["m1"], "POST", "/containers/a/exec") and is_refused(sockets["m1"], "POST", "/containers/b/exec")
    assert manager.log_tail(1000).count("/containers/{}/exec") == 1


@pytest.mark.parametrize("node", ["m1", "w1"])
def test_all_other_routes_are_refused(sockets, node):
    others = all_routes() - {("GET", pattern) for pattern in READS}
    assert {("GET", "/swarm/unlockkey"), ("PUT", "/containers/{}/archive")} < others
    for method, pattern in [*others, ("POST", "/containers/create"), ("GET", "/containers/{}/export"), ("GET", "/nodes/../configs")]:
        for prefix, body in (("", None), ("/v1.24", b"{}")):
            assert is_refused(sockets[node], method, prefix + pattern.replace("{}", "tool"), body), (method, pattern)
    assert ask(sockets[node], "HEAD", "/containers/tool/archive?path=/")[0] == 403
    assert ask(sockets[node], "GET", "/containers/json", b"{}")[0] == 200


def test_ended_calls_do_not_count(lab, sockets):
    """Clients that leave in the middle of a stream do not use up the limits of open calls."""
    def begins(target):
        with contextlib.closing(Connection(sockets["m1"], 30)) as connection:
            connection.request("GET", f"{target}?stdout=1&follow=1")
            return connection.getresponse().status == 200
    (task,) = lab["m1"].running("tool")
    costly = ["/services/other/logs", "/system/df", "/edgeswarm/v1/readings"]
    for target in 13 * costly + 257 * ["/events", "/tasks", f"/containers/{task['ID']}/stats"]:
        wait_for(target, lambda target=target: begins(target))


def test_spellings(lab, sockets):
    """Links, and other paths of the socket, do not give the full API."""
    manager = lab["m1"]
    os.symlink(manager.run_dir, f"{lab.directory}/directory")
    os.symlink("directory/tasks/../docker.sock", f"{lab.directory}/link")
    os.link(manager.socket_path, f"{manager.run_dir}/hard")
    for number, source in enumerate(("//run/./docker.sock", manager.socket_path, f"{lab.directory}/link", f"{manager.run_dir}/hard")):
        assert is_refused(start(lab, f"spelling{number}", source=source), "GET", "/secrets"), source


def test_restart_and_connection_limit(lab, sockets):
    """The next daemon gives each task the same access, and readers that use up their connections lock nobody else out."""
    full = start(lab, "admin", "w1", flags=("--mount", f"type=bind,src={SOURCE},dst=/writable.sock"))
    lab["w1"].kill_daemon()
    lab["w1"].start_daemon()
    assert is_refused(sockets["w1"], "POST", "/build/prune")
    with contextlib.ExitStack() as clients:
        for _ in range(150):
            clients.enter_context(socket.socket(socket.AF_UNIX)).connect(sockets["w1"])
        assert [ask(path, "POST", "/build/prune")[0] for path in (full, lab["w1"].socket_path, sockets["w1"])] == [200, 200, 403]


def test_command_line(lab, sockets):
    def run(command):
        return subprocess.run([lab.binary, "-H", f"unix://{sockets['m1']}", *command.split()], capture_output=True, text=True, check=False)
    for command in ("status", "node ls", "service ls", "service ps tool", "service logs other", "stack ls", "volume ls", "images", "ps"):
        assert run(command).stderr == "", command
    for command in ("join-token worker", "exec other true", "service rm tool", "config inspect config"):
        done = run(command)
        assert done.returncode != 0 and ":ro" in done.stderr, command


def test_reads_give_no_access(lab, sockets):
    manager = lab["m1"]
    manager.es("swarm", "update", "--autolock")
    manager.es("alert", "add", "phone", "--url", f"http://user:{PRIVATE}@127.0.0.1:9/{PRIVATE}")
    manager.es("exec", "-d", "tool", "sh", "-c", f"sleep 1d; : {PRIVATE}")
    login = base64.urlsafe_b64encode(json.dumps({"username": "pi", "password": PRIVATE, "serveraddress": "docker.io"}).encode())
    spec = {"Name": "login", "TaskTemplate": {"ContainerSpec": {"Image": "busybox"}}}
    assert manager.request("POST", "/services/create", spec, {"X-Registry-Auth": login})[0] == 201
    private = [PRIVATE, base64.b64encode(PRIVATE.encode()).decode(), "PRIVATE KEY", manager.es("swarm", "unlock-key", "-q"),
               *manager.request("GET", "/swarm")[1]["JoinTokens"].values(),
               re.search(r"Manager-Proof: (\S+)", ask(manager.socket_path, "GET", "/_ping")[1])[1]]
    (task,) = manager.running("tool")
    wait_for("the process", lambda: PRIVATE in ask(manager.socket_path, "GET", f"/containers/{task['ID']}/top")[1])
    names = {"images": "busybox", "networks": "ingress", "volumes": "data", "nodes": "m1", "services": "tool", "stacks": "shop",
             "readings": task["NodeID"]}
    now = manager.request("GET", "/info")[1]["SystemTime"]
    for pattern in READS:
        target = re.sub(r"(\w+)/{}", lambda kind: f"{kind[1]}/{names.get(kind[1], task['ID'])}", pattern)
        status, text = ask(sockets["m1"], "GET", f"/v1.24{target}?stdout=1&stream=0&tasks=1&since=1&until={now}")
        assert status == 200 and not [one for one in private if one in text], (target, text)
        assert pattern != "/events" or "exec_start" in text
