"""Who reaches a task, from each of four nodes and from outside, and who does not.

Every sender's datagrams name their path, and the tasks print what arrives. Unlike a connection
that fails, this also finds paths that are open in only one direction.
"""
import json
import os
import socket
import struct

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER
from lib.tasks import address_of, addresses_of, enter_netns, start_everywhere, vtep_of, vips_of
from lib.waiting import wait_for

NODES = ("m1", "w1", "w2", "w3")
PORT, TUNNEL_PORT = 7, 4789

RECEIVER = f"""
import os, socket
server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
server.bind(("", {PORT}))
while True:
    os.write(1, server.recv(200) + b"\\n")
"""
# Reads [source, destination, port, bytes in hexadecimal] for each datagram. Any source is possible.
SENDER = """
import json, socket, sys
for source, destination, port, data in json.load(sys.stdin):
    with socket.socket(socket.AF_INET6 if ":" in destination else socket.AF_INET,
                       socket.SOCK_DGRAM) as client:
        client.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
        client.bind((source, 0))
        client.sendto(bytes.fromhex(data), (destination, port))
"""


def addresses_on(machine, device, *netns):
    (found,) = json.loads(machine.run(*netns, "ip", "-j", "addr", "show", device).stdout)
    return [one["local"] for one in found["addr_info"] if one["scope"] == "global"]


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab["m1"].es("network", "create", "--ipv6", "back")
    lab["m1"].es("network", "create", "--ipv6", "front")
    # With a published port, all nodes also have routes to the addresses in the ingress network. These
    # two pass no datagrams of outsiders: one is for TCP, the other for localhost.
    lab.victims = start_everywhere(lab, "db", "--network", "back", "--publish",
                                   f"published={PORT},target={PORT},source=keep", "--publish",
                                   f"127.0.0.1:{PORT}:{PORT}/udp", *SLEEPER)
    lab.outsiders = [start_everywhere(lab, "web", "--network", "front", *SLEEPER),
                     start_everywhere(lab, "alone", *SLEEPER)]
    lab.log = open(os.path.join(lab.directory, "arrived"), "a")
    lab.targets = vips_of(lab["m1"], "db")
    lab.node_addresses = []
    for name, task in lab.victims.items():
        board = lab[name]
        board.machine.start(*enter_netns(board, task), "python3", "-c", RECEIVER, output=lab.log)
        lab.targets += addresses_on(board.machine, "eth0", *enter_netns(board, task))
        lab.node_addresses += [board.ip, *addresses_on(board.machine, "edgeswarm")]
    expect_only_members(lab)  # A receiver that does not listen yet would hide an open path.
    return lab


@pytest.fixture(autouse=True)
def empty_log(lab):
    lab.log.truncate(0)


def send(machine, netns, datagrams):
    machine.run(*netns, "python3", "-c", SENDER, input=json.dumps(datagrams))
    return len(datagrams)


def datagrams_between(who, sources, destinations):
    """A datagram for each pair of the same family. An empty source is the sender's own."""
    return [(source, to, PORT, f"{who} as '{source}' to {to}".encode().hex())
            for source in sources for to in destinations
            if not source or (":" in source) == (":" in to)]


def send_as_outsiders(lab, datagrams):
    def possible_for(task):  # only those with a network have IPv6
        return datagrams if addresses_of(task) else [one for one in datagrams if ":" not in one[1]]
    return sum(send(lab[name].machine, enter_netns(lab[name], task), possible_for(task))
               for tasks in lab.outsiders for name, task in tasks.items())


def arrived(lab):
    with open(lab.log.name) as file:
        return set(file.read().splitlines())


def expect_only_members(lab):
    """Each task of the network sends to all. When that has arrived, so has everything earlier."""
    targets = vips_of(lab["m1"], "db") + [
        address for task in lab.victims.values() for address in addresses_of(task)[:2]]
    expected = set()

    def all_arrive():
        for name, task in lab.victims.items():
            datagrams = datagrams_between(f"member on {name}", [""], targets)
            expected.update(bytes.fromhex(one[3]).decode() for one in datagrams)
            send(lab[name].machine, enter_netns(lab[name], task), datagrams)
        return expected <= arrived(lab)
    wait_for("the datagrams of all members", all_arrive)
    assert arrived(lab) == expected, sorted(arrived(lab) - expected)


def test_members(lab):
    """Each task of a network reaches all others and the VIP, in both families."""
    expect_only_members(lab)


def test_other_networks(lab):
    """Other tasks reach none of its addresses, and no port of a node leads them there."""
    count = send_as_outsiders(lab, datagrams_between("outsider", [""], lab.targets + lab.node_addresses))
    expect_only_members(lab)
    print(f"{count} paths")


def test_spoofed(lab):
    """Other tasks also fail with the source address of a member, of a node, or of its VTEP."""
    count = send_as_outsiders(lab, datagrams_between("outsider", lab.targets + lab.node_addresses, lab.targets))
    expect_only_members(lab)
    print(f"{count:,} paths")


def ipv4_only(addresses):
    return [address for address in addresses if ":" not in address]


def test_outside(lab):
    """A machine on the LAN that uses a node as its router fails with any source address."""
    for name in NODES:
        lab.lan.machine.run("ip", "route", "replace", "default", "via", lab[name].ip)
        send(lab.lan.machine, [], datagrams_between(f"outside through {name}",
                                                    ["", *lab.targets, *lab.node_addresses],
                                                    ipv4_only(lab.targets)))
    expect_only_members(lab)


def ip_packet(source, destination, text):
    """With a UDP datagram."""
    datagram = struct.pack("!4H", PORT, PORT, 8 + len(text), 0) + text.encode()
    ends = socket.inet_aton(source) + socket.inet_aton(destination)
    start = struct.pack("!BBHIBB", 0x45, 0, 20 + len(datagram), 0, 64, socket.IPPROTO_UDP)
    checksum = -sum(struct.unpack("!9H", start + ends)) % 0xffff
    return start + struct.pack("!H", checksum) + ends + datagram


def mac_bytes(text):
    return bytes.fromhex(text.replace(":", ""))


FRAME_SENDER = """
import socket, sys
socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM).sendto(
    bytes.fromhex(sys.argv[1]), ("br0", 0x800, 0, 0, bytes.fromhex(sys.argv[2])))
"""


def test_localhost(lab):
    """A machine on the LAN does not reach a port that is published only at localhost."""
    for name in NODES:
        mac = json.loads(lab[name].machine.run("ip", "-j", "link", "show", "eth0").stdout)[0]["address"]
        lab.lan.machine.run("python3", "-c", FRAME_SENDER,
                            ip_packet(SWITCH_ADDRESS, "127.0.0.1", "neighbour").hex(), mac_bytes(mac).hex())
    expect_only_members(lab)


def tunnel_packet(lab, number, mac):
    """What w1 would send to w2 for a datagram between their tasks (RFC 7348 §5)."""
    inner = ip_packet(address_of(lab.victims["w1"]), address_of(lab.victims["w2"]), "forged")
    return (struct.pack("!II", 8 << 24, number << 8) + mac_bytes(mac) +
            mac_bytes(vtep_of(lab["w1"])[1]) + b"\x08\x00" + inner).hex()


def test_tunnel(lab):
    """Only nodes can send packets into the tunnel."""
    packet = tunnel_packet(lab, *vtep_of(lab["w2"]))
    ends = ipv4_only(lab.node_addresses)
    send_as_outsiders(lab, [(source, to, TUNNEL_PORT, packet)
                            for source in ("", *ends) for to in ends])
    send(lab.lan.machine, [], [("", lab["w2"].ip, TUNNEL_PORT, packet)])
    expect_only_members(lab)
    send(lab["w1"].machine, [], [("", lab["w2"].ip, TUNNEL_PORT, packet)])
    wait_for("the same packet from a node", lambda: "forged" in arrived(lab))


def test_forged_node(lab):
    """A machine on the LAN that forges the address of a node must also know the cluster's secret."""
    def forge(*end):
        send(lab.lan.machine, [], [(lab["w1"].ip, lab["w2"].ip, TUNNEL_PORT, tunnel_packet(lab, *end))])
    number, mac = vtep_of(lab["w2"])
    # What they would be without a secret
    usual_mac = "02:42:" + socket.inet_aton(addresses_on(lab["w2"].machine, "edgeswarm")[0]).hex(":")
    for end in ((0x6573, usual_mac), (0x6573, mac), (number, usual_mac), (number, "ff" * 6)):
        forge(*end)
    expect_only_members(lab)
    forge(number, mac)
    wait_for("the packet with the secret", lambda: "forged" in arrived(lab))
