"""Daemons are killed and frozen and links are cut at random, while clients send all kinds of writes
through all managers, and nodes change their roles, leave, are removed and join again. Then the
history of the clients is checked for linearizability, and the cluster must converge.

ES_CHAOS_SECONDS sets the duration (60) and ES_CHAOS_SEED the seed (random by default, and printed).
"""
import os
import random
import subprocess
import time

import pytest

from lib.api_requests import ManagerPool
from lib.chaos import Chaos
from lib.clients import Clients, random_service
from lib.membership import MembershipTracker
from lib.history import HistoryRecorder, service_digest
from lib.lab import ROOT
from lib.waiting import Failed, wait_for

SECONDS = float(os.environ.get("ES_CHAOS_SECONDS", "60"))
SEED = int(os.environ.get("ES_CHAOS_SEED") or random.SystemRandom().randrange(1 << 32))
MANAGERS = ("m1", "m2", "m3")
BOARDS = (*MANAGERS, "w1", "w2")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def actual_and_desired(service, tasks, nodes):
    """How many tasks are in the right state, and how many should be."""
    mode = service["Spec"]["Mode"]
    running = [task for task in tasks if task["DesiredState"] == "running" and
               task["Status"]["State"] == "running"]
    if "Replicated" in mode:
        return len(running), mode["Replicated"]["Replicas"]
    if "Global" in mode:
        return len({task["NodeID"] for task in running}), len(nodes)
    run = iteration_of(service["JobStatus"])
    of_this_run = [task for task in tasks if iteration_of(task) == run]
    complete = [task for task in of_this_run if task["Status"]["State"] == "complete"]
    if "ReplicatedJob" in mode:
        slots = {task.get("Slot", 0) for task in complete}
        return len(slots), mode["ReplicatedJob"]["TotalCompletions"]
    # Nodes that joined after the run began may have no part in it. All nodes use the same clock
    # here.
    begun = min((created_at(task) for task in of_this_run), default="never")
    wanted = {node["ID"] for node in nodes if created_at(node) < begun}
    return len(wanted & {task["NodeID"] for task in complete}), len(wanted)


def iteration_of(holder):
    return holder.get("JobIteration", {}).get("Index", 0)


def created_at(item):
    return item["CreatedAt"].rstrip("Z")


def converged(board):
    """True if every service runs what it should; else Failed names one that does not."""
    tasks, nodes = board.get("/tasks"), board.get("/nodes")
    for service in board.get("/services"):
        mine = [task for task in tasks if task["ServiceID"] == service["ID"]]
        actual, wanted = actual_and_desired(service, mine, nodes)
        if actual != wanted:
            raise Failed(f"{service['Spec']['Name']} has {actual} of {wanted}")
    return True


def containers_have_tasks(board, boards):
    """Fails if a container runs without a task, or if a forgotten task has left a directory."""
    tasks = board.get("/tasks")
    names = board.node_names()
    known = {task["ID"] for task in tasks}
    for one in boards:
        runs = set(one.tasks_with_shims())
        # A task without a node has no NodeID.
        wanted = {task["ID"] for task in tasks if names.get(task.get("NodeID")) == one.name and
                  task["DesiredState"] == "running" and task["Status"]["State"] == "running"}
        if runs != wanted:
            raise Failed(f"{one.name} runs {sorted(runs - wanted)} besides, and not "
                         f"{sorted(wanted - runs)}")
        if set(one.task_ids()) - known:
            raise Failed(f"{one.name} has directories of {sorted(set(one.task_ids()) - known)}")
    return True


def check_linearizability(history):
    directory = os.path.join(ROOT, "build/test-logs")
    os.makedirs(directory, exist_ok=True)
    path = os.path.join(directory, f"chaos-{SEED}.history")
    history.write(path)
    result = subprocess.run([f"{ROOT}/build/dev/tests/linearizability", path], capture_output=True, text=True,
                            timeout=300, check=False)
    assert result.returncode == 0, (f"a linearizable history ({path})", result.stdout + result.stderr)
    return result.stdout.strip()


def test_rollback_past_an_update(lab):
    """The check accepts a rollback that skips a specification that has never run, and keeps its number of replicas."""
    board = lab[MANAGERS[0]]
    recorder = HistoryRecorder(ManagerPool([board], board))
    spec = random_service("skipped", random.Random(1))
    spec["Mode"] = {"Replicated": {"Replicas": 0}}
    made = recorder.tag_write(spec, service_digest, creates=True)
    assert recorder.write(board, "c", "service/skipped", "create", "/services/create", spec, made=made, value=made) == "ok"

    def update(replicas):
        seen = recorder.read_service(board, "c", "skipped")
        spec, version = seen["Spec"], seen["Version"]["Index"]
        spec["Mode"]["Replicated"]["Replicas"] = replicas
        spec["TaskTemplate"]["Placement"] = {"Constraints": [f"node.labels.absent=={replicas}"]}
        return recorder.write(board, "c", "service/skipped", "update", f"/services/skipped/update?version={version}", spec, made=made,
                              version=version, value=recorder.tag_write(spec, service_digest)) == "ok"

    wait_for("the first update", lambda: update(1))
    wait_for("its task", lambda: board.tasks("skipped"))
    wait_for("the second update", lambda: update(2))
    wait_for("the rollback", lambda: recorder.roll_back_service(board, "c", recorder.read_service(board, "c", "skipped")) == "ok")
    spec = recorder.read_service(board, "c", "skipped")["Spec"]
    board.es("service", "rm", "skipped")
    assert (spec["Labels"]["w"], spec["Mode"]["Replicated"]["Replicas"]) == (made, 2)
    check_linearizability(recorder.history)


def test_chaos(lab):
    """Kills, freezes and cut links under all kinds of writes: the history is linearizable."""
    print(f"    seed {SEED}, {SECONDS:g} s")
    boards = [lab[name] for name in BOARDS]
    managers = ManagerPool(boards, lab[MANAGERS[0]])
    recorder = HistoryRecorder(managers)
    membership = MembershipTracker(recorder, managers, boards, SEED)
    clients = Clients(recorder, managers, membership, SEED)
    faults = Chaos(lab, BOARDS, random.Random(SEED))
    membership.start()
    clients.start()
    try:
        faults.run(time.monotonic() + SECONDS)
    finally:
        clients.stop()
        faults.heal()
        membership.stop()
    try:
        membership.restore(MANAGERS)
        lab.wait_ready(BOARDS, len(MANAGERS))
        for name in MANAGERS:
            wait_for(f"the last reads through {name}",
                     lambda name=name: clients.read_all(lab[name]), 60)
    finally:
        verdict = check_linearizability(recorder.history)
    wait_for("every service to run what it should", lambda: converged(lab.leader()), 90)
    wait_for("containers of tasks only", lambda: containers_have_tasks(lab.leader(), boards), 60)
    print("; ".join((faults.summary(), clients.summary(), membership.summary(),
                     recorder.history.summary(), verdict)))
