"""A task stays with its named volume, and only one task at a time writes to it."""
import json

import pytest

from lib.outages import flush, on, placing_on, power_off_site, set_failover
from lib.programs import SLEEPER
from lib.tasks import output_of
from lib.volume_copies import RECORDER, RECORDER_SCRIPT, copies_of, mount, reason_while_down, wait_for_copies, wait_for_pending
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

STACK = json.dumps({"volumes": {"db": {}}, "services": {"db": {
    "image": "busybox", "command": ["sh", "-c", RECORDER_SCRIPT], "volumes": ["db:/data"],
    "deploy": {"restart_policy": {"delay": "100ms"}}}}})


@pytest.fixture(scope="module")
def lab(lab):
    set_failover(lab.form(("m1",), ("w1", "w2")), startup_grace=3, stateful_delay=1)
    return lab


def create(lab, name, *args):
    lab["m1"].es("service", "create", "-d", "--name", name, *args)


def make_busy(lab, name):
    """The scheduler now prefers the other boards."""
    create(lab, "ballast", "--replicas", "2", *on(name), *SLEEPER)
    lab["m1"].wait_running("ballast", 2)


def start_on(lab, name, volume, *options):
    """Starts a service with the name of its volume."""
    with placing_on(lab, name):
        create(lab, volume, *mount(volume, *options), *RECORDER)
        lab["m1"].wait_running(volume, 1)
    wait_for_copies(lab, volume, **{name: "opened"})


def test_successors(lab):
    """After a crash, an update and `stack rm; stack deploy`, the next task opens the same copy when it is closed."""
    manager, deploy = lab["m1"], ("stack", "deploy", "-d", "-c", lab.write("shop.yaml", STACK), "shop")
    with placing_on(lab, "w1"):
        manager.es(*deploy)
        (task,) = manager.wait_running("shop_db", 1)
    make_busy(lab, "w1")
    wait_for_copies(lab, "shop_db", w1="opened")
    lab["w1"].es("kill", task["ID"])
    wait_for_copies(lab, "shop_db", w1="opened opened")
    manager.es("service", "update", "-d", "--force", "shop_db")
    wait_for_copies(lab, "shop_db", w1="opened opened closed opened")
    manager.es("stack", "rm", "shop")
    manager.es(*deploy)
    wait_for_copies(lab, "shop_db", w1="opened opened closed opened closed opened")


def test_others_follow(lab):
    """Jobs and other services that mount the volume run on its node, and `volume ls` on a manager names that node."""
    manager = lab["m1"]
    start_on(lab, "w2", "shared")
    make_busy(lab, "w2")
    assert output_of(manager.es, *mount("shared", "readonly"), "busybox", "cat", "/data/log") == ["opened"]
    create(lab, "second", *mount("shared"), *RECORDER)
    wait_for_copies(lab, "shared", w2="opened opened")
    rows = [line.split() for line in manager.es("volume", "ls").splitlines()]
    assert ["w2" in row for row in rows if "shared" in row] == [True], rows


def test_disagreement(lab):
    """A task is pending, with the reason, if a constraint or another volume leads to another node."""
    start_on(lab, "w1", "left")
    start_on(lab, "w2", "right")
    create(lab, "constrained", *on("w2"), *mount("left"), *RECORDER)
    create(lab, "both", *mount("left"), *mount("right", target="/other"), *RECORDER)
    wait_for_pending(lab["m1"], "constrained", "left", "w1")
    wait_for_pending(lab["m1"], "both", "left", "right")
    assert (copies_of(lab, "left"), copies_of(lab, "right")) == ({"w1": ["opened"]}, {"w2": ["opened"]})


def test_replicas(lab):
    """Replicas keep one copy on each of their nodes, and each slot returns to its own, also after `service rm`."""
    def start():
        create(lab, "ring", "--replicas", "3", "--env", "SLOT={{.Task.Slot}}", *mount("ring"),
               "busybox", "sh", "-c", "trap exit TERM; echo $SLOT >>/data/log; sleep 1d & wait")
    start()
    wait_for("three copies", lambda: sorted(copies_of(lab, "ring").values()) == [["1"], ["2"], ["3"]])
    slots = {name: words[0] for name, words in copies_of(lab, "ring").items()}
    make_busy(lab, min(slots, key=slots.get))
    lab["m1"].es("service", "rm", "ring")
    start()
    wait_for_copies(lab, "ring", **{name: f"{slot} {slot}" for name, slot in slots.items()})


def test_existing_copies(lab):
    """Of several unused copies, the cluster chooses none. When one is left, the task runs there."""
    for name in ("w1", "w2"):
        lab[name].es("volume", "create", "old")
        flush(lab, name)
    make_busy(lab, "w2")
    create(lab, "old", *mount("old"), *RECORDER)
    wait_for_pending(lab["m1"], "old", "old", "w1", "w2")
    lab["w1"].es("volume", "rm", "--force", "old")
    wait_for_copies(lab, "old", w2="opened")


def test_copy_in_use_wins(lab):
    """A global service binds nothing, but its copy wins over an unused one."""
    lab["w1"].es("volume", "create", "used")
    create(lab, "user", "--mode", "global", *on("w2"), *mount("used"), *RECORDER)
    wait_for_copies(lab, "used", w1="", w2="opened")
    for name in ("w1", "w2"):
        flush(lab, name)
    create(lab, "second", *mount("used"), *RECORDER)
    wait_for_copies(lab, "used", w1="", w2="opened opened")


def test_removal_ends_binding(lab):
    """After `volume rm`, the name is free for another node."""
    start_on(lab, "w1", "brief")
    lab["m1"].es("service", "rm", "brief")
    wait_for("the removal", lambda: lab["w1"].es("volume", "rm", "brief"))
    start_on(lab, "w2", "brief")


def test_power_cut(lab):
    """After a power cut of the site, a task waits for the board with its data. One with a disposable volume does not."""
    start_on(lab, "w1", "kept")
    start_on(lab, "w1", "cache", "volume-label=edgeswarm.volume.disposable=true")
    power_off_site(lab)
    for name in ("w2", "m1"):
        lab[name].power_on()
    wait_for_pending(lab["m1"], "kept", reason_while_down("kept", "w1"))
    wait_for("a second cache", lambda: list(copies_of(lab, "cache").values()) == [["opened"], ["opened"]])
    assert copies_of(lab, "kept") == {"w1": ["opened"]}
    lab["w1"].power_on()
    lab.wait_ready(lab.boards, 1)
    lab["m1"].wait_running("kept", 1)
    wait_for("its start on w1", lambda: copies_of(lab, "kept")["w1"][1:2] == ["opened"])
    assert list(copies_of(lab, "kept")) == ["w1"]
