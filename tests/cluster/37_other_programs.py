#!/usr/bin/env python3
"""Other programs of a board have routes and firewall rules, too, and may remove ours."""
import sys
sys.dont_write_bytecode = True

from lib.lan import SWITCH_ADDRESS
from lib.outside import Outside
from lib.programs import LISTENS
from lib.suite import Suite
from lib.tasks import address_of, addresses_of, ask_from, start_everywhere
from lib.waiting import expect, wait_for


def shown(board, line):
    return board.machine.run("sh", "-c", line).stdout


def settings(board):
    return shown(board, "nft list ruleset; ip route show table all | grep -v fe80; ip rule; "
                        "ip -br link; cat /proc/sys/net/ipv?/conf/*/forwarding")


def prepare(lab):
    board = lab.board("w1")
    shown(board, f"ip route add 10.0.0.0/22 via {SWITCH_ADDRESS}; nft 'add table inet mine; "
                 "add chain inet mine forward { type filter hook forward priority 0; }'")
    board.kill_daemon()  # it would take ten seconds to notice the route
    board.start_daemon()
    lab.form(managers=("m1",), workers=("w1",))
    lab.outside = Outside(lab)
    lab.before = settings(board)
    lab["m1"].es("network", "create", "--ipv6", "front")
    lab.tasks = start_everywhere(lab, "web", "--network", "front", "--publish",
                                 "published=8080,target=80,source=keep", *LISTENS)
    wait_for_connection(lab)


suite = Suite(prepare)


def wait_for_connection(lab):
    for address in addresses_of(lab.tasks["m1"])[:2]:
        wait_for(f"a connection to {address}", lambda: ask_from(lab["w1"], lab.tasks["w1"], address))
    wait_for("both tasks at the published port", lambda: all(
        lab.outside.ask(lab["m1"].ip, 8080) for _ in lab.tasks))


@suite.test("no network gets a range that a node reaches through a router")
def routed(lab):
    subnet = lab["m1"].get("/networks/front")["IPAM"]["Config"][0]["Subnet"]
    expect(subnet == "10.0.4.0/24", "the first range after the route", subnet)
    said = lab["m1"].call("network", "create", "--subnet", "10.0.2.0/24", "clash").stderr
    expect("overlaps with network 10.0.0.0/22 of node w1" in said, "the route", said)


@suite.test("the kernel does not track the packets of the tunnel, and its offloads stay on")
def cheap(lab):
    tracked = shown(lab["w1"], "cat /proc/net/nf_conntrack")
    expect("dport=80" in tracked and "dport=4789" not in tracked, "only inner connections", tracked)
    for device in ("eth0", "edgeswarm", "es-" + lab.tasks["w1"]["ID"][:12]):
        offloads = shown(lab["w1"], f"ethtool -k {device}")
        for offload in ("tx-checksumming: on", "tcp-segmentation-offload: on"):
            expect(offload in offloads, f"{offload} for {device}", offloads)


@suite.test("routes and the tunnel return after somebody has removed them")
def removed(lab):
    board = lab["w1"]
    expect("somebody" not in board.log_tail(200), "no complaint so far", board.log_tail(200))
    for command in (f"ip route del {address_of(lab.tasks['m1'])}", "ip addr flush edgeswarm",
                    "ip link set edgeswarm down", "ip link del edgeswarm"):
        with board.frozen():
            shown(board, command)
        wait_for_connection(lab)
    said = board.log_tail(200).count("somebody has removed routes")
    expect(said == 1, "one line in the log", said)


@suite.test("a daemon removes the routes to tasks that ended while it was down")
def stale(lab):
    board = lab["w1"]
    lab["m1"].es("service", "create", "-d", "--name", "brief", "--network", "front", "--constraint",
                 "node.hostname==m1", *LISTENS)
    (task,) = lab["m1"].wait_running("brief", 1)
    route = "ip route show {}; ip -6 route show {}".format(*addresses_of(task))
    wait_for("the route", lambda: shown(board, route))
    board.kill_daemon()
    lab["m1"].es("service", "rm", "brief")
    wait_for("the task to end", lambda: len(lab["m1"].task_ids()) == 1)
    board.start_daemon()
    wait_for("no route", lambda: not shown(board, route))


@suite.test("info names a firewall that drops the packets of tasks")
def strict(lab):
    board = lab["w1"]
    shown(board, "nft 'add chain inet mine forward { policy drop; }'")
    said = board.call("info")
    shown(board, "nft 'add chain inet mine forward { policy accept; }'")
    expect("table inet mine drops" in said.stdout + said.stderr, "the table", said)


@suite.test("a network that comes and goes leaves the rules of other services as they are")
def smallest_change(lab):
    def rules(chain):  # a rule that is written again gets another handle
        return shown(lab["w1"], f"nft --handle list chain ip edgeswarm {chain}")

    def everything():
        return shown(lab["w1"], "nft list table ip edgeswarm")
    before = everything(), rules("port-tcp-8080"), rules("guard")
    lab["m1"].es("network", "create", "--subnet", "10.77.0.0/24", "visitor")
    start_everywhere(lab, "visitor", "--network", "visitor", *LISTENS)
    expect("10.77.0.0/24" in rules("forward"), "the new network", rules("forward"))
    expect(rules("port-tcp-8080") == before[1], before[1], rules("port-tcp-8080"))
    lab["m1"].es("service", "rm", "visitor")
    wait_for("the earlier rules", lambda: (everything(), rules("port-tcp-8080"), rules("guard")) == before)


@suite.test("after leave, the board has exactly its own rules, routes and devices")
def leave(lab):
    board = lab["w1"]
    board.es("leave")
    wait_for("the earlier settings", lambda: not expect(settings(board) == lab.before, lab.before,
                                                        settings(board)))


suite.run()
