#!/usr/bin/env python3
"""`edgeswarm doctor` finds each fault that we cause, and nothing on a healthy board."""
import sys
sys.dont_write_bytecode = True

import os
import socket

from lib.namespaces import Machine
from lib.suite import Suite
from lib.waiting import expect, expect_equal, expect_in, wait_for

# These depend on the machine that runs the tests.
OF_HOST = {"boot line", "cgroups", "clock", "power", "heat", "card", "time to sync", "disk"}


def prepare(lab):
    lab.form(("m1",), ("w1",), with_image=False)


suite = Suite(prepare)


def examine(board, *words, verdict="WRONG", ignored=OF_HOST, **options):
    """The sentences with this verdict, by their topic."""
    done = board.on_board("doctor", "--config", "/dev/null", *words, **options)
    rows = [(line[:7].strip(), line[7:21].strip(), line[21:]) for line in done.stdout.splitlines()]
    expect_equal((done.returncode, done.stderr), (int(any(row[0] == "WRONG" for row in rows)), ""))
    return {topic: sentence for word, topic, sentence in rows if word == verdict and topic not in ignored}


def expect_only(found, topic, text):
    expect(list(found) == [topic] and text in found[topic], f"only {topic}: {text}", found)


@suite.test("nothing is wrong with a healthy manager and worker")
def healthy(lab):
    expect_equal(examine(lab["w1"]), {})
    expect_equal(list(examine(lab["m1"], verdict="ok")),
                 ["settings", "daemon", "kernel", "runtime", "ports", "firewall", "addresses", "managers", "nodes"])


@suite.test("another machine has the address of this board")
def rival(lab):
    other = Machine("rival")
    try:
        lab.lan.plug_in(other, 99)
        other.run("ip", "addr", "add", f"{lab['w1'].ip}/24", "dev", "eth0")
        expect_only(examine(lab["w1"]), "addresses", f"02:00:0a:58:00:63 also uses {lab['w1'].ip}")
    finally:
        other.power_off()


@suite.test("a network of the cluster overlaps a LAN")
def overlap(lab):
    manager = lab["m1"]
    manager.es("network", "create", "--subnet", "192.168.7.0/24", "back")
    manager.machine.run("sh", "-ec", "ip link add lan1 up type veth; ip addr add 192.168.7.9/24 dev lan1")
    expect_only(examine(manager), "addresses", "network back (192.168.7.0/24) overlaps the LAN at lan1")
    manager.machine.run("ip", "link", "del", "lan1")


@suite.test("a firewall of the manager closes the gossip port")
def firewall(lab):
    manager = lab["m1"]
    manager.machine.run("nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; policy drop; };"
                        "add rule inet wall in ct state established accept; add rule inet wall in iif lo accept;"
                        "add rule inet wall in tcp dport 2377 accept; add rule inet wall in udp dport 7946 accept")
    try:
        expect_only(examine(lab["w1"]), "managers", f"cannot reach {manager.ip}:7946: no answer")
        expect_in("inet wall drops incoming packets; its rules must accept 2377/tcp, 7946/tcp",
                  examine(manager, verdict="note")["firewall"])
    finally:
        manager.machine.run("nft", "delete table inet wall")


@suite.test("no daemon, a port in use, no runtime, a manager that does not answer; the manager misses the node")
def stopped(lab):
    manager, board = lab["m1"], lab["w1"]
    board.stop_daemon()
    wait_for("the manager to miss w1", lambda: "w1" in examine(manager).get("nodes", ""), 40)
    file = lab.write("w1.conf", f"runtime = /bin/false\njoin-token = {manager.es('join-token', '-q', 'worker')}\n")
    os.chmod(file, 0o600)
    manager.stop_daemon()
    with board.machine.in_network(lambda: socket.create_server(("", 2377))):
        found = examine(board, "--config", file)
    expect_equal(list(found), ["daemon", "runtime", "ports", "managers"])
    expect_in("0.0.0.0:2377: Address already in use", found["ports"])
    expect_in(f"{manager.ip}:2377: Connection refused", found["managers"])


@suite.test("a data directory in memory, or read-only")
def disk(lab):
    board = lab["w1"]
    folder = os.path.join(board.folder, "other")
    file = lab.write("w1.conf", f"data-dir = {folder}/data\n")
    os.mkdir(folder)
    for options, text in (("rw", "is in memory"), ("remount,ro", "is read-only")):
        board.machine.run("mount", "-t", "tmpfs", "-o", options, "none", folder)
        expect_in(text, examine(board, "--config", file, ignored=())["disk"])


@suite.test("wrong lines are listed; --fix hides a password from other users")
def settings(lab):
    board = lab["w1"]
    file = lab.write("w1.conf", "hostnam = a\n")
    expect_in('line 1: unknown key "hostnam"', examine(board, "--config", file)["settings"])
    lab.write("w1.conf", "wifi-password = hush hush\n")
    os.chmod(file, 0o644)
    expect_in("--fix", examine(board, "--config", file)["settings"])
    expect_equal(os.stat(file).st_mode & 0o777, 0o644)
    # The boot line of this machine must stay as it is.
    board.machine.run("sh", "-c", "! [ -d /boot ] || mount -t tmpfs none /boot")
    expect_only(examine(board, "--config", file, "--fix", verdict="fixed"), "settings", "only its owner")
    expect_equal(os.stat(file).st_mode & 0o777, 0o600)


suite.run()
