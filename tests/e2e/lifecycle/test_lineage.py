"""The records of copies, with real daemons: a newer version is held, a dead card is answered with the backup, and a mirror is compared."""
import json
import pathlib

import pytest

from lib.advice import commands_in, follow_advice
from lib.backups import back_up, destroy, key_flags, restore
from lib.outages import placing_on, set_failover
from lib.programs import shell
from lib.status import problems, wait_problem
from lib.volume_copies import copies_of, mount, wait_for_copies
from lib.waiting import wait_for

pytestmark = pytest.mark.story

SCRIPT = "trap exit TERM; cat /run/secrets/word >>/data/log; sleep 1d & wait"


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1", "w2"), with_image=False)
    set_failover(manager, startup_grace=3)
    for version in (1, 2):
        lab.load_everywhere(lab.image(f"app:{version}"), ["m1"])
    manager.es("secret", "create", "one", lab.write("one", "v1\n"))
    with placing_on(lab, "w1"):
        manager.es("service", "create", "-d", "--name", "db", "--secret", "src=one,target=word", "--restart-delay", "1s", *mount("db"),
                   *shell(SCRIPT, "app:1"))
        wait_for_copies(lab, "db", w1="v1")
    lab.backup = back_up(manager)
    return lab


def test_a_copy_in_use_is_found_and_spared(lab):
    manager = lab["m1"]
    assert json.loads(manager.es("volume", "inspect", "db"))[0]["Mountpoint"].startswith(lab["w1"].data_dir)
    manager.expect_refusal("add --force", "volume", "abandon", "db")
    manager.expect_refusal("volume is in use", "volume", "rm", "db")
    for name in ("w1", "w2"):
        lab[name].es("volume", "create", "spare")
    wait_for("both reports", lambda: len(manager.get("/edgeswarm/v1/volumes/spare/copies")) == 2)
    manager.expect_refusal("is on w1, w2; choose one with --node", "volume", "rm", "spare")
    manager.es("volume", "rm", "--node", "w1", "spare")
    wait_for("its report", lambda: len(manager.get("/edgeswarm/v1/volumes/spare/copies")) == 1)
    manager.es("volume", "rm", "spare")
    assert copies_of(lab, "spare") == {} and copies_of(lab, "db") == {"w1": ["v1"]}


def test_a_newer_version_is_held(lab):
    """Its board restarts it with a secret that the backup does not have, also after a power cut."""
    lab["m1"].es("secret", "create", "two", lab.write("two", "v2\n"))
    lab["m1"].es("service", "update", "-d", "--image", "app:2", "--secret-rm", "one", "--secret-add", "src=two,target=word", "db")
    wait_for_copies(lab, "db", w1="v1 v2")
    destroy(lab["m1"])
    manager = lab.board("n1")
    restore(manager, lab.backup, wait_s=15)
    wait_problem(manager, "task-held", "db")
    manager.call("exec", "db", "kill", "1")
    wait_for_copies(lab, "db", w1="v1 v2 v2")
    lab["w1"].power_off()
    lab["w1"].power_on()
    wait_for_copies(lab, "db", w1="v1 v2 v2 v2")
    assert [task["DesiredState"] for task in manager.tasks("db")].count("running") == 1


def test_the_way_back_and_forward(lab):
    manager = lab["n1"]
    (saved,) = [problem for (kind, _), problem in problems(manager).items() if kind == "copy-set-aside"]
    lab.load_everywhere(lab.image("app:3"), ["n1"])
    follow_advice(manager, "task-held", "db", placeholders={"IMAGE": "app:3"})
    wait_for_copies(lab, "db", w1="v1 v2 v2 v2 v1")
    manager.es(*commands_in(saved["Cause"])[0], timeout=120)
    wait_for_copies(lab, "db", w1="v1 v1")


def test_a_newer_mirror_takes_over(lab):
    manager = lab["n1"]
    manager.es("node", "rm", "--force", "m1")
    manager.es("node", "update", "--availability", "drain", "n1")
    manager.es("volume", "update", "--mirror", "5s", "db")
    wait_for("a complete mirror", lambda: "s old" in manager.es("volume", "ls"), 60)
    lab.backup = back_up(manager)
    with open(f"{lab['w1'].data_dir}/volumes/db/_data/log", "a") as log:
        print("later", file=log)
    mirrors = pathlib.Path(lab["w2"].data_dir, "volumes/.mirrors")
    wait_for("a pass", lambda: any("later" in path.read_text() for path in mirrors.glob("*/_data/log")), 60)
    destroy(manager, lab["w1"])
    assert "is newer than the backup, and takes over" in " ".join(restore(lab.board("n2"), lab.backup, wait_s=15).split())
    wait_for_copies(lab, "db", w2="v1 v1 later v1")


def test_a_dead_card_is_answered_with_the_backup(lab):
    manager = lab["n2"]
    for name in ("n1", "w1"):
        manager.es("node", "rm", "--force", name)
    manager.es("volume", "update", "--mirror", "off", "db")
    directory = pathlib.Path(lab.directory, "backups")
    directory.mkdir()
    manager.es("backup", "schedule", *key_flags(lab), "--node", "n2", "--dir", str(directory), "--allow-system-disk", "0 3 * * *",
               timeout=120)
    destroy(lab["w2"])
    wait_for("its loss", lambda: manager.nodes()["w2"]["Status"] == "Down", 60)
    manager.es("node", "rm", "w2")
    advice = wait_for("the advice", lambda: "restore" in (command := problems(manager)["task-pending", "db"]["Command"]) and command, 90)
    manager.es(*commands_in(advice)[0], *key_flags(lab), timeout=120)
    wait_for_copies(lab, "db", n2="v1 v1 later v1 v1")
