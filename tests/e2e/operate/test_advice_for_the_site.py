"""An owner builds a site only by the advice of `status` and `doctor --site`, and then loses its boards one by one."""
import contextlib
import json

import pytest

from lib.advice import follow_advice, follow_site_advice, site_findings
from lib.autolock import restart
from lib.backup_disk import BackupDisk
from lib.backups import key_flags
from lib.outages import placing_on
from lib.programs import SLEEPER
from lib.status import problems, status, wait_problem
from lib.waiting import wait_for
from lib.webhooks import Webhooks

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    with contextlib.closing(Webhooks(lab)) as lab.hooks:
        for name in ("m1", "m2", "m3", "w1"):
            lab.board(name, *lab.hooks.daemon_flags)
        yield lab


def wait_site_ok(board, topic):
    wait_for(f"the check {topic}", lambda: all(not line.startswith("WRONG") for line in site_findings(board, topic)), 60, 0.5)


def test_boards_become_a_cluster(lab):
    board = lab["m1"]
    follow_advice(board, "no-cluster", "m1")
    board.es("swarm", "update", "--managers", "0")
    assert "node add" in follow_site_advice(board, "managers")
    for name in ("m2", "m3", "w1"):
        lab[name].es("join", board.es("join-token", "-q", "worker"))
    lab.wait_ready(lab.boards, 1)
    follow_site_advice(board, "managers", {"NODE": "m2"})
    lab.wait_ready(lab.boards, 2)
    follow_advice(board, "no-fault-tolerance", placeholders={"NODE": "m3"})
    wait_site_ok(board, "managers")
    board.es("swarm", "update", "--managers", "5")
    follow_advice(board, "managers-missing", shows=board.es("join-token", "-q", "manager"))
    board.es("swarm", "update", "--managers", "0")
    lab.load_everywhere(lab.image())


def test_data_gets_a_mirror_and_a_failover(lab):
    board = lab["m1"]
    lab.host_directory = lab.write("pgdata/table", "").rpartition("/")[0]
    with placing_on(lab, "m3"):
        for name, mount in (("proxy", "src=certs,dst=/data"), ("db", f"type=bind,src={lab.host_directory},dst=/data")):
            board.es("service", "create", "-d", "--name", name, "--mount", mount, *SLEEPER)
            board.wait_running(name, 1)
    board.es("exec", "proxy", "sh", "-c", "echo first >/data/row")
    note = next(line for line in site_findings(board, "board") if "if m3 dies" in line)
    assert "proxy stops (it needs volume certs)" in note and "volume certs is lost" in note and "The price" in note
    assert f"db stops (it needs directory {lab.host_directory})" in note
    assert any("if w1 dies, no service stops, and no data is lost" in line for line in site_findings(board, "board"))
    follow_site_advice(board, "mirrors")
    wait_site_ok(board, "mirrors")
    follow_site_advice(board, "board")
    wait_for("a proxy that goes on", lambda: not any("proxy stops" in line for line in site_findings(board, "board")), 90, 1)


def test_backup(lab):
    board = lab["m1"]
    assert "--dir" in follow_site_advice(board, "backup")
    lab.disk = BackupDisk(lab["w1"])
    assert lab.disk.schedule(board, "0 3 * * *").returncode == 1
    lab.disk.mount()
    follow_advice(board, "backup-failed")
    (line,) = site_findings(board, "backup")
    assert line.startswith("ok"), line
    volumes = board.get("/edgeswarm/v1/overview?tasks=1")["Volumes"]
    assert {one["Name"] for one in volumes if one.get("InBackup")} == {"certs", lab.host_directory}
    board.es("backup", "run")
    lab.disk.files()[0].unlink()
    board.es("backup", "run")
    follow_advice(board, "backup-warning")


def test_volume_is_restored_from_another_board(lab):
    """The client has neither the differential file nor its base."""
    board = lab["m1"]
    newest = board.es("backup", "ls").splitlines()[-1].split()[0]
    assert newest == lab.disk.files()[-1].name and "-base-" in newest
    board.es("exec", "proxy", "sh", "-c", "echo mistake >/data/row")
    board.expect_refusal("backup ls", "volume", "restore", *key_flags(lab), "edgeswarm-other.backup", "certs")
    board.es("volume", "restore", *key_flags(lab), newest, "certs", timeout=120)
    wait_for("the old row", lambda: board.call("exec", "proxy", "cat", "/data/row").stdout == "first\n", 30, 0.5)


def test_backup_before_a_migration(lab):
    """The way back of docs/guide/run/deploy.md, for a program that converts its data when it starts."""
    board = lab["m1"]

    def deploy(script):
        service = {"image": SLEEPER[0], "command": ["sh", "-c", f"{script}; exec sleep 1d"], "volumes": ["db:/data"], "init": True}
        board.es("stack", "deploy", "-c", lab.write("shop.yaml", json.dumps({"services": {"app": service}, "volumes": {"db": {}}})), "shop")

    deploy("test -f /data/schema || echo old >/data/schema")
    board.es("backup", "run")
    deploy("echo new >/data/schema")
    board.es("stack", "stop", "shop")
    board.es("volume", "restore", *key_flags(lab), board.es("backup", "ls").splitlines()[-1].split()[0], "shop_db", timeout=120)
    board.es("stack", "rollback", "shop")
    assert board.es("exec", "shop_app", "cat", "/data/schema") == "old"
    board.es("stack", "rm", "shop")


def test_updates(lab, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", f"{lab.directory}/config")
    assert "bundle-key = " in follow_site_advice(lab["m1"], "updates")


def test_alerts(lab):
    board = lab["m1"]
    follow_site_advice(board, "alerts", {"NAME": "team --after 10s", "URL": lab.hooks.url + "/team"})
    follow_site_advice(board, "heartbeat", {"NAME": "alive", "URL": lab.hooks.url + "/alive"})
    wait_site_ok(board, "alerts")
    wait_site_ok(board, "heartbeat")
    board.es("alert", "add", "moved", "--heartbeat", "5m", "--url", lab.hooks.url + "/moved")
    follow_advice(board, "alert-failed", "moved", shows="302")
    assert "alert moved" in wait_for("the advice", lambda: follow_site_advice(board, "status", expected_status=1))
    board.es("alert", "rm", "moved")
    assert "SOURCE" in follow_site_advice(board, "time")


def test_dead_board_is_one_problem(lab):
    board = lab["m1"]
    wait_for("a quiet site", lambda: not problems(board), 120, 1)
    lab["m3"].power_off()
    wait_problem(board, "node-down", "m3")
    wait_for("the consequence", lambda: [name for _, name in problems(board) if name == "db"], 90, 0.5)
    found = problems(board)
    assert {one.get("CausedBy") for key, one in found.items() if key != ("node-down", "m3")} == {"m3"}, found
    text = board.call("status").stdout
    print(text)
    if len(status(board)["Problems"]) == len(found):  # The machine of the test may add its own.
        assert text.startswith("1 problem.") and "\n         - service db" in text
    message = lab.hooks.wait_for("/team", "node m3", timeout=90).body
    print(message)
    assert ": 1 problem" in message and "\\n- " in message and '"text":"site-' in message


def test_copy_from_before_the_failover(lab):
    board = lab["m1"]
    wait_for("the failover", lambda: set(board.placement("proxy")) - {"m3"}, 120, 1)
    # A write that no pass has sent is the reason for keeping the old copy.
    with open(f"{lab['m3'].data_dir}/volumes/certs/_data/row", "a") as row:
        row.write("late\n")
    lab["m3"].power_on()
    name = wait_for("the old copy", lambda: next((name for kind, name in problems(board) if kind == "failed-over" and "." in name), None),
                    90, 1)
    follow_advice(board, "failed-over", name)


def test_locked_manager(lab):
    lab["m1"].es("swarm", "update", "--autolock=true")
    key = lab["m1"].es("swarm", "unlock-key", "-q")
    wait_for("a locked manager", lambda: restart(lab["m2"]) == "locked", 60, 1)
    follow_advice(lab["m2"], "manager-locked", "m2", input=key + "\n")
    lab.wait_ready(lab.boards, 3)
    lab["m1"].es("swarm", "update", "--autolock=false")


def test_quorum_is_lost(lab):
    for name in ("m2", "m3"):
        lab[name].power_off()
    assert wait_problem(lab["w1"], "no-leader", "w1")["Command"] == "on a manager: edgeswarm status"
    follow_advice(lab["w1"], "no-leader", "w1", shows="no quorum", on=lab["m1"])
    follow_advice(lab["m1"], "no-quorum")
