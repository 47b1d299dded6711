"""`status` reports a scheduled job that a wrong clock keeps from running."""
import contextlib
import subprocess
import time

import pytest

from lib.status import problems, wait_problem
from lib.waiting import wait_for

# Preloaded into a daemon, because no namespace has a wall clock of its own.
OFFSET_CLOCK = """
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec += atoll(getenv("CLOCK_OFFSET_S"));
  return result;
}
"""


@pytest.fixture(scope="module")
def lab(lab):
    if subprocess.run(["ldd", lab.binary], capture_output=True, check=False).returncode != 0:
        pytest.skip("the clock of a static binary cannot be replaced")
    lab.library = f"{lab.directory}/offset_clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", lab.library, "-"], input=OFFSET_CLOCK, text=True, check=True)
    manager = lab.form(("m1", "m2", "m3"), ())
    manager.es("service", "create", "-d", "--name", "backup", "--mode", "replicated-job", "--schedule", "0 3 * * *", "busybox", "true")
    return lab


@contextlib.contextmanager
def wrong_clock(board, offset_s):
    def restart(environment):
        board.kill_daemon()
        board.environment = environment
        board.start_daemon()
    restart({"LD_PRELOAD": board.lab.library, "CLOCK_OFFSET_S": str(offset_s), "ASAN_OPTIONS": "verify_asan_link_order=0"})
    try:
        yield
    finally:
        restart({})
    wait_for("a clean status", lambda: not problems(board), 60)


def follower(lab):
    return next(lab[node["Description"]["Hostname"]] for node in lab["m1"].get("/nodes") if not node["ManagerStatus"].get("Leader"))


def test_clock_at_1970(lab):
    board = follower(lab)
    with wrong_clock(board, 1000 - int(time.time())):
        assert "NTP" in wait_problem(board, "clock-not-set", "backup")["Cause"]


def test_clock_of_the_leader_is_behind(lab):
    board = follower(lab)
    with wrong_clock(board, 2 * 86400):
        assert "has not started" in wait_problem(board, "job-overdue", "backup")["Cause"]


def test_skew(lab):
    """Every manager names the same board, also that board itself."""
    board = follower(lab)
    with wrong_clock(board, -8):
        for manager in lab.boards.values():
            assert "behind" in wait_problem(manager, "clock-skew", board.name)["Cause"]
            assert [name for kind, name in problems(manager) if kind == "clock-skew"] == [board.name]
