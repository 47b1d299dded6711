"""Whom the boards ask for the time, with real chronyds that cannot change a clock. tests/qemu/test_time.py has clocks that differ."""
import json
import socket
import struct
import subprocess
import time

import pytest

from lib.chrony import Chrony
from lib.lan import SWITCH_ADDRESS
from lib.status import problems, wait_problem
from lib.waiting import expect_unchanged, wait_for

MANAGERS = ("m1", "m2", "m3")
CHECK_INTERVAL_S = 3  # of the daemon
OWN_SERVER = f"server {SWITCH_ADDRESS} iburst minpoll 0 maxpoll 0"


@pytest.fixture(scope="module")
def lab(lab):
    for name in (*MANAGERS, "w1"):
        board = lab.board(name)
        board.stop_daemon()
        board.chrony = Chrony(board.machine, board.directory).start()
        board.start_daemon()
    lab.form(MANAGERS, ("w1",), with_image=False)
    wait_all_follow_the_leader(lab)
    return lab


def clocks(board):
    return {row["Hostname"]: row for row in map(json.loads, board.es("time", "ls", "--format", "json").splitlines())}


def wait_sources(board, expected):
    def has_them():
        try:
            assert board.chrony.sources() == expected
        except subprocess.CalledProcessError:
            return False  # chronyc asks for one source after the other, while the daemon may remove one.
        return True
    wait_for(f"the sources of {board.name}", has_them, 90, 0.5)


def wait_source(lab, name, source):
    wait_for(f"the source {source} of {name}", lambda: clocks(lab.manager())[name]["Source"] == source, 90, 0.5)


def wait_all_follow_the_leader(lab):
    leader = lab.leader()
    for board in lab.boards.values():
        if board is not leader and board.is_running:
            wait_sources(board, {leader.ip: "*"})
    return leader


def test_all_follow_the_leader(lab):
    leader = wait_all_follow_the_leader(lab)
    assert set(leader.chrony.sources()) == {lab[name].ip for name in MANAGERS} - {leader.ip}
    wait_source(lab, "w1", "manager")
    assert clocks(leader)[leader.name]["Source"] == "none"
    assert not problems(leader)


def test_only_managers_answer_and_only_members(lab):
    wait_for("all managers to answer", lambda: all(lab[name].chrony.allows(lab["w1"].ip) for name in MANAGERS))
    assert not any(lab[name].chrony.allows(SWITCH_ADDRESS) for name in MANAGERS)
    assert ":123 " not in lab["w1"].machine.run("ss", "-uln").stdout


def test_restart_of_chronyd(lab):
    lab["w1"].chrony.stop()
    lab["w1"].chrony.start()
    wait_all_follow_the_leader(lab)


def test_another_leader(lab):
    """The new daemon of the old leader takes back what the one before it has configured."""
    old = lab.leader()
    old.kill_daemon()
    wait_for("another leader", lambda: lab.leader() is not old)
    old.start_daemon()
    wait_all_follow_the_leader(lab)


@pytest.fixture(scope="module")
def server(lab):
    """A time server on the LAN, which each test starts and stops."""
    return Chrony(lab.lan.machine, lab.directory)


def test_own_server_replaces_the_managers(lab, server):
    """The managers fill in only while the user's server does not answer, and it is never removed."""
    worker = lab["w1"]
    worker.chrony.stop()
    worker.chrony.start(OWN_SERVER)
    without_server = {SWITCH_ADDRESS: "?", lab.leader().ip: "*"}
    wait_sources(worker, without_server)
    server.start("local stratum 10", "allow")
    wait_sources(worker, {SWITCH_ADDRESS: "*"})
    wait_source(lab, "w1", "server")
    server.stop()
    wait_for("the leader again", lambda: worker.chrony.sources().get(lab.leader().ip) == "*", 90, 0.5)


def test_leader_follows_a_manager_with_a_server(lab, server):
    leader = lab.leader()
    manager = next(lab[name] for name in MANAGERS if name != leader.name)
    server.start("local stratum 2", "allow")
    manager.chrony.stop()
    manager.chrony.start(OWN_SERVER)
    wait_for("the leader to follow", lambda: leader.chrony.sources()[manager.ip] == "*", 240, 0.5)
    wait_source(lab, manager.name, "server")

    assert "No clock is set" in leader.call("time", "set").stderr
    result = leader.call("time", "set", "2040-01-01T00:00:00Z")
    assert result.returncode == 1 and "follows a time server" in result.stderr, result.stderr
    server.stop()
    manager.chrony.stop()
    manager.chrony.start()
    wait_for("no server", lambda: all(row["Source"] != "server" for row in clocks(leader).values()), 90, 0.5)


def test_leader_follows_a_manager_with_a_reference_clock(lab):
    """The test sends samples to chrony's driver SOCK, as gpsd does. When they end, the manager no longer claims that source."""
    leader = lab.leader()
    manager = next(lab[name] for name in MANAGERS if name != leader.name)
    path = f"{manager.directory}/gps"
    manager.chrony.stop()
    manager.chrony.start(f"refclock SOCK {path} refid GPS poll 0 filter 1")

    def is_followed():
        # The fields are the time of the sample, the clock's offset, no pulse, no leap second, padding, and a magic number.
        receiver.sendto(struct.pack("lldiiii", *divmod(time.time_ns() // 1000, 10**6), 0, 0, 0, 0, 0x534F434B), path)
        return leader.chrony.sources()[manager.ip] == "*" and clocks(leader)[manager.name]["Source"] == "gps"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        wait_for("the leader to follow", is_followed, 240, 0.5)
    wait_for("no reference clock", lambda: clocks(leader)[manager.name]["Source"] != "gps", 90, 0.5)
    manager.chrony.stop()
    manager.chrony.start()


def test_set_reports_each_board_that_it_cannot_set(lab):
    lab["w1"].chrony.stop()
    wait_for("a board without chrony", lambda: clocks(lab["m1"])["w1"]["Chrony"] == "no")
    assert "2020 to 2099" in lab["m1"].call("time", "set", "1999-01-01T00:00:00Z").stderr
    assert "not a manager" in lab["w1"].call("time", "set").stderr
    result = lab["m1"].call("time", "set", "2040-01-01T00:00:00Z")
    assert result.returncode == 1 and "on 0 of 4 boards" in result.stdout, result
    assert all(f"{name}: its clock could not be set" in result.stderr for name in MANAGERS), result.stderr
    assert "w1: it is" in result.stderr, result.stderr
    wait_problem(lab["m1"], "clock-error", "m2")
    lab["w1"].chrony.start()


def test_demoted_manager_stops_answering(lab):
    board = next(lab[name] for name in MANAGERS if name != lab.leader().name)
    lab.leader().es("node", "demote", board.name)
    wait_for("its port to close", lambda: ":123 " not in board.machine.run("ss", "-uln").stdout, 60, 0.5)
    wait_for("the leader to forget it", lambda: board.ip not in lab.leader().chrony.sources(), 60, 0.5)


def test_setting_and_leaving(lab):
    worker = lab["w1"]
    worker.stop_daemon()
    worker.chrony.stop()
    worker.chrony.start()
    worker.start_daemon(flags=("--chrony", "no"))
    expect_unchanged("no sources", worker.chrony.sources, 2 * CHECK_INTERVAL_S)
    assert not worker.chrony.sources()
    worker.stop_daemon()
    worker.start_daemon()
    wait_for("a source", worker.chrony.sources)
    worker.es("leave")
    wait_sources(worker, {})
