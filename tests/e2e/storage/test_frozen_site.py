"""The site that a released commit has frozen goes on working with this version (tests/data/README.md).

ES_FROZEN_SITE names the commit; the suite runs this file once for each.
"""
import json
import os
import pathlib
import subprocess
import time

import pytest

from lib import frozen_site as site
from lib.backup_disk import is_complete
from lib.backups import extract, restore
from lib.board import Board
from lib.lab import ROOT
from lib.status import problems
from lib.upgrades import upgrade_state
from lib.waiting import wait_for

COMMIT = os.environ.get("ES_FROZEN_SITE", "0b7c5728")
HAS_NOTES = COMMIT not in ("0b7c5728", "d29bef3e")
HAS_IMPORT = HAS_NOTES and COMMIT != "ac887033"
FROZEN = pathlib.Path(ROOT, f"tests/data/site-{COMMIT}")
FIRST, SECOND, THIRD = (f"image-{number} secret-{number} config" for number in (1, 2, 3))

pytestmark = [pytest.mark.story, pytest.mark.skipif(os.uname().machine != "x86_64", reason="the image in the data is for x86-64")]


@pytest.fixture(scope="module")
def lab(lab):
    subprocess.run([*site.TAR, "-xf", FROZEN / "site.tar.xz", "-C", lab.directory], check=True)
    lab.path = pathlib.Path(lab.directory)
    lab.frozen = json.loads((lab.path / "frozen.json").read_text())
    subprocess.run(["cp", "-r", lab.path / "disk/edgeswarm-backups", lab.path / "off-site"], check=True)
    lab.started_at = time.strftime("%FT%T", time.gmtime())
    flags = site.start_servers(lab)
    for number, name in enumerate(("m1", "w1"), 1):
        lab.boards[name] = Board(lab, name, number, flags)
    yield lab
    lab.hooks.close()


def without_additions(now, then):
    """A later version may add members to an object."""
    if isinstance(now, dict) and isinstance(then, dict):
        return {key: without_additions(value, then[key]) for key, value in now.items() if key in then}
    if isinstance(now, list) and isinstance(then, list) and len(now) == len(then):
        return list(map(without_additions, now, then))
    return now


def expect_frozen_specifications(lab):
    then = lab.frozen["specifications"]
    assert without_additions(site.specifications(lab["m1"]), then) == then


def expect_data_outside_of_named_volumes(lab):
    """The task finds both again, and the frozen backup has them."""
    lab["m1"].wait_running("notes_app", 1, 60)
    for path in ("/host/starts", "/anonymous/starts"):
        assert lab["m1"].es("exec", "notes_app", "/busybox", "cat", path).split()[:2] == ["start", "start"]
    anonymous, = set(lab["w1"].es("volume", "ls", "-q").split()) - {"shop_data", "imported"}
    for name in ("/mnt/notes", anonymous):
        assert extract(lab, lab.path / "laptop/manual.backup", name).extractfile("./starts").read() == b"start\n"


def expect_peak_and_history(lab):
    peaks = {one["Name"]: one["PeakMemoryBytes"] for one in lab["m1"].get("/edgeswarm/v1/usage")["Services"]}
    assert peaks["import"] >= site.IMPORT_MIB << 20
    assert lab.frozen["command"] in lab["m1"].json_lines("status", "--since", f"{50 * 365 * 24}h")


def test_start_on_trial(lab):
    """During its trial, a program keeps the feature level of the one before it. The certificates of both nodes have expired."""
    for board in lab.boards.values():
        board.environment = {"EDGESWARM_TRIAL": str(lab.frozen["level"])}
    site.mount_disk(lab["w1"].power_on())
    manager = lab["m1"].power_on()
    lab.wait_ready(lab.boards, 1)
    assert site.wait_for_start(manager, SECOND)[:3] == [FIRST, SECOND, SECOND]
    assert upgrade_state(manager)["FeatureLevel"] == lab.frozen["level"]


def test_schedules_catch_up(lab):
    """Both have missed their times. The stored key of the backups still fits the passphrase."""
    wait_for("a run of the job", lambda: [task for task in lab["m1"].tasks("tools_nightly")
                                          if task["Status"]["State"] == "complete" and task["CreatedAt"] > lab.started_at], 60, 0.5)
    old = os.listdir(lab.path / "off-site")
    new = wait_for("a backup", lambda: [one for one in lab.path.glob("disk/*/*.backup") if one.name not in old and is_complete(one)], 180)
    assert extract(lab, new[0], "shop_data").extractfile("./starts").read().decode().splitlines()[:2] == [FIRST, SECOND]


def test_nothing_has_changed(lab):
    for board in lab.boards.values():
        board.stop_daemon()
        board.environment = {}
        board.start_daemon()
    lab.wait_ready(lab.boards, 1)
    lab["m1"].wait_running("tools_agent", 2)
    expect_frozen_specifications(lab)
    assert lab["m1"].get("/volumes/unused")["Labels"] == {"kept": "yes"}
    assert [node["Description"]["Engine"]["Labels"] for node in lab["m1"].get("/nodes")] == [{"room": "office"}] * 2
    if HAS_NOTES:
        expect_data_outside_of_named_volumes(lab)
    if HAS_IMPORT:
        expect_peak_and_history(lab)


def test_context(lab):
    """It leads past the worker to the manager, and what it knows about the cluster still fits."""
    contexts = pathlib.Path(lab.write(site.CONTEXTS, (FROZEN / "contexts.json").read_text()))
    assert sorted(site.laptop(lab, "node", "ls", "--format", "{{.Hostname}}").split()) == ["m1", "w1"]
    then = json.loads((FROZEN / "contexts.json").read_text())
    assert without_additions(json.loads(contexts.read_text()), then) == then
    contexts.unlink()


def test_join_tokens(lab):
    """The daemon takes both tokens. The board leaves again, so that the site stays as it was frozen."""
    for role, token in json.loads((FROZEN / "tokens.json").read_text()).items():
        board = lab.board(f"new-{role}")
        board.es("join", token)
        assert lab["m1"].get(f"/nodes/{board.name}")["Spec"]["Role"] == role
        if role == "manager":
            lab["m1"].es("node", "demote", board.name)
            wait_for("one manager", lambda: lab.managers() == ["m1"], 30)
        board.es("leave", "--force")
        lab["m1"].es("node", "rm", "--force", board.name)
        lab.boards.pop(board.name).power_off()


def test_the_same_file_changes_nothing(lab):
    """This fails if a default for Compose files has changed."""
    path = lab.path / "laptop/tools.yaml"
    if COMMIT == "0b7c5728":  # The deploy names the step of the changelog.
        warnings = lab["m1"].call("stack", "deploy", "--dry-run", "-c", path, "tools").stderr
        assert "tools_agent had Swarm's defaults" in warnings and "`x-edgeswarm: {defaults: swarm}`" in warnings, warnings
        path.write_text(path.read_text().replace("{spread: true}", "{defaults: swarm}"))
    warnings = lab["m1"].call("stack", "deploy", "-c", path, "tools").stderr.splitlines()
    assert [line for line in warnings if "their kernel has no WireGuard" not in line] == []
    expect_frozen_specifications(lab)
    assert len(lab["m1"].json_lines("stack", "history", "tools")) == 1


def test_report(lab):
    then = json.loads((lab.path / "laptop/reports/shop-7.json").read_text())
    now = json.loads(lab["m1"].es("site", "report"))
    for key in ("Format", "Site", "ClusterID", "SiteKey", "KeyList", "Channels"):
        assert without_additions(now[key], then[key]) == then[key]
    (lab.path / "laptop/reports/shop-7.json").touch()
    table = subprocess.run([lab.binary, "site", "ls", lab.path / "laptop/reports"], capture_output=True, text=True, check=False).stdout
    assert "shop-7" in table and then["Nodes"][0]["Version"][:5] in table and "invalid" not in table, table


def test_alert(lab):
    lab["m1"].es("alert", "test", "team")
    lab.hooks.wait_for("/team", "shop-7")


def test_mirror(lab):
    """The data moves to the board that has its mirror."""
    lab["m1"].es("volume", "verify", "shop_data")
    lab["m1"].es("volume", "move", "shop_data", "m1")
    wait_for("the task on m1", lambda: lab["m1"].placement("shop_db") == {"m1": 1}, 60)
    assert site.wait_for_start(lab["w1"], SECOND)[:4] == [FIRST, SECOND, SECOND, SECOND]


def test_rollback(lab):
    lab["m1"].es("stack", "rollback", "shop")
    site.wait_for_start(lab["m1"], FIRST)


def test_bundles(lab):
    """The site knows its sequence, takes a bundle of its own version, and then one that this version makes with the old keys."""
    replayed = lab["m1"].on_board("bundle", "apply", "--config", f"{lab.path}/edgeswarm.conf", f"{lab.path}/laptop/1.bundle")
    assert replayed.returncode != 0 and "sequence" in replayed.stderr, replayed
    for path, line in ((f"{lab.path}/laptop/3.bundle", THIRD), (site.create_bundle(lab, 4), "image-3 secret-4 config")):
        site.publish(lab, path)
        site.wait_for_start(lab["m1"], line)
        assert site.repair_outcomes(lab["m1"]) == ["done"] * HAS_IMPORT, "the third bundle repeats a repair, which must not run again"


def test_no_problem_remains(lab):
    lab["m1"].es("backup", "run")

    def is_healthy():
        assert problems(lab["m1"]) == {}
        return True
    wait_for("a healthy site", is_healthy, 60, 0.5)


@pytest.mark.parametrize("name, pattern", [("manual", "laptop/manual.backup"), ("differential", "off-site/*-base-*")])
def test_restore(lab, name, pattern):
    for board in lab.boards.values():
        board.power_off()
    board = lab.board(name)
    site.mount_disk(board)
    restore(board, str(max(lab.path.glob(pattern))), wait_s=0)
    board.es("node", "rm", "--force", "w1")  # Its task would wait for it.
    assert site.wait_for_start(board, SECOND) == [FIRST, SECOND, SECOND]
    assert board.es("site", "key") == (lab.path / "laptop/shop-7.pub").read_text().strip()
    resting = "data/volumes/shop_data/_data/resting"
    assert (lab.path / name / resting).read_bytes() == (lab.path / "m1" / resting).read_bytes()
