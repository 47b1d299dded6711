"""A manager whose daemon has restarted with autolock: its tasks keep their names and their network."""
import os
import re
import socket

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.name_server import NAME_SERVER, replaced_resolv_conf
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER
from lib.tasks import address_of, fetch_from, run_in_netns
from lib.waiting import wait_for


def create(board, name, *flags):
    board.es("service", "create", "-d", "--name", name, "--network", "net", *flags, *HOSTNAME_SERVER)
    return board.wait_running(name, 1)[0]


def resolve(lab, name):
    return run_in_netns(lab["m1"], lab.web, "dig", "+short", "+tries=1", "+time=2", "@127.0.0.11", name)


def journal(board):
    return f"{board.run_dir}/networks.journal"


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.form(managers=("m1",), workers=("w1",))
    lab.outside = Outside(lab)
    board.es("network", "create", "net")
    lab.web = create(board, "web", "--constraint", "node.role==manager", "--publish", "8080:80")
    lab.brief = create(board, "brief", "--constraint", "node.role==manager")
    assert not os.path.exists(journal(board)), "expected no journal without a lock"
    lab.key = re.search(r"SWMKEY-1-\S+", board.es("swarm", "update", "--autolock"))[0]
    wait_for("the lock", lambda: "needs the current unlock key" in board.log_tail(200))
    lab.db = create(board, "latecomer", "--constraint", "node.role==worker")
    wait_for("the name", lambda: resolve(lab, "tasks.latecomer") == address_of(lab.db))
    board.kill_daemon()
    board.start_daemon()
    assert board.get("/info")["Swarm"]["LocalNodeState"] == "locked"
    return lab


def test_names(lab):
    """It knows the last change before the crash, also after a wrong key, and has none of it on its disk."""
    lab["m1"].expect_refusal("invalid key", "swarm", "unlock", input="SWMKEY-1-" + "A" * 43)
    assert resolve(lab, "tasks.latecomer") == address_of(lab.db)
    assert lab["m1"].files_with("latecomer") == []


def test_outside_names(lab):
    """It relays other queries."""
    with open(os.devnull, "w") as output:
        lab.lan.machine.start("python3", "-c", NAME_SERVER, SWITCH_ADDRESS, output=output)
    with replaced_resolv_conf(lab["m1"], f"nameserver {SWITCH_ADDRESS}\n"):
        wait_for("an outside name", lambda: resolve(lab, "example.org") == "192.0.2.1")


def test_repair(lab):
    """It restores the firewall and the tunnel, and keeps published ports reserved."""
    board = lab["m1"]
    board.machine.run("sh", "-c", "nft flush ruleset; ip link del edgeswarm")
    wait_for("the published port", lambda: lab.outside.fetch(board.ip, 8080))
    wait_for("the virtual IP", lambda: fetch_from(board, lab.web, resolve(lab, "latecomer")))
    with board.machine.in_network(socket.socket) as other, pytest.raises(OSError):
        other.bind(("", 8080))


def test_task_ends(lab):
    """A task that ends leaves the names, and starts again only after the unlock."""
    board = lab["m1"]
    assert resolve(lab, "tasks.brief") == address_of(lab.brief)
    board.machine.run("sh", "-c", f"kill -9 $(cat {board.run_dir}/tasks/{lab.brief['ID']}/pid)")
    wait_for("no name", lambda: resolve(lab, "tasks.brief") != address_of(lab.brief))
    assert board.tasks_with_shims() == [lab.web["ID"]]
    board.es("swarm", "unlock", input=lab.key)
    wait_for("its successor", lambda: len(board.shims()) == 2, 30)
    assert lab.web["ID"] in board.tasks_with_shims()


def test_reboot(lab):
    """After a reboot, it has no task, rule or device."""
    board = lab["m1"]
    board.power_off()
    board.power_on()
    assert board.get("/info")["Swarm"]["LocalNodeState"] == "locked"
    assert (board.shims(), board.task_leftovers()) == ([], [])


def test_leave(lab):
    """The journal goes with the membership."""
    board = lab["m1"]
    board.es("swarm", "unlock", input=lab.key)
    wait_for("the journal", lambda: os.path.exists(journal(board)))
    board.es("leave", "--force")
    assert not os.path.exists(journal(board))
