#!/usr/bin/env python3
"""Tasks have addresses of their own, and reach what they may reach."""
import json
import re
import subprocess
import sys
sys.dont_write_bytecode = True

from lib.lan import SWITCH_ADDRESS
from lib.outside import PORT, Outside
from lib.programs import UDP_ECHO, shell
from lib.suite import Suite
from lib.tasks import address_of, ask_from, tunnel_end
from lib.tidy import tidy
from lib.waiting import expect, expect_equal, wait_for

NODES = ("m1", "w1", "w2")
DEVICES = "trap exit TERM; ls /sys/class/net; sleep 1d & wait"


def prepare(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab.outside = Outside(lab)


suite = Suite(prepare, before_each=tidy)


def run_everywhere(lab, name, script, *flags):
    lab["m1"].es("service", "create", "-d", "--name", name, "--mode", "global", *flags,
                 *shell(f"trap exit TERM; {script}; sleep 1d & wait"))
    return lab["m1"].wait_running(name, len(NODES))


def said(lab, service):
    """What the tasks of a service printed, by node."""
    lines = lab["m1"].es("service", "logs", "--raw", service).splitlines()
    return sorted(line for line in lines if line)


@suite.test("a service without a network reaches the outside, with the address of its node")
def outbound(lab):
    run_everywhere(lab, "curious", f"nc -w 2 {SWITCH_ADDRESS} {PORT}")
    wait_for("the greetings", lambda: len(said(lab, "curious")) == len(NODES))
    expect(said(lab, "curious") == sorted(lab[name].ip for name in NODES),
           "the addresses of the nodes", said(lab, "curious"))


@suite.test("its tasks have different addresses, and nobody outside reaches them")
def nothing_inbound(lab):
    tasks = run_everywhere(lab, "quiet", "nc -ll -p 80 -e echo open & true")
    addresses = {task["NodeID"]: address_of(task) for task in tasks}
    expect(len(set(addresses.values())) == len(NODES), "an address each", addresses)
    names = lab["m1"].node_names()
    for node, address in addresses.items():
        board = lab[names[node]]
        wait_for(f"the task on {board.name} to listen",
                 lambda board=board, address=address: board.machine.run(
                     "busybox", "nc", "-w", "2", address, "80", check=False).stdout == "open\n")
        lab.outside.run("ip", "route", "replace", address, "via", board.ip)
        said_outside = lab.outside.ask(address, 80)
        expect(said_outside == "", f"no way to {address}", said_outside)
        lab.outside.run("ip", "route", "del", address)


LISTENS = "nc -ll -p 80 -e hostname & true"


def on_boards(lab, tasks):
    names = lab["m1"].node_names()
    return {names[task["NodeID"]]: task for task in tasks}


def network(lab, name):
    names = lab["m1"].es("network", "ls", "--format", "{{.Name}}").split()
    if name not in names:
        lab["m1"].es("network", "create", name)


@suite.test("tasks of one network reach each other on all nodes, and nobody else does")
def overlay(lab):
    network(lab, "back")
    network(lab, "front")
    back = on_boards(lab, run_everywhere(lab, "db", LISTENS, "--network", "back"))
    front = on_boards(lab, run_everywhere(lab, "web", LISTENS, "--network", "front"))
    both = on_boards(lab, run_everywhere(lab, "app", LISTENS, "--network", "front",
                                         "--network", "back"))
    bridge = on_boards(lab, run_everywhere(lab, "other", LISTENS))
    for name in NODES:
        for other in NODES:
            address = address_of(back[other])
            wait_for(f"an answer from {other} to {name}",
                     lambda: ask_from(lab[name], back[name], address) == back[other]["ID"][:12])
            said_to_both = ask_from(lab[name], both[name], address)
            expect(said_to_both == back[other]["ID"][:12], "the answer", said_to_both)
    address = address_of(back["w1"])
    for kind, tasks in (("another network", front), ("no network", bridge)):
        for name in ("w1", "w2"):
            said = ask_from(lab[name], tasks[name], address)
            expect(said == "", f"no way from {kind} on {name}", said)
    lab.outside.run("ip", "route", "replace", address, "via", lab["w1"].ip)
    heard = lab.outside.ask(address, 80)
    lab.outside.run("ip", "route", "del", address)
    expect(heard == "", "no way from outside", heard)
    seen = lab["w1"].docker("network", "ls", "--format", "{{.Name}}").split()
    expect({"back", "front"} <= set(seen), "its networks on a worker", seen)


# Sends a datagram of this size, in one piece or in several, and prints how much comes back.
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


@suite.test("datagrams as large as the network allows arrive in one piece, and larger ones in several")
def mtu(lab):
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
        inside = {name: ["nsenter", f"--net={lab[name].run_dir}/networks/{task['ID']}", "python3", "-c"]
                  for name, task in tasks.items()}
        server = lab["w1"].machine.start(*inside["w1"], UDP_ECHO, "7", output=subprocess.DEVNULL)
        address = address_of(tasks["w1"])

        def returned(size, *words):
            return lab["w2"].machine.run(*inside["w2"], SENDER, address, str(size),
                                         *words).stdout.strip()
        largest = lan_mtu - 50 - 28  # VXLAN and its packet, and the headers of IP and UDP
        wait_for("the echo", lambda: returned(1) == "1")
        for size, words in ((largest, ["whole"]), (largest + 1, []), (20_000, [])):
            expect(returned(size, *words) == str(size), f"{size} bytes", returned(size, *words))
        expect("too long" in returned(largest + 1, "whole"), "a refusal", returned(largest + 1, "whole"))
        server.kill()


@suite.test("tasks of an internal network reach each other, but not the outside world")
def internal(lab):
    lab["m1"].docker("network", "create", "-d", "overlay", "--internal", "inner")
    tasks = on_boards(lab, run_everywhere(
        lab, "db", f"nc -w 2 {SWITCH_ADDRESS} {PORT}; {LISTENS}", "--network", "inner"))
    address = address_of(tasks["w2"])
    wait_for("an answer from w2",
             lambda: ask_from(lab["w1"], tasks["w1"], address) == tasks["w2"]["ID"][:12])
    expect(not [line for line in said(lab, "db") if line in {lab[name].ip for name in NODES}],
           "no greeting from outside", said(lab, "db"))
    lab["m1"].es("service", "rm", "db")
    lab["m1"].es("network", "rm", "inner")


@suite.test("a stranger on the LAN cannot send packets in the name of a task")
def forged(lab):
    network(lab, "back")
    tasks = on_boards(lab, run_everywhere(lab, "db", "true", "--network", "back"))
    victim = address_of(tasks["w1"])
    board = lab["w1"]

    def packets():
        counters = board.machine.run("ip", "-j", "-s", "link", "show", "edgeswarm").stdout
        return json.loads(counters)[0]["stats64"]["rx"]["packets"]
    number, mac = tunnel_end(board)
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
        expect(sent[0]["stats64"]["tx"]["packets"] > 0, "packets on their way", sent)
        expect(packets() == before, "none of them in the network", packets() - before)
        # They would arrive without the rule.
        with board.frozen():
            board.machine.run("nft", "flush", "chain", "ip", "edgeswarm", "input")
            outside.run("busybox", "ping", "-c", "1", "-W", "1", victim)
        expect(packets() > before, "a packet without the rule", packets() - before)
    finally:
        outside.run("ip", "link", "del", "forged")


# A packet for the tunnel: VXLAN with this number, and an empty frame.
FORGED = """
import socket, sys
packet = bytes([8, 0, 0, 0]) + int(sys.argv[2]).to_bytes(3, "big") + bytes(61)
socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(packet, (sys.argv[1], 4789))
"""


@suite.test("a task cannot send packets to the tunnel of another node")
def forged_by_task(lab):
    network(lab, "back")
    tasks = on_boards(lab, run_everywhere(lab, "db", "true", "--network", "back"))
    victim = lab["w2"]
    number, _ = tunnel_end(victim)

    def arrived():
        listing = victim.machine.run("nft", "list", "table", "ip", "counts").stdout
        return int(re.search(r"counter packets (\d+)", listing)[1])
    victim.machine.run("nft", "add table ip counts; add chain ip counts input { type filter hook "
                       "input priority -10; }; add rule ip counts input udp dport 4789 "
                       f"@th,96,24 {number} counter")
    for space, expected in ((f"{lab['w1'].run_dir}/networks/{tasks['w1']['ID']}", 0), (None, 1)):
        command = ["python3", "-c", FORGED, victim.ip, str(number)]
        lab["w1"].machine.run(*(["nsenter", f"--net={space}"] if space else []), *command)
        if expected:
            wait_for("the packet of the node itself", arrived, 1)
        else:
            expect(arrived() == 0, "no packet of the task", arrived())
    victim.machine.run("nft", "delete", "table", "ip", "counts")


@suite.test("a network in use stays, and a subnet that is taken is refused with its owner")
def rules(lab):
    network(lab, "back")
    run_everywhere(lab, "db", "true", "--network", "back")
    answer = lab["m1"].docker("network", "rm", "back", check=False)
    expect("network back is in use by service db" in answer.stderr, "the service", answer.stderr)
    subnet = lab["m1"].get("/networks/back")["IPAM"]["Config"][0]["Subnet"]
    answer = lab["m1"].docker("network", "create", "-d", "overlay", "--subnet", subnet, "more",
                              check=False)
    expect(f"subnet {subnet} overlaps with network back" in answer.stderr, "its owner",
           answer.stderr)
    answer = lab["m1"].docker("network", "create", "-d", "overlay", "--subnet", "10.88.0.0/24",
                              "more", check=False)
    expect("overlaps with the address of node" in answer.stderr, "the LAN", answer.stderr)
    lab["m1"].es("service", "update", "--detach", "--network-rm", "back", "--network-add",
                 "bridge", "db")
    lab["m1"].es("network", "rm", "back")


@suite.test("--network none and host do what they say")
def predefined(lab):
    lab["m1"].es("service", "create", "-d", "--name", "alone", "--network", "none",
                 *shell(DEVICES))
    lab["m1"].es("service", "create", "-d", "--name", "open", "--network", "host",
                 *shell(DEVICES))
    wait_for("their devices", lambda: said(lab, "alone") and len(said(lab, "open")) > 1)
    expect(said(lab, "alone") == ["lo"], "only lo", said(lab, "alone"))
    expect("eth0" in said(lab, "open"), "the node's devices", said(lab, "open"))


@suite.test("a killed daemon finds the networks of its tasks, and nothing remains after them")
def nothing_remains(lab):
    run_everywhere(lab, "web", "true")
    board = lab["w1"]
    board.kill_daemon()
    board.start_daemon()
    lab["m1"].wait_running("web", len(NODES))
    lab["m1"].es("service", "rm", "web")
    wait_for("everything to be gone", lambda: not expect_equal(board.remains_of_tasks(), []))


suite.run()
