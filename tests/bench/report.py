"""Finds the library for the benchmarks, and prints their tables."""
import os
import signal
import statistics
import sys

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))

from lib.lab import binary_path, missing_requirement  # noqa: E402


def begin(title):
    reason = missing_requirement()
    if reason:
        sys.exit(f"bench: {reason}")
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the lab is removed
    path = binary_path()
    print(f"{title}: {os.path.relpath(path)}, {os.path.getsize(path) / 1e6:.1f} MB")
    load = os.getloadavg()[0]
    print(f"{processor()}, {os.cpu_count()} processors, Linux {os.uname().release}, "
          f"load {load:.1f} when it began")
    if load > 1:
        print("Others are using this machine: the figures are worse than they would be alone.")
    print(f"\n{'':44}{'this':>12}{'target':>12}")


def processor():
    with open("/proc/cpuinfo") as file:
        lines = file.read().splitlines()
    # A Raspberry Pi has its name in "Model".
    for key in ("model name", "Model"):
        for line in lines:
            if line.startswith(key):
                return line.split(":", 1)[1].strip()
    return os.uname().machine


def row(name, value, unit, target=None, digits=0, least=None):
    """`target`: the highest acceptable value, `least`: the lowest one; None if there is no target."""
    limit = f"≤ {target:g} {unit}" if target is not None else "" if least is None else f"≥ {least:g}"
    is_good = (target is None or value <= target) and (least is None or value >= least)
    verdict = "" if not limit else "ok" if is_good else "missed"
    print(f"{name:44}{value:>{11 - len(unit)}.{digits}f} {unit}{limit:>12}  {verdict}".rstrip())


def pss_mib(pid):
    with open(f"/proc/{pid}/smaps_rollup") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("Pss:")) / 1024


def cpu_ns(pid):
    """Exact time of all threads. The ticks in /proc/PID/stat are too coarse for an idle process."""
    total = 0
    for thread in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{thread}/schedstat") as file:
            total += int(file.read().split()[0])
    return total


def written_bytes(pid):
    with open(f"/proc/{pid}/io") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("write_bytes:"))


def sent_bytes(pid):
    """Of the machine that the process runs on, with the headers of Ethernet, IP and TCP."""
    with open(f"/proc/{pid}/net/dev") as file:
        return next(int(line.split()[9]) for line in file if line.split()[0] == "eth0:")


def median(values):
    return statistics.median(values)


def runs(default):
    return int(sys.argv[1]) if len(sys.argv) > 1 else default
