"""Boards that boot in the field, without a manager, find the networks of their tasks again."""
import pathlib
import re

import pytest

from lib.outages import STARTUP_GRACE_S
from lib.outside import Outside
from lib.programs import shell
from lib.tasks import run_in_netns
from lib.waiting import wait_for

pytestmark = pytest.mark.story

WORKERS = ("w1", "w2")
# Port 80 sends the name of this task, and port 81 those of the tasks that have responded to it.
PEER_RECORDER = shell("trap exit TERM; : > /tmp/peers; nc -ll -p 80 -e hostname & "
                      "nc -ll -p 81 -e cat /tmp/peers & "
                      "while :; do nc -w 1 web 80 >> /tmp/peers; sleep 0.2; done")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=WORKERS)
    lab.outside = Outside(lab)
    return lab


def test_offline(lab):
    """After a power cut, tasks and published ports work again without the manager."""
    manager = lab["m1"]
    manager.es("network", "create", "front")
    manager.es("service", "create", "-d", "--name", "web", "--mode", "global", "--constraint",
               "node.role==worker", "--network", "front", "--publish", "8080-8081:80-81", *PEER_RECORDER)
    names = manager.node_names()
    running = manager.wait_running("web", len(WORKERS))
    tasks = {task["ID"][:12] for task in running}
    wait_for("both tasks to respond",
             lambda: {lab.outside.fetch(lab["w1"].ip, 8080) for _ in tasks} == tasks)
    # Nodes write what they know of networks together with the next record of a task.
    manager.es("service", "create", "-d", "--name", "late", "--mode", "global", *PEER_RECORDER)
    manager.wait_running("late", len(WORKERS) + 1)
    for name in ("m1", "w2"):
        lab[name].power_off()
    # No manager is left to report it, but w1 detects that the other node is lost.
    (own,) = {task["ID"][:12] for task in running if names[task["NodeID"]] == "w1"}
    wait_for("only the task on w1 to get connections",
             lambda: [lab.outside.fetch(lab["w1"].ip, 8080) for _ in range(4)] == 4 * [own])
    lab["w1"].power_off()
    for name in WORKERS:
        lab[name].power_on()
    for name in WORKERS:
        wait_for(f"both tasks to respond at {name}", lambda name=name: {
            lab.outside.fetch(lab[name].ip, 8080) for _ in tasks} == tasks)
        wait_for("a task that has found both by name", lambda name=name: set(
            lab.outside.fetch(lab[name].ip, 8081).split()) == tasks)


def responses(lab, **options):
    return {lab.outside.fetch(lab["w1"].ip, 8080, **options) for _ in range(4)}


def wait_for_tasks(lab, count):
    wait_for(f"responses of {count} tasks, and no failure",
             lambda: len(found := responses(lab)) == count and "" not in found)


def boot_only_w1(lab):
    for name in ("m1", *WORKERS):
        lab[name].power_off()
    lab["w1"].power_on()
    wait_for_tasks(lab, 1)


def test_names_at_once(lab):
    """A daemon that starts again without a manager resolves names at once."""
    board = lab["w1"]
    board.kill_daemon()
    board.start_daemon()
    found = [line for task in board.task_ids() for line in run_in_netns(
        board, {"ID": task}, "dig", "+short", "+tries=1", "+time=1", "@127.0.0.11", "web").split()]
    assert "10.213.0.2" in found


def test_one_board_stays_off(lab):
    """After a power cut, a board gets no connections until it is back."""
    boot_only_w1(lab)
    lab["w2"].power_on()
    wait_for_tasks(lab, 2)


def test_manager_returns(lab):
    """The manager returns to boards that have found each other without it."""
    before = responses(lab)
    processes = {name: lab[name].shims() for name in WORKERS}
    lab["m1"].power_on()
    lab.wait_ready(("m1", *WORKERS), 1)
    wait_for("gossip with the workers",
             lambda: lab["m1"].metric("edgeswarm_gossip_probes_total") > 0)
    after = {task["ID"][:12] for task in lab["m1"].wait_running("web", len(WORKERS))}
    assert after == before == responses(lab)
    assert {name: lab[name].shims() for name in WORKERS} == processes
    assert [task[:12] for task in lab["m1"].tasks_with_shims() if task[:12] in after] == []


def test_manager_avoids_board_that_is_off(lab):
    """A manager that returns does not lead connections to a board that is still away."""
    boot_only_w1(lab)
    w1 = lab["w1"]
    # Before its own task ran, w1 has tried w2. A later connection from the same source port would follow that entry.
    wait_for("the end of those attempts", lambda: not re.search(
        r"SYN_SENT .* sport=80 ", pathlib.Path(f"/proc/{w1.pid}/net/nf_conntrack").read_text()), 10)
    # A timeout does not tell a lost connection from a task that is slow on a busy machine.
    w1.machine.run("nft", "add table ip count; add chain ip count out { type filter hook postrouting priority 0; };"
                          'add rule ip count out oifname "edgeswarm" tcp dport 80 counter')
    lab["m1"].power_on()
    seen = set()
    wait_for("the manager to miss w2", lambda: seen.update(responses(lab, timeout_s=20)) or
             lab["m1"].nodes()["w2"]["Status"] == "Down", STARTUP_GRACE_S + 20)
    assert "counter packets 0 " in w1.machine.run("nft", "list table ip count").stdout
    assert "" not in seen
