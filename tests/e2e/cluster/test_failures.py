"""Daemons are killed, boards lose their power, cables are pulled: no acknowledged write is lost."""
import statistics
import time

import pytest

from lib.programs import SLEEPER, shell
from lib.waiting import TIMEOUT_SCALE, wait_for
from lib.writer import Writer

pytestmark = pytest.mark.usefixtures("empty_cluster")

MANAGERS = ("m1", "m2", "m3")
COUNTER_PROGRAM = shell("i=0; while :; do i=$((i + 1)); echo line $i; sleep 0.05; done")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def by_id(board, service, task_id):
    return next((task for task in board.tasks(service) if task["ID"] == task_id), None)


def test_leader_killed(lab):
    """The leader is killed ten times under writes: no acknowledged write is lost."""
    writer = Writer([lab[name] for name in MANAGERS])
    writer.start()
    times = []
    try:
        for _ in range(10):
            leader = lab.leader()
            before = len(writer.accepted_at)
            wait_for("some writes", lambda before=before: len(writer.accepted_at) > before + 3)
            leader.kill_daemon()
            killed = time.monotonic()
            times.append(writer.seconds_until_write_after(killed))
            leader.start_daemon()
            lab.wait_ready(MANAGERS, 3)
    finally:
        writer.stop()
    for name in MANAGERS:
        lost = wait_for_nothing_lost(writer, lab[name])
        assert not lost, f"expected every acknowledged write on {name}"
    print(f"{len(writer.acknowledged)} services, {len(writer.accepted_at)} acknowledged writes; "
          f"next write after {statistics.median(times) * 1000:.0f} ms (median), "
          f"{max(times) * 1000:.0f} ms (worst)")


def wait_for_nothing_lost(writer, board):
    """A follower may lag for a moment."""
    try:
        wait_for("all writes", lambda: not writer.lost(board), 5)
    except AssertionError:
        pass
    return writer.lost(board)


def test_node_lost(lab):
    """A worker loses power: its tasks run elsewhere, and do not run twice when it is back."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "web", "--replicas", "6", *SLEEPER)
    manager.wait_running("web", 6)
    assert manager.placement("web").get("w1"), "expected a task on w1"
    started = time.monotonic()
    lab["w1"].power_off()
    wait_for("six tasks without w1",
             lambda: "w1" not in manager.placement("web") and len(manager.running("web")) == 6, 20)
    took = time.monotonic() - started
    assert manager.nodes()["w1"]["Status"] == "Down", manager.nodes()["w1"]
    lab["w1"].power_on()
    wait_for("w1 to be ready", lambda: manager.nodes()["w1"]["Status"] == "Ready", 20)
    assert not lab["w1"].shims(), "expected no old container on w1"
    manager.wait_running("web", 6)
    print(f"elsewhere after {took:.1f} s")


def test_leader_board_lost(lab):
    """The leader's board loses power: another leads and the tasks run elsewhere."""
    leader = lab.leader()
    other = next(lab[name] for name in MANAGERS if lab[name] is not leader)
    other.es("service", "create", "--detach", "--name", "web", "--replicas", "5", *SLEEPER)
    other.wait_running("web", 5)
    started = time.monotonic()
    leader.power_off()
    wait_for("five tasks without " + leader.name,
             lambda: leader.name not in other.placement("web") and
             len(other.running("web")) == 5, 20)
    took = time.monotonic() - started
    leader.power_on()
    lab.wait_ready(MANAGERS, 3)
    print(f"elsewhere after {took:.1f} s")


def test_link_down(lab):
    """A cable is pulled: its task keeps running and is replaced. Afterwards it stays, and the replacement stops."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "web", "--replicas", "5", *SLEEPER)
    before = {task["ID"] for task in manager.wait_running("web", 5)}
    shims = {name: board.shims() for name, board in lab.boards.items()}
    lab.lan.unplug(lab["w2"].port)
    wait_for("five tasks without w2",
             lambda: "w2" not in manager.placement("web") and len(manager.running("web")) == 5, 20)
    assert len(lab["w2"].shims()) == 1
    lab.lan.replug(lab["w2"].port)
    wait_for("w2 to be ready", lambda: manager.nodes()["w2"]["Status"] == "Ready", 30)
    wait_for("only the first processes", lambda: {name: board.shims() for name, board in lab.boards.items()} == shims, 20)
    assert {task["ID"] for task in manager.running("web")} == before, manager.placement("web")


@pytest.fixture
def scaled_heartbeat(lab):
    """With a sanitizer, a daemon takes so long to start that its node would be down. 5 s is the default."""
    lab.manager().es("swarm", "update", "--dispatcher-heartbeat", f"{5 * TIMEOUT_SCALE:g}s")
    yield
    lab.manager().es("swarm", "update", "--dispatcher-heartbeat", "5s")


@pytest.mark.usefixtures("scaled_heartbeat")
def test_daemon_killed(lab):
    """A daemon is killed and started again: tasks keep running, logs are complete."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "counts", "--mode", "global",
               "--stop-grace-period", "1s", *COUNTER_PROGRAM)
    before = {task["ID"]: task["Status"]["ContainerStatus"]["PID"]
              for task in manager.wait_running("counts", 5)}
    for name in ("w1", "m3"):
        shims = lab[name].shims()
        lab[name].kill_daemon()
        lab[name].start_daemon()
        wait_for(f"{name} to be ready",
                 lambda name=name: manager.nodes()[name]["Status"] == "Ready")
        assert lab[name].shims() == shims
    after = {task["ID"]: task["Status"]["ContainerStatus"]["PID"]
             for task in manager.wait_running("counts", 5)}
    assert after == before
    for task in manager.running("counts"):
        numbers = wait_for("lines of each task", lambda task=task: log_numbers(manager, task["ID"]))
        assert numbers == list(range(1, len(numbers) + 1)), numbers[:5]


def log_numbers(board, task):
    output = board.es("service", "logs", "--raw", task).splitlines()
    return [int(line.split()[1]) for line in output if line.startswith("line ")]


def test_task_fails_while_daemon_down(lab):
    """A task ends while its daemon is down: service ps shows the right exit code."""
    manager = lab["m1"]
    waits = shell("trap 'exit 7' USR1; echo ready; while :; do sleep 0.05; done")
    manager.es("service", "create", "--detach", "--name", "ends", "--restart-condition", "none",
               "--constraint", "node.hostname==w1", *waits)
    task = manager.wait_running("ends", 1)[0]
    wait_for("its trap", lambda: "ready" in manager.es("service", "logs", "ends"))
    board = lab["w1"]
    board.kill_daemon()
    board.machine.run("kill", "-USR1", str(task["Status"]["ContainerStatus"]["PID"]))
    wait_for("the container to end", lambda: not board.shims())
    board.start_daemon()
    ended = wait_for("the task to have failed",
                     lambda: (by_id(manager, "ends", task["ID"])["Status"]["State"] == "failed" and
                              by_id(manager, "ends", task["ID"])))
    assert ended["Status"]["ContainerStatus"]["ExitCode"] == 7, ended["Status"]
    output = manager.es("service", "ps", "--no-trunc", "ends")
    assert "non-zero exit (7)" in output


def test_task_completes_while_daemon_down(lab):
    """A task that exits with 0 while its daemon is down is complete."""
    manager = lab["m1"]
    waits = shell("trap 'exit 0' USR1; while :; do sleep 0.05; done")
    manager.es("service", "create", "--detach", "--name", "ends", "--restart-condition",
               "on-failure", "--constraint",
               "node.hostname==m2", *waits)
    task = manager.wait_running("ends", 1)[0]
    lab["m2"].kill_daemon()
    pid = str(task["Status"]["ContainerStatus"]["PID"])

    # The signal has no effect before the shell has set its trap, so repeat it until it works.
    def ended():
        lab["m2"].machine.run("kill", "-USR1", pid, check=False)
        return not lab["m2"].shims()
    wait_for("the container to end", ended)
    lab["m2"].start_daemon()
    wait_for("the task to be complete",
             lambda: by_id(manager, "ends", task["ID"])["Status"]["State"] == "complete")
    lab.wait_ready(MANAGERS, 3)


def test_quorum_lost(lab):
    """Without a quorum there is one clear error and tasks keep running; afterwards everything works as before."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "web", "--mode", "global", *SLEEPER)
    before = {task["ID"] for task in manager.wait_running("web", 5)}
    for name in ("m2", "m3"):
        lab[name].kill_daemon()

    def no_leader():
        refused = manager.call("service", "create", "--detach", "--name", "no", *SLEEPER, timeout=30)
        return refused if refused.returncode != 0 else None
    refused = wait_for("a refusal", no_leader, 30)
    assert refused.returncode == 1 and len(refused.stderr.strip().splitlines()) == 1 and "leader" in refused.stderr, \
        f"exit {refused.returncode}: {refused.stderr}"
    assert lab["w1"].shims() and lab["m2"].shims(), "expected containers going on"
    for name in ("m2", "m3"):
        lab[name].start_daemon()
    lab.wait_ready(["m1", "m2", "m3", "w1", "w2"], 3)
    manager = lab.leader()
    wait_for("the same tasks", lambda: {task["ID"] for task in manager.running("web")} == before)
