"""Clients use a published port and a VIP while daemons and boards are lost.

EDGESWARM_BEFORE may name an older binary. The cluster then begins with it, and the first test upgrades it.
"""
import os
import re
import subprocess
import time

import pytest

from lib.outside import Outside
from lib.programs import shell
from lib.tasks import enter_netns, run_in_netns, vips_of
from lib.traffic import Traffic
from lib.waiting import wait_for

MANAGERS, WORKERS = ("m1", "m2", "m3"), ("w1", "w2")
NODES = MANAGERS + WORKERS


@pytest.fixture(scope="module")
def lab(lab):
    lab.new_binary = lab.binary
    lab.binary = os.environ.get("EDGESWARM_BEFORE", lab.binary)
    manager = lab.form(MANAGERS, WORKERS)
    manager.es("network", "create", "front")
    outside = Outside(lab)
    manager.es("service", "create", "-d", "--name", "web", "--replicas", "4", "--constraint",
               "node.role==worker", "--publish", "8080:8080", "--network", "front",
               *shell("trap exit TERM; httpd -f -p 8080 -h /etc & wait"))
    running, names = manager.wait_running("web", 4), manager.node_names()
    tasks = {task["ID"][:12] for task in running}
    client = next(task for task in running if names[task["NodeID"]] == "w1")
    lab.inner = lab["w1"], client, vips_of(manager, "web")[0]
    for name in NODES:
        page = f"http://{lab[name].ip}:8080/hostname"
        wait_for(f"each task through {name}", lambda page=page: tasks == {
            outside.run("curl", "-s", "--noproxy", "*", page) for _ in tasks})
    return lab


def test_daemon_restarts(lab):
    """No connection fails while daemons are killed and start again."""
    with Traffic(lab, NODES, lab.inner) as traffic:
        for name in NODES:
            lab[name].kill_daemon()
            lab[name].binary = lab.new_binary
            lab[name].start_daemon()
            lab.wait_ready(NODES, len(MANAGERS))
        traffic.wait_for_successes(50)
    assert not traffic.failures(), "expected no failure"
    print(traffic.summary())


def test_dns_query_survives_restart(lab):
    """A query that a task sends while its daemon is down gets a response from the next one."""
    board, task, _ = lab.inner
    # The daemon has not yet written this name to its disk.
    lab["m1"].es("service", "create", "-d", "--name", "late", "--replicas", "0", "--network", "front", "busybox")
    (address,) = vips_of(lab["m1"], "late")
    dig = ["dig", "+short", "+tries=1", "+time=20", "@127.0.0.11", "late"]
    wait_for("the name", lambda: run_in_netns(board, task, *dig) == address)
    board.kill_daemon()
    resolver = board.machine.start(*enter_netns(board, task), *dig, output=subprocess.PIPE)
    wait_for("the query to wait", lambda: re.search(r"UNCONN +[1-9]", run_in_netns(board, task, "ss", "-Huan")))
    board.start_daemon()
    response = resolver.stdout.read().decode().strip()
    assert response == address


@pytest.mark.story
def test_leader_power_loss(lab):
    """No connection through another node fails when the leader loses its power."""
    lost = lab.leader()
    others = [name for name in NODES if name != lost.name]
    with Traffic(lab, others, lab.inner) as traffic:
        lost.power_off()
        lab.wait_ready(others, len(MANAGERS) - 1)
        traffic.wait_for_successes(50)
    assert not traffic.failures(), "expected no failure"
    print(traffic.summary())


@pytest.mark.story
def test_worker_power_loss(lab):
    """Connections avoid a board that has lost its power, even without a leader."""
    lab.leader().power_off()
    others = [name for name in NODES if lab[name].is_running and name != "w2"]
    with Traffic(lab, others, lab.inner) as traffic:
        lab["w2"].power_off()
        lost_at = time.monotonic()
        traffic.wait_for_successes(50)
        took = time.monotonic() - lost_at
        before = traffic.failures()
        traffic.wait_for_successes(200)
    assert traffic.failures() == before
    found = run_in_netns(*lab.inner[:2], "dig", "+short", "@127.0.0.11", "tasks.web").split()
    assert len(found) == 2
    print(f"{traffic.summary()}, none after {took:.0f} s")
