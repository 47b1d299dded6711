"""All cards of a site with six services are lost. `restore`, the joins and `restore` again bring it back."""
import pytest

from lib.advice import follow_advice
from lib.backups import back_up, destroy, key_flags
from lib.programs import SLEEPER
from lib.status import problems
from lib.waiting import wait_for
from lib.wrong_clock import restart_with_clock

pytestmark = pytest.mark.story
NAMES = ("pi-1", "pi-2", "pi-3")
# The constraint of each service.
SERVICES = {"proxy": "node.hostname==pi-1", "notes": "node.hostname!=pi-3", "db": "node.labels.disk==ssd", "cache": "node.hostname==pi-2",
            "meter": "node.labels.room==cellar", "broker": "node.hostname==pi-3"}


def restore(lab, *flags):
    done = lab["pi-1"].call("restore", *key_flags(lab), "--wait", "0s", *flags, lab.backup, timeout=300)
    print(done.stdout + done.stderr)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def wait_for_data(lab, *services):
    for name in services:
        wait_for(f"the data of {name}", lambda name=name: lab["pi-1"].call("exec", name, "cat", "/data/row").stdout == name + "\n", 60, 0.5)


def test_all_cards_are_lost(lab):
    board = lab.form(NAMES[:2], NAMES[2:])
    board.es("node", "update", "--label-add", "disk=ssd", "pi-2")
    board.es("node", "update", "--label-add", "room=cellar", "pi-3")
    for name, constraint in SERVICES.items():
        board.es("service", "create", "-d", "--name", name, "--constraint", constraint, "--mount", f"src={name},dst=/data", *SLEEPER)
    for name in SERVICES:
        board.wait_running(name, 1)
        board.es("exec", name, "sh", "-c", f"echo {name} >/data/row")
    lab.backup = back_up(board)
    destroy(*lab.boards.values())
    for one in lab.boards.values():
        one.power_on()


def test_clock_before_the_backup(lab):
    restart_with_clock(lab["pi-1"], -86_400)
    status, text = restore(lab)
    restart_with_clock(lab["pi-1"], 0)
    assert status == 1 and "date -s" in text and "--ignore-clock" in text and ("no-cluster", "pi-1") in problems(lab["pi-1"])


def test_first_run_starts_what_it_can(lab):
    status, text = restore(lab)
    assert status == 1 and "volume db of pi-2 waits" in text and "named pi-2, pi-3" in text
    wait_for_data(lab, "proxy", "notes")


def test_second_run_brings_the_rest(lab):
    for name in NAMES[1:]:
        lab[name].es("join", lab["pi-1"].es("join-token", "-q", "worker"))
    wait_for("the boards", lambda: sum(node["Status"] == "Ready" for node in lab["pi-1"].nodes().values()) == 3)
    status, text = restore(lab)
    assert status == 0 and "`edgeswarm node promote pi-2`" in text and "promote pi-3" not in text
    wait_for_data(lab, *SERVICES)
    assert lab["pi-1"].get("/nodes/pi-2")["Spec"]["Role"] == "worker"
    for command in text.split("`")[1::2]:
        if command.startswith("edgeswarm node "):
            lab["pi-1"].es(*command.split()[1:])


def test_name_of_a_dead_board(lab):
    """Without a restore, only a user gives a name away."""
    board = lab["pi-1"]
    lab.wait_ready(NAMES, 2)
    assert restore(lab)[0] == 0
    wait_for_data(lab, *SERVICES)
    destroy(lab["pi-3"])
    lab["pi-3"].power_on()
    token = board.es("join-token", "-q", "worker")
    lab["pi-3"].expect_refusal("already has a node named", "join", token)
    lab["pi-3"].docker("swarm", "join", "--token", token, f"{board.ip}:2377")
    name = wait_for("its name", lambda: next((name for kind, name in problems(board) if kind == "name-taken"), None))
    wait_for("the old node", lambda: ("node-down", "pi-3") in problems(board), 60)
    follow_advice(board, "name-taken", name)
