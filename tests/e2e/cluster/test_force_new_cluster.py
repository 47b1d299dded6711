"""Two of three managers are lost for good, and the third one creates a new cluster from its
data."""
import pytest

from lib.outages import STARTUP_GRACE_S
from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def test_force_new_cluster(lab):
    """init --force-new-cluster: the same cluster with one manager; services, tasks and workers continue."""
    first = lab["m1"]
    first.es("service", "create", "--detach", "--name", "web", "--replicas", "5", *SLEEPER)
    first.wait_running("web", 5)
    swarm = first.get("/swarm")["ID"]
    token = first.es("join-token", "-q", "worker")
    ids = {name: node["ID"] for name, node in first.nodes().items()}
    for name in ("m2", "m3"):
        lab[name].power_off()
    shims = {name: lab[name].shims() for name in ("m1", "w1", "w2")}
    refused = wait_for("a refusal without quorum",
                       lambda: not first.has_leader())
    assert refused, "expected a refusal"

    output = first.es("init", "--force-new-cluster")
    assert ids["m1"] in output
    wait_for("m1 to lead alone",
             lambda: first.nodes()["m1"]["ManagerStatus"] == "Leader", 20)
    assert first.get("/swarm")["ID"] == swarm
    nodes = first.nodes()
    assert {name: node["ID"] for name, node in nodes.items()} == ids, nodes
    assert [name for name in nodes if nodes[name]["ManagerStatus"]] == ["m1"], nodes
    wait_for("five tasks on the remaining boards", lambda: sum(len(lab[name].shims()) for name in shims) == 5, STARTUP_GRACE_S + 30)
    first.wait_running("web", 5)
    for name, before in shims.items():
        assert set(before) <= set(lab[name].shims())
    first.es("service", "create", "--detach", "--name", "after", *SLEEPER)
    first.wait_running("after", 1)
    # The CA and the join secrets stay the same: an old token still admits a board.
    lab.board("w3").es("join", token)
    wait_for("w3 to be ready", lambda: first.nodes().get("w3", {}).get("Status") == "Ready")


def test_former_manager_returns(lab):
    """A former manager comes back as a worker, and can be promoted."""
    first = lab["m1"]
    lab["m2"].power_on()
    wait_for("m2 to be a ready worker",
             lambda: first.nodes()["m2"]["Status"] == "Ready"
             and lab["m2"].get("/info")["Swarm"]["ControlAvailable"] is False, 30)
    first.es("node", "promote", "m2")
    wait_for("m2 to be a manager",
             lambda: first.nodes()["m2"]["ManagerStatus"] == "Reachable", 30)


def test_refused_on_worker(lab):
    """A worker cannot force a new cluster, and the state survives a restart of the manager."""
    result = lab["w1"].call("init", "--force-new-cluster")
    assert result.returncode == 1 and "only a manager" in result.stderr, result.stderr
    lab["m1"].kill_daemon()
    lab["m1"].start_daemon()
    wait_for("a leader", lab["m1"].has_leader, 20)
    assert "web" in lab["m1"].es("service", "ls")
