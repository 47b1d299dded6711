"""`status` and `node stats` say what is wrong with a real cluster, wherever they are asked."""
import json
import subprocess

import pytest

from lib.programs import SLEEPER
from lib.status import problems, status, wait_problem
from lib.waiting import wait_for


def wait_healthy(board):
    def is_healthy():
        assert problems(board) == {}
        return True
    wait_for("no problem", is_healthy, 60, 0.2)


def screen(board):
    text = board.call("status").stdout
    print(text)
    assert len(text.splitlines()) < 24 and max(map(len, text.splitlines())) <= 80
    return text


def test_outside_a_cluster(lab):
    """A new board says how to get into a cluster, and already has readings."""
    board = lab.board("m1")
    assert "edgeswarm init" in wait_problem(board, "no-cluster", "m1")["Command"]
    assert "not in a cluster" in screen(board)
    assert [row["Hostname"] for row in board.json_lines("node", "stats")] == ["m1"]


@pytest.fixture(scope="module")
def cluster(lab):
    """Three managers and a worker run the service `web`."""
    manager = lab.form(("m1", "m2", "m3"), ("w1",))
    manager.es("service", "create", "-d", "--name", "web", "--replicas", "4", "--reserve-cpu", "0.25", *SLEEPER)
    manager.wait_running("web", 4)
    wait_healthy(manager)


def test_healthy(lab, cluster):
    """The leader and a follower get the readings of all nodes; a worker shows itself."""
    with open("/proc/meminfo") as file:
        memory_bytes = int(file.readline().split()[1]) * 1024
    for board in (lab["m1"], lab["m2"]):
        wait_healthy(board)
        assert {node["Name"]: node["Readings"]["MemoryTotalBytes"] for node in status(board)["Nodes"]} == \
            dict.fromkeys(lab.boards, memory_bytes)
        assert "4 of 4 nodes ready, 1 service, 4 tasks running" in screen(board)
    wait_healthy(lab["w1"])
    assert [node["Name"] for node in status(lab["w1"])["Nodes"]] == ["w1"]
    assert "A worker sees only itself" in screen(lab["w1"])


def test_readings_of_tasks(lab, cluster):
    """Each node reads the cgroups of its tasks, and nothing of it enters the log."""
    manager = lab["m1"]
    index = manager.metric("edgeswarm_raft_commit_index")
    readings = manager.get("/edgeswarm/v1/readings?tasks=1")
    assert {(node, task["Task"]) for node in readings for task in readings[node].get("Tasks", [])} == \
        {(task["NodeID"], task["ID"]) for task in manager.running("web")}
    assert manager.metric("edgeswarm_raft_commit_index") == index
    assert manager.request("GET", "/edgeswarm/v1/readings?timeout=9000")[0] == 400


def test_node_stats(lab, cluster):
    """Use stands beside reservations; what a board cannot measure is not shown as 0."""
    manager = lab["m1"]
    text = manager.es("node", "stats")
    print(text)
    rows = manager.json_lines("node", "stats", "w1")
    node = manager.get("/nodes/w1")["Description"]
    assert [row["Hostname"] for row in rows] == ["w1"] and rows[0]["CPUPerc"].endswith("%")
    reserved = 100 * 0.25e9 * manager.placement("web")["w1"] / node["Resources"]["NanoCPUs"]
    assert int(rows[0]["CPUReserved"].rstrip("%")) == pytest.approx(reserved, abs=1)
    assert (rows[0]["CardWritten"] == "-") == ("Card" not in node.get("Board", {}))
    manager.expect_refusal("node w9 not found", "node", "stats", "w9")


def test_broken_services(lab, cluster):
    """Each cause is named, and the command that is offered works."""
    manager = lab["m1"]
    failing = ["busybox", "sh", "-c", "echo no database; exit 3"]
    manager.es("service", "create", "-d", "--name", "crash", "--restart-delay", "100ms", *failing)
    manager.es("service", "create", "-d", "--name", "big", "--reserve-cpu", "999", *SLEEPER)
    manager.es("service", "create", "-d", "--name", "job", "--mode", "replicated-job", "--restart-condition", "none", *failing)
    manager.es("service", "create", "-d", "--name", "once", "--restart-condition", "none", "busybox", "true")
    manager.es("service", "create", "-d", "--name", "quits", "--restart-max-attempts", "1", "--restart-delay", "100ms", "busybox", "true")
    assert "not restarted" in wait_problem(manager, "task-failed", "quits")["Cause"]
    assert "exit (3)" in wait_problem(manager, "crash-loop", "crash")["Cause"]
    assert "no database" in manager.es(*wait_problem(manager, "crash-loop", "crash")["Command"].split()[1:])
    assert "insufficient" in wait_problem(manager, "task-pending", "big")["Cause"]
    assert "exit (3)" in wait_problem(manager, "task-failed", "job")["Cause"]
    manager.es("service", "update", "-d", "--args", "false", "web")
    paused = wait_problem(manager, "update-paused", "web")
    screen(manager)
    manager.es(*paused["Command"].split()[1:], "-d")
    manager.es("service", "rm", "crash", "big", "job", "quits")
    wait_healthy(manager)


def test_silent_board(lab, cluster):
    """A board that hangs is a problem at once, before the cluster regards it as down."""
    with lab["w1"].frozen():
        assert {("node-silent", "w1"), ("node-disconnected", "w1")} & set(problems(lab["m1"]))
        result = lab["m1"].call("node", "stats")
        assert result.returncode == 0 and "WARNING: w1" in result.stderr
    wait_healthy(lab["m1"])


def test_watch_and_a_dead_manager(lab, cluster):
    """--watch reports the death of a board, and the loss of fault tolerance."""
    with subprocess.Popen([lab.binary, "--run-dir", lab["m1"].run_dir, "status", "--watch", "--format", "json"],
                          stdout=subprocess.PIPE, text=True) as watch:
        try:
            assert json.loads(watch.stdout.readline())["Scope"] == "cluster"
            lab["m3"].power_off()
            wait_for("both problems", lambda: {"node-down", "no-fault-tolerance"} <= {
                one["Kind"] for one in json.loads(watch.stdout.readline())["Problems"]}, 60)
        finally:
            watch.kill()
    assert "node m3: down" in screen(lab["m1"])


def test_no_quorum(lab, cluster):
    """The remaining manager and the worker both say that the cluster is broken."""
    for name in ("m2", "m3"):
        lab[name].power_off()
    assert "--force-new-cluster" in wait_problem(lab["m1"], "no-quorum")["Command"]
    assert " s old" in " ".join(screen(lab["m1"]).split())
    assert [node["Name"] for node in status(lab["m1"])["Nodes"] if node["Readings"]] == ["m1", "w1"]
    wait_problem(lab["w1"], "no-leader", "w1")
    screen(lab["w1"])
    lab["m2"].power_on()
    lab["m3"].power_on()
    wait_healthy(lab["m1"])
    wait_healthy(lab["w1"])


def test_locked_manager(lab, cluster):
    """A locked manager says how to unlock it."""
    lab["m1"].es("swarm", "update", "--autolock=true")

    def is_locked_after_a_restart():
        lab["m3"].stop_daemon()
        lab["m3"].start_daemon()
        return ("manager-locked", "m3") in problems(lab["m3"])
    wait_for("a locked manager", is_locked_after_a_restart, 60, 1)
    assert "edgeswarm swarm unlock" in screen(lab["m3"])
