"""By default, real daemons promote candidates and replace a dead manager by themselves."""
import pytest

from lib.waiting import wait_for

pytestmark = pytest.mark.story


def wait_for_managers(lab, *names):
    def reached():
        states = {name: node["ManagerStatus"] for name, node in lab.manager().nodes().items() if node["ManagerStatus"]}
        assert sorted(states) == sorted(names) and set(states.values()) == {"Leader", "Reachable"}, states
        return all(lab[name].has_leader() for name in names)
    wait_for(f"the managers {names}", reached, 60)


def test_three_boards_become_managers(lab):
    first = lab.board("a")
    first.expect_refusal("must be 3, 5 or 7", "init", "--managers", "2")
    first.es("init", "--manager-replace-delay", "10s")
    assert "3, each replaced after 10s down" in first.es("info")
    lab.board("worker").es("join", first.es("join-token", "-q", "worker"))
    token = first.es("join-token", "-q", "manager")
    assert "It is a candidate" in lab.board("b").es("join", token)
    lab.wait_ready(("a", "b", "worker"), 1)
    lab.board("c").es("join", token)
    wait_for_managers(lab, "a", "b", "c")
    lab.board("spare").es("join", token)
    lab.wait_ready(list(lab.boards), 3)
    first.expect_refusal("the cluster keeps 3 managers", "node", "promote", "worker")


def test_new_managers_reach_the_leaders_volumes(lab):
    """The leader connects to a board while that installs its new certificate. No connection may keep the role of a worker."""
    lab["a"].es("volume", "create", "notes")
    wait_for("the volume's record", lambda: lab["a"].get("/edgeswarm/v1/volumes/notes/copies"))
    for name in ("b", "c"):
        lab[name].es("volume", "export", "--node", "a", "notes", f"{lab.directory}/{name}.tar")
    lab["a"].es("volume", "rm", "notes")


def test_dead_leader_is_replaced(lab):
    """Afterwards the cluster tolerates the next loss, and the old leader returns as a candidate."""
    lab["a"].power_off()
    wait_for_managers(lab, "b", "c", "spare")
    assert any("it has been down for too long" in lab[name].log_tail(500) for name in ("b", "c"))
    lab["b"].power_off()
    wait_for("a write", lambda: lab["c"].call("network", "create", "net").returncode == 0 or "net" in lab["c"].es("network", "ls").split())
    lab["a"].power_on()
    wait_for_managers(lab, "a", "c", "spare")


def test_dead_manager_is_removed_without_demotion(lab):
    lab["c"].es("swarm", "update", "--managers", "0")
    lab["c"].expect_refusal("must be demoted", "node", "rm", "--force", "a")
    lab["a"].power_off()
    wait_for("a to be down", lambda: lab["c"].has_leader() and lab["c"].nodes()["a"]["Status"] == "Down", 40)
    lab["c"].es("node", "rm", "a")
    assert "a" not in lab["c"].nodes()
    wait_for_managers(lab, "c", "spare")


def test_autolock_promotes_nothing(lab):
    """Until autolock is off again."""
    lab["c"].es("swarm", "update", "--managers", "3", "--autolock")
    lab["c"].es("node", "update", "--label-add", "edgeswarm.manager-candidate=true", "worker")
    lab["c"].es("network", "create", "later")  # the leader has seen the label by now
    assert lab["c"].get("/nodes/worker")["Spec"]["Role"] == "worker"
    lab["c"].es("swarm", "update", "--autolock=false")
    wait_for_managers(lab, "c", "spare", "worker")
