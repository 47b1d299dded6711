"""What a program writes outside of a named volume is data, too: in an image's VOLUME, in a host directory, and on another disk."""
import pathlib
import shutil

import pytest

from lib.advice import commands_in
from lib.backup_disk import YEARLY, BackupDisk
from lib.backups import back_up, destroy, extract, inspect, key_flags, read, restore
from lib.outages import placing_on
from lib.programs import SLEEPER
from lib.status import problems, wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.story

PROJECT = """
services:
  db: {image: database, init: true, command: sleep 9999}
  files:
    image: busybox
    init: true
    command: sleep 9999
    volumes: ["%(photos)s:/photos", "%(films)s:/films", "%(empty)s:/empty", "ssd:/ssd"]
    deploy: {placement: {constraints: [node.hostname==m1]}}
volumes:
  ssd: {driver_opts: {type: none, o: bind, device: "%(ssd)s"}}
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(["m1"], ["w1"])
    lab.load_everywhere(lab.image("database:latest", format="docker", config='{"Volumes": {"/db": {}}}'))
    lab.host = {name: pathlib.Path(lab.write(f"host/{name}/row", name)).parent for name in ("photos", "films", "empty", "ssd", "far")}
    return lab


def shell(lab, service, script):
    return lab["m1"].es("exec", f"shop_{service}", "sh", "-c", script)


def row_in(lab, file, volume):
    with extract(lab, str(file), volume) as archive:
        return archive.extractfile("./row").read().decode()


def test_the_volume_of_an_image_moves_in_a_drain(lab):
    board = lab["m1"]
    deploy = ("stack", "deploy", "--detach=false", "-c", lab.write("shop/compose.yaml", PROJECT.partition("  files:")[0]), "shop")
    with placing_on(lab, "w1"):
        assert "no named volume at /db" in board.es(*deploy)
    lab.write("shop/compose.yaml", PROJECT % lab.host)
    assert "no named volume" not in board.es(*deploy)
    shell(lab, "db", "echo -n orders >/db/row")
    assert board.placement("shop_db") == {"w1": 1}
    lab.volume = lab["w1"].es("volume", "ls", "-q")
    wait_for("the tie", lambda: any(line.startswith(lab.volume) and "w1" in line for line in board.es("volume", "ls").splitlines()),
             60, 0.5)
    board.es("node", "update", "--availability", "drain", "w1")
    wait_for("the task on m1", lambda: board.placement("shop_db") == {"m1": 1}, 90, 0.5)
    assert shell(lab, "db", "cat /db/row") == "orders"


def test_a_backup_has_each_kind_of_data(lab):
    board = lab["m1"]
    board.es("node", "update", "--availability", "active", "w1")
    board.es("service", "create", "--name", "far", "--constraint", "node.hostname==w1",
             "--mount", f"type=bind,src={lab.host['far']},dst=/far", *SLEEPER)
    file = back_up(board)
    assert row_in(lab, file, str(lab.host["far"])) == "far"
    assert row_in(lab, file, lab.volume) == "orders" and row_in(lab, file, "shop_ssd") == "ssd"
    listed = "\n".join(inspect(lab, file))
    assert all(str(lab.host[name]) in listed for name in ("photos", "films", "empty")) and "left out" not in listed


def test_a_directory_that_does_not_fit_costs_no_other_data(lab):
    board = lab["m1"]
    disk = BackupDisk(board)
    disk.mount()
    for name in ("films", "photos"):
        with open(lab.host[name] / "large", "wb") as large, open("/dev/urandom", "rb") as entropy:
            large.write(entropy.read(70 << 20))
    scheduled = disk.schedule(board, "--no-images", YEARLY)
    assert scheduled.returncode == 1 and "do not fit" in " ".join(scheduled.stderr.split()), scheduled
    file, = disk.files()
    assert disk.numbers() == [1] and row_in(lab, file, lab.volume) == "orders" and row_in(lab, file, "shop_ssd") == "ssd"
    assert read(lab, "inspect", str(file)).returncode == 1
    # The second command must not undo the first.
    for _ in ("films", "photos"):
        board.es(*commands_in(wait_problem(board, "backup-failed")["Cause"])[0], "--detach")
        made = board.call("backup", "run", timeout=120)
    assert made.returncode == 0 and ("backup-failed", "") not in problems(board), made
    assert sum("left out" in line for line in inspect(lab, str(disk.files()[-1]))) == 2
    board.es("service", "update", "--label-rm", "edgeswarm.backup", "--detach", "shop_files")
    for name in ("films", "photos"):
        (lab.host[name] / "large").unlink()


def test_the_removal_of_the_board_with_the_disk_is_reported(lab):
    board = lab["m1"]
    directory = lab.write("w1-usb/readme", "").rpartition("/")[0]
    board.es("backup", "schedule", *key_flags(lab), "--node", "w1", "--dir", directory, "--allow-system-disk", "--no-images", YEARLY,
             timeout=120)
    board.es("service", "rm", "far")
    later = board.call("backup", "create", *key_flags(lab), f"{lab.directory}/later.backup")
    assert "no service mounts it" in " ".join(later.stderr.split())
    lab["w1"].power_off()
    removed = board.call("node", "rm", "--force", "w1")
    assert removed.returncode == 0 and "has the disk of the backups" in " ".join((removed.stdout + removed.stderr).split()), removed
    assert "was removed" in problems(board)["backup-failed", ""]["Cause"]


def test_a_restore_fills_empty_directories_and_spares_those_with_files(lab):
    board = lab["m1"]
    file = back_up(board)
    destroy(board)
    shutil.rmtree(lab.host["films"])
    for name in ("empty", "ssd"):
        (lab.host[name] / "row").unlink()
    (lab.host["photos"] / "row").write_text("newer")
    board.power_on()
    assert f"{lab.host['photos']} has files, which stay" in " ".join(restore(board, file, wait_s=0).split())
    for service in ("shop_db", "shop_files"):
        board.wait_running(service, 1, 60)
    assert shell(lab, "db", "cat /db/row") == "orders"
    assert shell(lab, "files", "grep -h . /photos/row /films/row /empty/row /ssd/row").split() == ["newer", "films", "empty", "ssd"]
    beside, = (name for kind, name in problems(board) if kind == "copy-set-aside")
    assert "photos" in board.es("volume", "export", beside, "-")
