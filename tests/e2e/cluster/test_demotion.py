"""After a demotion, no key on the card opens the cluster's state, and the board keeps its own records."""
import pathlib

import pytest

from lib.autolock import key_file
from lib.programs import SLEEPER
from lib.waiting import wait_for

RENEWED = "the store has a new key"
WARNING = "has not confirmed that it has erased"


@pytest.fixture(scope="module")
def manager(lab):
    manager = lab.form(("m1", "m2", "m3"), ("w1",))
    manager.es("secret", "create", "own", "-", input="of the task")
    manager.es("service", "create", "-d", "--name", "kept", "--constraint", "node.hostname==w1", "--secret", "own", *SLEEPER)
    manager.wait_running("kept", 1)
    return manager


def is_manager(board):
    return board.get("/info")["Swarm"]["ControlAvailable"]


def promote(manager, board):
    manager.es("node", "promote", board.name)
    wait_for("a manager", lambda: is_manager(board) and board.has_leader(), 40)


def files_with_key(board, key):
    return [path for path in pathlib.Path(board.data_dir).glob("**/*") if path.is_file() and key in path.read_bytes()]


def expect_task_without_managers(lab, board):
    """Only the board's own records can start its task, and give that its secret."""
    lab.lan.unplug(board.port)
    (task,) = wait_for("the task", board.tasks_with_shims, 40)
    wait_for("its secret", lambda: board.es("exec", task, "cat", "/run/secrets/own") == "of the task")
    lab.lan.replug(board.port)
    lab.wait_ready(lab.boards, 3)


def power_on_alone(lab, board):
    managers = [lab[name] for name in ("m1", "m2", "m3")]
    for one in managers:
        one.freeze_daemon()
    board.power_on()
    lab.lan.unplug(board.port)
    for one in managers:
        one.thaw_daemon()


def test_key_is_replaced(lab, manager):
    board = lab["w1"]
    old_key, shims = key_file(board), board.shims()
    failing = ("--restart-condition", "none", "--constraint", "node.hostname==w1", "busybox", "sh", "-c", "echo last words; exit 1")
    manager.es("service", "create", "-d", "--name", "failed", *failing)
    wait_for("a saved log", lambda: any(pathlib.Path(board.data_dir).glob("saved-logs/*")))
    promote(manager, board)
    assert key_file(board) == old_key
    manager.es("node", "demote", "w1")
    wait_for("a new key", lambda: RENEWED in board.log_tail(200), 30)
    assert key_file(board) != old_key and files_with_key(board, old_key) == []
    assert board.shims() == shims
    board.power_off()
    power_on_alone(lab, board)
    expect_task_without_managers(lab, board)
    wait_for("the saved log", lambda: manager.es("service", "logs", "--raw", "failed") == "last words")


@pytest.mark.parametrize("autolock", [False, True])
@pytest.mark.parametrize("obstacle", ["data.key.new", "channel-urls"])
def test_power_cut_in_the_middle(lab, manager, obstacle, autolock):
    """A directory in the place of a file stops the renewal before the key is replaced, or after it."""
    board = lab["w1"]
    manager.es("swarm", "update", f"--autolock={autolock}".lower())
    promote(manager, board)
    wait_for("the lock", lambda: (len(key_file(board)) > 32) == autolock)
    old_key, log_size = key_file(board), board.log_size()
    blocked = pathlib.Path(board.data_dir, obstacle)
    blocked.mkdir()
    manager.es("node", "demote", "w1")
    wait_for("the failure", lambda: "cannot erase the secrets" in board.log_tail(200, log_size), 30)
    board.power_off()
    blocked.rmdir()
    unlock_key = manager.es("swarm", "unlock-key", "-q") if autolock else None
    power_on_alone(lab, board)
    if autolock:
        board.es("unlock", input=unlock_key)
    assert key_file(board) != old_key and files_with_key(board, old_key) == []
    expect_task_without_managers(lab, board)
    manager.es("swarm", "update", "--autolock=false")


@pytest.mark.parametrize("is_away", [False, True])
def test_removal_warns_without_a_confirmation(lab, manager, is_away):
    board = lab.board("away" if is_away else "present")
    board.es("join", manager.es("join-token", "-q", "manager"))
    wait_for("a manager", board.has_leader)
    if is_away:
        board.power_off()
    wait_for("the demotion", lambda: manager.call("node", "demote", board.name).returncode == 0)
    wait_for("a worker", lambda: not manager.nodes()[board.name]["ManagerStatus"], 40)
    if not is_away:
        wait_for("the confirmation", lambda: [
            node["HasClusterSecrets"] for node in manager.get("/edgeswarm/v1/overview")["Nodes"] if node["Name"] == board.name] == [False])
    removed = manager.call("node", "rm", "--force", board.name)
    assert (removed.returncode, WARNING in " ".join(removed.stderr.split())) == (0, is_away), removed.stderr
