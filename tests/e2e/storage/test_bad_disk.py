"""A manager's data disk fails, becomes read-only or stalls. The manager stops leading, says why,
and returns when the disk works."""
import errno
import os
import time

import pytest

from lib.faulty_disk import set_disk_fault, use_faulty_disks
from lib.programs import SLEEPER
from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

MANAGERS = ("m1", "m2", "m3")


@pytest.fixture(scope="module")
def lab(lab):
    use_faulty_disks(lab)
    lab.form(MANAGERS, ("w1",))
    lab.leader().es("service", "create", "--detach", "--name", "web", "--mode", "global", *SLEEPER)
    lab.leader().wait_running("web", 4)
    return lab


def create(board, name):
    return board.call("service", "create", "--detach", "--name", name, "--replicas", "0", *SLEEPER).returncode == 0


def names(board):
    return {row["Name"] for row in board.json_lines("service", "ls")}


def pick_manager(lab, leads):
    leader = lab.leader()
    other = next(lab[name] for name in MANAGERS if lab[name] is not leader)
    return (leader, other) if leads else (other, leader)


def check_failure_and_recovery(lab, tag, fault, reason, leads):
    bad, writer = pick_manager(lab, leads)
    shims, start = sorted(bad.shims()), bad.log_size()
    acknowledged = []
    set_disk_fault(bad, fault)
    try:
        began = time.monotonic()
        for number in range(100):
            name = f"{tag}-{number}"
            if create(writer, name):
                acknowledged.append(name)
            if reason in bad.call("info").stdout:
                break
        else:
            raise Failed(f"{bad.name} never said what is wrong with its disk: {bad.log_tail(9)}")
        noticed = time.monotonic() - began
        refusal = bad.call("service", "ls")
        assert refusal.returncode != 0 and "the data disk" in refusal.stderr
        wait_for("a write while it is so", lambda: create(writer, f"while-{tag}"), 15)
        acknowledged.append(f"while-{tag}")
        assert sorted(bad.shims()) == shims
        lines = [line for line in bad.log_tail(100, since=start).splitlines() if "out of service" in line]
        assert len(lines) == 1
    finally:
        set_disk_fault(bad, "")
    began = time.monotonic()
    wait_for(f"{bad.name} to have all that was acknowledged",
             lambda: bad.has_leader() and set(acknowledged) <= names(bad), 15)
    healed = time.monotonic() - began
    lab.wait_ready((*MANAGERS, "w1"), 3)
    wait_for("a write through it", lambda: create(bad, f"after-{tag}"), 10)
    assert sorted(bad.shims()) == shims
    return f"said after {noticed:.1f} s, back after {healed:.1f} s, {len(acknowledged)} acknowledged services"


@pytest.mark.parametrize("leads", [False, True], ids=["follower", "leader"])
@pytest.mark.parametrize("fault, reason", [
    pytest.param(f"write {errno.EIO}", "the data disk fails", id="writes-fail"),
    pytest.param(f"sync {errno.EIO}", "the data disk fails", id="syncs-fail"),
    pytest.param(f"write {errno.EROFS}", "the data disk is read-only", id="read-only")])
def test_io_errors(lab, fault, reason, leads):
    """A manager whose disk returns errors says so, and heals when they end."""
    check_failure_and_recovery(lab, f"{fault.replace(' ', '-')}-{'leader' if leads else 'follower'}", fault, reason, leads)


def test_follower_stalls(lab):
    """A follower's syncs take 5 s each: the cluster does not wait for it, and it catches up."""
    slow, writer = pick_manager(lab, False)
    set_disk_fault(slow, "slow 5000")
    acknowledged = []
    try:
        longest = 0
        for number in range(10):
            began = time.monotonic()
            assert create(writer, f"slow-{number}"), ("a write", number)
            longest = max(longest, time.monotonic() - began)
            acknowledged.append(f"slow-{number}")
        assert longest < min(2 * TIMEOUT_SCALE, 4.5)  # A write that waits for the follower takes 5 s.
        wait_for("`info` to say why", lambda: "the data disk is not responding" in slow.call("info").stdout, 15)
    finally:
        set_disk_fault(slow, "")
    wait_for(f"{slow.name} to have all that was acknowledged",
             lambda: slow.has_leader() and set(acknowledged) <= names(slow), 30)
    wait_for(f"{slow.name} to be in service", lambda: not slow.metric("edgeswarm_disk_trouble"), 30)
    print(f"the longest of 10 writes took {longest:.2f} s")


def test_leader_stalls(lab):
    """The leader's syncs take 5 s each: it says so once, another one leads, and it comes back by itself."""
    slow, writer = pick_manager(lab, True)
    shims, start = sorted(slow.shims()), slow.log_size()
    set_disk_fault(slow, "slow 5000")
    try:
        began = time.monotonic()
        acknowledged = {"slow-leader"} if create(writer, "slow-leader") else set()  # its leader may go first
        wait_for("another leader", lambda: not slow.metric("edgeswarm_raft_leader"), 15)
        noticed = time.monotonic() - began
        flushes = slow.metric("edgeswarm_store_flushes_total")
        wait_for("two more syncs", lambda: slow.metric("edgeswarm_store_flushes_total") >= flushes + 2, 30)
        slow.expect_refusal("the data disk is not responding", "node", "update", "--label-add", "a=b", "w1")
        assert create(writer, "while-slow"), "expected a write through another manager"
        lines = [line for line in slow.log_tail(100, since=start).splitlines() if "the data disk" in line]
        assert len(lines) == 1
    finally:
        set_disk_fault(slow, "")
    wait_for("a write through it", lambda: create(slow, "after-slow"), 30)
    assert acknowledged | {"while-slow"} <= names(slow)
    assert sorted(slow.shims()) == shims
    print(f"stepped down after {noticed:.1f} s")


def started_with_a_task(lab, tag):
    board = lab["w1"]
    lab.leader().es("service", "create", "--detach", "--name", tag, "--constraint", "node.hostname==w1", *SLEEPER)
    lab.leader().wait_running(tag, 1)
    return board, sorted(board.shims())


def test_read_only_start(lab):
    """A board's disk is read-only when its daemon starts: it says so, and starts when the disk can be written."""
    board, shims = started_with_a_task(lab, "waits")
    board.kill_daemon()
    board.machine.run("mount", "--bind", board.data_dir, board.data_dir)
    board.machine.run("mount", "-o", "remount,bind,ro", board.data_dir)
    start = board.log_size()
    board.start_daemon(wait=False)
    wait_for("a line that says why", lambda: "read-only" in board.log_tail(9, since=start), 10)
    assert sorted(board.shims()) == shims
    board.machine.run("mount", "-o", "remount,bind,rw", board.data_dir)
    wait_for("the API of w1", board.is_responding, 15)
    lab.wait_ready((*MANAGERS, "w1"), 3)


def test_store_gone(lab):
    """A member's store and the backup of its membership are missing: its daemon reports this and exits, and the
    containers keep running."""
    board, shims = started_with_a_task(lab, "goes-on")
    path = os.path.join(board.data_dir, "store")
    board.kill_daemon()
    os.rename(path, path + ".away")
    os.remove(os.path.join(board.data_dir, "membership"))
    start = board.log_size()
    try:
        board.start_daemon(wait=False)
    except AssertionError:
        pass
    wait_for("the daemon to end", lambda: not board.is_running, 10)
    assert "is gone" in board.log_tail(9, since=start)
    assert sorted(board.shims()) == shims
    os.rename(path + ".away", path)
    board.start_daemon()
    lab.wait_ready((*MANAGERS, "w1"), 3)


def test_log_gone(lab):
    """A worker's edge.log is missing: the board says so, is still a member, and runs its tasks."""
    board, _ = started_with_a_task(lab, "runs-again")
    board.kill_daemon()
    os.remove(os.path.join(board.data_dir, "store", "edge.log"))
    start = board.log_size()
    board.start_daemon()
    assert "edge.log is gone" in board.log_tail(100, since=start)
    lab.wait_ready((*MANAGERS, "w1"), 3)
    lab.leader().wait_running("runs-again", 1)
