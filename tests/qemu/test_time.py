"""Three managers and a worker boot with different clocks, and have the chrony of the card image. The evidence is each board's `date`."""
import datetime
import time

import pytest

from guests.chrony import chrony_files
from guests.virt import VirtGuest
from lib.chrony import Chrony
from lib.lan import SWITCH_ADDRESS
from lib.status import problems, wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.story

PRESET = "aarch64"
DAY_S = 86400
YEAR_S = 365 * DAY_S
# Of each clock at the first boot, from this machine's. The worker is ahead, and one manager is in 1970.
OFFSETS_S = {"m1": 4 * YEAR_S, "m2": 1000 - int(time.time()), "m3": -3600, "w1": 9 * YEAR_S}
TOLERANCE_S = 2  # `date` shows whole seconds


def date_text(offset_s):
    return datetime.datetime.fromtimestamp(time.time() + offset_s, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S")


def boot(board, offset_s, has_chip=False):
    board.power_off()
    board.clock = date_text(offset_s)
    board.kernel_options = "" if has_chip else "clock_chip=no"
    board.power_on(wait=False)


def offset_range(board, command="date +%s"):
    """The board's clock is ahead of this machine's by an amount between these two."""
    before = time.time()
    shown = int(board.sh(command))
    return shown - time.time() - TOLERANCE_S, shown - before + TOLERANCE_S


def wait_offset(lab, offset_s, tolerance_s=0):
    """Waits until all boards agree with each other, and are that far ahead of this machine."""
    began = time.monotonic()

    def agree():
        ranges = {name: offset_range(board) for name, board in lab.boards.items() if board.is_running}
        least, most = max(low for low, _ in ranges.values()), min(high for _, high in ranges.values())
        assert least <= most and least - tolerance_s <= offset_s <= most + tolerance_s, ranges
        return True
    wait_for(f"all clocks at {offset_s:+} s", agree, 60, interval=2)
    print(f"all clocks at {offset_s:+} s after {time.monotonic() - began:.0f} s")


def set_time(board, offset_s):
    """Repeats the command until it has reached all boards: on a busy machine, one is often silent."""
    def is_set():
        result = board.call("time", "set", date_text(offset_s) + "Z")
        assert result.returncode == 0 and "on 4 of 4 boards" in result.stdout, result
        return True
    wait_for("`time set` to succeed", is_set, 60, interval=1)


def follower(lab):
    leader = lab.leader(60)
    return next(board for board in lab.boards.values() if board is not leader and board.name != "w1")


@pytest.fixture(scope="module")
def lab(lab):
    files = chrony_files(lab, PRESET)
    for name, offset_s in OFFSETS_S.items():
        boot(VirtGuest(lab, name, PRESET, files), offset_s)
    for board in lab.boards.values():
        board.wait_booted()
    lab["m1"].es("init", "--managers", "0", "--dispatcher-heartbeat", "60s")
    for name, role in (("w1", "worker"), ("m2", "manager"), ("m3", "manager")):
        lab[name].es("join", lab["m1"].es("join-token", "-q", role))
    return lab


# QEMU's clock starts a little after its date was computed, and a command takes a while to start.
START_S = 15


def test_all_take_the_time_of_one_manager(lab):
    wait_offset(lab, OFFSETS_S["m1"], START_S)
    wait_for("no problem with a clock", lambda: not any(kind.startswith("clock") for kind, _ in problems(lab["m1"])), interval=1)


def test_set_back_by_years(lab):
    """The log has times that are years ahead. A job runs all the same."""
    manager = follower(lab)
    manager.es("service", "create", "-d", "--name", "tick", "--mode", "replicated-job", "--schedule", "* * * * *",
               "--constraint", "node.labels.nowhere==1", "--schedule-concurrency", "replace", "busybox", "true")
    set_time(manager, 0)
    wait_offset(lab, 0, START_S)

    def has_run_today():
        ran = manager.es("service", "inspect", "-f", "{{json .JobStatus.LastExecution}}", "tick")
        assert ran.strip('"')[:10] in (date_text(-120)[:10], date_text(0)[:10]), ran
        return True
    wait_for("a run by the new time", has_run_today, 120, interval=3)
    manager.es("service", "rm", "tick")


def test_status_reports_a_board_without_chrony(lab):
    worker = lab["w1"]
    worker.sh("/usr/bin/chronyc shutdown && date -s @$(($(date +%s) + 30))")
    wait_for("the problem", lambda: "no chrony" in wait_problem(lab["m1"], "clock-skew", "w1")["Cause"], interval=1)
    assert [name for kind, name in problems(lab["m1"]) if kind == "clock-skew"] == ["w1"]
    worker.sh("/usr/sbin/chronyd")
    wait_offset(lab, 0, START_S)


def test_leader_returns_with_an_old_time(lab):
    """It takes the time of the others, and does not bring them its own."""
    old = lab.leader()
    old.power_off()
    lab.leader(60)
    boot(old, -DAY_S)
    old.wait_booted()
    wait_offset(lab, 0, START_S)


def test_clock_chip_wins(lab):
    """A manager that does not lead returns with a chip. `time set` then writes to that chip, too."""
    board = follower(lab)
    boot(board, -30 * DAY_S, has_chip=True)
    board.wait_booted()
    wait_offset(lab, -30 * DAY_S, START_S)
    assert f"{board.name} rtc" in board.es("time", "ls", "--format", "{{.Hostname}} {{.Source}}")
    set_time(lab.leader(), -YEAR_S)
    wait_offset(lab, -YEAR_S, START_S)
    low, high = offset_range(board, "cat /sys/class/rtc/rtc0/since_epoch")
    assert low - START_S <= -YEAR_S <= high + START_S


def test_time_server_wins(lab):
    """Only one manager has it, which neither leads nor has the chip."""
    Chrony(lab.lan.machine, lab.directory).start("local stratum 2", "allow")
    leader = lab.leader()
    board = next(one for one in lab.boards.values() if one is not leader and one.name != "w1" and one.kernel_options)
    board.sh(f"/usr/bin/chronyc add server {SWITCH_ADDRESS} iburst")
    wait_offset(lab, 0)


def test_new_certificate(lab):
    """The time floor is still years ahead."""
    lab.leader().es("node", "promote", "w1")
    lab.wait_ready(list(lab.boards), 4)
