"""The services of a stack see the addresses of their clients, and send from their static ones
(docs/internals/design/networks.md#source-addresses)."""
import json
import subprocess

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.outside import Outside
from lib.programs import NETSTAT_SERVER, UDP_ECHO, clients_in
from lib.tasks import enter_netns, fetch_from, stop, vips_of
from lib.waiting import expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

FIRST, SECOND, THIRD, GATEWAY = "172.30.0.10", "172.30.0.11", "172.30.0.12", "172.30.0.1"
INTERNET = "203.0.113.9"
# Its arguments are the address, the port, "tcp" or "udp", and the source address.
CLIENT = """
import socket, sys
client = socket.socket(type=socket.SOCK_DGRAM if sys.argv[3] == "udp" else socket.SOCK_STREAM)
client.settimeout(2)
client.bind((sys.argv[4], 0))
client.connect((sys.argv[1], int(sys.argv[2])))
if sys.argv[3] == "udp":
    client.send(b"echo")
print(client.recv(9999, socket.MSG_WAITALL).decode())
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    lab.outside = Outside(lab)
    return lab


def service(node, address=None, replicas=1, **keys):
    placement = {"constraints": [f"node.hostname=={node}"] if node else []}
    networks = {"networks": {"fixed": {"ipv4_address": address} if address else {}}} if "network_mode" not in keys else {}
    return {"image": "busybox", "command": NETSTAT_SERVER[1:], **networks, **keys,
            "deploy": {"replicas": replicas, "placement": placement, "update_config": {"monitor": "500ms"}}}


def deploy(lab, succeeds=True, flags=(), **services):
    document = {"x-edgeswarm": {"spread": True}, "services": services,
                "networks": {"fixed": {"ipam": {"config": [{"subnet": "172.30.0.0/24"}]}}}}
    path = lab.write("compose.yaml", json.dumps(document))
    done = lab["m1"].call("stack", "deploy", "--prune", *flags, "-c", path, "app", timeout=120)
    assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def ask(machine, address, port, protocol="tcp", source=""):
    return machine.run("python3", "-c", CLIENT, address, str(port), protocol, source, check=False).stdout.strip()


def place_of(lab, name):
    (task,) = lab["m1"].wait_running(f"app_{name}", 1, timeout=60)
    return lab[lab["m1"].node_names()[task["NodeID"]]], task


def wait_seen_as(lab, name, target, address):
    place = place_of(lab, name)
    wait_for(f"{target} to see {name} as {address}", lambda: address in clients_in(fetch_from(*place, target)))


def test_ports_keep_the_client(lab):
    """That also holds if the board of the task has no route to the client."""
    manager, outside = lab["m1"], lab.lan.machine
    web = service("w1", ports=["8080:80", {"published": 8081, "target": 80}, "127.0.0.1:8082:80", f"{manager.ip}:8082:80",
                               {"published": 8083, "target": 80, "x-edgeswarm": {"source": "node"}}])
    deploy(lab, web=web)
    outside.run("ip", "addr", "add", INTERNET, "dev", "lo")
    lab["w1"].machine.run("ip", "route", "add", "unreachable", INTERNET)
    assert INTERNET not in wait_for("the port", lambda: clients_in(ask(outside, manager.ip, 8083, source=INTERNET)))
    for port in (8080, 8081, 8082):
        for source in (SWITCH_ADDRESS, INTERNET):
            assert source in clients_in(ask(outside, manager.ip, port, source=source)), port
    assert ask(manager.machine, "127.0.0.1", 8082)
    assert not ask(outside, lab["w1"].ip, 8082)
    assert "app_web is unchanged" in deploy(lab, web=web)
    manager.es("service", "update", "-d", "--publish-add", f"{lab['w1'].ip}:8082:80", "app_web")
    wait_for("the third address", lambda: ask(outside, lab["w1"].ip, 8082))
    assert INTERNET in clients_in(ask(outside, manager.ip, 8082, source=INTERNET))
    assert "another target" in deploy(lab, succeeds=False, web=service("w1", ports=["127.0.0.1:82:80", f"{manager.ip}:82:81"]))


def test_task_sends_from_its_static_address(lab):
    others = {"peer": service("m1", SECOND), "home": service("m1", network_mode="host")}
    for node in ("w1", "m1"):
        deploy(lab, proxy=service(node, FIRST, ports=["5300:53/udp"]), **others)
        wait_seen_as(lab, "proxy", SECOND, FIRST)
        wait_seen_as(lab, "peer", FIRST, SECOND)
        assert GATEWAY in clients_in(ask(lab[node].machine, FIRST, 80))
    for target in ("169.254.0.1", lab["m1"].ip, FIRST):
        wait_seen_as(lab, "proxy", target, FIRST)
    board, task = place_of(lab, "proxy")
    echo = board.machine.start(*enter_netns(board, task), "python3", "-c", UDP_ECHO, "53", output=subprocess.DEVNULL)
    wait_for("UDP from the board", lambda: ask(board.machine, FIRST, 53, "udp"))
    assert ask(lab.lan.machine, lab["w1"].ip, 5300, "udp")
    stop(echo)
    for _ in ("changed", "unchanged"):
        assert "does not send from it" in deploy(lab, proxy=service("m1", FIRST, replicas=2), **others)
    wait_seen_as(lab, "peer", FIRST, SECOND)
    assert FIRST not in board.machine.run("ip", "route").stdout.split()


def test_static_addresses_change(lab):
    def addresses(*names):
        return [vips_of(lab["m1"], f"app_{name}")[0] for name in names]

    deploy(lab, a=service("m1", FIRST), b=service("w1", SECOND))
    deploy(lab, a=service("m1", SECOND), b=service("w1", FIRST))
    wait_seen_as(lab, "a", FIRST, SECOND)
    assert "in use" in deploy(lab, succeeds=False, a=service("m1", FIRST), b=service("w1", FIRST))
    deploy(lab, flags=["-d"], a=service("m1", SECOND), c=service("absent", FIRST))
    expect_unchanged("the owner", lambda: addresses("b"), 2)
    assert addresses("b") == [FIRST]
    # A release that fails gives the addresses back, also to a service that it would have removed.
    for heir in ("b", "c"):
        deploy(lab, succeeds=False, a=service("m1", FIRST), **{heir: service("w1", SECOND, command="/missing")})
        assert addresses("a", "b") == [SECOND, FIRST]
    deploy(lab, a=service("m1"), c=service("w1", FIRST))
    deploy(lab, a=service("m1", THIRD), c=service("w1", networks=["default"]), d=service("w1", SECOND))
    assert addresses("a", "d") == [THIRD, SECOND]
    wait_seen_as(lab, "d", THIRD, SECOND)


def test_static_address_moves_from_a_lost_board(lab):
    """The old task still runs when the new one starts."""
    deploy(lab, proxy=service("w1", FIRST), peer=service("m1", SECOND))
    deploy(lab, proxy=service(None, FIRST), peer=service("m1", SECOND))
    lab["w1"].kill_daemon()
    wait_for("the move", lambda: "m1" in lab["m1"].placement("app_proxy"), 90)
    wait_for("the new task at the address", lambda: ask(lab["m1"].machine, FIRST, 80))
    lab["w1"].start_daemon()
    wait_for("one board with the address",
             lambda: sum(FIRST in lab[name].machine.run("ip", "route").stdout.split() for name in ("m1", "w1")) == 1)
    wait_seen_as(lab, "proxy", SECOND, FIRST)
    wait_seen_as(lab, "peer", FIRST, SECOND)
