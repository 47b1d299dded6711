"""A daemon is killed while it joins or leaves a cluster. The next one finds a complete membership
or none."""
import os
import pathlib
import threading
import time

import pytest

from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

EVENT_TIMEOUT_S = 10
# The files that leaving removes, in this order.
MEMBERSHIP_FILES = ("node.pem", "store/edge.log", "store/edge.pages", "store/edge.made", "store")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def kill_when(board, what, has_happened, delay_s=0):
    """Kills the daemon `later_s` after something has happened. It polls without sleeping, because the
    work takes only a few milliseconds."""
    deadline = time.monotonic() + EVENT_TIMEOUT_S * TIMEOUT_SCALE
    while not has_happened():
        if time.monotonic() > deadline:
            raise Failed(f"expected {what}")
    time.sleep(delay_s)
    board.kill_daemon()


def size_of(path):
    try:
        return os.path.getsize(path)
    except FileNotFoundError:
        return None


def is_ready(manager, board):
    node = board.get("/info")["Swarm"]["NodeID"]
    return any(row["ID"] == node and row["Status"]["State"] == "ready" for row in manager.get("/nodes"))


def kill_during_leave(board, name):
    # A board that was killed before it had noted the use of its new key replaces its store once.
    wait_for("a settled store", lambda: pathlib.Path(board.data_dir, "store/key-use").exists())
    # The daemon soon makes another file with this name, so watch the old one.
    old = os.open(os.path.join(board.data_dir, name), os.O_PATH)
    request_thread = threading.Thread(target=lambda: board.call("leave", "--force"))
    request_thread.start()
    kill_when(board, f"the removal of {name}", lambda: os.fstat(old).st_nlink == 0)
    os.close(old)
    request_thread.join()


def test_killed_while_leaving(lab):
    """A daemon killed while it leaves starts again without a cluster, and can join."""
    worker, manager = lab["w1"], lab.leader()
    for name in MEMBERSHIP_FILES:
        kill_during_leave(worker, name)
        worker.start_daemon()
        info = worker.get("/info")["Swarm"]
        assert info["LocalNodeState"] == "inactive", (f"no swarm after a kill without {name}", info)
        left = set(os.listdir(worker.data_dir)) & {"node.pem", "left"}
        assert not left, "expected nothing of the membership to be left"
        manager.es("node", "rm", "--force", "w1")
        worker.es("join", manager.es("join-token", "-q", "worker"))
        wait_for("w1 to be ready", lambda: is_ready(manager, worker))


def test_killed_while_joining(lab):
    """A daemon killed while it joins starts again, as a member or without a cluster."""
    worker, manager = lab["w1"], lab.leader()
    for delay_s in (0, 0.001, 0.003, 0.01):
        worker.es("leave", "--force")
        manager.es("node", "rm", "--force", "w1")
        token = manager.es("join-token", "-q", "worker")
        request_thread = threading.Thread(target=lambda: worker.call("join", token))
        request_thread.start()
        kill_when(worker, "an identity", lambda: os.path.exists(f"{worker.data_dir}/node.pem"), delay_s)
        request_thread.join()
        worker.start_daemon()
        state = worker.get("/info")["Swarm"]["LocalNodeState"]
        assert state in ("inactive", "active")
        if state == "inactive":
            worker.es("join", token)
        wait_for("w1 to be ready", lambda: is_ready(manager, worker))


def test_killed_while_locking(lab):
    """A daemon killed during init --autolock does not ask for a key before it has a cluster."""
    board = lab.board("locked")
    key = os.path.join(board.data_dir, "data.key")
    plaintext_size = os.path.getsize(key)
    request_thread = threading.Thread(target=lambda: board.call("init", "--autolock"))
    request_thread.start()
    kill_when(board, "a sealed key", lambda: size_of(key) not in (None, plaintext_size))
    request_thread.join()
    is_complete = not os.path.exists(os.path.join(board.data_dir, "left"))
    assert not is_complete or os.path.exists(os.path.join(board.data_dir, "node.pem")), "expected an identity"
    board.start_daemon()
    state = board.get("/info")["Swarm"]["LocalNodeState"]
    assert state == ("locked" if is_complete else "inactive")
