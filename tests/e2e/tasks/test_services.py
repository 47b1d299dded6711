"""Services on a cluster of three managers and two workers: create, update, place, remove."""
import os

import pytest

from lib.programs import SLEEPER, shell
from lib.waiting import Failed, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

BOARDS = {"m1", "m2", "m3", "w1", "w2"}


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def create(lab, name, *flags, program=SLEEPER, running=None):
    lab["m1"].es("service", "create", "--detach", "--name", name, *flags, *program)
    if running is not None:
        lab["m1"].wait_running(name, running)


def ids(tasks):
    return {task["ID"] for task in tasks}


def test_create_and_wait(lab):
    """Create waits until all replicas run, and spreads them."""
    lab["m1"].es("service", "create", "--name", "web", "--replicas", "5", "--reserve-memory", "16m",
                 *SLEEPER)
    placement = lab["m1"].placement("web")
    assert placement == dict.fromkeys(BOARDS, 1)
    slots = [task["Slot"] for task in lab["m1"].running("web")]
    assert slots == [1, 2, 3, 4, 5]


def test_name_taken(lab):
    """A name that is taken is refused."""
    create(lab, "web")
    taken = lab["m2"].call("service", "create", "--detach", "--name", "web", *SLEEPER)
    assert taken.returncode == 1 and "name conflicts with an existing object" in taken.stderr, taken.stderr


def test_no_image(lab):
    """A task with a missing image is rejected, and the message names the image."""
    create(lab, "ghost", "--restart-condition", "none", program=["nowhere/at/all:1"])
    task = wait_for("a rejected task",
                    lambda: next((t for t in lab["m1"].tasks("ghost")
                                  if t["Status"]["State"] == "rejected"), None))
    assert "nowhere/at/all" in task["Status"].get("Err", "")


def test_scale(lab):
    """Scale up, down, to zero and up again, through any manager."""
    create(lab, "web", "--replicas", "4", running=4)
    lab["m2"].es("service", "scale", "--detach", "web=8")
    lab["m2"].wait_running("web", 8)
    lab["m3"].es("service", "scale", "--detach", "web=3")
    lab["m3"].wait_running("web", 3)
    assert len(lab["m3"].placement("web")) == 3
    lab["m1"].es("service", "scale", "--detach", "web=0")
    lab["m1"].wait_running("web", 0)
    wait_for("no container left", lambda: not any(board.shims() for board in lab.boards.values()))
    lab["m1"].es("service", "scale", "--detach", "web=2")
    lab["m1"].wait_running("web", 2)


def test_update_env(lab):
    """Update of an environment variable replaces every task."""
    create(lab, "web", "--replicas", "3", "--env", "COLOUR=red", running=3)
    before = ids(lab["m1"].running("web"))
    lab["m1"].es("service", "update", "--env-add", "COLOUR=green", "--update-monitor", "200ms",
                 "web")
    running = lab["m1"].wait_running("web", 3)
    assert not before & ids(running), ("new tasks", sorted(before))
    environments = [task["Spec"]["ContainerSpec"]["Env"] for task in running]
    assert environments == [["COLOUR=green"]] * 3
    state = lab["m1"].get("/services/web")["UpdateStatus"]["State"]
    assert state == "completed"


def test_update_image(lab):
    """Update of the image, two tasks at a time."""
    lab.load_everywhere(lab.image("busybox:next"))
    create(lab, "web", "--replicas", "4", running=4)
    lab["m1"].es("service", "update", "--image", "busybox:next", "--update-parallelism", "2",
                 "--update-monitor", "200ms", "web")
    images = {task["Spec"]["ContainerSpec"]["Image"] for task in lab["m1"].wait_running("web", 4)}
    assert images == {"busybox:next@" + lab["m1"].get("/images/busybox:next/json")["Id"]}, sorted(images)


def test_force(lab):
    """Update --force restarts each task, a new service label restarts none."""
    create(lab, "web", "--replicas", "2", running=2)
    before = ids(lab["m1"].running("web"))
    lab["m1"].es("service", "update", "--detach", "--label-add", "note=1", "--update-monitor",
                 "200ms", "web")
    assert ids(lab["m1"].wait_running("web", 2)) == before, "expected the same tasks after a label"
    lab["m1"].es("service", "update", "--force", "web")
    assert not before & ids(lab["m1"].wait_running("web", 2)), "expected new tasks after --force"


def test_pause_and_rollback(lab):
    """An update whose tasks fail is paused, and rollback restores the old tasks."""
    create(lab, "web", "--replicas", "4", "--restart-delay", "1s", running=4)
    failed = lab["m1"].call("service", "update", "--args", "sh -c 'exit 3'", "web")
    assert failed.returncode == 1 and "paused" in failed.stderr, \
        f"exit {failed.returncode}, {failed.stdout.splitlines()[-1:]} {failed.stderr}"
    # The update may have begun the second slot before it noticed the failure of the first, as in
    # Swarm.
    assert len(lab["m1"].running("web")) >= 2, lab["m1"].placement("web")
    lab["m1"].es("service", "rollback", "--detach", "web")
    lab["m1"].wait_running("web", 4)


def test_restart(lab):
    """A task whose process dies is replaced in its slot."""
    create(lab, "web", "--replicas", "2", "--restart-delay", "100ms", running=2)
    victim = lab["m1"].running("web")[0]
    board = lab[lab["m1"].node_names()[victim["NodeID"]]]
    board.machine.run("kill", "-9", str(victim["Status"]["ContainerStatus"]["PID"]))
    wait_for("another task in the slot", lambda: [task for task in lab["m1"].running("web")
                                                  if task["Slot"] == victim["Slot"]
                                                  and task["ID"] != victim["ID"]])
    old = next(task for task in lab["m1"].tasks("web") if task["ID"] == victim["ID"])
    assert old["Status"]["State"] == "failed", old["Status"]
    assert old["Status"]["ContainerStatus"]["ExitCode"] == 137, old["Status"]


def test_restart_policy(lab):
    """Restart policies: on-failure and max-attempts are kept."""
    create(lab, "ends", "--restart-condition", "on-failure", program=shell("exit 0"))
    create(lab, "fails", "--restart-delay", "50ms", "--restart-max-attempts", "2",
           program=shell("exit 4"))
    wait_for("a completed task",
             lambda: [t["Status"]["State"] for t in lab["m1"].tasks("ends")] == ["complete"])
    wait_for("three failed tasks",
             lambda: [t["Status"]["State"] for t in lab["m1"].tasks("fails")] == ["failed"] * 3)
    codes = {task["Status"]["ContainerStatus"]["ExitCode"] for task in lab["m1"].tasks("fails")}
    assert codes == {4}
    assert len(lab["m1"].tasks("ends")) == 1


def test_drain(lab):
    """A drained node loses its tasks; active again, it only gets new ones."""
    manager = lab["m1"]
    create(lab, "web", "--replicas", "5", running=5)
    manager.es("node", "update", "--availability", "drain", "w1")
    wait_for("w1 to be empty",
             lambda: "w1" not in manager.placement("web") and not lab["w1"].shims())
    assert manager.nodes()["w1"]["Availability"] == "Drain", manager.nodes()["w1"]
    kept = ids(manager.wait_running("web", 5))
    manager.es("node", "update", "--availability", "active", "w1")
    manager.es("service", "scale", "--detach", "web=6")
    assert kept < ids(manager.wait_running("web", 6)), "expected no task moved back"
    assert manager.placement("web").get("w1") == 1


def test_pause(lab):
    """A paused node keeps its tasks and gets no more."""
    manager = lab["m1"]
    create(lab, "web", "--replicas", "5", running=5)
    manager.es("node", "update", "--availability", "pause", "w2")
    manager.es("service", "scale", "--detach", "web=12")
    manager.wait_running("web", 12)
    assert manager.placement("web").get("w2") == 1


def test_global_service(lab):
    """A global service has one task on each node that is not drained."""
    manager = lab["m1"]
    create(lab, "agent", "--mode", "global", running=5)
    assert manager.placement("agent") == dict.fromkeys(BOARDS, 1)
    manager.es("node", "update", "--availability", "drain", "w2")
    manager.wait_running("agent", 4)
    manager.es("node", "update", "--availability", "active", "w2")
    manager.wait_running("agent", 5)


def test_constraints(lab):
    """Constraints: node labels, roles, host names."""
    manager = lab["m1"]
    manager.es("node", "update", "--label-add", "rack=kitchen", "w1")
    cases = {"node.labels.rack==kitchen": {"w1"}, "node.labels.rack!=kitchen": BOARDS - {"w1"},
             "node.role==worker": {"w1", "w2"},
             "node.hostname==m3": {"m3"}, "node.role==manager": {"m1", "m2", "m3"}}
    for number, constraint in enumerate(cases):
        create(lab, f"c{number}", "--replicas", "3", "--constraint", constraint)
    for number, (constraint, allowed) in enumerate(cases.items()):
        manager.wait_running(f"c{number}", 3)
        seen = set(manager.placement(f"c{number}"))
        assert seen <= allowed, (f"{constraint} on {sorted(allowed)}", sorted(seen))
    manager.es("node", "update", "--label-rm", "rack", "w1")


def test_pending(lab):
    """A constraint that no node satisfies: the task is pending with the reason until a node gets the label."""
    manager = lab["m1"]
    create(lab, "picky", "--constraint", "node.labels.disk==ssd")
    task = wait_for("a reason",
                    lambda: next((t for t in manager.tasks("picky") if t["Status"].get("Err")),
                                 None))
    assert task["Status"]["State"] == "pending", task["Status"]
    reason = task["Status"]["Err"]
    wanted = "no suitable node (scheduling constraints not satisfied on 5 nodes)"
    assert reason == wanted
    manager.es("node", "update", "--label-add", "disk=ssd", "w2")
    manager.wait_running("picky", 1)
    assert manager.placement("picky") == {"w2": 1}
    manager.es("node", "update", "--label-rm", "disk", "w2")
    wait_for("the task to leave w2", lambda: not manager.placement("picky"))


def test_logs(lab):
    """Logs of all tasks, wherever they run."""
    create(lab, "talks", "--replicas", "5",
           program=shell("echo out of $HOSTNAME; echo and err >&2; "
                         "trap exit TERM; sleep 1d & wait"),
           running=5)

    def complete(board):
        output = board.call("service", "logs", "--no-task-ids", "talks")
        lines = output.stdout.splitlines() + output.stderr.splitlines()
        output = {line.split("|")[0].strip().split("@")[0] for line in lines}
        if len(lines) != 10 or len(output) != 5:
            raise Failed(f"{len(lines)} lines of {sorted(output)}")
        return True
    for name in ("m1", "m2"):
        wait_for(f"two lines of each of five tasks on {name}",
                 lambda name=name: complete(lab[name]), 10)


def test_nothing_left(lab):
    """service rm leaves no process, cgroup, mount or directory behind."""
    create(lab, "web", "--replicas", "5", running=5)
    groups = [path for board in lab.boards.values() for path in board.cgroups()]
    assert groups, "expected cgroups of running tasks"
    lab["m1"].es("service", "rm", "web")

    def clean():
        left = [path for path in groups if os.path.isdir(path)]
        for board in lab.boards.values():
            left += [f"{board.name}: task {task}" for task in board.task_ids()]
            left += [f"{board.name}: shim {pid}" for pid in board.shims()]
            left += [f"{board.name}: mount {path}" for path in board.mounts()]
        if left:
            raise Failed(f"{len(left)} left, such as {left[:3]}")
        return True
    wait_for("nothing left", clean, 20)
