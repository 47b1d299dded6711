"""Boards form a cluster: with only a token, with an old token, and with several daemons on one
host."""
import os
import subprocess

import pytest

from lib.namespaces import Machine
from lib.programs import SLEEPER
from lib.waiting import Failed, wait_for


def power_off_all(lab):
    for board in list(lab.boards.values()):
        board.power_off()
    lab.boards.clear()


def test_inactive_node(lab):
    """A board alone responds before it belongs to a cluster."""
    board = lab.board("m1")
    info = board.get("/info")
    assert info["Swarm"]["LocalNodeState"] == "inactive", info["Swarm"]
    status, _ = board.request("GET", "/nodes")
    assert status == 503, str(status)


@pytest.fixture(scope="module")
def cluster(lab):
    lab.form()


def test_by_token(lab, cluster):
    """Three managers and two workers by token alone."""
    nodes = lab["m1"].nodes()
    assert len(nodes) == 5, sorted(nodes)
    managers = sorted(name for name, node in nodes.items() if node["ManagerStatus"])
    assert managers == ["m1", "m2", "m3"]
    addresses = {node["Description"]["Hostname"]: node["Status"]["Addr"]
                 for node in lab["m1"].get("/nodes")}
    assert addresses == {board.name: board.ip for board in lab.boards.values()}


def test_managers_agree(lab, cluster):
    """All managers show the same state, a worker says that it is not a manager."""
    node_lists = {name: sorted(lab[name].nodes()) for name in ("m1", "m2", "m3")}
    assert len({tuple(names) for names in node_lists.values()}) == 1, node_lists
    refused = lab["w1"].call("node", "ls")
    assert refused.returncode == 1, str(refused.returncode)
    assert len(refused.stderr.strip().splitlines()) == 1 and "manager" in refused.stderr


def test_member_cannot_init_or_join(lab, cluster):
    """A board that belongs to a cluster does not join or found another."""
    token = lab["m1"].es("join-token", "-q", "worker")
    for args in (["init"], ["join", token]):
        refused = lab["w1"].call(*args)
        assert refused.returncode == 1 and "leave" in refused.stderr, (f"`{args[0]}` refused with a hint to leave", refused.stderr)
    assert len(lab["m1"].nodes()) == 5, sorted(lab["m1"].nodes())


def test_join_through_worker(lab, cluster):
    """A joiner that is given the address of a worker falls back to the managers in its token."""
    joiner = lab.board("late")
    joiner.es("join", lab.manager().es("join-token", "-q", "worker"), f"{lab['w1'].ip}:2377")
    wait_for("it is ready", lambda: lab.manager().nodes()["late"]["Status"] == "Ready", 20)
    joiner.es("leave")
    lab.manager().es("node", "rm", "--force", "late")
    joiner.power_off()
    del lab.boards["late"]


def test_leave_and_join(lab, cluster):
    """A worker leaves and joins again as another node. It gets its name only when the old node is removed."""
    manager = lab["m1"]
    old = manager.nodes()["w2"]["ID"]
    lab["w2"].es("leave")
    wait_for("w2 to be down", lambda: manager.nodes()["w2"]["Status"] == "Down", 15)
    token = manager.es("join-token", "-q", "worker")
    lab["w2"].expect_refusal("edgeswarm node rm w2", "join", token)
    assert lab["w2"].request("POST", "/swarm/join", {"JoinToken": token})[0] == 200
    name = "w2-" + lab["w2"].get("/info")["Swarm"]["NodeID"][:4]
    wait_for("the warning", lambda: f"node {name}: another node has its host name" in manager.call("status").stdout, 15)
    manager.es("node", "rm", "w2")
    wait_for("a new w2",
             lambda: manager.nodes().get("w2", {}).get("Status") == "Ready"
             and manager.nodes()["w2"]["ID"] != old, 15)


def visible_join_command(lab, board, args, stdin):
    """Joins while the daemon is stopped. Returns the command line that other users can see
    meanwhile."""
    board.freeze_daemon()
    process = subprocess.Popen([lab.binary, "--run-dir", board.run_dir, "join", *args],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True)
    try:
        process.stdin.write(stdin)
        process.stdin.close()
        wait_for("the command to ask its daemon", lambda: has_socket(process.pid), 10)
        with open(f"/proc/{process.pid}/cmdline") as file:
            seen = file.read().split("\0")
    finally:
        board.thaw_daemon()
        output = process.stdout.read()
        process.wait(60)
    assert process.returncode == 0, output
    return seen


def is_socket(path):
    try:
        return os.readlink(path).startswith("socket:")
    except FileNotFoundError:  # it was closed after the directory was read
        return False


def has_socket(pid):
    directory = f"/proc/{pid}/fd"
    return any(is_socket(os.path.join(directory, name)) for name in os.listdir(directory))


def test_token_not_in_process_list(lab, cluster):
    """A join token never shows in the process list."""
    manager, board = lab["m1"], lab["w2"]
    token = manager.es("join-token", "-q", "worker")
    path = os.path.join(lab.directory, "token")
    with open(path, "w") as file:
        file.write(token + "\n")
    for args, stdin in (([token], ""), (["--token", token], ""), ([f"--token={token}"], ""),
                        (["--token-file", path], ""), (["-"], token + "\n")):
        old = manager.nodes()["w2"]["ID"]
        board.es("leave")
        manager.es("node", "rm", "--force", old)
        seen = visible_join_command(lab, board, args, stdin)
        secrets = [part for part in token.split("-")[2:] if any(part in word for word in seen)]
        assert "join" in seen and not secrets, "expected `join`, and nothing of the token"
        wait_for("a new w2",
                 lambda: manager.nodes().get("w2", {}).get("Status") == "Ready", 15)


def test_blackout(lab, cluster):
    """The whole cluster loses power and comes back, with the same tasks on the same boards."""
    lab["m1"].es("service", "create", "--detach", "--name", "before", "--replicas", "3", *SLEEPER)
    lab["m1"].wait_running("before", 3)
    tasks = {name: board.tasks_with_shims() for name, board in lab.boards.items()}
    ids = {name: node["ID"] for name, node in lab["m1"].nodes().items()}
    for board in lab.boards.values():
        board.power_off()
    for board in lab.boards.values():
        board.power_on()
    lab.wait_ready(list(lab.boards), 3)
    seen = {name: node["ID"] for name, node in lab.manager().nodes().items()}
    assert seen == ids
    wait_for("the same tasks", lambda: {name: board.tasks_with_shims() for name, board in lab.boards.items()} == tasks)
    lab.leader().wait_running("before", 3)
    assert len(lab.leader().tasks("before")) == 3, "expected no failed task"


@pytest.mark.story
def test_stale_token(lab):
    """A board whose token has old addresses finds the cluster on the LAN."""
    power_off_all(lab)
    manager = lab.board("old")
    manager.es("init")
    token = manager.es("join-token", "-q", "worker")
    manager.power_off()
    manager.move_to(77)
    manager.power_on()
    wait_for("the manager that moved", lambda: manager.nodes()["old"]["Status"] == "Ready", 20)
    joiner = lab.board("new")
    joiner.es("join", token)
    wait_for("two ready nodes",
             lambda: [n["Status"] for n in manager.nodes().values()] == ["Ready", "Ready"], 20)
    fresh = manager.es("join-token", "-q", "worker")
    assert fresh != token


@pytest.mark.story
def test_no_cluster(lab):
    """A token with old addresses gives one clear error if no cluster is on the LAN."""
    token = lab["old"].es("join-token", "-q", "worker")
    lab["new"].es("leave")
    lab["old"].power_off()
    refused = lab["new"].call("join", token, timeout=60)
    assert refused.returncode == 1, str(refused.returncode)
    assert len(refused.stderr.strip().splitlines()) == 1
    assert lab["new"].get("/info")["Swarm"]["LocalNodeState"] != "active", lab["new"].get("/info")["Swarm"]


def test_one_host(lab):
    """Several daemons on one host, each with its own directories and network."""
    power_off_all(lab)
    host = Machine("one-host")
    try:
        names = ["a", "b", "c"]
        for name in names:
            lab.board(name, host=host)
        lab.form(managers=names, workers=[])
        lab["a"].es("service", "create", "--detach", "--name", "all", "--mode", "global",
                    "--network", "none", *SLEEPER)
        lab["a"].wait_running("all", 3)
        assert lab["a"].placement("all") == {"a": 1, "b": 1, "c": 1}
        lab["b"].kill_daemon()
        lab["b"].start_daemon()
        lab.wait_ready(names, 3)
        lab["a"].wait_running("all", 3)
        # A daemon leaves other daemons' containers alone, although they share the cgroups.
        lab["a"].es("service", "rm", "all")
        for name in names:
            board = lab[name]
            wait_for(f"no task left on {name}",
                     lambda board=board: not board.task_ids() and not board.mounts(), 20)
    finally:
        host.power_off()
        power_off_all(lab)


def test_data_dir_locked(lab):
    """A second daemon on the same data directory reports this and exits."""
    board = lab.board("solo")
    second = board.machine.run(lab.binary, "daemon", "--data-dir", board.data_dir, "--run-dir",
                               board.run_dir + "2", check=False,
                               timeout=20)
    assert second.returncode == 1, str(second.returncode)
    last = second.stderr.strip().splitlines()[-1]
    if board.data_dir not in last or "--data-dir" not in last:
        raise Failed(f"expected a line that names the directory and the flag, saw: {last}")
    assert board.is_responding(), "expected the first daemon to go on"
