"""What a task writes, in `stats`, the metrics and `status`. The counter of the card is a file, and the daemon's days are skipped."""
import os
import pathlib
import subprocess

import pytest

from lib.advice import follow_advice
from lib.card import mount_card
from lib.lab import ROOT
from lib.programs import shell
from lib.status import wait_problem
from lib.volume_copies import mount
from lib.waiting import wait_for

WRITTEN_BYTES = 8_000_000


@pytest.fixture(scope="module")
def lab(lab):
    library = f"{lab.directory}/skip_days.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library, f"{ROOT}/tests/tools/skip_days.c"], check=True)
    lab.days = pathlib.Path(lab.write("days", ""))
    lab.counters = pathlib.Path(lab.write("block/mmcblk0/stat", "0 " * 11))
    board = lab.board("m1")
    board.machine.run("mount", "--bind", f"{lab.directory}/block", "/sys/block")
    board.environment = {"LD_PRELOAD": library, "SKIPPED_DAYS": str(lab.days)}
    mount_card(board, 200)
    lab.form(("m1",), ())
    pass_day(lab, 0)  # the count begins with the first poll
    board.es("service", "create", "-q", "--name", "writer", *mount("data"),
             *shell(f"head -c {WRITTEN_BYTES} /dev/zero >/data/file; exec sleep 9d"))

    def is_counted():
        board.machine.run("sync", "-f", board.data_dir)
        return board.metric("edgeswarm_task_written_bytes_total{.*}") >= WRITTEN_BYTES
    wait_for("the metric", is_counted)
    return lab


def pass_day(lab, total_gb):
    """The card has taken `total_gb` since the boot. The second reply comes after the daemon's timers have run."""
    lab.counters.write_text(f"0 0 0 0 0 0 {total_gb * 10**9 // 512} 0 0 0 0\n")
    os.truncate(lab.days, lab.days.stat().st_size + 1)
    for _ in range(2):
        wait_for("the daemon", lab["m1"].is_responding)


def test_stats(lab):
    """The task has not synced its file, so the kernel has written it on its behalf."""
    [row] = lab["m1"].json_lines("stats", "--no-stream", "writer")
    assert float(row["BlockIO"].split(" / ")[1].removesuffix("MB")) * 1e6 >= WRITTEN_BYTES


def test_warning(lab):
    board = lab["m1"]
    pass_day(lab, 30)
    assert "card-wearing" not in board.call("status", "--format", "json").stdout
    pass_day(lab, 42)
    cause = wait_problem(board, "card-wearing", "m1")["Cause"]
    assert "21GB a day" in cause
    follow_advice(board, "card-wearing", "m1", shows="BLOCK I/O")
    # In cgroup v2, the kernel knows that the task has written to a loop device, and not to this card.
    assert ("writer.1 writes most" in cause) != os.path.exists("/sys/fs/cgroup/memory.stat")
    pass_day(lab, 43)
    wait_for("the end of the warning", lambda: "card-wearing" not in board.call("status", "--format", "json").stdout)
