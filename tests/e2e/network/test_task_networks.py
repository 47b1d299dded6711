"""Tasks have addresses of their own, and reach what they may reach."""
import json
import re
import subprocess

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.outside import PORT, Outside
from lib.programs import UDP_ECHO, shell
from lib.tasks import address_of, fetch_from, ingress_address_of, vtep_of
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

NODES = ("m1", "w1", "w2")
DEVICES = "trap exit TERM; ls /sys/class/net; sleep 1d & wait"


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab.outside = Outside(lab)
    return lab


def run_everywhere(lab, name, script, *flags):
    lab["m1"].es("service", "create", "-d", "--name", name, "--mode", "global", *flags,
                 *shell(f"trap exit TERM; {script}; sleep 1d & wait"))
    return lab["m1"].wait_running(name, len(NODES))


def log_lines(lab, service):
    """What the tasks of a service printed, by node."""
    lines = lab["m1"].es("service", "logs", "--raw", service).splitlines()
    return sorted(line for line in lines if line)


def test_outbound(lab):
    """A service without a network reaches the outside, with the address of its node."""
    run_everywhere(lab, "curious", f"nc -w 2 {SWITCH_ADDRESS} {PORT}")
    wait_for("the responses", lambda: len(log_lines(lab, "curious")) == len(NODES))
    assert log_lines(lab, "curious") == sorted(lab[name].ip for name in NODES)


def test_nothing_inbound(lab):
    """Its tasks have different addresses, and nobody outside reaches them."""
    tasks = run_everywhere(lab, "quiet", "nc -ll -p 80 -e echo open & true")
    names = lab["m1"].node_names()
    addresses = {task["NodeID"]: ingress_address_of(lab[names[task["NodeID"]]], task) for task in tasks}
    assert len(set(addresses.values())) == len(NODES)
    for node, address in addresses.items():
        board = lab[names[node]]
        wait_for(f"the task on {board.name} to listen",
                 lambda board=board, address=address: board.machine.run(
                     "busybox", "nc", "-w", "2", address, "80", check=False).stdout == "open\n")
        lab.outside.run("ip", "route", "replace", address, "via", board.ip)
        response = lab.outside.fetch(address, 80)
        assert response == "", f"expected no route to {address}"
        lab.outside.run("ip", "route", "del", address)


HOSTNAME_SCRIPT = "nc -ll -p 80 -e hostname & true"


def on_boards(lab, tasks):
    names = lab["m1"].node_names()
    return {names[task["NodeID"]]: task for task in tasks}


def network(lab, name):
    names = lab["m1"].es("network", "ls", "--format", "{{.Name}}").split()
    if name not in names:
        lab["m1"].es("network", "create", name)


def test_overlay(lab):
    """Tasks of one network reach each other on all nodes, and nobody else does."""
    network(lab, "back")
    network(lab, "front")
    back = on_boards(lab, run_everywhere(lab, "db", HOSTNAME_SCRIPT, "--network", "back"))
    front = on_boards(lab, run_everywhere(lab, "web", HOSTNAME_SCRIPT, "--network", "front"))
    both = on_boards(lab, run_everywhere(lab, "app", HOSTNAME_SCRIPT, "--network", "front",
                                         "--network", "back"))
    bridge = on_boards(lab, run_everywhere(lab, "other", HOSTNAME_SCRIPT))
    for name in NODES:
        for other in NODES:
            address = address_of(back[other])
            wait_for(f"a response from {other} to {name}",
                     lambda: fetch_from(lab[name], back[name], address) == back[other]["ID"][:12])
            from_both = fetch_from(lab[name], both[name], address)
            assert from_both == back[other]["ID"][:12]
    address = address_of(back["w1"])
    for kind, tasks in (("another network", front), ("no network", bridge)):
        for name in ("w1", "w2"):
            response = fetch_from(lab[name], tasks[name], address)
            assert response == "", f"expected no route from {kind} on {name}"
    lab.outside.run("ip", "route", "replace", address, "via", lab["w1"].ip)
    from_outside = lab.outside.fetch(address, 80)
    lab.outside.run("ip", "route", "del", address)
    assert from_outside == ""
    seen = lab["w1"].docker("network", "ls", "--format", "{{.Name}}").split()
    assert {"back", "front"} <= set(seen)


# Sends a datagram of this size, whole or in fragments, and prints how much comes back.
SENDER = """
import socket, sys
IP_MTU_DISCOVER, NEVER_SPLIT, MAY_SPLIT = 10, 2, 0
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.settimeout(2)
client.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, NEVER_SPLIT if sys.argv[3:] else MAY_SPLIT)
try:
    client.sendto(bytes(int(sys.argv[2])), (sys.argv[1], 7))
    print(len(client.recv(65535)))
except OSError as error:
    print(error)
"""


def test_mtu(lab):
    """Datagrams as large as the network allows arrive whole, and larger ones in fragments."""
    network(lab, "back")
    for lan_mtu in (1500, 4000):
        if lan_mtu != 1500:
            for port in json.loads(lab.lan.machine.run("ip", "-j", "link").stdout):
                lab.lan.machine.run("ip", "link", "set", port["ifname"], "mtu", str(lan_mtu))
            for name in NODES:
                lab[name].machine.run("ip", "link", "set", "eth0", "mtu", str(lan_mtu))
                lab[name].kill_daemon()
                lab[name].start_daemon()
        service = f"db{lan_mtu}"
        tasks = on_boards(lab, run_everywhere(lab, service, "true", "--network", "back"))
        python_in = {name: ["nsenter", f"--net={lab[name].run_dir}/networks/{task['ID']}", "python3", "-c"]
                     for name, task in tasks.items()}
        server = lab["w1"].machine.start(*python_in["w1"], UDP_ECHO, "7", output=subprocess.DEVNULL)
        address = address_of(tasks["w1"])

        def returned(size, *args):
            return lab["w2"].machine.run(*python_in["w2"], SENDER, address, str(size),
                                         *args).stdout.strip()
        largest = lan_mtu - 50 - 28  # VXLAN and its packet, and the headers of IP and UDP
        wait_for("the echo", lambda: returned(1) == "1")
        for size, args in ((largest, ["whole"]), (largest + 1, []), (20_000, [])):
            assert returned(size, *args) == str(size)
        assert "too long" in returned(largest + 1, "whole")
        server.kill()


def test_internal(lab):
    """Tasks of an internal network reach each other, but not the outside world."""
    lab["m1"].docker("network", "create", "-d", "overlay", "--internal", "inner")
    tasks = on_boards(lab, run_everywhere(
        lab, "db", f"nc -w 2 {SWITCH_ADDRESS} {PORT}; {HOSTNAME_SCRIPT}", "--network", "inner"))
    address = address_of(tasks["w2"])
    wait_for("a response from w2",
             lambda: fetch_from(lab["w1"], tasks["w1"], address) == tasks["w2"]["ID"][:12])
    assert not [line for line in log_lines(lab, "db") if line in {lab[name].ip for name in NODES}], \
        ("no response from outside", log_lines(lab, "db"))
    lab["m1"].es("service", "rm", "db")
    lab["m1"].es("network", "rm", "inner")


def test_forged_by_lan_host(lab):
    """Another machine on the LAN cannot send packets in the name of a task."""
    network(lab, "back")
    tasks = on_boards(lab, run_everywhere(lab, "db", "true", "--network", "back"))
    victim = address_of(tasks["w1"])
    board = lab["w1"]

    def packets():
        listing = board.machine.run("nft", "list", "table", "ip", "forged").stdout
        return int(re.search(r"counter packets (\d+)", listing)[1])
    # All that comes out of the tunnel, except the probes of other nodes
    board.machine.run("nft", "add table ip forged; add chain ip forged in { type filter hook prerouting priority -400; };"
                      "add rule ip forged in iifname edgeswarm ip saddr != 10.255.0.0/16 counter")
    number, mac = vtep_of(board)
    outside = lab.outside
    before = packets()
    try:
        for command in (f"ip link add forged type vxlan id {number} dstport 4789 "
                        f"local {SWITCH_ADDRESS} nolearning", "ip link set forged up",
                        "ip addr add 10.1.0.77/32 dev forged",
                        f"ip neigh add {victim} lladdr {mac} dev forged",
                        f"bridge fdb add {mac} dev forged dst {board.ip} self",
                        f"ip route add {victim} dev forged"):
            outside.run(*command.split())
        outside.run("busybox", "ping", "-c", "2", "-W", "1", victim)
        sent = json.loads(outside.run("ip", "-j", "-s", "link", "show", "forged"))
        assert sent[0]["stats64"]["tx"]["packets"] > 0, sent
        assert packets() == before, packets() - before
        # They would arrive without the rule.
        with board.frozen():
            board.machine.run("nft", "flush", "chain", "ip", "edgeswarm", "input")
            outside.run("busybox", "ping", "-c", "1", "-W", "1", victim)
        assert packets() > before, packets() - before
    finally:
        outside.run("ip", "link", "del", "forged")
        board.machine.run("nft", "delete table ip forged")


# A packet for the tunnel: VXLAN with this number, and an empty frame.
FORGED = """
import socket, sys
packet = bytes([8, 0, 0, 0]) + int(sys.argv[2]).to_bytes(3, "big") + bytes(61)
socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(packet, (sys.argv[1], 4789))
"""


def test_forged_by_task(lab):
    """A task cannot send packets to the tunnel of another node."""
    network(lab, "back")
    tasks = on_boards(lab, run_everywhere(lab, "db", "true", "--network", "back"))
    victim = lab["w2"]
    number, _ = vtep_of(victim)

    def arrived():
        listing = victim.machine.run("nft", "list", "table", "ip", "counts").stdout
        return int(re.search(r"counter packets (\d+)", listing)[1])
    victim.machine.run("nft", "add table ip counts; add chain ip counts input { type filter hook "
                       "input priority -10; }; add rule ip counts input udp dport 4789 "
                       f"udp length 76 @th,96,24 {number} counter")  # probes have other lengths
    for netns, expected in ((f"{lab['w1'].run_dir}/networks/{tasks['w1']['ID']}", 0), (None, 1)):
        command = ["python3", "-c", FORGED, victim.ip, str(number)]
        lab["w1"].machine.run(*(["nsenter", f"--net={netns}"] if netns else []), *command)
        if expected:
            wait_for("the packet of the node itself", arrived, 1)
        else:
            assert arrived() == 0
    victim.machine.run("nft", "delete", "table", "ip", "counts")


def test_network_refusals(lab):
    """A network in use stays, and a subnet that is taken is refused with its owner."""
    network(lab, "back")
    run_everywhere(lab, "db", "true", "--network", "back")
    result = lab["m1"].docker("network", "rm", "back", check=False)
    assert "network back is in use by service db" in result.stderr
    subnet = lab["m1"].get("/networks/back")["IPAM"]["Config"][0]["Subnet"]
    result = lab["m1"].docker("network", "create", "-d", "overlay", "--subnet", subnet, "more",
                              check=False)
    assert f"subnet {subnet} overlaps with network back" in result.stderr
    result = lab["m1"].docker("network", "create", "-d", "overlay", "--subnet", "10.88.0.0/24",
                              "more", check=False)
    assert "overlaps with the address of node" in result.stderr
    lab["m1"].es("service", "update", "--detach", "--network-rm", "back", "--network-add",
                 "bridge", "db")
    lab["m1"].es("network", "rm", "back")


def test_predefined(lab):
    """--network none and host do what they say."""
    lab["m1"].es("service", "create", "-d", "--name", "alone", "--network", "none",
                 *shell(DEVICES))
    lab["m1"].es("service", "create", "-d", "--name", "open", "--network", "host",
                 *shell(DEVICES))
    wait_for("their devices", lambda: log_lines(lab, "alone") and len(log_lines(lab, "open")) > 1)
    assert log_lines(lab, "alone") == ["lo"]
    assert "eth0" in log_lines(lab, "open")


def test_nothing_remains(lab):
    """A killed daemon finds the networks of its tasks, and nothing remains after them."""
    run_everywhere(lab, "web", "true")
    board = lab["w1"]
    board.kill_daemon()
    board.start_daemon()
    lab["m1"].wait_running("web", len(NODES))
    lab["m1"].es("service", "rm", "web")
    wait_for("everything to be gone", board.has_no_task_leftovers)
