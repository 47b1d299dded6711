"""`backup schedule` with a disk on a worker: what is kept, what fails, the copy off the site, and a restore."""
import base64
import os
import pathlib
import shutil
import signal
import time

import pytest

from lib.backup_disk import YEARLY, BackupDisk, backup_process, base_of, number_of, outcome, stop_in_the_middle
from lib.backups import COMMAND_TIMEOUT_S, PASSPHRASE, destroy, inspect, restore
from lib.debian_images import libraries_of
from lib.lab import CACHE, ROOT
from lib.status import problems, status, wait_problem
from lib.volume_copies import copies_of
from lib.waiting import expect_unchanged, wait_for
from lib.wrong_clock import restart_with_clock

pytestmark = pytest.mark.story

RCLONE = f"{CACHE}/bin/rclone"
SECRET = "a secret that no task has"
DATA = "words-in-the-volume"


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1", "w2"))
    manager.es("secret", "create", "password", "-", input=SECRET)
    lab["w2"].es("volume", "create", "db")
    lab.volume = pathlib.Path(lab["w2"].data_dir, "volumes/db/_data")
    (lab.volume / "log").write_text(DATA)
    (lab.volume / "resting").write_bytes(os.urandom(1 << 20))  # so that the first file stays the base
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/db/copies"))
    lab.disk = BackupDisk(lab["w1"])
    return lab


def run(lab):
    lab["m1"].es("backup", "run", timeout=COMMAND_TIMEOUT_S)


def expect_failure(lab, reason):
    """A run fails, `status` says why, and the earlier backups stay."""
    before = lab.disk.numbers()
    lab["m1"].expect_refusal(reason, "backup", "run", timeout=COMMAND_TIMEOUT_S)
    assert reason in wait_problem(lab["m1"], "backup-failed")["Cause"]
    assert (lab.disk.numbers(), lab.disk.files("*-partial")) == (before, [])


def backup_problems(board):
    return [kind for kind, _ in problems(board) if kind.startswith("backup-")]


@pytest.mark.parametrize("words, reason", [
    (("61 * * * *",), "minute"),
    (("manual",), "needs times"),
    (("--keep", "0", "@daily"), "from 1 to 1000"),
    (("--dir", "usb", "@daily"), "absolute path"),
    (("--node", "w9", "@daily"), "w9 not found"),
    (("none",), "need a schedule")])
def test_refusals(lab, words, reason):
    result = lab.disk.schedule(lab["m1"], *words)
    assert result.returncode != 0 and reason in result.stderr, result.stderr
    lab["m1"].expect_refusal("no backups are scheduled", "backup", "schedule")
    assert "Backup" not in status(lab["m1"])


def test_missing_disk(lab):
    """The mount point is there, but on the card."""
    result = lab.disk.schedule(lab["m1"], "--no-images", "--keep", "2", YEARLY)
    assert result.returncode == 1 and "is on the board's system disk" in result.stderr, result.stderr
    assert "Keep the passphrase off the site" in result.stderr
    assert "on w1 has failed" in wait_problem(lab["m1"], "backup-failed")["Cause"]
    assert os.listdir(lab.disk.mount_point) == []

    os.rmdir(lab.disk.mount_point)
    expect_failure(lab, "does not exist")
    os.mkdir(lab.disk.mount_point)  # fails if the daemon has created it
    lab["w1"].machine.run("mount", "-t", "tmpfs", "none", lab.disk.mount_point)
    expect_failure(lab, "is in memory")
    lab.disk.unmount()


def test_retry_finds_the_disk(lab):
    lab.disk.mount()
    wait_for("the retry after a minute", lambda: not backup_problems(lab["m1"]), 180, 1)
    (file,) = lab.disk.files()
    assert ["volume", "db", "w2"] in [line.split()[:3] for line in inspect(lab, file)]
    shown = status(lab["m1"])["Backup"]
    assert (shown["Node"], shown["Volumes"], shown["File"], shown["SizeBytes"]) == ("w1", True, file.name, file.stat().st_size)
    assert 0 <= shown["AgeSeconds"] < 180
    assert file.name in lab["m1"].es("backup", "schedule")


def test_only_ciphertext_leaves_the_manager(lab):
    manager, (file,) = lab["m1"], lab.disk.files()
    assert not any(text.encode() in file.read_bytes() for text in (PASSPHRASE, SECRET, DATA))
    assert not any(lab["w1"].has_in_memory(text) for text in (PASSPHRASE, SECRET, DATA))
    assert manager.files_with(PASSPHRASE) == []
    shown = str([manager.get(path) for path in ("/swarm", "/info", "/edgeswarm/v1/overview", "/edgeswarm/v1/backup/schedule")])
    for text in (PASSPHRASE, base64.b64encode(PASSPHRASE.encode()).decode()):
        assert text not in shown + manager.log_tail(10_000)
    assert backup_process(manager) is None


def test_keeps_a_number_and_their_base(lab):
    (first,) = lab.disk.files()
    others = [lab.disk.path / name for name in ("notes.txt", "edgeswarm-anothersite1-000001-20200101T000000Z.backup.kept",
                                                first.name.replace("Z.backup", "Z-before-upgrade.backup"))]
    for file in others:
        file.touch()
    run(lab)
    assert lab.disk.numbers() == [1, 2]
    run(lab)
    run(lab)
    assert [base_of(file) for file in lab.disk.files("*-base-*")] == [1, 1]
    assert lab.disk.numbers() == [1, 3, 4]
    for file in others:
        file.unlink()  # fails if it was removed


def test_damaged_file_replaces_nothing(lab):
    pid = stop_in_the_middle(lab["m1"], lab.disk)
    os.truncate(*lab.disk.files("*-partial"), 1 << 20)
    os.kill(pid, signal.SIGCONT)
    assert "could not be verified" in outcome(lab["m1"])["Error"]
    wait_for("the removal of the damaged file", lambda: not lab.disk.files("*-partial"))
    assert lab.disk.numbers() == [1, 3, 4]


def test_full_disk(lab):
    (lab.volume / "large").write_bytes(os.urandom(8 << 20))
    with lab.disk.full(room_bytes=2 << 20):
        expect_failure(lab, "the disk is almost full")
    (lab.volume / "large").unlink()


def test_incomplete_backup_replaces_nothing(lab):
    lab["w2"].power_off()
    wait_problem(lab["m1"], "node-down", "w2")
    expect_failure(lab, "lacks volume db of w2")
    assert [number_of(file) for file in lab.disk.files("*-incomplete-*.backup")] == [5]
    for _ in range(2):
        expect_failure(lab, "lacks volume db of w2")
    assert [number_of(file) for file in lab.disk.files("*-incomplete-*.backup")] == [6, 7]


def test_copy_off_the_site(lab, monkeypatch):
    """config/examples/offsite, with Debian's rclone and a directory as the remote. A board is still down."""
    if not os.path.exists(RCLONE):
        pytest.skip("no rclone here (./dev tools e2e)")
    manager, remote = lab["m1"], pathlib.Path(lab.directory, "remote")
    remote.mkdir()
    manager.es("secret", "create", "rclone.conf", "-", input="[offsite]\ntype = alias\nremote = /remote\n")
    binds = [f"{RCLONE}:/bin/rclone:ro", *(f"{os.path.realpath(path)}:{path}:ro" for path in libraries_of([RCLONE])), f"{remote}:/remote"]
    program = lab.write("program.yaml", f"services: {{copy: {{image: busybox, volumes: {binds}}}}}")
    monkeypatch.setenv("BACKUP_NODE", "w1")
    monkeypatch.setenv("BACKUP_DIR", lab.disk.mount_point)
    manager.es("stack", "deploy", "-c", f"{ROOT}/config/examples/offsite/compose.yaml", "-c", program, "offsite")
    wanted = {file.name: file.read_bytes() for file in lab.disk.files()}
    unfinished = lab.disk.path / (lab.disk.files()[0].name[:23] + "partial")
    unfinished.touch()
    manager.es("service", "run", "offsite_copy")
    unfinished.unlink()
    lab.disk.unmount()
    manager.es("service", "run", "offsite_copy")
    lab.disk.mount()
    assert {file.name: file.read_bytes() for file in (remote / "edgeswarm").iterdir()} == wanted
    manager.es("stack", "rm", "offsite")
    inspect(lab, *remote.glob("edgeswarm/*-000004-*"))


def test_incomplete_backups_expire(lab):
    lab["w2"].power_on()
    lab.wait_ready(lab.boards, 1)
    run(lab)
    assert not backup_problems(lab["m1"])
    run(lab)
    assert len(lab.disk.files()) == len(lab.disk.numbers()) == 3


def test_unset_clock_and_missed_times(lab):
    manager, last = lab["m1"], lab.disk.numbers()[-1]
    restart_with_clock(manager, 1000 - int(time.time()))
    assert "clock is not set" in wait_problem(manager, "backup-overdue")["Cause"]
    assert backup_process(manager) is None and lab.disk.numbers()[-1] == last
    restart_with_clock(manager, 0)
    lab.wait_ready(lab.boards, 1)

    due = time.gmtime(time.time() + 2 * 86400)
    assert lab.disk.schedule(manager, "--no-images", "--keep", "2", f"0 0,1 {due.tm_mday} * *").returncode == 0
    restart_with_clock(manager, 5 * 86400)
    wait_for("the backup that was missed", lambda: last + 2 in lab.disk.numbers() and not backup_problems(manager), 240, 1)
    expect_unchanged("one backup for two times", lambda: backup_process(manager), 3)
    assert lab.disk.numbers() == [1, last + 1, last + 2]

    # The last backup is now in the future. That must neither stop the schedule, nor keep that file for ever.
    restart_with_clock(manager, 0)
    wait_for("a backup by the new clock", lambda: lab.disk.numbers() == [1, last + 2, last + 3], 240, 1)


def test_restore(lab):
    base, _, newest = lab.disk.files()
    shutil.copy(base, lab.directory)
    path = shutil.copy(newest, lab.directory)
    destroy(*lab.boards.values())
    manager = lab.board("n1")
    assert "Restored volume db" in restore(manager, path, wait_s=0)
    assert copies_of(lab, "db") == {"n1": [DATA]}
    assert "password" in manager.es("secret", "ls")
    # The schedule has come back, but not its board.
    manager.expect_refusal("node", "backup", "run", timeout=COMMAND_TIMEOUT_S)
    assert "on w1 has failed" in wait_problem(manager, "backup-failed")["Cause"]
    manager.es("backup", "schedule", "none")
    assert not backup_problems(manager)
    manager.expect_refusal("no backups are scheduled", "backup", "run")
