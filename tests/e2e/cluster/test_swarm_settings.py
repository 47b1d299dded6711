"""Autolock, CA rotation, and the other settings of `swarm init` and `swarm update`."""
import re

import pytest

from lib.autolock import key_file, restart
from lib.programs import HOSTNAME_SERVER
from lib.tasks import address_of, fetch_from, start_everywhere
from lib.waiting import wait_for

pytestmark = pytest.mark.story

MANAGERS = ("m1", "m2", "m3")


@pytest.fixture(scope="module")
def lab(lab):
    for name in (*MANAGERS, "w1"):
        board = lab.board(name)
        board.machine.run("ip", "addr", "add", f"10.99.0.{board.number}/24", "dev", "eth0")
    lab.plaintext_keys = {name: key_file(lab[name]) for name in MANAGERS}
    first = lab["m1"]
    for flag, value in (("--data-path-port", "80"), ("--default-addr-pool", "10.0.0.0/30")):
        assert first.docker("swarm", "init", "--advertise-addr", first.ip, flag, value, check=False).returncode, \
            "expected a refusal"
    lab.key = re.search(r"SWMKEY-1-\S+", first.docker(
        "swarm", "init", "--autolock", "--advertise-addr", first.ip, "--data-path-addr", "10.99.0.1", "--data-path-port",
        "7789", "--default-addr-pool", "10.200.0.0/16", "--default-addr-pool-mask-length", "26"))[0]
    for name in ("m2", "m3", "w1"):
        lab[name].es("join", "--data-path-addr", f"10.99.0.{lab[name].number}",
                     first.es("join-token", "-q", "manager" if name in MANAGERS else "worker"))
    lab.wait_ready(lab.boards, 3)
    first.es("load", "-i", lab.image())
    first.es("network", "create", "net")
    lab.tasks = start_everywhere(lab, "web", "--network", "net", *HOSTNAME_SERVER)
    return lab


def test_worker_knows_data_path_port(lab):
    """`doctor` names the cluster's port for the firewall of a worker, too."""
    board = lab["w1"]
    board.machine.run("nft", "add table ip wall; add chain ip wall c { type filter hook input priority 0; policy drop; };"
                      "add rule ip wall c ip dscp != 63 accept")  # doctor cannot evaluate this rule
    output = board.on_board("doctor", "--config", "/dev/null").stdout
    board.machine.run("nft", "delete table ip wall")
    assert "7789/udp and 4790/udp" in output


def change_lock(board, change):
    before = key_file(board)
    result = change()
    wait_for(f"another lock on {board.name}", lambda: key_file(board) != before)
    return result


def expect_same_tasks(lab):
    assert {task["ID"] for task in lab["m1"].wait_running("web", 4)} == {task["ID"] for task in lab.tasks.values()}


def test_data_path(lab):
    """Tasks use the pool, the port and the addresses that were given."""
    subnet = lab["m1"].get("/networks/net")["IPAM"]["Config"][0]["Subnet"]
    assert re.fullmatch(r"10\.200\..*/26", subnet), "expected a subnet of the pool"
    lab["w1"].machine.run("nft", "add table ip spy; add chain ip spy in { type filter hook input priority 0; }; "
                          "add rule ip spy in ip saddr 10.99.0.1 ip daddr 10.99.0.4 udp dport 7789 counter")
    wait_for("a response", lambda: fetch_from(lab["m1"], lab.tasks["m1"], address_of(lab.tasks["w1"])))
    counter = lab["w1"].machine.run("nft", "list table ip spy").stdout
    assert "packets 0" not in counter
    assert "Data Path Port: 7789" in lab["m1"].docker("info")
    lab["m1"].expect_refusal("the nodes of the cluster use it", "service", "update", "--publish-add", "7789:53/udp", "web")


def test_ca_rotation(lab):
    """A rotation of the CA gives all nodes new certificates and tokens, and restarts no task."""
    manager = lab["m1"]
    token = manager.es("join-token", "-q", "worker")
    for client in (manager.docker, lab["m2"].es):
        before = client("swarm", "ca")
        client("swarm", "ca", "--rotate", "-q")
        wait_for("the end", lambda: not manager.get("/swarm")["RootRotationInProgress"])
        assert client("swarm", "ca") != before
    expect_same_tasks(lab)
    late = lab.board("late")
    late.expect_refusal("token", "join", token, manager.ip)
    late.docker("swarm", "join", "--availability", "drain", "--advertise-addr", "eth0",
                "--token", manager.es("join-token", "-q", "worker"), manager.ip)
    assert manager.nodes()["late"]["Availability"] == "Drain"


def test_ca_rotation_waits(lab):
    """A rotation waits for a node that is off."""
    lab["late"].power_off()
    lab["m1"].docker("swarm", "ca", "--rotate", "-d")
    leader = lab.leader()
    restart(leader)
    lab.leader()  # the next one goes on with it
    leader.es("swarm", "unlock", input=lab.key)
    wait_for("the loss", lambda: lab["m1"].nodes()["late"]["Status"] == "Down", 60)
    assert lab["m1"].get("/swarm")["RootRotationInProgress"] is True
    lab["late"].power_on()
    wait_for("the end", lambda: not lab["m1"].get("/swarm")["RootRotationInProgress"], 60)
    lab.wait_ready(lab.boards, 3)


def test_locked(lab):
    """A manager starts locked, with no key on its disk, and its tasks keep running."""
    assert [restart(lab[name]) for name in (*MANAGERS, "w1")] == ["locked"] * 3 + ["active"]
    assert lab["m1"].files_with("PRIVATE KEY") == []
    assert "needs to be unlocked" in lab["m1"].docker("service", "ls", check=False).stderr
    lab["m1"].expect_refusal("invalid key", "swarm", "unlock", input="SWMKEY-1-" + "A" * 43)
    assert fetch_from(lab["w1"], lab.tasks["w1"], address_of(lab.tasks["m1"])), "expected a response"
    for client in (lab["m1"].docker, lab["m2"].es, lab["m3"].es):
        client("swarm", "unlock", input=lab.key + "\n")
    lab.wait_ready(lab.boards, 3)
    expect_same_tasks(lab)


def test_unlock_key_rotation(lab):
    """Only the new key unlocks after a rotation."""
    key = change_lock(lab["m2"], lambda: lab["m1"].docker("swarm", "unlock-key", "--rotate", "-q"))
    assert lab["m3"].es("swarm", "unlock-key", "-q") == key
    restart(lab["m2"])
    lab["m2"].expect_refusal("invalid key", "swarm", "unlock", input=lab.key)
    lab["m2"].es("swarm", "unlock", input=key)
    lab.wait_ready(lab.boards, 3)


def test_autolock_follows_role(lab):
    """The lock follows the role and the setting; a manager without its key can leave."""
    change_lock(lab["w1"], lambda: lab["m1"].es("node", "promote", "w1"))
    lab.wait_ready(lab.boards, 4)
    lab["m1"].es("node", "demote", "m3")
    wait_for("a key without a lock, after its renewal", lambda: len(key_file(lab["m3"])) == 32)
    assert [restart(lab["m3"]), restart(lab["w1"])] == ["active", "locked"]
    lab["w1"].docker("swarm", "leave", "--force")
    lab["w1"].es("init")
    lab.leader()
    change_lock(lab["m2"], lambda: lab["m1"].es("swarm", "update", "--autolock=false"))
    assert restart(lab["m2"]) == "active"
    assert key_file(lab["m2"]) != lab.plaintext_keys["m2"], "expected a key that was not on the disk before the lock"


def test_update(lab):
    """swarm update changes the task history, the heartbeat and the life of certificates."""
    board = lab["w1"]
    for number, client in ((7, board.docker), (8, board.es)):
        client("swarm", "update", "--task-history-limit", f"{number}", "--dispatcher-heartbeat", f"{number}s",
               "--cert-expiry", f"{number}h")
        for line in (f"Retention Limit: {number}", f"Heartbeat Period: {number} seconds", f"Duration: {number} hours"):
            assert line in board.docker("info")


def test_force_new_cluster_keeps_settings(lab):
    """A forced new cluster keeps the settings, and refuses flags that would change them."""
    for flags in (["--autolock"], ["--availability", "drain"], ["--data-path-port", "7000"], ["--data-path-addr", "eth0"]):
        lab["w1"].expect_refusal("keeps the settings", "init", "--force-new-cluster", *flags)
    lab["w1"].docker("swarm", "init", "--force-new-cluster", "--task-history-limit", "8")
    assert "Retention Limit: 8" in lab["w1"].docker("info")
