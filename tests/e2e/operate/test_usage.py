"""The cluster knows what its services use, and what has happened, also after a power cut."""
import json
import pathlib
import re

import pytest

from lib.waiting import wait_for

HOLDS_100_MIB = "dd if=/dev/zero bs=100M count=1 | sleep 1d"


@pytest.fixture(scope="module")
def board(lab):
    return lab.form(("m1",), ())


def history(board):
    return [f"{one['Kind']} {one['Name']}: {one['Cause']}" for one in board.json_lines("status", "--since", "1h")]


def mib(cell):
    return float(re.fullmatch(r"([\d.]+)MiB", cell)[1])


def test_first_entry_outlasts_a_power_cut(lab, board):
    board.es("secret", "create", "password", lab.write("password", "never-to-be-seen"))
    wait_for("the saved history", pathlib.Path(board.data_dir, "problem-history").exists)
    wait_for("the command", lambda: "command password: created by root" in history(board))
    board.es("secret", "rm", "password")
    saved = history(board)[0]
    board.power_off()
    board.power_on()
    lab.wait_ready(["m1"], 1)
    wait_for("the start", lambda: "unclean-start m1: it has started after it lost power or crashed" in history(board))
    assert saved in history(board) and "never-to-be-seen" not in str(history(board))


def test_peak_of_a_task_beside_its_reservation(board):
    board.es("service", "create", "--name", "db", "--reserve-memory", "32M", "--stop-grace-period", "0s",
             "busybox", "sh", "-c", HOLDS_100_MIB)

    def has_its_peak():
        [row] = board.json_lines("stats", "--no-stream", "db")
        assert 100 <= mib(row["MemPeak"]) < 115 and mib(row["MemReserved"]) == 32
        return True
    wait_for("the peak", has_its_peak)
    said = wait_for("the note", lambda: re.search(r"service db has used up to .*\n(.*)", board.on_board("doctor", "--site").stdout), 90, 2)
    assert "and reserves 32MiB" in said[0]
    assert re.fullmatch(r"deploy: {resources: {reservations: {memory: 1(28|44)M}}}", said[1].strip())


def test_last_run_of_a_short_job(board):
    board.es("service", "create", "--name", "nightly", "--mode", "replicated-job",
             "busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=60M", "count=1")
    [line] = [line for line in board.es("stats", "--no-stream").splitlines() if line.startswith("nightly")]
    assert 60 <= mib(line.split()[4]) < 75, line


def test_report_has_the_past(board):
    report = json.loads(board.es("site", "report"))
    assert [one["Name"] for one in report["Services"]] == ["db", "nightly"]
    assert report["Boards"][0]["Peaks"]["MemoryPermille"] > 0
    names = [one["Name"] for one in report["History"] if one["Kind"] == "command"]
    assert names[:2] == ["nightly", "db"]
