"""Scheduled backups with three managers: due times, and boards that lose their power in the middle of one."""
import os
import signal
import subprocess
import sys
import time

import pytest

from lib.backup_disk import BackupDisk, backup_process, outcome, stop_in_the_middle
from lib.backups import COMMAND_TIMEOUT_S, inspect, key_flags
from lib.card import STOP_FILE_SYSTEM
from lib.status import wait_problem
from lib.waiting import TIMEOUT_SCALE, wait_for
from lib.wrong_clock import restart_with_clock


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1", "m2", "m3"), ("w1",), with_image=False)
    lab.disk = BackupDisk(lab["w1"])
    lab.disk.mount()
    due = time.gmtime(time.time() + 2 * 86400)
    result = lab.disk.schedule(manager, "--keep", "1", f"0 0 {due.tm_mday} * *")
    assert result.returncode == 0, result.stderr
    return lab


def follower(lab):
    return next(lab[name] for name in lab.managers() if name != lab.leader().name)


def test_overdue(lab):
    """By the clock of the manager that is asked, the leader has missed a time."""
    board = follower(lab)
    restart_with_clock(board, 5 * 86400)
    assert "was due" in wait_problem(board, "backup-overdue")["Cause"]
    board.expect_refusal("not made on time", "backup", "schedule")
    restart_with_clock(board, 0)
    lab.wait_ready(lab.boards, 3)


def test_leader_loses_power(lab):
    leader, asked = lab.leader(), follower(lab)
    stop_in_the_middle(leader, lab.disk)
    with subprocess.Popen([lab.binary, "--run-dir", asked.run_dir, "backup", "run"], stderr=subprocess.PIPE, text=True) as waiting:
        assert "Making a backup" in waiting.stderr.readline()
        leader.power_off()
        assert lab.disk.numbers() == [1]
        _, errors = waiting.communicate(timeout=COMMAND_TIMEOUT_S * TIMEOUT_SCALE)
    assert waiting.returncode == 0, errors
    assert (lab.disk.numbers(), len(lab.disk.files())) == ([1, 2], 2)  # A run by hand leaves the scheduled file.
    leader.power_on()
    lab.wait_ready(lab.boards, 3)


def test_board_of_the_disk_loses_power(lab):
    leader, board = lab.leader(), lab["w1"]
    scheduled, last = lab.disk.numbers()
    pid = stop_in_the_middle(leader, lab.disk)
    board.machine.run(sys.executable, "-c", STOP_FILE_SYSTEM, lab.disk.mount_point)
    board.power_off()
    os.kill(pid, signal.SIGCONT)
    assert "connection was lost" in outcome(leader)["Error"]
    board.power_on()
    lab.disk.mount()
    assert lab.disk.numbers() == [scheduled, last]
    for file in lab.disk.files("*.backup"):
        inspect(lab, file)
    lab.wait_ready(lab.boards, 3)
    leader.es("backup", "run", timeout=COMMAND_TIMEOUT_S)
    assert (lab.disk.numbers(), len(lab.disk.files())) == ([scheduled, last + 1], 2)


def test_process_is_killed(lab):
    os.kill(stop_in_the_middle(lab.leader(), lab.disk), signal.SIGKILL)
    assert "was killed" in outcome(lab.manager())["Error"]
    wait_for("the removal of its file", lambda: not lab.disk.files("*-partial"))


def test_removal_ends_a_run(lab):
    leader, before = lab.leader(), lab.disk.numbers()
    stop_in_the_middle(leader, lab.disk)
    leader.es("backup", "schedule", "none")
    wait_for("the end of the run", lambda: not backup_process(leader) and not lab.disk.files("*-partial"))
    assert lab.disk.numbers() == before


def test_due_time_on_the_system_disk_of_the_leader(lab):
    leader = lab.leader()
    directory = f"{leader.directory}/backups"
    os.mkdir(directory)
    leader.es("backup", "schedule", *key_flags(lab), "--node", leader.name, "--dir", directory, "--allow-system-disk", "* * * * *",
              timeout=COMMAND_TIMEOUT_S)
    names = wait_for("a second backup", lambda: [name for name in os.listdir(directory) if "-000002-" in name], 180, 0.5)
    assert int(names[0].removesuffix("Z.backup")[-2:]) < 10 * TIMEOUT_SCALE, "it begins at a whole minute"
