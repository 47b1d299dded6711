"""Tasks of a network with IPv6 have addresses of both families, and published ports accept both."""
import json
import subprocess

import pytest

from lib.outages import flush
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER, NETSTAT_SERVER, clients_in
from lib.tasks import addresses_of, fetch_from, run_in_netns, start_everywhere
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

NODES = ("m1", "w1", "w2", "w3")
LAN = "fd88:"
OUTSIDE = f"{LAN}:fe"

# A router advertisement with a default route (RFC 4861 §4.2).
ADVERTISEMENT = """
import socket
router = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
router.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
router.sendto(b"\\x86\\0\\0\\0\\x40\\0\\x07\\x08" + bytes(8),
              ("ff02::1", 0, 0, socket.if_nametoindex("br0")))
"""
# Sends each client its source address.
ADDRESS_SERVER = """
import socket
server = socket.create_server(("::", 4006), family=socket.AF_INET6)
while True:
    client, address = server.accept()
    client.sendall(address[0].encode() + b"\\n")
    client.close()
"""
# Sends a datagram from the first address to the second, without privileges. 15 is IP_FREEBIND.
SPOOFER = """
import os, socket, sys
os.setuid(65534)
client = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
client.setsockopt(socket.IPPROTO_IP, 15, 1)
client.bind((sys.argv[1], 0))
try:
    client.sendto(b"x", (sys.argv[2], 9))
except PermissionError:
    print("dropped")
"""


def lan_address(lab, name):
    return f"{LAN}:{lab[name].ip.split('.')[-1]}"


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab.outside = Outside(lab)
    lab.outside.run("ip", "addr", "add", f"{OUTSIDE}/64", "dev", "br0", "nodad")
    for name in NODES:
        lab[name].machine.run("ip", "addr", "add", f"{lan_address(lab, name)}/64", "dev", "eth0",
                              "nodad")
    lab["m1"].docker("network", "create", "-d", "overlay", "--ipv6", "--subnet", "fd00:5::/64",
                     "--subnet", "10.9.5.0/24", "both")
    lab["m1"].es("network", "create", "--ipv6", "other")
    lab["m1"].es("network", "create", "old")
    return lab


def test_overlay(lab):
    """Tasks reach each other on all nodes, by address and by name, and nobody else does."""
    tasks = start_everywhere(lab, "web", "--network", "both", *HOSTNAME_SERVER)
    outsiders = start_everywhere(lab, "other", "--network", "other", *HOSTNAME_SERVER)
    ids = {task["ID"][:12] for task in tasks.values()}
    service = lab["m1"].get("/services/web")["Endpoint"]["VirtualIPs"]
    vips = [one["Addr"].split("/")[0] for one in service if ":" in one["Addr"]]
    assert len(vips) == 1 and vips[0].startswith("fd00:5::a09:5"), ("a VIP", service)
    for name in NODES:
        board = lab[name]
        for other in NODES:
            address = addresses_of(tasks[other])[1]
            wait_for(f"a response from {other} to {name}",
                     lambda: fetch_from(board, tasks[name], address) == tasks[other]["ID"][:12])
        assert fetch_from(board, outsiders[name], addresses_of(tasks["w1"])[1]) == "", "expected no connection"
        found = run_in_netns(board, tasks[name], "dig", "+short", "@127.0.0.11", "web", "AAAA")
        assert found == vips[0]
        wait_for("each task behind it",
                 lambda: {fetch_from(board, tasks[name], vips[0]) for _ in NODES} == ids)
    victim = addresses_of(tasks["w1"])[1]
    lab.outside.run("ip", "route", "replace", victim, "via", lan_address(lab, "w1"))
    assert lab.outside.fetch(victim, 80) == ""
    lab.outside.run("ip", "route", "del", victim)
    assert lab["m1"].machine.run("python3", "-c", SPOOFER, addresses_of(tasks["m1"])[1], victim).stdout.strip() == "dropped"


def test_published(lab):
    """Every node responds at the published ports of a service in such a network."""
    tasks = start_everywhere(lab, "web", "--network", "both", "--publish", "8080:80", *HOSTNAME_SERVER)
    ids = {task["ID"][:12] for task in tasks.values()}
    for name in NODES:
        address = lan_address(lab, name)
        wait_for(f"each task through {name}",
                 lambda address=address: {lab.outside.fetch(address, 8080) for _ in NODES} == ids)
        for own in (address, "::1"):
            responses = {lab[name].machine.run("busybox", "nc", "-w", "2", own, "8080",
                                               check=False).stdout.strip() for _ in NODES}
            assert responses == ids, f"expected each task at {own}"


def test_published_without_ipv6(lab):
    """Other services refuse IPv6, so that clients fall back to IPv4 at once."""
    start_everywhere(lab, "web", "--network", "old", "--publish", "8080:80", *HOSTNAME_SERVER)
    board = lab["w1"]
    wait_for("a response", lambda: lab.outside.fetch(board.ip, 8080))
    for machine, address in ((lab.lan.machine, lan_address(lab, "w1")), (board.machine, "::1")):
        assert "refused" in machine.run("busybox", "nc", "-w", "2", address, "8080", check=False).stderr


def test_lan_range(lab):
    """No network gets the range of a network to which a node is connected."""
    lab["w2"].kill_daemon()
    lab["w2"].start_daemon()
    flush(lab, "w2")  # The leader then has the ranges that the new daemon has found.
    error = lab["m1"].call("network", "create", "--ipv6", "--subnet", f"{LAN}:/64", "clash").stderr
    assert any(f"of node {name}" in error for name in NODES), ("a node with this range", error)


def test_keep_source(lab):
    """With source=keep, and in host mode, tasks see the IPv6 address of a client."""
    tasks = start_everywhere(lab, "web", "--publish", "published=8080,target=80,source=keep", "--publish",
                             "published=8081,target=80,mode=host", "--network", "both", *NETSTAT_SERVER)
    for name in NODES:
        address = lan_address(lab, name)
        for port in (8080, 8081):
            wait_for(f"the client's address at port {port} of {name}", lambda: all(
                clients_in(lab.outside.fetch(address, port)) == {OUTSIDE} for _ in tasks))
        # A node learns the new addresses of others within ten seconds.
        for other in NODES:
            wait_for(f"each task for {other} and its task", lambda: all(
                fetch_from(lab[other], tasks[other], address, 8080) for _ in tasks) and all(
                lab[other].machine.run("busybox", "nc", "-w", "2", address, "8080", check=False).stdout
                for _ in tasks), 30)


def test_outbound(lab):
    """A task reaches the outside world, and its node keeps its default route."""
    board = lab["w1"]

    def default_route():
        return json.loads(board.machine.run("ip", "-6", "-j", "route", "show", "default").stdout)
    lab.outside.run("python3", "-c", ADVERTISEMENT)
    wait_for("the default route", default_route)
    lab.outside.machine.start("python3", "-c", ADDRESS_SERVER, output=subprocess.DEVNULL)
    tasks = start_everywhere(lab, "curious", "--network", "both", *HOSTNAME_SERVER)
    wait_for("a response", lambda: fetch_from(board, tasks["w1"], OUTSIDE, 4006))
    source = fetch_from(board, tasks["w1"], OUTSIDE, 4006)
    assert source == lan_address(lab, "w1")
    assert default_route(), "expected the default route"
