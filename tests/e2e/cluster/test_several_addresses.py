"""Boards with more than one address: Wi-Fi beside Ethernet, IPv6, Docker's bridge, and a late lease.

The lab's LAN is the Ethernet. A veth pair between m1 and w2 is the Wi-Fi, which has m1's default route.
"""
import subprocess

import pytest

from lib.programs import HOSTNAME_SERVER
from lib.tasks import address_of, fetch_from, start_everywhere
from lib.waiting import wait_for

pytestmark = pytest.mark.story

WIFI = {"m1": "192.168.7.1", "w2": "192.168.7.3"}
DOCKER_BRIDGE = "ip link add docker0 type veth peer name port; ip addr add 172.17.0.1/16 dev docker0; " \
                "ip link set port up; ip link set docker0 up"


def sh(board, script):
    return board.machine.run("sh", "-ec", script).stdout


@pytest.fixture(scope="module")
def lab(lab):
    m1, _, w2 = (lab.board(name) for name in ("m1", "w1", "w2"))
    subprocess.run(["nsenter", f"--net=/proc/{m1.machine.pid}/ns/net", "ip", "link", "add", "wlan0", "type", "veth",
                    "peer", "name", "air", "netns", str(w2.machine.pid)], check=True)
    sh(w2, f"ip link set eth0 down; ip addr add {WIFI['w2']}/24 dev air; ip link set air up")
    sh(m1, f"ip addr add {WIFI['m1']}/24 dev wlan0; ip link set wlan0 up; ip route replace default via 192.168.7.254")
    wait_for("a carrier", lambda: "state UP" in sh(m1, "ip link show wlan0"))
    return lab


def address_in_cluster(lab, name):
    return lab["m1"].get(f"/nodes/{name}")["Status"]["Addr"]


def wait_tasks_connected(lab, name):
    for client, server in (("m1", name), (name, "m1")):
        wait_for(f"the task of {server} from {client}",
                 lambda: fetch_from(lab[client], lab.tasks[client], address_of(lab.tasks[server])), 40)


def test_ipv6_only(lab):
    """`init` refuses a LAN with only IPv6, and an address at which the node would not listen."""
    board = lab["w1"]
    sh(board, f"ip -4 addr flush dev eth0; ip addr add fd88::2/64 dev eth0 nodad; {DOCKER_BRIDGE}")
    board.expect_refusal("only IPv6", "init")
    board.expect_refusal("listens on", "init", "--advertise-addr", "eth0")
    board.expect_refusal("need IPv4", "init", "--advertise-addr", "fd88::2", "--listen-addr", "[::]:2377")
    sh(board, f"ip addr add {board.ip}/24 dev eth0")


def test_token_on_both_networks(lab):
    """`init` names its choice. Boards join from either network, and their tasks reach those of the manager."""
    m1 = lab["m1"]
    output = m1.es("init")
    assert f"advertises {WIFI['m1']}" in output and m1.ip in output
    token = m1.es("join-token", "-q", "worker")
    for name in ("w1", "w2"):
        lab[name].es("join", token)
    lab.wait_ready(lab.boards, 1)
    m1.es("swarm", "update", "--dispatcher-heartbeat", "120s")
    m1.es("image", "load", "-q", "-i", lab.image())
    m1.es("network", "create", "front")
    lab.tasks = start_everywhere(lab, "web", "--network", "front", *HOSTNAME_SERVER)
    for name in ("w1", "w2"):
        wait_tasks_connected(lab, name)


def test_no_fallback_to_unusable_addresses(lab):
    """A board that starts before its lease takes neither its IPv6 address nor that of docker0."""
    board = lab["w1"]
    board.stop_daemon()
    sh(board, "ip -4 addr flush dev eth0")
    board.start_daemon()
    assert board.get("/info")["Swarm"]["NodeAddr"] == board.ip
    sh(board, f"ip addr add {board.ip}/24 dev eth0")
    wait_tasks_connected(lab, "w1")


def test_fallback_ends(lab):
    """A board returns to its first subnet, also if it has restarted with another address meanwhile."""
    board = lab["w1"]
    sh(lab["m1"], "ip addr add 10.77.0.1/24 dev eth0")
    board.stop_daemon()
    sh(board, "ip -4 addr flush dev eth0; ip addr add 10.77.0.2/24 dev eth0; ip route add default via 10.77.0.1")
    board.start_daemon()
    wait_for("the fallback", lambda: address_in_cluster(lab, "w1") == "10.77.0.2")
    board.stop_daemon()
    board.start_daemon()
    board.move_to(77)
    sh(board, f"ip addr add {board.ip}/24 dev eth0")
    wait_for("the new lease", lambda: address_in_cluster(lab, "w1") == board.ip, 40)
    wait_tasks_connected(lab, "w1")


def test_leave(lab):
    """`leave` removes the route to the manager."""
    board = lab["w1"]
    assert f"via {lab['m1'].ip}" in sh(board, f"ip route show {WIFI['m1']}")
    board.es("leave")
    assert sh(board, f"ip route show {WIFI['m1']}") == ""
