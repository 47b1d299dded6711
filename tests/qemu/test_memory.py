"""On a board with 512 MB and a slow disk, a task within its reservation answers beside every kind of offender.

The board runs with and without PSI, and with and without swap on zram.
ES_MEMORY_SECONDS: for how long each offender is at least restarted; `./dev bench memory` has 120.
"""
import json
import os
import socket
import time

import pytest

from guests.virt import VirtGuest, compile_for_aarch64, image_for
from lib.slow_card import Repeated
from lib.waiting import wait_for

DURATION_S = int(os.environ.get("ES_MEMORY_SECONDS", "0"))
LOAD = ("--stop-grace-period", "0s", "--mount", "type=bind,source=/files,target=/files,ro", "busybox", "/files/load")
KINDS = ("heap", "processes", "files", "kernel", "mixed", "noise")
# As on Raspberry Pi OS 13, the device is as large as the memory, and the kernel does not read ahead in it.
SWAP_ON_ZRAM = """awk '/MemTotal/ {print $2 "K"}' /proc/meminfo >/sys/block/zram0/disksize &&
mkswap /dev/zram0 && swapon /dev/zram0 && echo 0 >/proc/sys/vm/page-cluster"""


class SmallBoard(VirtGuest):
    memory_mib = 512
    disk_limits = {"bps-total": 20_000_000, "iops-total": 500}
    extra_modules = ("zram",)
    has_zram = False


def ask(board):
    with board.lab.lan.machine.in_network(socket.socket) as connection:
        connection.settimeout(5)
        connection.connect((board.ip, 80))
        assert connection.recv(2) == b"ok"
    return True


@pytest.fixture(scope="module", params=["psi=1", "psi=0", "psi=1-zram", "psi=0-zram"])
def board(lab, request):
    """The only manager, with a database that uses 160 of its 200 MB."""
    load = os.path.join(lab.directory, "load")
    compile_for_aarch64(os.path.join(os.path.dirname(__file__), "memory_load.c"), load)
    board = SmallBoard(lab, request.param.replace("=", ""), "aarch64", {"busybox.tar": image_for(lab, "aarch64"), "load": load})
    board.kernel_options = request.param.removesuffix("-zram")
    board.has_zram = request.param.endswith("-zram")
    board.power_on()
    if board.has_zram:
        board.sh(SWAP_ON_ZRAM)
    board.es("init")
    board.es("image", "load", "-i", "/files/busybox.tar")
    board.es("service", "create", "-d", "--name", "db", "--reserve-memory", "200m", "--network", "host", *LOAD, "server", "140")
    wait_for("the database", lambda: board.run("netstat -ltn | grep -q ':80 '").returncode == 0, 60, 0.5)
    yield board
    board.power_off()


@pytest.mark.parametrize("sizes_mib", ["330 0", "300 20"])
def test_idle_pages(board, sizes_mib):
    """A task that fits only because its idle pages shrink in zram keeps running, also if the first of them do not shrink."""
    if not board.has_zram:
        pytest.skip("the board has no swap")
    board.es("service", "create", "-d", "--name", "idle", "--restart-condition", "none", *LOAD, "idle", *sizes_mib.split())
    wait_for("the full heap", lambda: "full" in board.es("service", "logs", "idle"), 120, 2)
    (process,) = board.processes(f"/files/load idle {sizes_mib}")
    assert int(board.sh(f"cat {board.cgroup_of(process)}/memory.swap.current")) > 50 << 20
    assert ask(board)
    assert "evicted" not in board.es("service", "ps", "--no-trunc", "idle")
    board.es("service", "rm", "idle")
    board.wait_processes(f"/files/load idle {sizes_mib}", 0)


def test_limits_end_with_the_daemon(board):
    limits = "cat /sys/fs/cgroup/edgeswarm/memory.high /sys/fs/cgroup/edgeswarm/memory.swap.max"
    assert "max" not in board.sh(limits)
    board.kill_daemon()
    wait_for("the end of the limits", lambda: board.sh(limits).split() == ["max", "max"], interval=0.5)
    board.start_daemon()


@pytest.mark.parametrize("kind", KINDS)
def test_offender(board, kind):
    """The node ends the offender, and says so; the kernel kills nothing. Half of them have a reservation."""
    if kind in ("mixed", "noise") and not board.has_zram:
        pytest.skip("without zram, the contents of a heap do not matter")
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
    print(f"{board.name}, {kind}: the longest request took {requests.longest_s:.2f} s")
    assert any(f"it ended task {kind}.1" in cause and "it had grown by" in cause for cause in causes), causes
    assert board.processes("/files/load server") == database
    assert board.sh("grep oom_kill /proc/vmstat").split() == ["oom_kill", "0"]
