"""Gives a daemon and its API another wall clock. The machine's clock stays as it is."""
import os
import subprocess

import pytest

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
// Mbed TLS checks the dates of certificates with this one.
time_t time(time_t* seconds) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return seconds ? *seconds = now.tv_sec : now.tv_sec;
}
"""


def offset_clock_library(lab):
    """Returns its path. Skips the test if the binary cannot load it."""
    if subprocess.run(["ldd", lab.binary], capture_output=True, check=False).returncode != 0:
        pytest.skip("the clock of a static binary cannot be replaced")
    library = f"{lab.directory}/offset_clock.so"
    if not os.path.exists(library):
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", library, "-"], input=OFFSET_CLOCK, text=True, check=True)
    return library


def restart_with_clock(board, offset_s):
    """`offset_s`: from the machine's clock; 0 gives the daemon that one again."""
    board.environment = {"LD_PRELOAD": offset_clock_library(board.lab), "CLOCK_OFFSET_S": str(offset_s),
                         "ASAN_OPTIONS": "verify_asan_link_order=0"} if offset_s else {}
    board.kill_daemon()
    board.start_daemon()
