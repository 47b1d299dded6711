"""`edgeswarm upgrade` brings a new program to all boards, and a bad one undoes itself.

ES_PREVIOUS may name a released commit. The cluster then begins with its program, and the first test upgrades
it to the binary under test.
"""
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.programs import shell
from lib.slow_link import shape
from lib.tasks import vips_of
from lib.traffic import Traffic
from lib.upgrades import UPGRADE_TIMEOUT, Builds, board_on_trial, expect_undone, released_program, upgrade_state, year_of, years
from lib.waiting import wait_for

MANAGERS, WORKERS = ("m1", "m2", "m3"), ("w1",)
NODES = MANAGERS + WORKERS


@pytest.fixture(scope="module")
def lab(lab):
    lab.builds = Builds(lab)
    current = lab.binary
    lab.binary = released_program(os.environ["ES_PREVIOUS"]) if "ES_PREVIOUS" in os.environ else current
    for name in NODES:
        lab.board(name, "--config", lab.write(f"{name}.conf", lab.builds.settings))
    manager = lab.form(MANAGERS, WORKERS)
    lab.binary = current
    manager.es("network", "create", "front")
    manager.es("service", "create", "--name", "web", "--mode", "global", "--publish", "8080:8080", "--network", "front",
               *shell("trap exit TERM; httpd -f -p 8080 -h /etc & wait"))
    running, names = manager.wait_running("web", len(NODES)), manager.node_names()
    client = next(task for task in running if names[task["NodeID"]] == "w1")
    lab.inner = lab["w1"], client, vips_of(manager, "web")[0]
    with Traffic(lab, NODES, lab.inner) as traffic:  # until each board knows each task
        traffic.wait_for_successes(200)
    return lab


def upgrade(lab, *args):
    return lab["m1"].es("upgrade", *args, timeout=UPGRADE_TIMEOUT)


@pytest.fixture
def undisturbed(lab):
    """No task restarts, and no connection fails."""
    def tasks():
        return {task["ID"] for task in lab["m1"].tasks("web")}, [lab[name].shims() for name in NODES]
    before = tasks()
    with Traffic(lab, NODES, lab.inner) as traffic:
        yield
        traffic.wait_for_successes(50)
    print(traffic.summary())
    assert not traffic.failures()
    assert tasks() == before


@pytest.mark.story
def test_upgrade_under_traffic(lab, undisturbed):
    """One board after the other gets the program for its processor: the followers, the leader, the workers."""
    leader = lab.leader().name
    program = lab.binary if "ES_PREVIOUS" in os.environ else lab.builds.newer()
    content = pathlib.Path(program).read_bytes()
    foreign = lab.write("foreign", content[:18] + b"\x28" + content[19:4096] + b"edgeswarm commit time: 2999-01-01T00:00:00Z\0")
    output = upgrade(lab, lab.builds.bundle(foreign, "-p", program))
    print(output)
    steps = [line.split(",")[0].split(": ") for line in output.splitlines() if ": trying" in line or ": done" in line]
    order = [name for name, _ in steps[::2]]
    assert steps == [[name, step] for name in order for step in ("trying the new program", "done")]
    assert order[2:] == [leader, "w1"] and "pause" not in output
    assert "this node restarts for an upgrade" in pathlib.Path(lab[leader].log_path).read_text()
    for board in lab.boards.values():
        assert pathlib.Path(f"/proc/{board.pid}/exe").read_bytes() == pathlib.Path(board.binary).read_bytes() == content
    assert "upgrade" not in lab["m1"].call("status").stdout


def test_crun_and_rollback(lab, undisturbed):
    """crun is replaced, too, and --rollback brings back both."""
    def cruns():
        return [path.read_bytes() if path.exists() else None for name in NODES for path in [pathlib.Path(lab[name].directory, "crun")]]
    before = years(lab), cruns()
    crun = pathlib.Path(shutil.which("crun")).read_bytes() + b"newer"
    upgrade(lab, lab.builds.bundle(lab.builds.newer(), "--crun", lab.write("newer-crun", crun)))
    assert (set(years(lab).values()), cruns()) == ({lab.builds.year}, [crun] * len(NODES))
    assert f"path={lab['w1'].directory}/crun" in lab["w1"].log_tail(100)
    assert "rollback is complete on 4 of 4" in upgrade(lab, "--rollback")
    assert (years(lab), cruns()) == before


@pytest.mark.parametrize("fault, reason", [("crash", "killed by signal 11 after 0 s"), ("late crash", "killed by signal 14 after 1 s"),
                                           ("hang", "did not respond")])
def test_broken_program(lab, undisturbed, fault, reason):
    """The first board goes back by itself, and no other one tries the program."""
    expect_undone(lab["m1"], lab.builds.bundle(lab.builds.broken(fault)), reason)
    assert sorted(node["Step"] for node in upgrade_state(lab["m1"])["Nodes"]) == ["failed", "queued", "queued", "queued"]
    assert not list(pathlib.Path(lab.directory).glob("*/*.next"))


@pytest.mark.story
def test_refused_bundles(lab):
    """Nothing changes for a bundle that is not trusted, damaged, older, for other processors, or not of programs."""
    builds, manager = lab.builds, lab["m1"]
    before = upgrade_state(manager), years(lab)
    other_key = os.path.join(lab.directory, "other.key")
    subprocess.run([lab.binary, "bundle", "key", other_key], capture_output=True, check=True)
    manager.expect_refusal("does not trust", "upgrade", builds.bundle(builds.newer(), key=other_key))
    content = pathlib.Path(builds.bundle(builds.newer())).read_bytes()
    manager.expect_refusal("does not match its digest", "upgrade", lab.write("damaged", content[:-1] + b"?"))
    manager.expect_refusal("older than this manager's", "upgrade", builds.bundle(builds.of_year(1999)))
    manager.expect_refusal("already has sequence", "upgrade", builds.bundle(builds.newer(), sequence=1))
    content = pathlib.Path(builds.newer()).read_bytes()
    manager.expect_refusal("has no program for", "upgrade", builds.bundle(lab.write("foreign", content[:18] + b"\x28" + content[19:])))
    bundle = builds.bundle(builds.newer(), "-i", lab.image())
    manager.expect_refusal("has images or stacks", "upgrade", bundle)
    lab["w1"].expect_refusal("manager", "upgrade", bundle)
    assert (upgrade_state(manager), years(lab)) == before


def test_each_board_checks_the_signature(lab):
    """A manager cannot make a board run what the board does not trust. The same command completes the upgrade later."""
    lab.write("w1.conf", "")
    before = year_of(lab["w1"])
    bundle = lab.builds.bundle(lab.builds.newer())
    lab["m1"].expect_refusal("node w1: the bundle is signed with a key that this board does not trust", "upgrade", bundle,
                             timeout=UPGRADE_TIMEOUT)
    assert years(lab) == {**dict.fromkeys(MANAGERS, lab.builds.year), "w1": before}
    lab.write("w1.conf", lab.builds.settings)
    output = upgrade(lab, bundle)
    assert output.count("trying") == 1 and year_of(lab["w1"]) == lab.builds.year, output


def test_power_cut_during_the_trial(lab):
    """The board returns with its old program. The others wait for it, and then stay as they are."""
    before = years(lab)
    upgrade(lab, "--detach", lab.builds.bundle(lab.builds.newer()))
    board = board_on_trial(lab["m1"])
    board.power_off()
    manager = next(lab[name] for name in MANAGERS if name != board.name)
    wait_for("a warning", lambda: "went down during its trial" in " ".join(manager.call("status").stdout.split()), 90)
    board.power_on()
    wait_for("the reason", lambda: "interrupted by a power cut" in upgrade_state(manager)["Error"], 30)
    assert years(lab) == before
    lab.wait_ready(NODES, len(MANAGERS))


def test_quorum_and_catching_up(lab):
    """No manager restarts if that would cost the quorum. A worker that was off gets the program when it returns."""
    bundle = lab.builds.bundle(lab.builds.newer())
    for name in ("m3", "w1"):
        lab[name].power_off()
    wait_for("two nodes to be down", lambda: [node["Status"] for node in lab["m1"].nodes().values()].count("Down") == 2, 60)
    lab["m1"].expect_refusal("would lose its quorum", "upgrade", bundle)
    lab["m3"].power_on()
    lab.wait_ready(MANAGERS, len(MANAGERS))
    output = upgrade(lab, bundle)
    assert "w1: down" in output and "complete on 3 of 4" in output, output
    lab["w1"].power_on()
    wait_for("w1 to catch up", lambda: all(node["Step"] == "done" for node in upgrade_state(lab["m1"])["Nodes"]), 60)
    assert years(lab) == dict.fromkeys(NODES, lab.builds.year)


def test_manager_dies_during_a_transfer(lab):
    """On a slow link, the transfer takes long. Its receiver must not restart afterwards, because the quorum now needs it."""
    leader, before = lab.leader(), years(lab)
    followers = [lab[name] for name in MANAGERS if name != leader.name]
    shape(lab)
    leader.es("upgrade", "--detach", lab.builds.bundle(lab.builds.newer()))
    (receiver,) = wait_for("a transfer", lambda: [one for one in followers if os.path.exists(f"{one.data_dir}/upgrade/bundle.new")], 30)
    (other,) = (one for one in followers if one is not receiver)
    log_size = receiver.log_size()
    other.power_off()
    wait_for("the transfer to be given up", lambda: "bundle not received" in receiver.log_tail(100, since=log_size), 60)
    assert year_of(receiver) == before[receiver.name]
    other.power_on()
    shape(lab, "200mbit")
    wait_for("all boards", lambda: all(node["Step"] == "done" for node in upgrade_state(leader)["Nodes"]), UPGRADE_TIMEOUT, 0.5)
    assert years(lab) == dict.fromkeys(NODES, lab.builds.year)
