"""`edgeswarm doctor` finds each fault that we cause, and nothing on a healthy board."""
import os
import socket

import pytest

from lib.namespaces import Machine
from lib.waiting import wait_for

# These depend on the machine that runs the tests.
HOST_DEPENDENT = {"cmdline", "cgroups", "pressure", "writeback", "clock", "power", "heat", "card", "sync latency", "disk"}


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",), with_image=False)
    return lab


def run_doctor(board, *args, verdict="WRONG", ignored=HOST_DEPENDENT, **options):
    """The messages with this verdict, by their topic."""
    result = board.on_board("doctor", "--config", "/dev/null", *args, **options)
    rows = [(line[:7].strip(), line[7:21].strip(), line[21:]) for line in result.stdout.splitlines()]
    assert (result.returncode, result.stderr) == (int(any(row[0] == "WRONG" for row in rows)), "")
    return {topic: message for word, topic, message in rows if word == verdict and topic not in ignored}


def expect_only(found, topic, text):
    assert list(found) == [topic] and text in found[topic]


def test_healthy(lab):
    """Nothing is wrong with a healthy manager and worker."""
    assert run_doctor(lab["w1"]) == {}
    assert (list(run_doctor(lab["m1"], verdict="ok"))
            == ["settings", "daemon", "kernel", "runtime", "ports", "firewall", "addresses", "managers", "nodes",
                "data path"])


def test_report(lab):
    """The report has its sections and measurements, and none of the secrets that the settings and the log have."""
    board, token = lab["m1"], lab["m1"].es("join-token", "-q", "manager")
    settings = lab.write("report.conf", f"join-token = {token}\nwifi-ssid = barn\nwifi-password = hay and straw\n")
    journal = lab.write("journal/journalctl", f"#!/bin/sh\necho 'a log: {token}, hay and straw, https://me:s3cr3t@example.com/a'\n")
    os.chmod(journal, 0o755)
    path = os.path.join(lab.directory, "report.txt")
    result = board.on_board("doctor", "--config", settings, "--report", path,
                            before=("env", f"PATH={os.path.dirname(journal)}:{os.environ['PATH']}"))
    assert result.returncode == 0 and result.stdout.startswith(f"Wrote {path}")
    with open(path) as file:
        text = file.read()
    for expected in ("## Board", "MemoryAvailableBytes", "running as a manager", "2 of 2 nodes ready", "card: writes ", "AES-128-GCM: ",
                     "a log: [removed], [removed], https://[removed]@example.com/a"):
        assert expected in text
    assert "TKN-1-" not in text and "straw" not in text


def test_report_quotes_no_task(lab):
    board = lab["m1"]
    board.es("service", "create", "-d", "--name", "leaky", "--no-resolve-image", "--restart-delay", "0s", "--mount", "src=s3cr3t,dst=/v",
             "--constraint", "node.labels.s3cr3t==s3cr3t", "s3cr3t", "s3cr3t")
    line = 'agent: restarting a task service=leaky reason="a=b s3cr3t"'
    journal = lab.write("journal/journalctl", f"#!/bin/sh\necho '{line}'\n")
    os.chmod(journal, 0o755)
    text = board.on_board("doctor", "--report", "-", before=("env", f"PATH={os.path.dirname(journal)}:{os.environ['PATH']}")).stdout
    board.es("service", "rm", "leaky")
    assert "restarting a task service=leaky" in text and "service leaky" in text and "s3cr3t" not in text


def test_wifi_that_saves_power(lab):
    """The lab has no radio, so sysfs and `iw` are stand-ins, with the words of iw 6.9."""
    board, state = lab["w1"], lab.write("iw/state", "on")
    iw = lab.write("iw/iw", f'#!/bin/sh\ncase $* in\n"dev eth0 get power_save") echo "Power save: $(cat {state})";;\n'
                            f'"dev eth0 set power_save off") echo off >{state};;\n*) exit 1;;\nesac\n')
    os.chmod(iw, 0o755)
    radio = ("unshare", "-m", "sh", "-c", 'mount -t tmpfs tmpfs /sys/class/net && mkdir -p /sys/class/net/eth0/phy80211 && exec "$@"', "-",
             "env", f"PATH={os.path.dirname(iw)}:{os.environ['PATH']}")
    expect_only(run_doctor(board, before=radio), "wifi", "set power_save off")
    assert "eth0 no longer saves power" in board.on_board("doctor", "--config", "/dev/null", "--fix", before=radio).stdout
    assert run_doctor(board, verdict="ok", before=radio)["wifi"] == "eth0 does not save power"


def test_duplicate_address(lab):
    """Another machine has the address of this board."""
    other = Machine("rival")
    try:
        lab.lan.plug_in(other, 99)
        other.run("ip", "addr", "add", f"{lab['w1'].ip}/24", "dev", "eth0")
        expect_only(run_doctor(lab["w1"]), "addresses", f"02:00:0a:58:00:63 also uses {lab['w1'].ip}")
    finally:
        other.power_off()


def test_overlapping_subnet(lab):
    """A network of the cluster overlaps a LAN."""
    manager = lab["m1"]
    manager.es("network", "create", "--subnet", "192.168.7.0/24", "back")
    manager.machine.run("sh", "-ec", "ip link add lan1 up type veth; ip addr add 192.168.7.9/24 dev lan1")
    expect_only(run_doctor(manager), "addresses", "network back (192.168.7.0/24) overlaps the LAN at lan1")
    manager.machine.run("ip", "link", "del", "lan1")


def test_firewall(lab):
    """A firewall of the manager closes the gossip port."""
    manager = lab["m1"]
    manager.machine.run("nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; policy drop; };"
                        "add rule inet wall in ct state established accept; add rule inet wall in iif lo accept;"
                        "add rule inet wall in tcp dport 2377 accept; add rule inet wall in udp dport { 4789, 7946 } accept")
    try:
        expect_only(run_doctor(lab["w1"]), "managers", f"cannot reach {manager.ip}:7946: no answer")
        assert "inet wall drops incoming packets; its rules must accept 2377/tcp, 7946/tcp" in run_doctor(manager,
                                                                                                          verdict="note")["firewall"]
    finally:
        manager.machine.run("nft", "delete table inet wall")


def test_stopped_daemon(lab):
    """No daemon, a port in use, no runtime, a manager that does not respond; the manager misses the node."""
    manager, board = lab["m1"], lab["w1"]
    board.stop_daemon()
    wait_for("the manager to miss w1", lambda: "w1" in run_doctor(manager).get("nodes", ""), 40)
    file = lab.write("w1.conf", f"runtime = /bin/false\njoin-token = {manager.es('join-token', '-q', 'worker')}\n")
    os.chmod(file, 0o600)
    manager.stop_daemon()
    with board.machine.in_network(lambda: socket.create_server(("", 2377))):
        found = run_doctor(board, "--config", file)
    assert list(found) == ["daemon", "runtime", "ports", "managers"]
    assert "0.0.0.0:2377: Address already in use" in found["ports"]
    assert f"{manager.ip}:2377: Connection refused" in found["managers"]


@pytest.fixture
def no_daemon(lab):
    if lab["w1"].is_running:
        lab["w1"].stop_daemon()


def test_disk(lab, no_daemon):
    """A data directory in memory, or read-only."""
    board = lab["w1"]
    directory = os.path.join(board.directory, "other")
    file = lab.write("w1.conf", f"data-dir = {directory}/data\n")
    os.mkdir(directory)
    for options, text in (("rw", "is in memory"), ("remount,ro", "is read-only")):
        board.machine.run("mount", "-t", "tmpfs", "-o", options, "none", directory)
        assert text in run_doctor(board, "--config", file, ignored=())["disk"]


def test_settings(lab, no_daemon):
    """Wrong lines are listed; --fix hides a password from other users."""
    board = lab["w1"]
    file = lab.write("w1.conf", "hostnam = a\n")
    assert 'line 1: unknown key "hostnam"' in run_doctor(board, "--config", file)["settings"]
    lab.write("w1.conf", "wifi-password = hush hush\n")
    os.chmod(file, 0o644)
    assert "--fix" in run_doctor(board, "--config", file)["settings"]
    assert os.stat(file).st_mode & 0o777 == 0o644
    # The kernel command line of this machine must stay as it is.
    board.machine.run("sh", "-c", "! [ -d /boot ] || mount -t tmpfs none /boot")
    expect_only(run_doctor(board, "--config", file, "--fix", verdict="fixed"), "settings", "only its owner")
    assert os.stat(file).st_mode & 0o777 == 0o600
