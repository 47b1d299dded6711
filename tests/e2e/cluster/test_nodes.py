"""Nodes change their role, leave and are removed while services run."""
import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def manager_states(board):
    return sorted(node["ManagerStatus"] for node in board.nodes().values() if node["ManagerStatus"])


@pytest.mark.story
def test_promote(lab):
    """A worker is promoted and responds as a manager."""
    lab["m1"].es("node", "promote", "w1")
    wait_for("w1 to be a manager", lambda: lab["m1"].nodes()["w1"]["ManagerStatus"] == "Reachable",
             20)
    wait_for("w1 to respond as one", lab["w1"].has_leader, 20)
    lab["w1"].es("service", "create", "--detach", "--name", "byw1", *SLEEPER)
    lab["w1"].wait_running("byw1", 1)


@pytest.mark.story
def test_demote(lab):
    """A manager is demoted, keeps its tasks and refuses as a worker."""
    lab["m1"].es("service", "create", "--detach", "--name", "all", "--mode", "global", *SLEEPER)
    before = {task["ID"] for task in lab["m1"].wait_running("all", 5)}
    lab["m1"].es("node", "demote", "w1")
    wait_for("w1 to be a worker", lambda: lab["m1"].nodes()["w1"]["ManagerStatus"] == "", 20)
    wait_for("w1 to say so", lambda: lab["w1"].call("node", "ls").returncode == 1, 20)
    assert lab["m1"].nodes()["w1"]["Status"] == "Ready", lab["m1"].nodes()["w1"]
    assert {task["ID"] for task in lab["m1"].wait_running("all", 5)} == before, "expected the same tasks"


def test_demote_leader(lab):
    """The leader is demoted: another leads, and it can be promoted again."""
    leader = lab.leader()
    other = next(lab[name] for name in ("m1", "m2", "m3") if lab[name] is not leader)
    other.es("node", "demote", leader.name)
    wait_for("the demoted leader to be a worker",
             lambda: other.nodes()[leader.name]["ManagerStatus"] == "", 20)
    wait_for("a leader among the others", lambda: manager_states(other) == ["Leader", "Reachable"],
             20)
    other.es("node", "promote", leader.name)
    wait_for("three managers again",
             lambda: manager_states(other) == ["Leader", "Reachable", "Reachable"], 20)


def test_rm_refused(lab):
    """node rm refuses ready nodes and managers, with a one-line error each."""
    for name in ("w2", "m1", "m2", "m3"):
        refused = lab["m1"].call("node", "rm", name)
        assert refused.returncode == 1 and len(refused.stderr.strip().splitlines()) == 1, \
            (f"{name} is not removed, in one line", f"exit {refused.returncode}, {refused.stderr}")
    assert len(lab["m1"].nodes()) == 5, sorted(lab["m1"].nodes())


@pytest.mark.story
def test_rm_force(lab):
    """A node removed with --force leaves at once, and its tasks run elsewhere."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "five", "--replicas", "5", *SLEEPER)
    manager.wait_running("five", 5)
    manager.es("node", "rm", "--force", "w2")
    assert "w2" not in manager.nodes(), sorted(manager.nodes())
    manager.wait_running("five", 5)
    wait_for("w2 to know",
             lambda: lab["w2"].get("/info")["Swarm"]["LocalNodeState"] in ("inactive", "error"), 20)
    wait_for("w2 to run nothing", lambda: not lab["w2"].shims(), 20)


@pytest.mark.story
def test_rm_rejoin(lab):
    """A removed node joins again as a new node."""
    manager = lab["m1"]
    if lab["w2"].get("/info")["Swarm"]["LocalNodeState"] == "error":
        lab["w2"].es("leave", "--force")
    lab["w2"].es("join", manager.es("join-token", "-q", "worker"))
    wait_for("w2 to be ready", lambda: manager.nodes().get("w2", {}).get("Status") == "Ready", 20)


def test_rm_while_off(lab):
    """A node that was removed while it was off cannot come back."""
    manager = lab.leader()  # the leader decides who is "down"
    lab["w2"].power_off()
    wait_for("w2 to be down", lambda: manager.nodes()["w2"]["Status"] == "Down", 20)
    manager.es("node", "rm", "w2")
    lab["w2"].power_on()
    wait_for("w2 to know",
             lambda: lab["w2"].get("/info")["Swarm"]["LocalNodeState"] in ("inactive", "error"), 30)
    assert "w2" not in manager.nodes(), sorted(manager.nodes())


def test_last_manager(lab):
    """The last manager can neither leave nor be demoted without force."""
    manager = lab["m1"]
    for name in ("m2", "m3"):
        manager.es("node", "demote", name)
        wait_for(f"{name} to be a worker",
                 lambda name=name: manager.nodes()[name]["ManagerStatus"] == "", 30)
    for args in (["node", "demote", "m1"], ["leave"]):
        refused = manager.call(*args)
        assert refused.returncode == 1, (f"`{' '.join(args)}` refused", f"exit {refused.returncode}: {refused.stdout}")
    assert manager_states(manager) == ["Leader"]
    manager.es("leave", "--force")
    assert manager.get("/info")["Swarm"]["LocalNodeState"] == "inactive", manager.get("/info")["Swarm"]
