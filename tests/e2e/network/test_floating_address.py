"""A client on the LAN uses the floating address through power cuts, a reboot and a partition."""
import signal
import tempfile

import pytest

from lib.advice import follow_advice
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.outages import power_off_site
from lib.outside import Outside
from lib.programs import UDP_ECHO, shell
from lib.status import problems, wait_problem
from lib.tasks import enter_netns, start_everywhere, stop
from lib.traffic import CLIENT
from lib.waiting import expect_unchanged, wait_for

ADDRESS = f"{PREFIX}.50"
NODES = ("m1", "w1", "w2")

# A connected socket takes only replies from the address that it sends to.
UDP_CLIENT = f"""
import socket
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.settimeout(1)
client.connect(("{ADDRESS}", 5000))
client.send(b"echo")
print(client.recv(100).decode())
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab.outside = Outside(lab)
    lab.tasks = start_everywhere(lab, "web", "--publish", "8080:80", "--publish", "5000:5000/udp",
                                 *shell("trap exit TERM; httpd -h /tmp; sleep 1d & wait"))
    lab["m1"].wait_running("web", len(NODES))
    return lab


def holders(lab):
    return [name for name, board in lab.boards.items()
            if board.machine.is_on and f" {ADDRESS}/" in board.machine.run("ip", "-o", "addr").stdout]


def answers(lab):
    program = f"import socket; socket.create_connection(('{ADDRESS}', 8080), 0.3); print('ok')"
    return lab.outside.run("python3", "-c", program) == "ok"


def wait_for_holder(lab, other_than=None, timeout=5):
    def reached():
        found = holders(lab)
        assert len(found) == 1 and found[0] != other_than and answers(lab), found
        return lab[found[0]]
    return wait_for("one holder that answers", reached, timeout)


def wait_for_cluster(lab):
    wait_for("all nodes", lambda: all(node["Status"] == "Ready" for node in lab["m1"].nodes().values()), 40)
    lab["m1"].wait_running("web", len(NODES), timeout=60)


def test_refusals(lab):
    for reason, address in (("in use", SWITCH_ADDRESS + "/24"), ("in use", lab["w1"].ip + "/24"),
                            ("outside", "192.0.2.50/24"), ("prefix length", ADDRESS + "/16")):
        lab["m1"].expect_refusal(reason, "swarm", "update", "--floating-addr", address)


@pytest.fixture(scope="module")
def floating_address(lab):
    lab["m1"].es("swarm", "update", "--floating-addr", ADDRESS + "/24")
    wait_for_holder(lab)


def test_mesh_answers(lab, floating_address):
    """TCP and UDP work, and the address is not the holder's own."""
    holder = wait_for_holder(lab)
    wait_for("the holder in info", lambda: f"held by {holder.name}" in lab["m1"].es("info"))
    assert holder.get("/info")["Swarm"]["NodeAddr"] == holder.ip
    assert f"src {holder.ip} " in holder.machine.run("ip", "route", "get", SWITCH_ADDRESS).stdout
    servers = [lab[name].machine.start(*enter_netns(lab[name], task), "python3", "-c", UDP_ECHO, "5000", output=tempfile.TemporaryFile())
               for name, task in lab.tasks.items()]
    wait_for("echoes", lambda: all(lab.outside.run("python3", "-c", UDP_CLIENT) == "echo" for _ in NODES))
    for server in servers:
        stop(server)


def test_orderly_reboot(lab, floating_address):
    """No connection fails, although the client opens one after the other."""
    holder = wait_for_holder(lab)
    with tempfile.NamedTemporaryFile("a") as log:
        def lines():
            with open(log.name) as file:
                return file.read().splitlines()
        client = lab.lan.machine.start("python3", "-c", CLIENT, ADDRESS, output=log)
        wait_for("connections", lambda: len(lines()) > 10)
        holder.shut_down()
        count = len(lines())
        wait_for("more connections", lambda: len(lines()) > count + 10)
        stop(client, signal.SIGTERM)
        assert set(lines()) == {"ok"}
    holder.power_on()
    wait_for_cluster(lab)


def test_power_cut(lab, floating_address):
    """The board does not take the address back."""
    holder = wait_for_holder(lab)
    holder.power_off()
    wait_for_holder(lab, holder.name)
    holder.power_on()
    expect_unchanged("the holder", lambda: holders(lab), 6)
    wait_for_cluster(lab)


def test_hung_daemon(lab, floating_address):
    holder = wait_for_holder(lab)
    with holder.frozen():
        wait_for_holder(lab, holder.name)
    wait_for_cluster(lab)


def test_partition(lab, floating_address):
    """The holder keeps its carrier, so there are two until the partition heals."""
    holder = wait_for_holder(lab)
    lab.lan.machine.run("ip", "link", "set", holder.port, "nomaster")
    wait_for("a second holder", lambda: len(holders(lab)) == 2 and answers(lab), 5)
    lab.lan.machine.run("ip", "link", "set", holder.port, "master", "br0")
    wait_for_holder(lab)
    wait_for_cluster(lab)


def test_silent_link(lab, floating_address):
    """A board with a carrier that hears nobody leaves the address alone."""
    holder = wait_for_holder(lab)
    deaf = lab["w1" if holder.name == "w2" else "w2"]
    lab.lan.machine.run("ip", "link", "set", deaf.port, "arp", "off", "nomaster")  # or the port would answer for the gateway
    wait_for("the end of its probes", lambda: "hears no other machine" in deaf.es("info"))
    assert holders(lab) == [holder.name]
    lab.lan.machine.run("ip", "link", "set", deaf.port, "master", "br0")
    wait_for_cluster(lab)
    assert holders(lab) == [holder.name]


def test_last_board_without_a_router(lab, floating_address):
    """The board has no gateway, and has never met the only other machine."""
    holder = wait_for_holder(lab)
    last = lab["w1" if holder.name == "w2" else "w2"]
    others = [board for board in lab.boards.values() if board is not last]
    last.machine.run("sh", "-ec", "ip route del default; ip neigh flush dev eth0")
    lab.lan.machine.run("ip", "neigh", "flush", "dev", "br0")
    for board in others:
        lab.lan.unplug(board.port)
    wait_for("the address", lambda: last.name in holders(lab), 8)
    last.machine.run("ip", "route", "add", "default", "via", SWITCH_ADDRESS)
    for board in others:
        lab.lan.replug(board.port)
    wait_for_cluster(lab)


def test_site_without_a_manager(lab, floating_address):
    power_off_site(lab)
    lab["w2"].power_on()
    wait_for("the address", lambda: holders(lab) == ["w2"], 5)
    lab["m1"].power_on()
    lab["w1"].power_on()
    wait_for_cluster(lab)


def test_changed_lan(lab, floating_address):
    """A LAN leaves the floating address for the range of a network. `status` reports both, and its remedies work."""
    manager = lab["m1"]
    manager.es("network", "create", "back")
    manager.machine.run("sh", "-ec", "ip link add lan1 up type veth peer lan2; ip link set lan2 up; ip addr add 192.168.7.9/24 dev lan1")
    wait_for("the new LAN", lambda: manager.call("swarm", "update", "--floating-addr", "192.168.7.50/24").returncode == 0, 20)
    manager.machine.run("sh", "-ec", "ip addr flush dev lan1; ip addr add 10.213.0.9/23 dev lan1")
    assert "10.213.0.0/24 overlaps the LAN 10.213.0.0/23 of m1" in wait_problem(manager, "network-overlap", "back")["Cause"]
    assert "no running board" in wait_problem(manager, "floating-address-failed")["Cause"]
    follow_advice(manager, "floating-address-failed", shows="no running board")
    manager.es("swarm", "update", "--floating-addr", ADDRESS + "/24")
    follow_advice(manager, "network-overlap", "back", choice=1)
    manager.es("network", "create", "back")
    wait_for("the end of both", lambda: not {kind for kind, _ in problems(manager)} & {"network-overlap", "floating-address-failed"})


def test_removal(lab, floating_address):
    lab["m1"].es("swarm", "update", "--floating-addr", "none")
    wait_for("no holder", lambda: holders(lab) == [], 5)
    assert "edgeswarm.floating-addr" not in lab["m1"].get("/swarm")["Spec"]["Labels"]
