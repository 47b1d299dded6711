"""`edgeswarm upgrade` brings a new system to the boards with the card image, and a bad one undoes itself."""
import os
import pathlib

import pytest

from lib.programs import shell
from lib.slots import FLASHED, Systems, systems_of
from lib.tasks import vips_of
from lib.traffic import Traffic
from lib.upgrades import upgrade_state, years
from lib.waiting import wait_for

MANAGERS = ("m1", "m2", "m3")
CARDS = (*MANAGERS, "w1")
NODES = (*CARDS, "package")


@pytest.fixture(scope="module")
def lab(lab):
    lab.systems = Systems(lab)
    for name in CARDS:
        lab.systems.board(name)
    manager = lab.form(MANAGERS, ("w1", "package"), flags=lab.systems.daemon_flags)
    manager.es("network", "create", "front")
    # Without a health check, a task gets traffic after each reboot, in the milliseconds before its program listens.
    manager.es("service", "create", "--name", "web", "--mode", "global", "--publish", "8080:8080", "--network", "front",
               "--health-cmd", "wget -qO- http://127.0.0.1:8080/hostname",
               *shell("trap exit TERM; httpd -f -p 8080 -h /etc & wait"))
    running, names = manager.wait_running("web", len(NODES)), manager.node_names()
    client = next(task for task in running if names[task["NodeID"]] == "package")
    lab.inner = lab["package"], client, vips_of(manager, "web")[0]
    with Traffic(lab, ("package",), lab.inner) as traffic:  # until the board knows each task
        traffic.wait_for_successes(200)
    return lab


def status_of(manager):
    return " ".join(manager.call("status").stdout.split())


def received_bytes(board):
    lines = pathlib.Path(f"/proc/{board.machine.pid}/net/dev").read_text().splitlines()
    return int(next(line for line in lines if "eth0" in line).split()[1])


def test_update_and_rollback(lab):
    """Clients get answers throughout, and a volume stays where it is. The board with the package takes only the program."""
    systems, manager = lab.systems, lab["m1"]
    manager.es("service", "create", "--name", "db", "--constraint", "node.hostname!=package", "--mount", "source=db,target=/data",
               *shell("trap exit TERM; echo start >>/data/starts; sleep 9999 & wait"))
    (task,) = manager.wait_running("db", 1)
    before = years(lab)
    program = systems.newer()
    bundle = systems.system_bundle(systems.system(program=program), program=program)
    with Traffic(lab, ("package",), lab.inner) as traffic:
        result = systems.upgrade(manager, bundle)
        traffic.wait_for_successes(50)
    print(traffic.summary())
    assert result.returncode == 0 and "package: skips the system, because it does not run the card image" in result.stdout, result
    assert not traffic.failures()
    assert systems_of(manager) == {**dict.fromkeys(CARDS, systems.version), "package": ""}
    assert "SYSTEM" in manager.es("node", "ls")
    assert years(lab) == dict.fromkeys(NODES, systems.year)
    for name in CARDS:
        assert (lab[name].boots, lab[name].state(), lab[name].has_committed()) == ([FLASHED, systems.version], (3, 0, 0), True)
    assert [name for name in NODES if os.path.exists(f"{lab[name].data_dir}/upgrade/bundle")] == list(MANAGERS)
    manager.wait_running("db", 1)
    assert {one["NodeID"] for one in manager.tasks("db") if one.get("NodeID")} == {task["NodeID"]}
    (starts,) = pathlib.Path(lab.directory).glob("*/data/volumes/**/starts")
    wait_for("the second start", lambda: starts.read_text() == "start\nstart\n")

    assert systems.upgrade(manager, "--rollback").returncode == 0
    assert (systems_of(manager), years(lab)) == ({**dict.fromkeys(CARDS, FLASHED), "package": ""}, before)


@pytest.mark.parametrize("fault, boots, reason", [("no daemon", 2, "the new system did not start"),
                                                  ("no network", 1, "the new system had no network link")])
def test_broken_system(lab, fault, boots, reason):
    """The first board goes back by itself, and no other one tries the system."""
    systems, manager = lab.systems, lab["m1"]
    before = systems_of(manager)
    result = systems.upgrade(manager, systems.system_bundle(systems.system(fault=fault)))
    assert result.returncode == 1 and "has stopped" in result.stderr and reason in result.stderr, result
    assert sorted(lab[name].boots.count(systems.version) for name in CARDS) == [0, 0, 0, boots]
    assert all(lab[name].state() == (lab[name].slot, 0, 0) for name in CARDS)
    assert systems_of(manager) == before and reason in status_of(manager)
    lab.wait_ready(NODES, len(MANAGERS))


def test_quorum_and_catching_up(lab):
    """A manager with a written slot waits while the quorum needs it. A worker that was off receives only its own system."""
    systems, leader, worker = lab.systems, lab.leader(), lab["w1"]
    foreign_bytes = 32 << 20
    bundle = systems.system_bundle(systems.system(platform="linux/arm/v7", size=foreign_bytes), systems.system())
    worker.shut_down()
    leader.es("upgrade", "--detach", bundle)
    name = wait_for("a written slot",
                    lambda: next((one["Name"] for one in upgrade_state(leader)["Nodes"] if one["Step"] == "reboot"), None), 60)
    (other,) = (lab[one] for one in MANAGERS if one not in (name, leader.name))
    other.shut_down()
    wait_for("the reboot to be put off", lambda: "waiting to reboot" in lab[name].log_tail(20), 30)
    assert not lab[name].wants_reboot()
    other.power_on()
    systems.reboot_until("the managers", lambda: upgrade_state(leader)["State"] == "completed")
    assert "it will reboot after it returns" in status_of(leader)

    worker.power_on()
    wait_for("its reboot", worker.wants_reboot, 60)
    assert received_bytes(worker) < foreign_bytes / 4
    systems.reboot_until("the worker", lambda: all(one["Step"] == "done" for one in upgrade_state(leader)["Nodes"]))
    assert systems_of(leader) == {**dict.fromkeys(CARDS, systems.version), "package": ""}
    assert "reboot" not in status_of(leader)


def test_one_manager_on_trial_at_a_time(lab):
    """A manager that is about to reboot is still ready, but must not be counted on."""
    systems, first, second = lab.systems, lab["m2"], lab["m3"]
    lab.wait_ready(NODES, len(MANAGERS))
    bundle = systems.system_bundle(systems.system())
    assert first.apply("--local", bundle).returncode == 0
    wait_for("its reboot", first.wants_reboot, 60)
    wait_for("its report", lambda: any(node["Rebooting"] for node in second.get("/edgeswarm/v1/overview")["Nodes"]))
    result = second.apply("--local", bundle)
    assert result.returncode == 1 and "would lose its quorum" in result.stderr, result
    systems.reboot_until("the commit", lambda: first.boots[-1] == systems.version and first.has_committed())
    assert not second.wants_reboot() and second.state() == (second.slot, 0, 0)
