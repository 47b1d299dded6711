"""Warnings before the quorum is at risk, and the way out when it is lost."""
import pytest

from lib.waiting import wait_for

pytestmark = pytest.mark.story

WARNING = "the managers tolerate no failure"


def warns(board, text=""):
    """Whether info and doctor warn."""
    info = board.call("info").stderr
    return WARNING in info and text in info and WARNING in board.on_board("doctor", "--config", "/dev/null").stdout


def test_warnings(lab):
    """One manager of three boards, two managers, and two of three tolerate no failure."""
    manager = lab.form(("m1",), ("w1",), with_image=False)
    assert WARNING not in manager.call("info").stderr
    lab.board("w2").es("join", manager.es("join-token", "-q", "worker"))
    wait_for("a warning", lambda: warns(manager, "only one manager"))
    manager.es("node", "promote", "w1")
    lab.wait_ready(lab.boards, 2)
    wait_for("a warning", lambda: warns(manager, "two managers"))
    manager.es("node", "promote", "w2")
    lab.wait_ready(lab.boards, 3)
    wait_for("no warning", lambda: WARNING not in manager.call("info").stderr)
    lab["w2"].kill_daemon()
    wait_for("a warning", lambda: warns(manager, "only 2 of 3"))


def test_way_out(lab):
    """Without a quorum, reads and writes name the way out, and it works."""
    manager = lab["m1"]
    lab["w1"].kill_daemon()
    for command in (["network", "create", "net"], ["node", "demote", "w1"], ["join-token", "worker"]):
        manager.expect_refusal("init --force-new-cluster", *command)
    assert "edgeswarm status" in manager.call("node", "ls").stderr
    assert "init --force-new-cluster" in " ".join(manager.call("status").stdout.split())
    assert "init --force-new-cluster" in manager.request("GET", "/nodes")[1]["message"]
    assert "init --force-new-cluster" in manager.get("/info")["Swarm"]["Error"]
    manager.es("init", "--force-new-cluster")
    manager.es("network", "create", "other")
