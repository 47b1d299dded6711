"""Traffic between tasks is encrypted by default, whatever the clocks do. The evidence is a capture on the boards' switch."""
import contextlib
import datetime
import itertools
import json
import socket
import threading
import time

import pytest

from guests.chrony import chrony_files
from guests.virt import VirtGuest, image_for
from lib.outages import firewall
from lib.status import problems, wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.story

PRESET = "aarch64"
MARKER = "tulip-7-anvil"
# The client knows the marker only in two parts, so that neither a specification nor an image has it.
SERVER = ["sh", "-c", "echo $$(hostname) >/tmp/tulip-7-$$PART; dd if=/dev/zero of=/tmp/large bs=1M count=8; exec httpd -f -h /tmp"]
SERVICE = {"image": "busybox", "hostname": "{{.Node.Hostname}}", "environment": {"PART": "anvil"}, "stop_grace_period": "0s",
           "command": SERVER, "networks": ["default", "clear"], "deploy": {"mode": "global"}}
STACK = {"services": {"web": SERVICE}, "networks": {"clear": {"driver_opts": {"encrypted": "false"}}}}
PROCESS = "httpd -f -h /tmp"


def add_board(lab, name):
    board = VirtGuest(lab, name, PRESET, lab.files)
    board.kernel_options = "clock_chip=no"
    return board.power_on(wait=False)


def repeat(board, *args):
    """On a busy machine, emulated managers elect often."""
    return wait_for(f"`{' '.join(args[:2])}` on {board.name}", lambda: (result := board.call(*args)).returncode == 0 and result, 60, 1)


@pytest.fixture(scope="module")
def lab(lab):
    lab.files = {**chrony_files(lab, PRESET), "busybox.tar": image_for(lab, PRESET), "s.yaml": lab.write("s.yaml", json.dumps(STACK))}
    for board in [add_board(lab, name) for name in ("n1", "n2", "n3")]:
        board.wait_booted()
    lab["n1"].es("init", "--managers", "0", "--dispatcher-heartbeat", "60s")
    for name in ("n2", "n3"):
        repeat(lab[name], "join", lab["n1"].es("join-token", "-q", "manager"))
    lab["n1"].es("image", "load", "-i", "/files/busybox.tar")
    return lab


@contextlib.contextmanager
def capture(lab):
    """Yields a list of the sources of the frames that have the marker."""
    sources, is_done = [], threading.Event()

    def read(wire):
        while not is_done.is_set():
            with contextlib.suppress(TimeoutError):
                if MARKER.encode() in (frame := wire.recv(65536)):
                    sources.append(socket.inet_ntoa(frame[26:30]))
    with lab.lan.machine.in_network(lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))) as wire:
        wire.settimeout(0.2)
        reader = threading.Thread(target=read, args=(wire,))
        reader.start()
        try:
            yield sources
        finally:
            is_done.set()
            reader.join()


def in_task(board, command):
    (pid,) = board.wait_processes(PROCESS, 1)
    return board.run(f"nsenter -t {pid} -n {command}")


def address_of(board, network):
    return next(one["IPv4Address"].split("/")[0] for one in json.loads(board.es("network", "inspect", network))[0]["Containers"].values())


def fetch(client, address):
    return in_task(client, f"timeout 3 wget -qO- http://{address}/{MARKER}").stdout.strip()


def expect_traffic(boards, network="s_default"):
    """The task of each board gets an answer from the task of each other one. The order of `boards` says who begins."""
    for board in boards:
        board.wait_processes(PROCESS, 1)
    for client, server in itertools.permutations(boards, 2):
        address = address_of(server, network)
        wait_for(f"an answer from {server.name} to {client.name}", lambda: fetch(client, address) == server.name, 10, 0.5)


def expect_encrypted_traffic(lab, boards):
    with capture(lab) as sources:
        expect_traffic(boards)
    assert sources == []


def running(lab):
    return [board for board in lab.boards.values() if board.is_running]


def date_text(offset_s):
    return datetime.datetime.fromtimestamp(time.time() + offset_s, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S")


def test_default_and_option(lab):
    assert "in clear" not in repeat(lab["n1"], "stack", "deploy", "-d", "-c", "/files/s.yaml", "s").stderr
    expect_encrypted_traffic(lab, running(lab))
    with capture(lab) as sources:
        expect_traffic(running(lab), "s_clear")
    assert set(sources) == {board.ip for board in running(lab)}
    for network in ("s_clear", "s_default") * 2:
        address, began = address_of(lab["n2"], network), time.monotonic()
        assert in_task(lab["n1"], f"wget -qO /dev/null http://{address}/large").returncode == 0
        print(f"{network}: {8 * 8 * 1.048576 / (time.monotonic() - began):.0f} Mbit/s")


def test_blocked_port_does_not_lead_to_clear_traffic(lab):
    address = address_of(lab["n2"], "s_default")

    def causes():
        fetch(lab["n1"], address)
        return [one["Cause"] for (kind, _), one in problems(lab["n1"]).items() if kind == "data-path-failed"]
    with capture(lab) as sources, firewall(lab.lan.machine, "forward", "udp dport 4790 drop", "bridge"):
        assert "4790/udp" in wait_for("a dead path", causes, 30, 1)[0]
    assert sources == []
    wait_for("no dead path", lambda: not causes(), 30, 1)


def test_reboot_an_hour_behind_without_a_leader(lab):
    """The peer knows a later handshake of this board, and cannot begin one itself."""
    behind, peer = lab["n3"], lab["n1"]
    address = address_of(peer, "s_default")

    def reboot(offset_s):
        behind.sh("sync")
        behind.power_off()
        behind.clock = date_text(offset_s)
        behind.power_on()
        behind.wait_processes(PROCESS, 1)
        began = time.monotonic()
        wait_for("an answer", lambda: fetch(behind, address) == peer.name, 10, 0.5)
        print(f"answered after {time.monotonic() - began:.0f} s")
    # The peer's handshakes (message type 1) must not arrive, because each would restore the session without a new peer. WireGuard
    # begins one 15 s after a packet that got no answer.
    rule = ("meta l4proto { tcp, udp } th dport { 123, 2377, 7946 } drop; "
            f"ip saddr {peer.ip} ip daddr {behind.ip} udp dport 4790 @th,64,8 1 drop")
    with capture(lab) as sources, firewall(lab.lan.machine, "forward", rule, "bridge"):
        reboot(3600)
        log_size = peer.log_size()
        reboot(-3600)
        assert "creating a WireGuard peer anew" in peer.log_tail(1000, log_size)
    assert sources == []
    lab.wait_ready(lab.boards, 3)
    expect_encrypted_traffic(lab, running(lab))


def test_time_set_back_by_a_day(lab):
    """A session lasts three minutes, so each pair then needs a handshake with the earlier time."""
    wait_for("`time set`", lambda: "on 3 of 3 boards" in lab["n1"].call("time", "set", date_text(-86400) + "Z").stdout, 60, 1)
    for board in running(lab):
        assert abs(int(board.sh("date +%s")) - time.time() + 86400) < 600
    end = time.monotonic() + 200
    while time.monotonic() < end:
        expect_encrypted_traffic(lab, running(lab))
        time.sleep(10)


def test_new_board(lab):
    board = add_board(lab, "n4")
    board.wait_booted()
    repeat(board, "join", lab["n1"].es("join-token", "-q", "worker"))
    expect_encrypted_traffic(lab, running(lab))


def test_failover(lab):
    leader = lab.leader()
    repeat(leader, "swarm", "update", "--dispatcher-heartbeat", "5s")
    leader.power_off()
    manager = lab.leader(60)
    repeat(manager, "swarm", "update", "--dispatcher-heartbeat", "60s")
    repeat(manager, "service", "update", "-d", "--force", "--update-parallelism", "0", "s_web")
    wait_for("the end of the update",
             lambda: manager.es("service", "inspect", "-f", "{{.UpdateStatus.State}}", "s_web") == "completed", 60, 1)
    expect_encrypted_traffic(lab, running(lab))


def remove_wireguard(board):
    board.kill_daemon()
    board.sh("ip link del edgeswarm-wg 2>/dev/null; rmmod wireguard")
    board.start_daemon()


def test_lost_module_does_not_lead_to_clear_traffic(lab):
    board, manager = lab["n4"], lab.leader()
    remove_wireguard(board)
    wait_problem(manager, "wireguard-lost", "n4")
    with capture(lab) as sources:
        assert fetch(board, address_of(manager, "s_default")) == ""
        assert fetch(manager, address_of(board, "s_default")) == ""
    assert sources == []
    expect_traffic([board, manager], "s_clear")


def test_board_without_wireguard(lab):
    """Only the traffic of its own tasks is in clear, and the user is told."""
    board, manager = lab["n4"], lab.leader()
    board.es("leave")
    repeat(manager, "node", "rm", "--force", "n4")
    repeat(board, "join", manager.es("join-token", "-q", "worker"))
    deployed = repeat(manager, "stack", "deploy", "-d", "-c", "/files/s.yaml", "s")
    assert "in clear for the tasks on 1 node (n4)" in " ".join(deployed.stderr.split())
    assert "tasks on n4 is in clear" in " ".join(manager.call("doctor", "--site").stdout.split())
    expect_traffic(running(lab))
    expect_encrypted_traffic(lab, [one for one in running(lab) if one is not board])
