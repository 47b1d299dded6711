"""Other programs of a board have routes and firewall rules, too, and may remove ours."""
import pytest

from lib.lan import SWITCH_ADDRESS
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER
from lib.tasks import address_of, addresses_of, fetch_from, start_everywhere
from lib.waiting import wait_for


def shell_output(board, line):
    return board.machine.run("sh", "-c", line).stdout


def settings(board):
    return shell_output(board, "nft list ruleset; ip route show table all | grep -v fe80; ip rule; "
                               "ip -br link; cat /proc/sys/net/ipv?/conf/*/forwarding")


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.board("w1")
    shell_output(board, f"ip route add 10.213.0.0/22 via {SWITCH_ADDRESS}; nft 'add table inet mine; "
                        "add chain inet mine forward { type filter hook forward priority 0; }'")
    board.kill_daemon()  # it would take ten seconds to notice the route
    board.start_daemon()
    lab.form(managers=("m1",), workers=("w1",))
    lab.outside = Outside(lab)
    lab.before = settings(board)
    lab["m1"].es("network", "create", "--ipv6", "front")
    lab.tasks = start_everywhere(lab, "web", "--network", "front", "--publish",
                                 "published=8080,target=80,source=keep", *HOSTNAME_SERVER)
    wait_for_connection(lab)
    return lab


def wait_for_connection(lab):
    for address in addresses_of(lab.tasks["m1"])[:2]:
        wait_for(f"a connection to {address}", lambda: fetch_from(lab["w1"], lab.tasks["w1"], address))
    wait_for("both tasks at the published port", lambda: all(
        lab.outside.fetch(lab["m1"].ip, 8080) for _ in lab.tasks))


def test_routed_subnet_refused(lab):
    """No network gets a range that a node reaches through a router."""
    subnet = lab["m1"].get("/networks/front")["IPAM"]["Config"][0]["Subnet"]
    assert subnet == "10.213.4.0/24"
    output = lab["m1"].call("network", "create", "--subnet", "10.213.2.0/24", "clash").stderr
    assert "overlaps with network 10.213.0.0/22 of node w1" in output


def test_notrack_and_offloads(lab):
    """The kernel does not track the packets of the tunnel, and its offloads stay on."""
    tracked = shell_output(lab["w1"], "cat /proc/net/nf_conntrack")
    assert "dport=80" in tracked and "dport=4789" not in tracked
    for device in ("eth0", "edgeswarm", "es-" + lab.tasks["w1"]["ID"][:12]):
        offloads = shell_output(lab["w1"], f"ethtool -k {device}")
        for offload in ("tx-checksumming: on", "tcp-segmentation-offload: on"):
            assert offload in offloads, f"expected {offload} for {device}"


def test_routes_restored(lab):
    """Routes and the tunnel return after somebody has removed them."""
    board = lab["w1"]
    assert "network: restoring" not in board.log_tail(200)
    for command in (f"ip route del {address_of(lab.tasks['m1'])}", "ip addr flush edgeswarm",
                    "ip link set edgeswarm down", "ip link del edgeswarm"):
        with board.frozen():
            shell_output(board, command)
        wait_for_connection(lab)
    assert "WARN network: restoring routes" in board.log_tail(200)


def test_stale_routes_removed(lab):
    """A daemon removes the routes to tasks that ended while it was down."""
    board = lab["w1"]
    lab["m1"].es("service", "create", "-d", "--name", "brief", "--network", "front", "--constraint",
                 "node.hostname==m1", *HOSTNAME_SERVER)
    (task,) = lab["m1"].wait_running("brief", 1)
    route = "ip route show {}; ip -6 route show {}".format(*addresses_of(task))
    wait_for("the route", lambda: shell_output(board, route))
    board.kill_daemon()
    lab["m1"].es("service", "rm", "brief")
    wait_for("the task to end", lambda: len(lab["m1"].task_ids()) == 1)
    board.start_daemon()
    wait_for("no route", lambda: not shell_output(board, route))


def test_dropping_firewall_reported(lab):
    """Info names a firewall that drops the packets of tasks."""
    board = lab["w1"]
    shell_output(board, "nft 'add chain inet mine forward { policy drop; }'")
    output = board.call("info")
    shell_output(board, "nft 'add chain inet mine forward { policy accept; }'")
    assert "table inet mine drops" in output.stdout + output.stderr


def test_unrelated_rules_unchanged(lab):
    """A network that comes and goes leaves the rules of other services as they are."""
    def rules(chain):  # a rule that is written again gets another handle
        return shell_output(lab["w1"], f"nft --handle list chain ip edgeswarm {chain}")

    def everything():
        return shell_output(lab["w1"], "nft list table ip edgeswarm")
    before = everything(), rules("port-tcp-8080"), rules("guard")
    lab["m1"].es("network", "create", "--subnet", "10.77.0.0/24", "visitor")
    start_everywhere(lab, "visitor", "--network", "visitor", *HOSTNAME_SERVER)
    assert "10.77.0.0/24" in rules("forward")
    assert rules("port-tcp-8080") == before[1]
    lab["m1"].es("service", "rm", "visitor")
    wait_for("the earlier rules", lambda: (everything(), rules("port-tcp-8080"), rules("guard")) == before)


def test_leave(lab):
    """After leave, the board has exactly its own rules, routes and devices."""
    board = lab["w1"]
    board.es("leave")

    def is_restored():
        assert settings(board) == lab.before
        return True
    wait_for("the earlier settings", is_restored)
