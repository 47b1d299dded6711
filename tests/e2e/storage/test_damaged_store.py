"""A store cannot be repaired. Its node sets it aside and rejoins, unless it is the only manager."""
import os
import pathlib
import shutil

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

MANAGERS = ("m1", "m2", "m3")
FIRST_PAGE = 32768  # has the schema (docs/internals/formats/store.md)


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(MANAGERS, ("w1",))
    return lab


def flip(store, *offsets):
    with open(store / "edge.pages", "r+b") as file:
        for offset in offsets:
            os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)


DAMAGES = {
    "page": lambda store: flip(store, FIRST_PAGE + 60),
    "superblocks": lambda store: flip(store, 60, 16384 + 60),
    "truncated": lambda store: os.truncate(store / "edge.pages", FIRST_PAGE),
    "marker": lambda store: os.remove(store / "edge.made"),
    "directory": shutil.rmtree,
}


def damage(board, kind="page"):
    board.stop_daemon()
    DAMAGES[kind](pathlib.Path(board.data_dir, "store"))


def stores(board):
    return sorted(name for name in os.listdir(board.data_dir) if name.startswith("store"))


def create(board, name, *flags):
    board.es("service", "create", "--detach", "--name", name, *flags, *SLEEPER)


def has_service(board, name):
    return board.call("service", "inspect", name).returncode == 0


@pytest.mark.parametrize("kind", DAMAGES)
def test_worker(lab, kind):
    """A worker rejoins as the same node, says why, runs new tasks, and keeps one damaged store."""
    worker = lab["w1"]
    node = worker.get("/info")["Swarm"]["NodeID"]
    damage(worker, kind)
    worker.start_daemon()
    create(lab.leader(), kind, "--constraint", "node.hostname==w1")
    lab.leader().wait_running(kind, 1)
    info = worker.get("/info")
    assert info["Swarm"]["NodeID"] == node and not info["Swarm"]["Error"]
    assert any("set aside" in warning for warning in info["Warnings"])
    assert kind == "directory" or stores(worker) == ["store", "store.damaged"]
    lab.leader().es("service", "rm", kind)


def test_containers_survive(lab):
    """The containers that the leader still wants keep running."""
    worker = lab["w1"]
    wait_for("earlier tasks to end", lambda: not worker.shims())
    create(lab.leader(), "stays", "--constraint", "node.hostname==w1")
    lab.leader().wait_running("stays", 1)
    shims = set(worker.shims())
    damage(worker)
    worker.start_daemon()
    create(lab.leader(), "later", "--constraint", "node.hostname==w1")
    lab.leader().wait_running("later", 1)
    assert shims < set(worker.shims())


def test_manager(lab):
    """A manager without its store helps nobody to win an election. It returns through a majority, and votes again."""
    holder = lab.leader()
    damaged, behind = (lab[name] for name in MANAGERS if lab[name] is not holder)
    behind.kill_daemon()
    create(holder, "acknowledged", "--replicas", "0")
    holder.kill_daemon()
    damage(damaged)
    damaged.start_daemon()
    behind.start_daemon()
    assert not damaged.get("/info")["Swarm"]["ControlAvailable"]
    assert behind.call("service", "create", "--detach", "--name", "no-quorum", "--replicas", "0", *SLEEPER).returncode != 0
    holder.start_daemon()
    wait_for("the manager to have the state", lambda: has_service(damaged, "acknowledged"), 40)
    lab.wait_ready(lab.boards, 3)
    create(damaged, "settled", "--replicas", "0")
    holder.kill_daemon()
    wait_for("a write that needs its vote",
             lambda: damaged.call("service", "update", "--detach", "--label-add", "a=b", "settled").returncode == 0, 40)
    holder.start_daemon()
    lab.wait_ready(lab.boards, 3)


def test_locked_manager(lab):
    """A locked manager rejoins when it is unlocked, stays locked, and drops the damaged store when it is demoted."""
    first, board = lab.board("a1"), lab.board("a2")
    first.es("init", "--autolock", "--managers", "0")
    for one in (board, lab.board("a3")):
        one.es("join", first.es("join-token", "-q", "manager"))
    wait_for("three managers", lambda: [node.get("ManagerStatus", {}).get("Reachability")
                                        for node in first.get("/nodes")] == ["reachable"] * 3)
    create(first, "secret", "--replicas", "0")
    key_file = pathlib.Path(board.data_dir, "data.key")
    sealed_key = key_file.read_bytes()
    damage(board)
    board.start_daemon()
    board.es("swarm", "unlock", input=first.es("swarm", "unlock-key", "-q"))
    wait_for("the manager to have the state", lambda: has_service(board, "secret"), 30)
    assert key_file.read_bytes() == sealed_key and not board.files_with("PRIVATE KEY") and not board.files_with(first.ip)
    first.es("node", "demote", "a2")
    wait_for("the damaged store to be removed", lambda: stores(board) == ["store"])


def test_only_manager(lab):
    """An only manager says what is damaged and what to do, and changes nothing. The advice works."""
    board = lab.board("m9")
    board.es("init")
    damage(board, "superblocks")
    start = board.log_size()
    board.start_daemon(wait=False)
    wait_for("the daemon to give up", lambda: not board.is_running, 10)
    for words in ("superblocks of edge.pages", "no other manager", "backup create --data-dir"):
        assert words in board.log_tail(9, since=start)
    assert stores(board) == ["store"]
    shutil.rmtree(os.path.join(board.data_dir, "store"))
    os.remove(os.path.join(board.data_dir, "node.pem"))
    board.start_daemon()
    board.es("init")
