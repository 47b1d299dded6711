"""Bad input from all sides gives one clear error each, no crash and no change."""
import json
import os
import socket
import sys
import threading
import time

import pytest

from lib import archives
from lib.lab import ROOT
from lib.programs import SLEEPER
from lib.tasks import output_of
from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

# Runs on the switch, as any machine on the LAN could.
UNAUTHENTICATED_PEER = os.path.join(ROOT, "tests/lib/unauthenticated_peer.py")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=["m1"], workers=["w1"])
    lab.board("free")  # joins no cluster
    other = lab.board("other")  # has its own cluster
    other.es("init")
    lab["m1"].es("service", "create", "--detach", "--name", "web", "--replicas", "2", *SLEEPER)
    lab["m1"].wait_running("web", 2)
    lab.state = state_of(lab)
    return lab


def state_of(lab):
    """Everything that bad input must not change."""
    manager, boards = lab["m1"], lab.boards.values()
    return {"daemons": {board.name: board.pid for board in boards},
            "alive": {board.name: board.is_running and board.is_responding() for board in boards},
            "nodes": {name: (node["ID"], node["Status"]) for name, node in manager.nodes().items()},
            "images": {board.name: board.es("image", "ls", "-q", "--no-trunc") for board in boards},
            "tasks": sorted(task["ID"] for task in manager.running("web")),
            "services": manager.es("service", "ls", "-q")}


def expect_unchanged(lab):
    def same():
        now = state_of(lab)
        if now != lab.state:
            raise Failed(str({key: value for key, value in now.items() if value != lab.state[key]}))
        return True
    wait_for("daemons, nodes, images, tasks and services as before", same, 10)


def expect_one_line_error(result, what):
    line = result.stderr.strip()
    assert result.returncode == 1 and len(line.splitlines()) == 1 and len(line) < 400, \
        (f"{what}: exit 1 and one clear line", f"exit {result.returncode}: {result.stdout[-200:]} {line[-600:]}")


def test_hostile_archives(lab):
    """Broken and hostile archives are refused, with a one-line error each."""
    board = lab["m1"]
    outside = os.path.join(lab.directory, "outside")
    with open(lab.image(), "rb") as file:
        good = file.read()
    failures = []
    for name, data in archives.bad_archives(good, outside).items():
        path = os.path.join(lab.directory, "bad.tar")
        with open(path, "wb") as file:
            file.write(data)
        result = board.call("image", "load", "-i", path)
        try:
            expect_one_line_error(result, name)
        except AssertionError as failure:
            failures.append(str(failure))
        assert not os.path.exists(outside), f"expected {name}: nothing outside of the image store"
    if failures:
        raise Failed("\n     ".join(failures))
    expect_unchanged(lab)


def test_device_nodes(lab):
    """A layer with device nodes gives no access to the host's devices."""
    board = lab["m1"]
    devices = archives.tar_of([archives.member("disk", archives.tarfile.BLKTYPE, device=(7, 0), mode=0o666),
                               archives.member("log", archives.tarfile.CHRTYPE, device=(1, 11), mode=0o666)])
    board.es("image", "load", "-i", lab.write("devices.tar", archives.archive_of_layers(
        [archives.busybox_layer(lab), archives.gzip_layer(devices)], "hostile:latest")))
    nodes = board.machine.run("find", board.data_dir, "-type", "b,c", "-exec", "stat", "-c", "%t:%T=%U:%a", "{}", "+").stdout.split()
    # Device 0:0 is a whiteout of overlayfs.
    assert sorted(node for node in nodes if not node.startswith("0:0=")) == ["1:b=root:600", "7:0=root:600"]
    assert output_of(board.es, "--constraint", "node.hostname==m1", "hostile", "sh", "-c",
                     "for d in /disk /log; do test -e $d && ! (true <$d) 2>/dev/null && echo closed; done") == ["closed"] * 2
    wait_for("the removal of the image", lambda: board.call("image", "rm", "hostile:latest").returncode == 0, 90)

    def has_no_copy():  # the second copy of the service's image may stay as a cache
        copies = set(lab["w1"].es("image", "ls", "-q", "--no-trunc").split()) - {lab.state["images"]["w1"]}
        return all(lab["w1"].call("image", "rm", copy).returncode == 0 for copy in copies)
    wait_for("the removal of its copy", has_no_copy, 90)
    expect_unchanged(lab)


def test_stalled_uploads(lab):
    """Stalled uploads block neither other uploads nor `image rm`."""
    board = lab["free"]
    archive = lab.image("other:1")
    with open(archive, "rb") as file:
        start = file.read(3000)
    stalled = []
    try:
        for _ in range(4):
            assert board.call("image", "load", "-i", archive).returncode == 0, \
                "expected an image beside " f"{len(stalled)} stalled uploads"
            assert board.call("image", "rm", "other:1").returncode == 0, "expected its removal"
            client = socket.socket(socket.AF_UNIX)
            stalled.append(client)
            client.connect(board.socket_path)
            client.sendall(b"POST /images/load HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                           b"%x\r\n%b\r\n" % (len(start), start))
        result = board.call("image", "load", "-i", archive)
        expect_one_line_error(result, "a fifth upload")
        assert "already loading 4 archives" in result.stderr
        stalled.pop().close()
        wait_for("a free slot for another upload",
                 lambda: board.call("image", "load", "-i", archive).returncode == 0, 5)
        board.es("image", "rm", "other:1")
    finally:
        for client in stalled:
            client.close()
    expect_unchanged(lab)


def test_decompression_bomb(lab):
    """A layer of 64 GB of zeros in 64 MB is stopped before the disk is full."""
    path = os.path.join(lab.directory, "bomb.tar")
    with open(path, "wb") as file:
        file.write(archives.bomb(64 << 30))
    free_before = os.statvfs(lab.directory).f_bavail
    result = lab["m1"].call("image", "load", "-i", path, timeout=120)
    expect_one_line_error(result, "a bomb")
    used = (free_before - os.statvfs(lab.directory).f_bavail) * os.statvfs(lab.directory).f_frsize
    assert used < 1 << 30, f"{used >> 20} MiB more in use"
    os.unlink(path)
    expect_unchanged(lab)


def test_bad_requests(lab):
    """Invalid requests get an error with a message."""
    board = lab["m1"]
    service = {"Name": "x", "TaskTemplate": {"ContainerSpec": {"Image": "busybox"}}}
    cases = [("POST", "/services/create", b"{", 400), ("POST", "/services/create", b"[]", 400),
             ("POST", "/services/create", b"", 400),
             ("POST", "/services/create", b"[" * 50_000, 400),
             ("POST", "/services/create", b'{"Name":"\xff\xfe"}', 400),
             ("POST", "/services/create", {**service, "Mode": {"Replicated": {"Replicas": -1}}},
              400),
             ("POST", "/services/create", {**service, "Mode": {"Replicated": {"Replicas": "many"}}},
              400),
             ("POST", "/services/create", {**service, "Mode": {"Replicated": {}, "Global": {}}},
              400),
             ("POST", "/services/create", {**service, "Name": "../../etc"}, 400),
             ("GET", "/services/nosuch", None, 404),
             ("GET", "/nowhere", None, 404), ("GET", "/v9.99/info", None, 400),
             ("GET", "/v1.1/info", None, 400),
             ("POST", "/services/web/update?version=1", service, 500),
             ("POST", "/services/web/update?version=x", service, 400),
             ("GET", "/tasks?filters=%7B", None, 400),
             ("GET", "/tasks?filters=%7B%22nonsense%22%3A%7B%22a%22%3Atrue%7D%7D", None, 400)]
    wrong = []
    for method, path, body, wanted in cases:
        status, response = board.request(method, path, body)
        if status != wanted or not isinstance(response, dict) or not response.get("message"):
            wrong.append(f"{method} {path} {str(body)[:60]}: expected {wanted} and a message, "
                         f"saw {status}: {str(response)[:200]}")
    if wrong:
        raise Failed("\n     ".join(wrong))
    expect_unchanged(lab)


def test_unknown_fields(lab):
    """Unknown JSON fields are reported and ignored."""
    board = lab["m1"]
    status, response = board.request("POST", "/services/create", {
        "Name": "odd", "Colour": "blue", "Mode": {"Replicated": {"Replicas": 0, "Speed": 9}},
        "TaskTemplate": {"ContainerSpec": {"Image": "busybox", "Wings": [1, {"deep": None}]}}})
    assert status == 201, f"{status}: {response}"
    warnings = " ".join(response["Warnings"])
    assert all(name in warnings for name in ("Colour", "Mode.Replicated.Speed", "Wings")), ("the fields' names", warnings)
    board.es("service", "rm", "odd")
    expect_unchanged(lab)


def hostile_bodies():
    """Bodies of up to 2 MiB: with many members, deep, long, duplicate keys, huge numbers, invalid
    text."""
    def service(more, container=None):
        return {"Name": "x", **more,
                "TaskTemplate": {"ContainerSpec": {"Image": "busybox", **(container or {})}}}
    many = {f"label-{number}": "v" for number in range(120_000)}
    variables = [f"W{number}=x" for number in range(120_000)]
    mounts = [{"Type": "tmpfs", "Target": f"/m{number}"} for number in range(40_000)]
    constraints = [f"node.labels.l{number}==x" for number in range(70_000)]
    documents = {
        "labels": service({"Labels": many}), "container labels": service({}, {"Labels": many}),
        "env": service({}, {"Env": variables}), "args": service({}, {"Args": variables}),
        "mounts": service({}, {"Mounts": mounts}),
        "one long label": service({"Labels": {"a": "x" * 2_000_000}})}
    constrained = service({})
    constrained["TaskTemplate"]["Placement"] = {"Constraints": constraints}
    documents["constraints"] = constrained
    bodies = {name: json.dumps(value).encode() for name, value in documents.items()}
    bodies["one label, many times"] = (b'{"Name":"x","Labels":{' + b'"a":"b",' * 250_000 +
                                       b'"a":"b"},"TaskTemplate":{"ContainerSpec":{}}}')
    bodies["deep"] = b'{"a":' * 300_000
    bodies["lists in lists"] = b"[" + b"[]," * 600_000 + b"[]]"
    bodies["a huge number"] = b'{"Name":' + b"9" * 2_000_000 + b"}"
    bodies["no text"] = b'{"Name":"' + b"\xff" * 2_000_000 + b'"}'
    return bodies


def test_large_bodies_do_not_block(lab):
    """A body of 2 MiB of any kind does not delay other requests."""
    board = lab["m1"]
    latencies, failed, stopping = [], [], threading.Event()

    def poll():
        while not stopping.is_set():
            begin = time.monotonic()
            try:
                status, _ = board.request("GET", "/services")
            except AssertionError as failure:
                status = str(failure)
            latencies.append(time.monotonic() - begin)
            if status != 200:
                failed.append(status)
            stopping.wait(0.02)

    poller = threading.Thread(target=poll)
    poller.start()
    failures = []
    node = board.nodes()["m1"]["ID"]
    many = {f"l{number}": "v" for number in range(120_000)}
    version = board.get(f"/nodes/{node}")["Version"]["Index"]
    cases = [("POST", "/services/create", name, body) for name, body in hostile_bodies().items()]
    cases.append(("POST", f"/nodes/{node}/update?version={version}", "node labels", json.dumps(
        {"Role": "manager", "Availability": "active", "Labels": many}).encode()))
    try:
        for method, path, name, body in cases:
            begin = time.monotonic()
            status, response = board.request(method, path, body)
            seconds = time.monotonic() - begin
            message = response.get("message", "") if isinstance(response, dict) else ""
            if not 400 <= status < 500 or not message or len(message) > 400 or seconds > 10 * TIMEOUT_SCALE:
                failures.append(f"{name}: expected 4xx and one sentence, saw {status} after "
                                f"{seconds:.1f} s: {str(response)[:200]}")
    finally:
        stopping.set()
        poller.join()
    # The stall was once 22 s.
    assert not failures, ("every body to be refused", "\n     ".join(failures))
    assert not failed and max(latencies) < 2 * TIMEOUT_SCALE, ("every other request to be quick", f"{max(latencies):.1f} s; {failed}")
    expect_unchanged(lab)


def test_oversized_requests(lab):
    """Endless headers and bodies are cut off."""
    board = lab["m1"]
    begin = b"GET /_ping HTTP/1.1\r\nHost: x\r\n"
    response = send_raw(board, begin + b"X: " + b"y" * 4_000_000)
    assert response[:12] != b"HTTP/1.1 200", response[:60]
    many = b"".join(b"X%d: y\r\n" % number for number in range(100_000))
    response = send_raw(board, begin + many + b"\r\n")
    assert response[:12] in (b"HTTP/1.1 431", b"HTTP/1.1 400", b""), response[:60]
    response = send_raw(board, b"GET /" + b"a" * 200_000 + b" HTTP/1.1\r\nHost: x\r\n\r\n")
    assert not response.startswith(b"HTTP/1.1 200"), ("no 200 for a huge path", response[:60])
    begin = b"POST /services/create HTTP/1.1\r\nHost: x\r\nContent-Length: 999999999999\r\n\r\n"
    response = send_raw(board, begin + b" " * 20_000_000)
    assert response[:10] == b"HTTP/1.1 4" or response == b"", response[:60]
    for garbage in (os.urandom(10_000), b"\x16\x03\x01" + bytes(300), b"GET\r\n\r\n",
                    b"GET / HTTP/9.9\r\n\r\n", b"\r\n" * 10_000):
        send_raw(board, garbage)
    expect_unchanged(lab)


def send_raw(board, data):
    """Sends bytes to the API's socket and returns the beginning of the response."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(10)
        connection.connect(board.socket_path)
        try:
            connection.sendall(data)
            connection.shutdown(socket.SHUT_WR)
        except OSError:
            pass
        try:
            return connection.recv(4096)
        except OSError:
            return b""


def test_garbage(lab):
    """Garbage on the control port, the gossip port and the discovery port."""
    for board in (lab["m1"], lab["w1"]):
        result = lab.lan.machine.run(sys.executable, UNAUTHENTICATED_PEER, "garbage", board.ip, timeout=90,
                                     check=False)
        assert result.returncode == 0, result.stderr[-500:]
    expect_unchanged(lab)


def test_idle_connections(lab):
    """300 idle connections do not block others."""
    result = lab.lan.machine.run(sys.executable, UNAUTHENTICATED_PEER, "idle", lab["m1"].ip, "300", timeout=60,
                                 check=False)
    assert result.returncode == 0, result.stderr[-500:]
    expect_unchanged(lab)


def test_foreign_certificate(lab):
    """A certificate of another cluster opens nothing."""
    for target, identity in ((lab["m1"], lab["other"]), (lab["other"], lab["w1"])):
        result = lab.lan.machine.run(sys.executable, UNAUTHENTICATED_PEER, "certificate", target.ip,
                                     os.path.join(identity.data_dir, "node.pem"),
                                     timeout=30, check=False)
        assert result.returncode == 0, result.stdout + result.stderr[-500:]
    expect_unchanged(lab)


def test_invalid_tokens(lab):
    """Tokens that are mistyped, cut short, from another cluster or of another kind."""
    token = lab["m1"].es("join-token", "-q", "worker")
    foreign = lab["other"].es("join-token", "-q", "worker")
    lab["other"].stop_daemon()  # else its token would find it, and the board would rightly join
    middle = len(token) // 2
    other_letter = "4" if token[middle] != "4" else "5"
    docker = "SWMTKN-1-3pu6hszjas19xyp7ghgosyx9k8atbfcr8p2is99znpy26u2lkl-1awxwuwd3z9j1z3puu7rcgdbx"
    cases = {"mistyped": [token[:middle] + other_letter + token[middle + 1:]],
             "cut short": [token[:-20]], "empty": [""], "Docker's": [docker],
             "of another cluster, asked of this one": [foreign, f"{lab['m1'].ip}:2377"],
             "a word": ["hello"], "very long": [token * 400]}
    for name, args in cases.items():
        result = lab["free"].call("join", *args, timeout=60)
        line = result.stderr.strip()
        assert result.returncode in (1, 2) and line and len(line.splitlines()[0]) < 400, \
            (f"{name}: refused with a clear line", f"exit {result.returncode}: {line[-300:]}")
        assert lab["free"].get("/info")["Swarm"]["LocalNodeState"] == "inactive", \
            (f"{name}: still free", lab["free"].get("/info")["Swarm"])
    lab["other"].start_daemon()
    lab.state["daemons"]["other"] = lab["other"].pid
    expect_unchanged(lab)


def test_rotated_token(lab):
    """After a rotation the old token fails and the new one works."""
    old = lab["m1"].es("join-token", "-q", "worker")
    lab["m1"].es("join-token", "--rotate", "worker")
    result = lab["free"].call("join", old, timeout=60)
    expect_one_line_error(result, "the old token")
    new = lab["m1"].es("join-token", "-q", "worker")
    assert new != old
    expect_unchanged(lab)
    lab["free"].es("image", "load", "-q", "-i", lab.image())
    lab["free"].es("join", new)
    wait_for("the board to be in",
             lambda: lab["m1"].nodes().get("free", {}).get("Status") == "Ready", 20)


def test_still_works(lab):
    """The cluster still works after all that."""
    lab["m1"].es("service", "scale", "--detach", "web=6")
    lab["m1"].wait_running("web", 6)
    for board in lab.boards.values():
        for word in ("assert", "Sanitizer", "terminate"):
            assert word not in board.log_tail(10_000), board.log_tail(5)
