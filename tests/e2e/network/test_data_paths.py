"""Nodes find out that the path of tasks is dead, say so, and avoid it (docs/internals/design/networks.md#data-paths)."""
import pytest

from lib.advice import follow_advice
from lib.lan import SWITCH_ADDRESS
from lib.outages import firewall
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER, SLEEPER
from lib.status import wait_problem
from lib.tasks import start_everywhere
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1", "w2"))
    lab.outside = Outside(lab)
    return lab


def doctor(board, verdict):
    """The messages about data paths that have this verdict."""
    result = board.on_board("doctor", "--config", "/dev/null")
    rows = [(line[:7].strip(), line[21:]) for line in result.stdout.splitlines() if line[7:21].strip() == "data path"]
    assert result.returncode != 0 or all(word != "WRONG" for word, _ in rows)
    return "\n".join(message for word, message in rows if word == verdict)


def wait_failed(lab, *names):
    """Waits until `node ls` marks exactly these nodes."""
    def marked():
        lines = lab["m1"].call("node", "ls").stdout.splitlines()
        assert {name for name in ("m1", "w1", "w2") for line in lines
                if f" {name} " in line and "data path failed" in line} == set(names)
        return True
    wait_for(f"failed data paths of {names}", marked, 30)


def answers(lab, name):
    """Who answers six connections to the published port; "" stands for one that hangs."""
    return {lab.outside.fetch(lab[name].ip, 8080) for _ in range(6)}


def test_without_services(lab):
    """Doctor probes all paths before the first deployment, and leaves nothing behind."""
    assert doctor(lab["w1"], "ok") == "tasks reach the LAN and 2 other nodes"
    with firewall(lab["w2"].machine, "input", "udp dport 4789 drop"):
        assert f"at {lab['w2'].ip}: firewalls must accept 4789/udp" in doctor(lab["w1"], "WRONG")
    wait_failed(lab)
    for name in ("m1", "w1", "w2"):
        wait_for(f"no devices and rules on {name}", lambda: not lab[name].task_leftovers())


@pytest.fixture(scope="module")
def ids(lab):
    """Starts the service `web`, and returns the short ID of its task on each board."""
    tasks = start_everywhere(lab, "web", "--publish", "8080:80", *HOSTNAME_SERVER)
    return {name: task["ID"][:12] for name, task in tasks.items()}


def test_isolated_node(lab, ids):
    """A node whose firewall drops the tunnel keeps its task, but gets no traffic and no new tasks that need it."""
    manager = lab["m1"]
    with firewall(lab["w2"].machine, "input", "udp dport 4789 drop"):
        wait_for("the warning", lambda: "gets no new tasks" in manager.call("node", "ls").stderr, 30)
        wait_failed(lab, "w2")
        assert wait_problem(manager, "data-path-failed", "w2")["Command"] == "on w2: sudo edgeswarm doctor"
        follow_advice(manager, "data-path-failed", "w2", shows="WRONG")
        wait_for("only m1 and w1", lambda: answers(lab, "m1") == {ids["m1"], ids["w1"]}, 30)
        assert answers(lab, "w2") == {ids["w2"]}
        manager.es("service", "create", "-d", "--name", "new", "--replicas", "3", "--publish", "8081:80", *SLEEPER)
        manager.wait_running("new", 3)
        assert "w2" not in manager.placement("new")
        manager.es("service", "rm", "new")
    wait_failed(lab)
    wait_for("all tasks", lambda: answers(lab, "m1") == set(ids.values()), 30)


def test_forwarding_dropped(lab, ids):
    """A firewall that forwards nothing, as Docker's, fails the paths to the LAN and to the other nodes."""
    with firewall(lab["w1"].machine, "forward", "drop"):
        errors = doctor(lab["w1"], "WRONG")
        assert "no data path to the LAN" in errors and lab["m1"].ip in errors
    wait_failed(lab)


def test_no_false_alarm(lab, ids):
    """A gateway and a node that ignore pings have no failed path."""
    with firewall(lab.lan.machine, "input", f"ip daddr {SWITCH_ADDRESS} icmp type echo-request drop"), \
            firewall(lab["w2"].machine, "input", "icmp type echo-request drop"):
        assert doctor(lab["w1"], "note") == "the default gateway does not answer the pings of tasks"
        assert doctor(lab["w1"], "ok") == "tasks reach the LAN and 2 other nodes"


def test_black_hole_between_two_nodes(lab, ids):
    """Large packets are lost between two nodes. Only their traffic to each other stops."""
    with firewall(lab["w2"].machine, "input", f"ip saddr {lab['w1'].ip} udp dport 4789 meta length gt 1400 drop"):
        assert "drops full-size packets" in doctor(lab["w1"], "WRONG")
        wait_failed(lab, "w1", "w2")
        wait_for("only m1 and w1", lambda: answers(lab, "w1") == {ids["m1"], ids["w1"]}, 30)
        assert answers(lab, "m1") == set(ids.values())
    wait_failed(lab)
    assert {task["ID"][:12] for task in lab["m1"].running("web")} == set(ids.values())
