"""The names and addresses of a task are those that programs and tools expect from Docker 28 (docs/internals/design/networks.md#routing)."""
import json
import socket
import subprocess

import pytest

from lib.programs import HOSTNAME_SERVER, SLEEPER, UDP_ECHO, shell
from lib.tasks import address_of, fetch_from, ingress_address_of, output_of, run_in_netns
from lib.waiting import wait_for

TWO_PORTS = shell("trap exit TERM; nc -ll -p 80 -e echo public & nc -ll -p 81 -e echo private & sleep 1d & wait")

UDP_CLIENT = """
import socket, sys
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.settimeout(2)
client.connect((sys.argv[1], 7))
client.send(b"echo")
print(client.recv(9).decode())
"""
# As Node.js asks for it.
LOCALHOST = """
import socket
print(*{one[0].name for one in socket.getaddrinfo(None, 80, flags=socket.AI_ADDRCONFIG)})
"""


def create(lab, name, node, *args, replicas=1):
    lab["m1"].es("service", "create", "-d", "--name", name, "--replicas", str(replicas), "--constraint",
                 f"node.hostname=={node}", *args)
    return sorted(lab["m1"].wait_running(name, replicas), key=lambda task: task["Slot"])


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    lab["m1"].es("network", "create", "front")
    lab["m1"].es("network", "create", "--internal", "back")
    (lab.client,) = create(lab, "client", "m1", "--network", "front", *SLEEPER)
    (lab.web,) = create(lab, "web", "w1", "--network", "front", "--publish", "8080:80", *TWO_PORTS)
    (lab.db,) = create(lab, "db", "w1", "--network", "back", "--hostname", "hidden", *TWO_PORTS)
    return lab


def test_hostname(lab):
    """The tasks of a network find each other by host name, also on other nodes and from a template."""
    def resolve(name):
        return run_in_netns(lab["m1"], lab.client, "dig", "+short", "+time=1", "+tries=1", "@127.0.0.11", name)
    for task in create(lab, "broker", "w1", "--network", "front", "--hostname",
                       "MQ-{{.Task.Slot}}.{{.Node.Hostname}}", *HOSTNAME_SERVER, replicas=2):
        wait_for("the name", lambda task=task: resolve(f"mq-{task['Slot']}.w1") == address_of(task))
    assert address_of(lab.db) not in resolve("hidden")


def test_no_ipv6(lab):
    """Without a network with IPv6, a task has only ::1, and glibc offers programs only IPv4."""
    devices = json.loads(run_in_netns(lab["w1"], lab.web, "ip", "-6", "-j", "addr"))
    assert [one["local"] for device in devices for one in device.get("addr_info", [])] == ["::1"]
    assert "eth0" not in run_in_netns(lab["w1"], lab.web, "ip", "-6", "route")
    assert run_in_netns(lab["w1"], lab.web, "python3", "-c", LOCALHOST) == "AF_INET"


def test_gateway(lab):
    """A task reaches its node at its gateway, unless its networks are internal, and never the node's localhost."""
    board = lab["w1"]
    board.machine.start("busybox", "nc", "-ll", "-p", "2947", "-e", "echo", "node", output=subprocess.DEVNULL)
    board.machine.start("python3", "-c", UDP_ECHO, "7", output=subprocess.DEVNULL)
    gateway = run_in_netns(board, lab.web, "ip", "route", "show", "default").split()[2]
    wait_for("TCP", lambda: fetch_from(board, lab.web, gateway, 2947) == "node")
    wait_for("UDP", lambda: run_in_netns(board, lab.web, "python3", "-c", UDP_CLIENT, gateway) == "echo")
    wait_for("a published port", lambda: fetch_from(board, lab.web, gateway, 8080) == "public")
    assert fetch_from(board, lab.db, gateway, 2947) == ""
    with board.machine.in_network(lambda: socket.create_server(("127.0.0.1", 2948))) as private:
        fetch_from(board, lab.web, gateway, 2948)
        private.setblocking(False)
        with pytest.raises(BlockingIOError):
            private.accept()
    for network in ("front", "host"):
        assert output_of(lab["m1"].docker, "--constraint", "node.hostname==w1", "--network", network, "--host",
                         "board:host-gateway", *shell("nc -w 2 board 2947")) == ["node"]


def test_listed_addresses(lab):
    """Only a service that publishes is listed in the ingress network. All other addresses respond."""
    manager, board = lab["m1"], lab["w1"]
    (alone,) = create(lab, "alone", "w1", *SLEEPER)
    for task, expected in ((lab.web, ["front", "ingress"]), (lab.db, ["back"]), (alone, [])):
        attachments = {one["Network"]["Spec"]["Name"]: one for one in task["NetworksAttachments"]}
        in_container = board.get(f"/containers/{task['ID']}/json")["NetworkSettings"]["Networks"]
        vips = manager.get(f"/services/{task['ServiceID']}")["Endpoint"].get("VirtualIPs", [])
        assert list(attachments) == expected
        assert sorted(in_container) == (expected or ["bridge"])
        assert [one["NetworkID"] for one in vips] == [one["Network"]["ID"] for one in attachments.values()]
        for (name, attachment), vip in zip(attachments.items(), vips):
            assert len(attachment["Addresses"]) == 1
            if name == "ingress":
                continue
            client = (manager, lab.client) if name == "front" else (board, task)
            for text in (*attachment["Addresses"], in_container[name]["IPAddress"], vip["Addr"]):
                wait_for(f"a response from {text}",
                         lambda client=client, text=text: fetch_from(*client, text.split("/")[0]) == "public")
    assert list(board.get("/networks/ingress")["Containers"]) == [lab.web["ID"]]


def test_only_target_ports(lab):
    """Through the tunnel, ingress addresses are open only at the target ports of published ports."""
    manager = lab["m1"]
    web, db = (ingress_address_of(lab["w1"], task) for task in (lab.web, lab.db))

    def fetch(address, port):
        return manager.machine.run("busybox", "nc", "-w", "1", address, str(port), check=False).stdout.strip()

    def expect_only_port_80():
        wait_for("the target port", lambda: fetch(web, 80) == "public")
        assert (fetch(web, 81), fetch(db, 80)) == ("", "")
    # The daemon has no route to a task that publishes nothing, but a forger needs none.
    node = manager.machine.run("ip", "route", "show", web).stdout.split()[2]
    manager.machine.run("ip", "route", "add", db, "via", node, "dev", "edgeswarm", "onlink")
    expect_only_port_80()
    manager.es("service", "update", "-d", "--publish-add", "published=8081,target=81,source=keep", "web")
    wait_for("the new port", lambda: fetch(manager.ip, 8081) == "private")
    # With source=keep, packets in the tunnel may have any source address.
    manager.machine.run("ip", "addr", "add", "198.51.100.1", "dev", "lo")
    manager.machine.run("ip", "route", "replace", db, "via", node, "dev", "edgeswarm", "onlink", "src", "198.51.100.1")
    assert fetch(db, 80) == ""
    manager.es("service", "update", "-d", "--publish-rm", "81", "web")
    wait_for("the port to close", lambda: fetch(web, 81) == "")
    lab["w1"].kill_daemon()
    lab["w1"].machine.run("nft", "flush", "set", "ip", "edgeswarm", "target_ports")
    lab["w1"].start_daemon()
    expect_only_port_80()
