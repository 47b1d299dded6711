"""A reader follows docs/guide through the setup by hand and the recoveries. Requests from the LAN and the data in a volume show
whether each has done what it says."""
import pathlib
import re
import shutil

import pytest

from lib.guide import Reader
from lib.outages import STARTUP_GRACE_S
from lib.waiting import wait_for

pytestmark = pytest.mark.story

START, VOLUMES, MIRRORS, RECOVERY, CLUSTER = PAGES = (
    "start/install.md", "data/volumes.md", "data/mirrors.md", "operate/recovery.md", "operate/cluster.md")
THREE = ("pi-1", "pi-2", "pi-3")


@pytest.fixture(scope="module")
def reader(lab):
    if shutil.which("curl") is None:
        pytest.skip("no `curl` here (apt-get install curl)")
    for number in range(1, 6):
        lab.board(f"pi-{number}")
    return Reader(lab)


def fetch(lab, name, port, path):
    """What a machine on the LAN gets from a board; "" if nothing."""
    return lab.lan.machine.run("curl", "-sf", "--noproxy", "*", "-m", "2", f"http://{lab[name].ip}:{port}/{path}", check=False).stdout


def wait_for_web(lab, count, names, timeout=30):
    """Waits until `count` tasks run on these boards, and each board passes requests to all of them. Returns their host names."""
    def served():
        tasks = {task["ID"][:12] for task in lab[names[0]].running("demo_web")}
        assert len(tasks) == count and set(lab[names[0]].placement("demo_web")) <= set(names)
        for name in names:
            answers = set()
            for _ in range(20 * count):
                answers.add(fetch(lab, name, 8080, "hostname").strip())
                assert answers <= tasks, name
                if answers == tasks:
                    break
            assert answers == tasks, name
        return tasks
    return wait_for(f"answers of {count} tasks through {names}", served, timeout, interval=0.5)


def wait_for_diary(lab, starts, begins_with=""):
    """Waits until the volume has this many lines, and returns them."""
    def read():
        text = fetch(lab, "pi-1", 8081, "starts")
        assert text.count("started at") == starts and text.startswith(begins_with), text
        return text
    return wait_for(f"{starts} starts in the diary", read, 60, interval=0.3)


def wait_down(lab, *names):
    wait_for(f"{names} to be down", lambda: all(lab["pi-1"].nodes()[name]["Status"] == "Down" for name in names), STARTUP_GRACE_S + 30)


def new_card(board):
    board.power_off()
    shutil.rmtree(board.data_dir)
    board.power_on()


def deploy_with_volume_on_pi_3(lab, reader):
    """The recovery pages have it there."""
    manager = lab["pi-1"]
    for name in THREE[:2]:
        manager.es("node", "update", "--availability", "pause", name)
    manager.es("stack", "deploy", "-c", str(reader.home("pi-1") / "compose.yaml"), "demo")
    for name in THREE[:2]:
        manager.es("node", "update", "--availability", "active", name)
    manager.es("service", "rebalance")


def test_getting_started(lab, reader):
    """Three boards become managers of a cluster, whose stack answers on each, is scaled, and is updated."""
    reader.follow(START, "Create the cluster")
    lab.wait_ready(THREE, 3)
    reader.follow(START, "Check it")
    lab["pi-1"].es("image", "load", "-q", "-i", lab.image())  # in place of Docker Hub
    reader.follow(START, "Deploy a stack")
    hostname, served, logs, read = reader.follow(START, "Use it")
    first = wait_for_web(lab, 3, THREE)
    assert hostname.strip() in first and "demo_web" in logs and read == served
    *_, difference = reader.follow(START, "Change it")
    assert "Env" in difference and "6 -> 3" in difference
    assert not first & wait_for_web(lab, 6, THREE)


def test_pulled_plug(lab, reader):
    """The service answers without pi-3. The board returns, and the data outlasts the stack."""
    diary = wait_for_diary(lab, 1)
    lab["pi-3"].power_off()
    wait_for_web(lab, 6, THREE[:2])
    status, _, _ = reader.follow(START, "Pull a plug")
    assert re.search(r"pi-3 +Down", status)
    lab["pi-3"].power_on()
    wait_for("tasks on pi-3", lambda: lab["pi-1"].placement("demo_web").get("pi-3") == 2, 120, interval=0.5)
    wait_for("the diary", lambda: fetch(lab, "pi-1", 8081, "starts").startswith(diary))
    (owner,) = lab["pi-1"].placement("demo_diary")
    _, volumes = reader.follow(START, "Remove the stack")
    assert re.search(f"demo_data .* {owner}", volumes)
    wait_for("no containers", lambda: not any(lab[name].shims() for name in THREE))
    assert fetch(lab, "pi-1", 8080, "hostname") == ""
    wait_for("the removal of the volume", lambda: lab[owner].call("volume", "rm", "demo_data").returncode == 0)


def test_stranded_volume(lab, reader):
    """`volume abandon` starts the task with an empty volume, and the old data can be had again."""
    deploy_with_volume_on_pi_3(lab, reader)
    wait_for_diary(lab, 1)
    reader.follow(VOLUMES, "Move a volume")
    wait_for_diary(lab, 2)
    assert lab["pi-1"].placement("demo_diary") == {"pi-2": 1}
    lab["pi-1"].es("volume", "move", "demo_data", "pi-3")
    old = wait_for_diary(lab, 3)
    lab["pi-3"].power_off()
    wait_for("a pending task", lambda: "is on pi-3, which is down" in lab["pi-1"].es("service", "ps", "demo_diary"), 90)
    reader.follow(VOLUMES, "Find the board")
    assert fetch(lab, "pi-1", 8081, "starts") == ""
    reader.follow(VOLUMES, "Start without the data")
    assert not old.startswith(wait_for_diary(lab, 1))
    (other,) = lab["pi-1"].placement("demo_diary")
    lab["pi-3"].power_on()
    wait_for("the abandoned copy", lambda: "demo_data.abandoned-" in lab["pi-3"].es("volume", "ls"), 60)
    reader.follow(VOLUMES, "Go back to the old data")
    wait_for("the old data", lambda: fetch(lab, "pi-1", 8081, "starts").startswith(old))
    assert lab["pi-1"].placement("demo_diary") == {"pi-3": 1}

    # The next page begins with the volume on pi-3, under its own name.
    lab["pi-1"].es("service", "rm", "demo_diary")
    wait_for("the removal of the volume", lambda: lab[other].call("volume", "rm", "demo_data").returncode == 0)
    deploy_with_volume_on_pi_3(lab, reader)


def test_lost_board(lab, reader):
    """pi-4 takes the place of pi-3, a backup brings its volume to pi-2, and the token on its card is useless."""
    saved = wait_for_diary(lab, 1)
    reader.follow(VOLUMES, "Back up a volume")
    token = lab["pi-1"].es("join-token", "-q", "manager")
    lab["pi-3"].power_off()
    wait_down(lab, "pi-3")
    *_, removal = reader.follow(RECOVERY, "Remove the node")
    assert "demo_data" in removal
    reader.follow(RECOVERY, "Add a new board")
    names = ("pi-1", "pi-2", "pi-4")
    lab.wait_ready(names, 3)
    reader.follow(RECOVERY, "Give it tasks")
    tasks = wait_for_web(lab, 3, names)
    assert lab["pi-1"].placement("demo_web") == dict.fromkeys(names, 1)
    reader.follow(VOLUMES, "Restore a volume")
    wait_for_diary(lab, 2, saved)
    assert lab["pi-1"].placement("demo_diary") == {"pi-2": 1}
    reader.follow(RECOVERY, "If somebody else may have the card")
    assert lab["pi-5"].call("join", token).returncode != 0
    assert wait_for_web(lab, 3, names) == tasks

    # The next pages begin with the first three boards.
    new_card(lab["pi-3"])
    lab["pi-3"].es("join", lab["pi-1"].es("join-token", "-q", "manager"))
    lab["pi-1"].es("node", "demote", "pi-4")
    lab.wait_ready(THREE, 3)
    lab["pi-1"].es("node", "rm", "--force", "pi-4")
    new_card(lab["pi-4"])


def test_locked_manager(lab, reader):
    """After a power cut, a manager serves nothing until it has the key. Without autolock, it needs none."""
    board = lab["pi-3"]
    (output,) = reader.follow(CLUSTER, "Turn autolock on")
    (key,) = re.findall(r"\S+KEY-1-\S+", output)

    def state_after_power_cut():
        board.es("node", "ls")  # it answers after it has applied the change
        board.power_off()
        return board.power_on().get("/info")["Swarm"]["LocalNodeState"]
    assert state_after_power_cut() == "locked"
    assert fetch(lab, "pi-3", 8080, "hostname") == "" and not board.shims()
    assert key in reader.follow(CLUSTER, "If you have lost the key")[0]
    reader.follow(CLUSTER, "Unlock a manager", typed=key + "\n")
    wait_for_web(lab, 3, THREE, 60)
    reader.follow(CLUSTER, "Turn autolock off")
    assert state_after_power_cut() != "locked"
    lab.wait_ready(THREE, 3)


def test_lost_quorum(lab, reader):
    """The task on the last manager answers throughout, and the cluster gets three managers again."""
    first = lab["pi-1"]
    first.es("service", "rebalance", "demo_web")
    survivors = wait_for_web(lab, 3, THREE) & {task[:12] for task in first.tasks_with_shims()}
    for name in THREE[1:]:
        lab[name].power_off()
    wait_for("the loss of the leader", lambda: first.get("/info")["Swarm"]["Error"])
    reader.follow(RECOVERY, "The quorum is lost")
    wait_for("an answer without a quorum", lambda: fetch(lab, "pi-1", 8080, "hostname").strip() in survivors)
    reader.follow(RECOVERY, "Make one manager the only one")
    wait_down(lab, *THREE[1:])
    assert re.search(r"Managers kept: +3", first.es("info"))
    assert survivors <= wait_for_web(lab, 3, THREE[:1], STARTUP_GRACE_S + 30)
    reader.follow(RECOVERY, "Get back to three managers")
    lab.wait_ready(("pi-1", "pi-4", "pi-5"), 3)
    reader.follow(RECOVERY, "Give it tasks")
    wait_for_web(lab, 3, ("pi-1", "pi-4", "pi-5"))
    first.power_off()
    wait_for_web(lab, 3, ("pi-4", "pi-5"), 60)


def test_no_manager_left(lab, reader):
    """In a new cluster, the task goes to the board that has kept its volume."""
    for name in ("pi-4", "pi-5"):
        lab[name].power_off()
    new_card(lab["pi-1"])
    lab["pi-2"].power_on().es("leave", "--force")
    lab["pi-1"].es("init")
    lab["pi-2"].es("join", lab["pi-1"].es("join-token", "-q", "worker"))
    lab["pi-1"].es("image", "load", "-q", "-i", lab.image())
    kept = pathlib.Path(lab["pi-2"].data_dir, "volumes/demo_data/_data/starts").read_text()
    lab["pi-1"].es("stack", "deploy", "-c", str(reader.home("pi-1") / "compose.yaml"), "demo")
    wait_for_diary(lab, kept.count("started at") + 1, kept)


def test_no_section_is_left_out(reader):
    """Only the installation is not run here: it needs a board with systemd (tests/qemu/in_guest/test_package.py).
    tests/e2e/lifecycle/test_drill.py follows the sections about mirrors, with a database."""
    sections = {(page, heading) for page in PAGES for heading in Reader.sections(page)}
    assert sections - reader.followed == {(START, "Install"), (MIRRORS, "Mirror a volume"), (MIRRORS, "Promote the mirror")}
