"""Inputs with hundreds of thousands of small parts: the daemon still responds to others, and its memory
stays small."""
import json
import threading
import time

import pytest

from lib import archives
from lib.waiting import TIMEOUT_SCALE

# The daemon's loop also sends heartbeats, and a leader that stalls for an election timeout (0.75 to
# 1.5 s) is replaced.
MAX_PING_LATENCY_S = 1.0 * TIMEOUT_SCALE
MAX_MEMORY_MB = 120


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=["m1"], workers=[])
    return lab


def labels(count):
    return {f"l{number:06}": "" for number in range(count)}


class PingMonitor:
    """Measures the longest ping and the highest memory use while the block runs."""
    def __init__(self, board):
        self._board, self.max_latency_s, self.peak_mb, self._stopping = board, 0.0, 0.0, threading.Event()

    def __enter__(self):
        self._thread = threading.Thread(target=self._run)
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stopping.set()
        self._thread.join()

    def _clock_s(self):
        """Stands still while the daemon or this thread waits for a processor that other programs use."""
        with open(f"/proc/{self._board.pid}/schedstat") as daemon, open("/proc/thread-self/schedstat") as own:
            return time.monotonic() - sum(int(file.read().split()[1]) for file in (daemon, own)) / 1e9

    def _run(self):
        while not self._stopping.is_set():
            began = self._clock_s()
            if not self._board.is_responding():
                self.max_latency_s = 99.0
            self.max_latency_s = max(self.max_latency_s, self._clock_s() - began)
            with open(f"/proc/{self._board.pid}/status") as file:
                rss = next(line for line in file if line.startswith("VmRSS"))
            self.peak_mb = max(self.peak_mb, int(rss.split()[1]) / 1024)
            self._stopping.wait(0.02)


def expect_within_limits(pings, what):
    print(f"     {what}: the longest ping took {pings.max_latency_s:.2f} s, at most {pings.peak_mb:.0f} MB")
    assert pings.max_latency_s < MAX_PING_LATENCY_S, (f"{what}: pings under {MAX_PING_LATENCY_S} s", f"{pings.max_latency_s:.2f} s")
    assert pings.peak_mb < MAX_MEMORY_MB, (f"{what}: under {MAX_MEMORY_MB} MB", f"{pings.peak_mb:.0f} MB")


def expect_large_spec_refused(lab, count, fill):
    board = lab["m1"]
    spec = {"Name": f"many{count}", "TaskTemplate": {"ContainerSpec": {"Image": "busybox"}},
            "Mode": {"Replicated": {"Replicas": 0}}}
    fill(spec, count)
    body = json.dumps(spec).encode()  # holds the interpreter's lock, and would delay a ping
    with PingMonitor(board) as pings:
        status, response = board.request("POST", "/services/create", body, timeout=60)
    expect_within_limits(pings, f"{count} of them ({status})")
    assert status in (400, 413) and "message" in response, f"{status} {str(response)[:200]}"


def test_service_labels(lab):
    """A service of 160,000 and of 300,000 labels."""
    for count in (160_000, 300_000):
        expect_large_spec_refused(lab, count, lambda spec, n: spec.update(Labels=labels(n)))


def test_service_lists(lab):
    """A service of 160,000 variables, mounts and constraints."""
    def container(name, make):
        return lambda spec, n: spec["TaskTemplate"]["ContainerSpec"].update({name: [make(i) for i in range(n)]})
    expect_large_spec_refused(lab, 160_000, container("Env", lambda i: f"V{i}=1"))
    expect_large_spec_refused(lab, 40_000, container("Mounts", lambda i: {"Type": "tmpfs", "Target": f"/m{i}"}))
    expect_large_spec_refused(lab, 80_000, lambda spec, n: spec["TaskTemplate"].update(
        Placement={"Constraints": [f"node.labels.l{i}==x" for i in range(n)]}))


def load(lab, count):
    path = f"{lab.directory}/labels.tar"
    with open(path, "wb") as file:
        file.write(archives.archive_of(archives.tar_of([]), labels=labels(count)))
    with PingMonitor(lab["m1"]) as pings:
        result = lab["m1"].call("image", "load", "-i", path)
    expect_within_limits(pings, f"an image of {count} labels (exit {result.returncode})")
    return result


def test_image_labels(lab):
    """An image with too many labels, one with 4,000, and a restart after it."""
    for count in (60_000, 280_000):
        result = load(lab, count)
        assert result.returncode == 1 and len(result.stderr.splitlines()) == 1, \
            (f"{count} to be refused in a line", result.stderr[-200:])
    result = load(lab, 4_000)
    assert result.returncode == 0, result.stderr[-200:]
    board = lab["m1"]
    board.stop_daemon()
    began = time.monotonic()
    board.start_daemon()
    assert time.monotonic() - began < 5 * TIMEOUT_SCALE, f"{time.monotonic() - began:.1f} s"
