"""Open connections to a task on a lost board end with a reset, but not before it is of no use to wait."""
import socket
import time

import pytest

from lib.namespaces import LIBC
from lib.programs import SLEEPER, shell
from lib.tasks import addresses_of, vips_of
from lib.waiting import TIMEOUT_SCALE, wait_for

ECHO_SERVER = shell("trap exit TERM; nc -ll -p 80 -e cat & sleep 1d & wait")
LOST_NODE_TIMEOUT_S = 30
PORTS = {"moved": 8001, "pinned": 8002, "removed": 8003}


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(managers=("m1",), workers=("w1", "w2"))
    manager.es("network", "create", "--ipv6", "--subnet", "10.9.5.0/24", "--subnet", "fd00:5::/64", "front")

    def create(name, constraint, *args):
        manager.es("service", "create", "-d", "--name", name, "--network", "front", "--constraint",
                   constraint, *args)
        return manager.wait_running(name, 1)[0]

    lab.client = create("client", "node.hostname==m1", *SLEEPER)
    manager.es("node", "update", "--availability", "pause", "m1")
    for name, constraint in (("moved", "!=w2"), ("pinned", "==w1"), ("removed", "==w2")):
        create(name, f"node.hostname{constraint}", "--publish", f"{PORTS[name]}:80", *ECHO_SERVER)
    manager.es("node", "update", "--availability", "active", "m1")
    return lab


def echoes(client):
    client.sendall(b"x")
    return client.recv(1) == b"x"


def network_of(board, task):
    """Returns a function that calls its argument in the task's network namespace."""
    def in_task(make):
        def enter():
            with open(f"/proc/{board.machine.pid}/root{board.run_dir}/networks/{task['ID']}") as namespace:
                assert LIBC.setns(namespace.fileno(), 0) == 0
            return make()
        return board.machine.in_network(enter)
    return in_task


def accept_from(lab, task):
    """Connects a task on w1 to a server on m1. Returns both ends."""
    with network_of(lab["m1"], lab.client)(lambda: socket.create_server(("", 5432))) as server:
        (vip,) = [address for address in vips_of(lab["m1"], "client") if address.startswith("10.9.5.")]
        client = network_of(lab["w1"], task)(lambda: socket.create_connection((vip, 5432), 10 * TIMEOUT_SCALE))
        return client, server.accept()[0]


def connect_all(lab, service):
    """Connects to the service's task in each possible way, always through m1."""
    board, port = lab["m1"], PORTS[service]
    in_task = network_of(board, lab.client)
    ways = {"outside": (lab.lan.machine.in_network, board.ip, port),
            "task to a published port": (in_task, board.ip, port)}
    for address in (board.ip, "127.0.0.1", "::1"):
        ways[f"host to {address}"] = board.machine.in_network, address, port
    (task,) = board.running(service)
    for address in vips_of(board, service) + addresses_of(task):
        if address.startswith(("10.9.5.", "fd00:5:")):  # not those in the ingress network
            ways[f"task to {address}"] = in_task, address, 80

    def connect(inside, *address):
        try:
            client = inside(lambda: socket.create_connection(address, 2))
            return client if echoes(client) else None
        except OSError:
            return None

    return {name: wait_for(f"an echo: {name}", lambda way=way: connect(*way)) for name, way in ways.items()}


def keep_sending(clients):
    """Each sends a keep-alive probe every second. The retransmissions of data would become ever rarer."""
    for client in clients.values():
        for option, value in ((socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_KEEPCNT, 127)):
            client.setsockopt(socket.IPPROTO_TCP, option, value)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)


def expect_resets(clients, timeout):
    deadline = time.monotonic() + timeout
    for name, client in clients.items():
        client.settimeout(max(deadline - time.monotonic(), 0.1))
        with client, pytest.raises(ConnectionResetError):
            print(f"waiting for a reset: {name}")
            client.recv(1)


def test_short_outage(lab):
    """Connections to a task that was replaced get a reset. Those to another one survive."""
    moved, pinned = connect_all(lab, "moved"), connect_all(lab, "pinned")
    lab.lan.unplug(lab["w1"].port)
    try:
        wait_for("the replacement", lambda: lab["m1"].placement("moved") == {"m1": 1})
        for client in (*moved.values(), *pinned.values()):
            client.sendall(b"x")
        expect_resets(moved, 10)
    finally:
        lab.lan.replug(lab["w1"].port)
    for name, client in pinned.items():
        with client:
            client.settimeout(30 * TIMEOUT_SCALE)
            assert client.recv(1) == b"x" and echoes(client), name
    lab.wait_ready(("m1", "w1", "w2"), 1)


def test_removed_task(lab):
    """Connections to a task that the cluster has forgotten do not wait for the timeout."""
    lab["m1"].machine.run("ip", "-6", "route", "add", "default", "dev", "eth0")  # docs/guide/reference/limits.md, "Networks"
    clients = connect_all(lab, "removed")
    lab.lan.unplug(lab["w2"].port)
    lab["m1"].es("node", "rm", "--force", "w2")
    keep_sending(clients)
    expect_resets(clients, LOST_NODE_TIMEOUT_S / 2)


def test_long_outage(lab):
    """Connections to a service's only task get a reset after the timeout.

    So do those from it: Linux sends no keep-alive probe while a reply is unacknowledged, and PostgreSQL 15 would keep the client's locks.
    """
    (task,) = lab["m1"].wait_running("pinned", 1)
    clients = connect_all(lab, "pinned")
    lost_client, server = accept_from(lab, task)
    lost_at = time.monotonic()
    lab.lan.unplug(lab["w1"].port)
    server.sendall(b"reply")
    keep_sending(clients)
    expect_resets(dict([clients.popitem()]), 2 * LOST_NODE_TIMEOUT_S)
    assert time.monotonic() - lost_at >= LOST_NODE_TIMEOUT_S
    expect_resets(clients, 10 * TIMEOUT_SCALE)
    with lost_client:
        expect_resets({"the server": server}, lost_at + 90 * TIMEOUT_SCALE - time.monotonic())
