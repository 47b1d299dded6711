"""A manager's data disk fills up. It works on with its reserve. After that, it reports this and stops leading, and
returns when there is free space."""
import functools
import os
import subprocess

import pytest

from lib.programs import SLEEPER, shell
from lib.status import status
from lib.waiting import Failed, wait_for

MANAGERS = ("m1", "m2", "m3")
FULL = "the data disk is full"
PADDING = "PADDING=" + "x" * 60_000


@pytest.fixture(scope="module")
def lab(lab, request):
    """Gives each manager its own file system for data. Images need 64 MiB of free space."""
    for name in MANAGERS:
        directory = os.path.join(lab.directory, name, "data")
        os.makedirs(directory)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m,mode=700", "tmpfs", directory], check=True)
        request.addfinalizer(functools.partial(subprocess.run, ["umount", "-l", directory], check=False))
    lab.form(MANAGERS, ("w1",))
    return lab


def fill(board):
    """Also takes the space of the store's reserve."""
    path = os.path.join(board.data_dir, "filler")
    with open(path, "wb", buffering=0) as filler:
        for size in (1 << 20, 4096):
            os.truncate(os.path.join(board.data_dir, "reserve"), 0)
            try:
                while True:
                    filler.write(bytes(size))
            except OSError:
                pass
    return path


def create(board, name):
    board.es("service", "create", "--detach", "--name", name, "--replicas", "0", "--env", PADDING, *SLEEPER)


def write_until_full(tag, writer, full, acknowledged):
    """Creates services through `writer` until `full` reports a full disk."""
    for number in range(200):
        name = f"{tag}-{number}"
        if writer.call("service", "create", "--detach", "--name", name, "--replicas", "0",
                       "--env", PADDING, *SLEEPER).returncode == 0:
            acknowledged.append(name)
        result = full.call("service", "ls")
        if FULL in result.stderr:
            return
    raise Failed(f"{full.name} never said that its disk is full")


def has_services(board, acknowledged):
    there = {row["Name"] for row in board.json_lines("service", "ls")}
    missing = [name for name in acknowledged if name not in there]
    if missing:
        raise Failed(f"{board.name} lacks {missing}")
    return True


def check_full_and_recovery(lab, tag, full, writer):
    acknowledged = []
    writer.es("service", "create", "--detach", "--name", f"web-{tag}", "--mode", "global", *SLEEPER)
    writer.wait_running(f"web-{tag}", 4)
    shims = sorted(full.shims())
    log_start = full.log_size()
    filler = fill(full)
    try:
        check_while_full(tag, full, writer, acknowledged, log_start)
        assert sorted(full.shims()) == shims
    finally:
        os.remove(filler)
    wait_for(f"{full.name} to have all that was acknowledged", lambda: has_services(full, acknowledged), 15)
    assert sorted(full.shims()) == shims
    lab.wait_ready((*MANAGERS, "w1"), 3)
    create(full, f"after-{tag}")
    return f"{len(acknowledged)} acknowledged services"


def check_while_full(tag, full, writer, acknowledged, log_start):
    write_until_full(tag, writer, full, acknowledged)
    assert FULL in full.call("info").stdout
    create(writer, f"while-{tag}")
    for board in (full, writer):
        wait_for(f"the cause in the status of {board.name}", lambda: any(
            one["Name"] == full.name and FULL in one["Cause"] for one in status(board)["Problems"]), 30)
    acknowledged.append(f"while-{tag}")
    lines = [line for line in full.log_tail(100, since=log_start).splitlines() if FULL in line]
    assert len(lines) == 1


def test_task_fills_the_disk(lab):
    """A task takes all space, and any that becomes free. Its manager stores changes, also after a restart, and can
    remove the task and its volume."""
    board = lab.leader()
    reserve = os.path.join(board.data_dir, "reserve")
    reserve_bytes, log_start = os.path.getsize(reserve), board.log_size()
    board.es("service", "create", "--detach", "--name", "greedy", "--constraint", f"node.hostname=={board.name}",
             "--mount", "src=greedy,dst=/data",
             *shell("trap exit TERM; while :; do cat /dev/zero >>/data/file; sleep 0.1; done"))
    wait_for("a full disk", lambda: os.statvfs(board.data_dir).f_bfree == 0, 60)
    for number in range(8):
        create(board, f"reserve-{number}")
    assert os.path.getsize(reserve) < reserve_bytes
    board.kill_daemon()
    board.start_daemon()
    lab.wait_ready((*MANAGERS, "w1"), 3)
    board.es("service", "rm", "greedy", *(f"reserve-{number}" for number in range(8)))
    wait_for("the removal of the volume", lambda: board.call("volume", "rm", "greedy").returncode == 0, 30)
    wait_for("free space", lambda: os.statvfs(board.data_dir).f_bfree > 10_000)
    assert FULL not in board.log_tail(1000, since=log_start)
    board.kill_daemon()
    board.start_daemon()
    assert os.path.getsize(reserve) == reserve_bytes
    lab.wait_ready((*MANAGERS, "w1"), 3)


def test_leader_full(lab):
    """The leader's disk is full: another leads, and it comes back by itself."""
    leader = lab.leader()
    other = next(lab[name] for name in MANAGERS if lab[name] is not leader)
    print(check_full_and_recovery(lab, "leader", leader, other))


def test_follower_full(lab):
    """A follower's disk is full: it acknowledges nothing, and comes back by itself."""
    leader = lab.leader()
    other = next(lab[name] for name in MANAGERS if lab[name] is not leader)
    print(check_full_and_recovery(lab, "follower", other, leader))


def test_power_lost_while_full(lab):
    """A board loses power while its disk is full: it starts, runs its tasks, reports the problem, and recovers when
    there is free space."""
    leader = lab.leader()
    board = next(lab[name] for name in MANAGERS if lab[name] is not leader)
    leader.es("service", "create", "--detach", "--name", "stays", "--constraint", f"node.hostname=={board.name}", *SLEEPER)
    leader.wait_running("stays", 1)
    filler = fill(board)
    try:
        write_until_full("before-the-cut", leader, board, [])
        board.power_off()
        board.power_on()
        wait_for(f"info on {board.name} to say why", lambda: FULL in board.call("info").stdout, 15)
        wait_for(f"{board.name} to run its tasks", board.shims, 30)
        assert FULL in board.call("info").stdout
    finally:
        os.remove(filler)
    wait_for("a write through it", lambda: board.call("node", "update", "--label-add", "room=yes", board.name).returncode == 0, 20)
    leader.wait_running("stays", 1)
    lab.wait_ready((*MANAGERS, "w1"), 3)


def test_leaves_while_full(lab):
    """A board leaves while its disk is full, and joins when there is free space."""
    leader = lab.leader()
    board = next(lab[name] for name in MANAGERS if lab[name] is not leader)
    node = board.get("/info")["Swarm"]["NodeID"]
    filler = fill(board)
    try:
        board.es("leave", "--force")
    finally:
        os.remove(filler)
    board.kill_daemon()
    board.start_daemon()
    info = board.get("/info")["Swarm"]
    assert info["LocalNodeState"] == "inactive", info
    wait_for("the node that left to be down",
             lambda: any(row["ID"] == node and row["Status"]["State"] == "down" for row in leader.get("/nodes")))
    leader.es("node", "rm", node)
    board.es("join", leader.es("join-token", "-q", "manager"))
    assert board.get("/info")["Swarm"]["LocalNodeState"] == "active", board.get("/info")["Swarm"]
