"""The checks of what only a real board has: its kernel, sensors, card and network."""
import contextlib
import signal
import time

from . import readings
from .board import script_text, values_of
from .cluster import STACK, service_of
from .outcomes import Failed, NotTested, wait_for
from .readme import MEMORY_LIMIT_MIB
from .terminal import say

SETTLE_S = 75  # a node saves its networks a minute after their last change (kNetworkSaveDelay)
MAX_DOWNLOAD_S = 10
MAX_COMMITS_S = 20
MIN_MBIT_PER_S = 1  # even poor Wi-Fi has more; a link that loses large packets has less


@contextlib.contextmanager
def on_all_boards(cluster, what, script):
    """Starts a script that ends with its standard input, and yields the Commands by board."""
    commands = {board: board.start(what, script) for board in cluster.boards}
    try:
        yield commands
    finally:
        for command in commands.values():
            command.cancel()


def read_sensors(board):
    return values_of(board.run("the reading of the sensors", script_text("sensors.sh")))


def measured(values_by_board, board):
    if board not in values_by_board:
        raise NotTested("the measurement has failed")
    return values_by_board[board]


def memory_limit(cluster, board):
    if not board.run("grep", "grep -sw memory /sys/fs/cgroup/cgroup.controllers || ls -d /sys/fs/cgroup/memory || true"):
        if "cmdline_file" in board.facts:
            raise Failed("the memory controller is off, even after `doctor --fix`")
        raise NotTested("the kernel has no memory controller")
    within_mib, beyond_mib = MEMORY_LIMIT_MIB // 4, MEMORY_LIMIT_MIB * 4
    if cluster.in_task(board, "allocate", within_mib) != "0":
        raise Failed(f"a task with a limit of {MEMORY_LIMIT_MIB} MiB cannot use {within_mib} MiB")
    if int(cluster.in_task(board, "allocate", beyond_mib)) != signal.SIGKILL:
        raise Failed(f"a task with a limit of {MEMORY_LIMIT_MIB} MiB can use {beyond_mib} MiB")
    return f"with a limit of {MEMORY_LIMIT_MIB} MiB, a process gets {within_mib} MiB, and is killed before {beyond_mib} MiB"


def card_queue(cluster, board):
    script = f"duration_s={min(cluster.options.duration, MAX_COMMITS_S)}\n{script_text('card_queue.sh')}"
    values = values_of(board.run("the commits beside a writer", script))
    if not values:
        raise NotTested("the data directory is on no SD card with a short queue")
    (short_s, short_mb), (long_s, long_mb) = (map(float, values[name].split()) for name in ("short", "long"))
    text = (f"nine of ten commits take {short_s:.2f} s beside a writer of {short_mb:.1f} MB/s; "
            f"with the kernel's queue, {long_s:.2f} s beside {long_mb:.1f} MB/s")
    if short_s > long_s or short_mb < long_mb / 2:
        raise Failed(f"{text}; set `card-queue = no` for such cards")
    return text


def packed_layers(_, board):
    """The base layer of the test's image is large enough, and a task runs from it by now."""
    if "cannot mount packed layers" in " ".join(board.edgeswarm("doctor", codes=(0, 1)).split()):
        raise NotTested("the kernel lacks loop devices, or SquashFS with zstd, so images take four times the space")
    if not board.run("the list of loop devices", "cat /sys/block/loop*/loop/backing_file 2>/dev/null | grep /images/packs/ || true"):
        raise Failed("the kernel mounts a test file, but no task runs from a packed layer")
    return "tasks run from a SquashFS file"


def hardware_watchdog(_, board):
    return readings.watchdog(read_sensors(board))


def daemon_watchdog(_, board):
    def unit():
        return values_of(board.run("`systemctl show`", "systemctl show -p WatchdogUSec,WatchdogTimestampMonotonic,MainPID edgeswarm"))

    first = unit()
    if first.get("WatchdogUSec", "0") in ("0", "infinity"):
        raise Failed("systemd does not watch the daemon; its unit needs WatchdogSec")
    wait_for("a keep-alive of the daemon", lambda: unit() != first, 40)
    if unit()["MainPID"] != first["MainPID"]:
        raise Failed("the daemon has ended")
    return "systemd gets the daemon's keep-alives"


def throughput(cluster, board):
    source = cluster.neighbour_of(board)
    host = f"{STACK}_web" if source is board else service_of(source)
    mbit_per_s = float(cluster.in_task(board, "download", host, min(cluster.options.duration, MAX_DOWNLOAD_S))) * 8 / 1e6
    text = f"{mbit_per_s:.1f} Mbit/s from a task on {'the same board' if source is board else source.label}"
    if mbit_per_s < MIN_MBIT_PER_S:
        raise Failed(f"{text}; check the link and its MTU")
    return text


def stay_idle(cluster):
    duration_s = cluster.options.duration
    say(f"The boards now stay idle for {SETTLE_S + duration_s} s.")
    with on_all_boards(cluster, "the count of writes", f"settle_s={SETTLE_S}\n{script_text('idle.sh')}") as commands:
        time.sleep(SETTLE_S + duration_s)
        for board, command in commands.items():
            cluster.counters[board] = values_of(command.finish().decode())
    return f"{duration_s} s with running tasks"


def card_writes(cluster, board):
    return readings.card_writes(measured(cluster.counters, board))


def daemon_writes(cluster, board):
    return readings.daemon_writes(measured(cluster.counters, board))


def apply_load(cluster):
    say(f"All processors are now busy for {cluster.options.duration} s.")
    with on_all_boards(cluster, "the load", "nice perl $work/workload.pl spin $(nproc)") as commands:
        time.sleep(cluster.options.duration)
        for board in cluster.boards:
            cluster.sensors[board] = read_sensors(board), wait_for("the readings of edgeswarm", lambda: node_with_readings(cluster, board))
        for command in commands.values():
            command.finish()
    return f"each node answers after {cluster.options.duration} s"


def node_with_readings(cluster, board):
    node = cluster.node_of(board)
    return node if node["Readings"] else None


def temperature(cluster, board):
    values, node = measured(cluster.sensors, board)
    return readings.temperature(values, node["Readings"].get("Board", {}).get("TemperatureMillicelsius"))


def voltage(cluster, board):
    values, node = measured(cluster.sensors, board)
    return readings.voltage(values, node.get("Board", {}).get("HadUndervoltage", False))
