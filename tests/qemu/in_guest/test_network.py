"""Networks on the kernel of a board: it loads its modules by itself, and encrypts with WireGuard."""
import os
import tempfile

import pytest

from lib.outside import Outside
from lib.programs import shell
from lib.tasks import addresses_of, fetch_from, run_in_netns, start_everywhere, vips_of
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

NODES = ("m1", "w1")
NO_VXLAN = "/lib/modprobe.d/no-vxlan.conf"
SECRET = "the cake is in the oven"
SECRET_SERVER = shell(f"trap exit TERM; nc -ll -p 80 -e echo {SECRET} & sleep 1d & wait")

# Prints a line for each packet on the LAN that contains the secret.
SNIFFER = f"""
import socket
packets = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
packets.bind(("eth0", 0))
print("ready", flush=True)
while True:
    if b"{SECRET}" in packets.recv(65535):
        print("plaintext", flush=True)
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    # An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced.
    lab["m1"].es("swarm", "update", "--dispatcher-heartbeat", "60s")
    lab.outside = Outside(lab)
    return lab


def start(lab, network, *options):
    """Returns the task of each node."""
    manager = lab["m1"]
    manager.es("network", "create", "--ipv6", *options, network)
    manager.es("service", "create", "-d", "--name", "web", "--mode", "global", "--network", network,
               "--publish", "8080:80", *SECRET_SERVER)
    names = manager.node_names()
    return {names[task["NodeID"]]: task for task in manager.wait_running("web", len(NODES))}


def is_plaintext_on_lan(lab, tasks):
    """Both tasks connect to each other, also through the VIPs. Returns whether the LAN saw plaintext."""
    vips = vips_of(lab["m1"], "web")
    assert len(vips) == 2
    with tempfile.TemporaryFile("w+") as log:
        sniffer = lab["w1"].machine.start("python3", "-c", SNIFFER, output=log)

        def captured():
            log.seek(0)
            return log.read().split()
        wait_for("the sniffer", captured)
        for name, other in (NODES, reversed(NODES)):
            for address in (*addresses_of(tasks[other])[:2], *vips, *vips):
                wait_for(f"a response to {name}", lambda name=name, address=address: fetch_from(
                    lab[name], tasks[name], address) == SECRET)
        sniffer.kill()
        return "plaintext" in captured()


def restart_daemons(lab):
    for name in NODES:
        lab[name].kill_daemon()
        lab[name].start_daemon()


def test_without_vxlan(lab):
    """Without VXLAN, only the tasks that need it wait."""
    manager = lab["m1"]
    versions = {node["ID"]: node["Version"]["Index"] for node in manager.get("/nodes")}
    with open(NO_VXLAN, "w") as file:
        print("blacklist vxlan", file=file)
    try:
        manager.machine.run("rmmod", "vxlan")
        restart_daemons(lab)
        wait_for("the manager to know it", lambda: all(
            node["Version"]["Index"] > versions[node["ID"]] for node in manager.get("/nodes")))
        manager.es("service", "create", "-d", "--name", "mesh", "--publish", "8080:80", *SECRET_SERVER)
        start_everywhere(lab, "local", "--publish", "published=8081,target=80,mode=host", *SECRET_SERVER)
        wait_for("a response", lambda: lab.outside.fetch(lab["w1"].ip, 8081) == SECRET)
        reason = manager.tasks("mesh")[0]["Status"].get("Err", "")
        assert "kernel does not support the task's networks on 2 nodes" in reason
    finally:
        os.remove(NO_VXLAN)
        restart_daemons(lab)
    for name in NODES:
        wait_for(f"a response from {name}", lambda: lab.outside.fetch(lab[name].ip, 8080) == SECRET)


def test_plain(lab):
    """Tasks on two nodes reach each other, and the outside reaches them."""
    tasks = start(lab, "plain", "--opt", "encrypted=false")
    assert is_plaintext_on_lan(lab, tasks), "expected plaintext on the LAN"
    for name in NODES:
        wait_for(f"a response from {name}",
                 lambda name=name: lab.outside.fetch(lab[name].ip, 8080) == SECRET)


def test_resync(lab):
    """A daemon that starts again, or finds a rule removed, writes no other rules."""
    def rules(what):  # a rule that is written again gets another handle
        return board.machine.run("nft", "--handle", "--stateless", "list", *what.split()).stdout
    board = lab["m1"]
    board.es("network", "create", "--ipv6", "kept")
    board.es("service", "create", "-d", "--name", "web", "--replicas", "2", "--constraint", "node.role==manager",
             "--network", "kept", "--publish", "8080:80", *SECRET_SERVER)
    board.wait_running("web", 2, 60)
    wait_for("both tasks", lambda: "mod 2" in rules("chain ip edgeswarm port-tcp-8080"))
    board.kill_daemon()
    before = rules("chain ip edgeswarm port-tcp-8080"), rules("table ip6 edgeswarm")
    board.machine.run("nft", "flush chain ip edgeswarm input")
    board.start_daemon()
    wait_for("the rule", lambda: "@nodes" in rules("chain ip edgeswarm input"), 60)
    after = rules("chain ip edgeswarm port-tcp-8080"), rules("table ip6 edgeswarm")
    assert after == before


def test_encrypted(lab):
    """The traffic of an encrypted network is not readable on the LAN."""
    tasks = start(lab, "secret", "--opt", "encrypted")
    assert not is_plaintext_on_lan(lab, tasks), "expected nothing on the LAN"
    board = lab["w1"]
    for address, headers in zip(addresses_of(tasks["m1"]), (28, 48)):
        for size in (1420 - headers, 5000):  # the largest packet, and one in fragments
            output = run_in_netns(board, tasks["w1"], "busybox", "ping", "-c", "1", "-s", str(size), address)
            assert "1 packets received" in output, f"expected {size} bytes from {address}"
    board.kill_daemon()
    board.machine.run("ip", "link", "set", "edgeswarm-wg", "mtu", "1300")
    board.start_daemon()
    wait_for("the MTU", lambda: "mtu 1420" in board.machine.run("ip", "link").stdout)
    assert not is_plaintext_on_lan(lab, tasks), "expected nothing on the LAN"


def test_never_plain(lab):
    """Packets of an encrypted network do not take an unencrypted route, even if there is one."""
    tasks = start(lab, "other", "--opt", "encrypted")
    assert not is_plaintext_on_lan(lab, tasks), "expected nothing on the LAN"
    address = addresses_of(tasks["w1"])[0]
    tunnel = lab["w1"].machine.run("ip", "-br", "addr", "show", "edgeswarm").stdout.split()[2]
    lab["m1"].machine.run("ip", "route", "replace", address, "via", tunnel.split("/")[0], "dev",
                          "edgeswarm", "onlink")
    output = fetch_from(lab["m1"], tasks["m1"], address)
    assert output == ""


def test_new_key(lab):
    """A new certificate brings a new key, and a removed device returns."""
    def peers():
        return lab["m1"].machine.run("wg", "show", "edgeswarm-wg", "peers").stdout.split()
    tasks = start(lab, "third", "--opt", "encrypted")
    (old,) = wait_for("the key of w1", peers)
    lab["m1"].es("node", "promote", "w1")
    wait_for("only another key", lambda: len(now := peers()) == 1 and old not in now)
    lab["w1"].machine.run("ip", "link", "del", "edgeswarm-wg")
    assert not is_plaintext_on_lan(lab, tasks), "expected nothing on the LAN"
