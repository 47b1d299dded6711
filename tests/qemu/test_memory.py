"""On a board with 512 MB and a slow disk, a task within its reservation answers beside every kind of offender.

ES_MEMORY_SECONDS: for how long each offender is at least restarted; `./dev bench memory` has 120.
"""
import json
import os
import socket
import subprocess
import time

import pytest

from guests.virt import VirtGuest, image_for
from lib.slow_card import Repeated
from lib.waiting import wait_for

DURATION_S = int(os.environ.get("ES_MEMORY_SECONDS", "0"))
LOAD = ("--stop-grace-period", "0s", "--mount", "type=bind,source=/files,target=/files,ro", "busybox", "/files/load")
KINDS = ("heap", "processes", "files", "kernel")


class SmallBoard(VirtGuest):
    memory_mib = 512
    disk_limits = {"bps-total": 20_000_000, "iops-total": 500}


def ask(board):
    with board.lab.lan.machine.in_network(socket.socket) as connection:
        connection.settimeout(5)
        connection.connect((board.ip, 80))
        assert connection.recv(2) == b"ok"
    return True


@pytest.fixture(scope="module", params=["psi=1", "psi=0"])
def board(lab, request):
    """The only manager, with a database that uses 160 of its 200 MB."""
    load = os.path.join(lab.directory, "load")
    subprocess.run(["aarch64-linux-gnu-gcc", "-O1", "-static", "-o", load,
                    os.path.join(os.path.dirname(__file__), "memory_load.c")], check=True)
    board = SmallBoard(lab, request.param.replace("=", ""), "aarch64", {"busybox.tar": image_for(lab, "aarch64"), "load": load})
    board.kernel_options = request.param
    board.power_on()
    board.es("init")
    board.es("image", "load", "-i", "/files/busybox.tar")
    board.es("service", "create", "-d", "--name", "db", "--reserve-memory", "200m", "--network", "host", *LOAD, "server", "140")
    wait_for("the database", lambda: board.run("netstat -ltn | grep -q ':80 '").returncode == 0, 60, 0.5)
    yield board
    board.power_off()


@pytest.mark.parametrize("kind", KINDS)
def test_offender(board, kind):
    """The node ends the offender, and says so; the kernel kills nothing. Half of them have a reservation."""
    has_reservation = (KINDS.index(kind) % 2 == 0) == (board.kernel_options == "psi=1")
    database = board.processes("/files/load server")
    end = time.monotonic() + DURATION_S
    with Repeated(lambda: ask(board)) as requests:
        board.es("service", "create", "-d", "--name", kind, "--restart-delay", "1s",
                 "--mount", "type=tmpfs,target=/scratch,tmpfs-size=2g",
                 *(("--reserve-memory", "50m") if has_reservation else ()), *LOAD, kind)
        wait_for("the eviction", lambda: time.monotonic() > end and "evicted: the board was short of memory" in board.es(
            "service", "ps", "--no-trunc", kind), DURATION_S + 240, 5)
        causes = [one["Cause"] for one in json.loads(board.call("status", "--format", "json").stdout)["Problems"]]
        board.es("service", "rm", kind)
        board.wait_processes(f"/files/load {kind}", 0)
    print(f"{board.kernel_options}, {kind}: the longest request took {requests.longest_s:.2f} s")
    assert any(f"it ended task {kind}.1" in cause for cause in causes), causes
    assert board.processes("/files/load server") == database
    assert board.sh("grep oom_kill /proc/vmstat").split() == ["oom_kill", "0"]
