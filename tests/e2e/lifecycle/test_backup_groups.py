"""How a backup reads volumes: for a slow reader, when their list of files is long, and when they are damaged."""
import os
import pathlib
import re
import subprocess

import pytest

from lib.backup_disk import YEARLY, BackupDisk
from lib.backups import COMMAND_TIMEOUT_S, back_up, extract, inspect, key_flags, read
from lib.card import mount_card, written_bytes
from lib.outages import on, placing_on
from lib.programs import shell
from lib.status import problems
from lib.volume_copies import mount
from lib.waiting import wait_for

pytestmark = pytest.mark.story

TABLE_BYTES = 40 << 20
# The first log is never behind the second, nor more than one byte ahead.
WRITER = shell("trap exit TERM; while true; do echo >>/first/log; echo >>/second/log; sleep 0.02; done")


@pytest.fixture(scope="module")
def lab(lab):
    mount_card(lab.board("w1"))
    manager = lab.form(("m1",), ("w1",))
    with placing_on(lab, "w1"):
        manager.es("service", "create", "-d", "--name", "writer", *mount("first", target="/first"), *mount("second", target="/second"),
                   *WRITER)
        manager.wait_running("writer", 1)
    (data_of(lab["w1"], "first") / "table").write_bytes(os.urandom(TABLE_BYTES))
    manager.es("volume", "create", "other")
    (data_of(manager, "other") / "file").write_text("sound")
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/other/copies"))
    return lab


def data_of(board, volume):
    return pathlib.Path(f"/proc/{board.machine.pid}/root{board.data_dir}/volumes/{volume}/_data")


def saved_sizes(lab, backup, volume):
    with extract(lab, backup, volume) as tar:
        return {os.path.basename(one.name): one.size for one in tar if one.isfile()}


def test_slow_reader(lab):
    """The reader goes on only after the task has written, so a freeze that waited for the reader would reach its timeout."""
    path, log = f"{lab.directory}/slow.backup", data_of(lab["w1"], "second") / "log"
    before = written_bytes(lab["w1"])
    command = [lab.binary, "--run-dir", lab["m1"].run_dir, "backup", "create", *key_flags(lab), "-"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as backup, open(path, "wb") as file:
        while file.write(backup.stdout.read(256 << 10)):
            size = log.stat().st_size
            wait_for("a write of the task", lambda: log.stat().st_size > size, 2, 0.01)
            if file.tell() == TABLE_BYTES // 2:
                written_bytes(lab["w1"])  # its sync would bring a copy to the card
    assert backup.returncode == 0
    assert written_bytes(lab["w1"]) - before < TABLE_BYTES / 20
    first, second = (saved_sizes(lab, path, volume) for volume in ("first", "second"))
    assert first["log"] - second["log"] in (0, 1) and first["table"] == TABLE_BYTES


def test_long_list_of_files(lab):
    """With long paths, the list of a few files does not fit into the memory that a process has for it."""
    manager, count = lab["m1"], 18_000
    manager.es("volume", "create", "large")
    deep = data_of(manager, "large").joinpath(*["d" * 250] * 15)
    for number in range(count):
        (deep / str(number % 20)).mkdir(parents=True, exist_ok=True)
        (deep / str(number % 20) / str(number)).touch()
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/large/copies"))
    path = back_up(manager)
    assert len(saved_sizes(lab, path, "large")) == count

    manager.es("service", "create", "-d", "--name", "user", *on("m1"), *mount("large"), *shell("trap exit TERM; sleep 1d & wait"))
    manager.wait_running("user", 1)
    assert len(saved_sizes(lab, back_up(manager), "large")) == count
    manager.es("service", "rm", "user")
    wait_for("the removal of the volume", lambda: manager.es("volume", "rm", "large"), 60, 0.5)


def test_one_volume_of_a_group_fails(lab):
    """A path of more than 256 names cannot be saved. The other volume of the service is."""
    top = data_of(lab["w1"], "second") / "d"
    top.joinpath(*["d"] * 260).mkdir(parents=True)
    path = f"{lab.directory}/partial.backup"
    done = lab["m1"].call("backup", "create", *key_flags(lab), path, timeout=COMMAND_TIMEOUT_S)
    subprocess.run(["rm", "-r", top], check=True)
    assert done.returncode == 1 and "lacks volume second of w1" in done.stderr and "its path is too long" in done.stderr
    assert saved_sizes(lab, path, "first")["table"] == TABLE_BYTES
    assert "lacks volume second of w1" in read(lab, "extract", path, "second", f"{lab.directory}/second.tar").stderr


def test_verify_outlasts_a_silent_moment(lab):
    manager = lab["m1"]
    for volume in ("first", "second"):
        manager.es("volume", "update", "--mirror", "10s", volume)
    wait_for("the mirrors", lambda: manager.es("volume", "ls", "--format", "{{.Mirror}}").count("s old") == 2, 60, 0.5)
    with lab["w1"].frozen():
        verify = subprocess.Popen([lab.binary, "--run-dir", manager.run_dir, "volume", "verify", "first"])
        with pytest.raises(subprocess.TimeoutExpired):
            verify.wait(3)
    assert verify.wait(COMMAND_TIMEOUT_S) == 0


def blank_a_block(board, path):
    """Writes below the file system and its device, as a card that loses data does."""
    written_bytes(board)
    card = f"{board.directory}/card"
    extents = subprocess.run(["filefrag", "-e", path], check=True, capture_output=True, text=True).stdout
    with open(card, "r+b") as file:
        os.pwrite(file.fileno(), bytes(4096), 4096 * int(re.search(r" 0\.\. *\d+: +(\d+)", extents)[1]))


def test_damaged_group(lab):
    """The runs fail, but save the other volumes, and the last sound backup stays."""
    manager, disk = lab["m1"], BackupDisk(lab["m1"], 256)
    disk.mount()
    result = disk.schedule(manager, "--keep", "1", YEARLY)
    assert result.returncode == 0, result.stderr
    manager.es("backup", "run", timeout=COMMAND_TIMEOUT_S)
    blank_a_block(lab["w1"], data_of(lab["w1"], "first") / "table")
    manager.expect_refusal("the disk of w1", "volume", "verify", "first", timeout=COMMAND_TIMEOUT_S)
    for _ in range(2):
        manager.expect_refusal("damaged data of volumes first", "backup", "run", timeout=COMMAND_TIMEOUT_S)
    assert ("backup-failed", "") in problems(manager)
    _, sound, incomplete = disk.files()
    assert disk.numbers() == [1, 2]
    inspect(lab, sound)
    result = read(lab, "inspect", incomplete)
    assert result.returncode == 1 and "damaged data" in result.stderr, result.stderr
    assert saved_sizes(lab, incomplete, "other") == {"file": len("sound")}
