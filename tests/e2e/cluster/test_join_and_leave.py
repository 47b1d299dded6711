"""Boards join and leave clusters: nothing remains, and two requests at once do no harm."""
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.faulty_disk import set_disk_fault, use_faulty_disks
from lib.programs import SLEEPER, shell
from lib.waiting import TIMEOUT_SCALE, wait_for

# Docker's default grace period of 10 s, and some time for the cleanup.
MAX_LEAVE_S = 15
IGNORES_SIGTERM = shell("trap '' TERM; while :; do sleep 1; done")
SLOW_TO_EXIT = shell("trap 'sleep 2; exit' TERM; while :; do sleep 0.1; done")


@pytest.fixture(scope="module")
def lab(lab):
    use_faulty_disks(lab)
    lab.board("m1").es("init")
    lab.board("w1")
    lab.load_everywhere(lab.image())
    return lab


def remove_old_node(manager):
    for node in manager.es("node", "ls", "-q", "--filter", "name=w1").split():
        manager.es("node", "rm", "--force", node)


def join(lab, *service):
    """Makes w1 a member and runs the service on it."""
    manager, worker = lab["m1"], lab["w1"]
    for name in manager.es("service", "ls", "-q").split():
        manager.es("service", "rm", name)
    remove_old_node(manager)
    worker.es("join", manager.es("join-token", "-q", "worker"))
    wait_for("w1 to be ready", lambda: manager.nodes().get("w1", {}).get("Status") == "Ready")
    if service:
        manager.es("service", "create", "--detach", "--name", "there", "--constraint", "node.hostname==w1", *service)
        manager.wait_running("there", 1)
    return worker


def expect_clean(board):
    """Checks that the board has nothing left of the cluster, and loads its image again for the next
    test."""
    assert board.get("/info")["Swarm"]["LocalNodeState"] == "inactive", board.get("/info")["Swarm"]
    assert not board.shims(), ("no container", board.tasks_with_shims())
    wait_for("no mount and no directory of a task", lambda: not board.mounts() and not board.task_ids(), 5)
    wait_for("the image to be free", lambda: board.call("image", "rm", "busybox").returncode == 0, 5)
    board.es("image", "load", "-q", "-i", board.lab.image())


def test_leave_kills_containers(lab):
    """`leave` responds when no container is left, and does not wait for minutes."""
    worker = join(lab, "--stop-grace-period", "10m", *IGNORES_SIGTERM)
    began = time.monotonic()
    worker.es("leave")
    took = time.monotonic() - began
    assert took < MAX_LEAVE_S * TIMEOUT_SCALE
    expect_clean(worker)
    print(f"{took:.1f} s")


def signal_during_leave(worker, sig):
    """Ends the daemon while it waits for the container."""
    request_thread = threading.Thread(target=lambda: worker.call("leave"))
    request_thread.start()
    wait_for("w1 to be in no swarm", lambda: worker.get("/info")["Swarm"]["LocalNodeState"] == "inactive", interval=0.01)
    assert worker.shims(), "expected a container that ends still"
    worker.kill_daemon(sig)
    request_thread.join()


def test_stopped_while_leaving(lab):
    """A daemon that is stopped while it leaves ends its containers."""
    worker = join(lab, "--stop-grace-period", "10m", *IGNORES_SIGTERM)
    signal_during_leave(worker, signal.SIGTERM)
    wait_for("the container to be gone", lambda: not worker.shims(), 2)
    worker.start_daemon()
    expect_clean(worker)


def test_cleanup_after_killed_leave(lab):
    """The next daemon cleans up after containers that ended without one."""
    worker = join(lab, *SLOW_TO_EXIT)
    signal_during_leave(worker, signal.SIGKILL)
    wait_for("the container to end", lambda: not worker.shims(), 5)
    worker.start_daemon()
    expect_clean(worker)


def test_leave_during_deployment(lab):
    """A board that leaves during a deployment keeps nothing of it."""
    worker = join(lab)
    lab["m1"].es("service", "create", "--detach", "--name", "many", "--replicas", "60", "--constraint", "node.hostname==w1", *SLEEPER)
    wait_for("the first root file systems", worker.mounts, interval=0.001)
    worker.es("leave")
    expect_clean(worker)


def send_overlapping(lab, board, first, second):
    """Sends the second request while the disk still writes the results of the first. Returns both
    responses."""
    set_disk_fault(board, "slow 300")
    try:
        with ThreadPoolExecutor(2) as pool:
            pending = pool.submit(board.request, "POST", *first)
            wait_for("an identity", lambda: os.path.exists(os.path.join(board.data_dir, "node.pem")), 10, interval=0.001)
            return [pool.submit(board.request, "POST", *second).result(), pending.result()]
    finally:
        set_disk_fault(board, "")


def test_concurrent_init_and_join(lab):
    """A second `init` or `join` during the first is refused, and the first one succeeds."""
    board = lab["w1"]
    token = lab["m1"].es("join-token", "-q", "worker")
    remove_old_node(lab["m1"])
    init = ("/swarm/init", {"ListenAddr": "0.0.0.0:2377"})
    joins = ("/edgeswarm/v1/join", {"token": token})
    for first, second in ((init, init), (init, joins), (joins, init), (init, ("/swarm/init", {"ForceNewCluster": True}))):
        refused, accepted = send_overlapping(lab, board, first, second)
        assert refused[0] == 503 and accepted[0] == 200, (first, second, refused, accepted)
        state = board.get("/info")["Swarm"]
        assert state["LocalNodeState"] == "active" and not state["Error"], ("a member", state)
        board.es("leave", "--force")


def test_init_after_failed_init(lab):
    """An `init` that failed or used another port does not affect the next one."""
    board = lab["w1"]
    refused = board.call("init", "--listen-addr", "10.99.99.99:2377")
    assert refused.returncode == 1 and "cannot listen" in refused.stderr
    for args, port in ((["--listen-addr", f"{board.ip}:2399"], 2399), ([], 2377)):
        board.es("init", *args)
        address = board.get("/info")["Swarm"]["RemoteManagers"][0]["Addr"]
        assert address == f"{board.ip}:{port}"
        board.es("leave", "--force")


def test_force_new_cluster_after_leave(lab):
    """A board that left one cluster can force a new cluster after it joined another."""
    board = lab["w1"]
    for _ in range(2):
        board.es("init")
        board.es("init", "--force-new-cluster")
        wait_for("it to lead", lambda: board.nodes()["w1"]["ManagerStatus"] == "Leader")
        info = board.get("/info")["Swarm"]
        assert not info["Error"], ("no error of a cluster that was forced", info)
        board.es("leave", "--force")


def test_job_ends_during_force_new_cluster(lab):
    """A job that ends while a new cluster is forced does not run again."""
    board = lab["w1"]
    board.es("init")
    board.es("service", "create", "--detach", "--name", "job", "--mode", "replicated-job", "--stop-grace-period", "1s",
             "--mount", f"type=bind,source={board.directory},target=/out",
             *shell("echo run >> /out/runs; while [ ! -e /out/end ]; do sleep 0.05; done"))
    wait_for("the job to run", lambda: [task["Status"]["State"] for task in board.tasks("job")] == ["running"])
    set_disk_fault(board, "slow 500")
    with ThreadPoolExecutor(1) as pool:
        forced = pool.submit(board.es, "init", "--force-new-cluster")
        wait_for("the old member to be gone", lambda: board.get("/info")["Swarm"]["LocalNodeState"] != "active", interval=0.01)
        open(f"{board.directory}/end", "w").close()
        wait_for("the job to end", lambda: not board.shims(), 5, interval=0.01)
        assert not forced.done(), "expected the new cluster not to be there yet"
        set_disk_fault(board, "")
        forced.result()
    wait_for("the job to be complete",
             lambda: [task["Status"]["State"] for task in board.tasks("job")] == ["complete"], 20)
    with open(f"{board.directory}/runs") as file:
        assert file.read() == "run\n", "expected one run"
    board.es("leave", "--force")
    expect_clean(board)


def test_killed_during_service_removal(lab):
    """A daemon that is killed while the containers of a removed service stop ends them at its next start."""
    worker = join(lab, "--stop-grace-period", "3s", *IGNORES_SIGTERM)
    lab["m1"].es("service", "rm", "there")
    wait_for("the stop to begin", lambda: not lab["m1"].get("/services"), 5)
    worker.kill_daemon()
    assert len(worker.shims()) == 1
    worker.start_daemon()
    wait_for("no container and no directory", lambda: not worker.shims() and not worker.task_ids(), 15)
    worker.es("leave")


def test_failed_join_is_rolled_back(lab):
    """A board that was admitted and cannot start leaves no node behind."""
    manager, board = lab["m1"], lab["w1"]
    remove_old_node(manager)
    nodes = sorted(manager.es("node", "ls", "-q").split())
    in_the_way = os.path.join(board.data_dir, "node.pem")
    for role in ("worker", "manager"):
        token = manager.es("join-token", "-q", role)
        os.mkdir(in_the_way)
        refused = board.call("join", token)
        os.rmdir(in_the_way)
        assert refused.returncode == 1 and "node.pem" in refused.stderr and "node rm" not in refused.stderr
        now = sorted(manager.es("node", "ls", "-q").split())
        assert now == nodes
    join(lab)
    board.es("leave")


def test_listen_address(lab):
    """A listen address survives a restart, and a board that cannot listen cannot join."""
    manager, board = lab["m1"], lab["w1"]
    nodes = set(manager.nodes())
    token = manager.es("join-token", "-q", "worker")
    refused = board.call("join", "--listen-addr", "10.1.2.3:2377", token)
    assert refused.returncode == 1 and "10.1.2.3:2377" in refused.stderr
    assert set(manager.nodes()) == nodes
    board.es("init", "--listen-addr", ":12377")
    board.kill_daemon()
    board.start_daemon()
    wait_for("a leader", board.has_leader)
    ports = board.machine.run("cat", "/proc/net/tcp").stdout
    assert f"00000000:{12377:04X} " in ports and f"00000000:{2377:04X} " not in ports
    board.es("leave", "--force")
