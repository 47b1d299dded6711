"""A second board gets a copy of a running board's card. It is fenced, and both sides report it."""
import pathlib
import shutil
import time

import pytest

from lib.advice import follow_advice
from lib.copied_card import FENCED_ON_MANAGER, FENCED_ON_CLONE, copy_card
from lib.programs import SLEEPER
from lib.status import status as status_of
from lib.waiting import wait_for

CONFLICT_ON_ORIGINAL = "another board uses a copy of this node's identity"


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def wait_for_conflict_logs(lab, clone, clone_start, original, original_start, others, other_starts):
    wait_for(f"{clone.name} to log that it is fenced", lambda: FENCED_ON_CLONE in clone.log_tail(200, since=clone_start), 30)
    wait_for("a manager to log the conflict",
             lambda: any(FENCED_ON_MANAGER in board.log_tail(200, since=start) for board, start in zip(others, other_starts)), 10)
    wait_for("the original to log the conflict", lambda: CONFLICT_ON_ORIGINAL in original.log_tail(200, since=original_start), 20)
    assert "this one is fenced" not in original.log_tail(200, since=original_start), original.log_tail(9)


def start_clone(lab, original, name, observers):
    clone = copy_card(lab, original, name)
    sizes = clone.log_size(), original.log_size(), [board.log_size() for board in observers]
    clone.start_daemon()
    wait_for_conflict_logs(lab, clone, sizes[0], original, sizes[1], observers, sizes[2])
    return clone


def test_cloned_worker(lab):
    """A cloned worker gets no task and says why; the original's tasks keep running."""
    manager, original = lab.leader(), lab["w1"]
    manager.es("service", "create", "--detach", "--name", "web", "--replicas", "5", *SLEEPER)
    manager.wait_running("web", 5)
    tasks = original.task_ids()
    placed = manager.placement("web")
    assert tasks, ("tasks on w1", placed)
    clone = start_clone(lab, original, "w1copy", [manager])
    assert "this one is fenced" in clone.es("info", "--format", "json")
    lab.wait_ready([name for name in lab.boards if name != clone.name], 3)
    manager.es("service", "update", "--detach", "--replicas", "10", "web")
    manager.wait_running("web", 10)
    assert not clone.task_ids(), "expected no task on the clone"
    assert set(tasks) <= set(original.task_ids()), (tasks, original.task_ids())
    # A restart of either one changes nothing.
    clone.kill_daemon()
    size = clone.log_size()
    clone.start_daemon()
    wait_for("the clone to log it again", lambda: FENCED_ON_CLONE in clone.log_tail(200, since=size), 30)
    began = time.monotonic()
    original.kill_daemon()
    original.start_daemon()
    wait_for("w1 to be ready", lambda: manager.nodes()["w1"]["Status"] == "Ready", 15)
    assert not clone.task_ids(), "expected no task on the clone"
    manager.wait_running("web", 10)
    clone.es("leave", "--force")
    assert manager.nodes()["w1"]["Status"] == "Ready", manager.nodes()
    lab.boards.pop(clone.name)
    clone.power_off()
    print(f"restart of the original {time.monotonic() - began:.1f} s")


def check_cloned_manager(lab, original, name):
    others = [lab[one] for one in ("m1", "m2", "m3") if lab[one] is not original]
    clone = start_clone(lab, original, name, others)
    assert not clone.task_ids(), "expected no task on the clone"
    result = clone.call("service", "ls")
    assert result.returncode != 0 and "is fenced" in result.stderr + result.stdout
    lab.wait_ready([one for one in lab.boards if one != clone.name], 3)
    others[0].es("service", "create", "--detach", "--name", name, "--replicas", "3", *SLEEPER)
    others[0].wait_running(name, 3)
    # The original's vote still counts.
    victim = next(one for one in others if one is not lab.leader()) if lab.leader() is original else others[1]
    victim.kill_daemon()
    wait_for("a write with the original's vote",
             lambda: original.call("service", "create", "--detach", "--name", name + "2", "--replicas", "0",
                                   *SLEEPER).returncode == 0, 30)
    victim.start_daemon()
    lab.wait_ready([one for one in lab.boards if one != clone.name], 3)
    original.es("service", "rm", name)
    lab.boards.pop(clone.name)
    clone.power_off()


def test_cloned_follower(lab):
    """The clone of a follower is fenced, and the original's vote counts."""
    leader = lab.leader()
    check_cloned_manager(lab, next(lab[name] for name in ("m1", "m2", "m3") if lab[name] is not leader), "mcopy")


def test_cloned_leader(lab):
    """The clone of the leader is fenced, and the leader keeps its role."""
    check_cloned_manager(lab, lab.leader(), "leadcopy")


def test_fenced_original(lab):
    """The copy of a manager starts first. The original keeps its fence and its volumes over a reboot, and one command brings it back."""
    manager = lab.leader()
    original = next(lab[name] for name in ("m1", "m2", "m3") if lab[name] is not manager)
    manager.es("service", "create", "--name", "db", "--constraint", f"node.hostname=={original.name}", "--detach",
               "--mount", "src=db,dst=/named", "--mount", "dst=/anonymous", *SLEEPER)
    manager.wait_running("db", 1)
    volumes = pathlib.Path(original.data_dir, "volumes")
    rows = [directory / "row" for directory in volumes.glob("*/_data")]
    assert len(rows) == 2
    clone = copy_card(lab, original, "first")
    original.power_off()
    shutil.copytree(volumes, f"{clone.data_dir}/volumes", symlinks=True)
    for row in rows:
        row.write_text("only on the original")
    clone.start_daemon()
    wait_for("the copy to be admitted", lambda: manager.nodes().get("first", {}).get("Status") == "Ready", 30)
    original.power_on()
    wait_for("the fence", lambda: "edgeswarm node unfence" in original.call("status").stdout, 30)
    original.expect_refusal("fenced again", "node", "unfence")
    for board in (lab.boards.pop(clone.name), original):
        board.power_off()
    status = original.power_on().call("status")
    assert status.stdout.startswith("1 problem") and "…" not in status.stdout
    assert status.returncode != 0 and "may be the original" in " ".join(status.stdout.split())
    assert not original.shims() and all(row.exists() for row in rows)

    follow_advice(original, "node-fenced", status_of(original)["Self"]["Name"])
    lab.wait_ready(lab.boards, 3)
    (task,) = wait_for("the database", lambda: [one for one in manager.running("db") if one["ID"] in original.task_ids()], 30)
    assert original.es("exec", task["ID"], "cat", "/named/row") == "only on the original"
    original.expect_refusal("is not fenced", "node", "unfence")
    manager.es("service", "rm", "db")
    wait_for("the end of the task", lambda: task["ID"] not in original.task_ids(), 30)
    original.es("volume", "ls")  # it comes after any removal in the queue of the disk
    assert all(row.exists() for row in rows)
