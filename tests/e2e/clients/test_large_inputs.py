"""Inputs with hundreds of thousands of small parts: the daemon still answers others, and its memory
stays small."""
import threading
import time

import pytest

from lib import archives

# The daemon's loop also sends heartbeats. If a leader stops for the half second of an election
# timeout, it is replaced.
LONGEST_PAUSE_S = 1.0
MOST_MEMORY_MB = 120


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=["m1"], workers=[])
    return lab


def labels(count):
    return {f"l{number:06}": "" for number in range(count)}


class Pings:
    """Measures the longest ping and the highest memory use while the block runs."""
    def __init__(self, board):
        self._board, self.longest_s, self.most_mb, self._over = board, 0.0, 0.0, threading.Event()

    def __enter__(self):
        self._thread = threading.Thread(target=self._run)
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._over.set()
        self._thread.join()

    def _clock_s(self):
        """Stands still while the daemon waits for a processor that other programs use."""
        with open(f"/proc/{self._board.pid}/schedstat") as file:
            return time.monotonic() - int(file.read().split()[1]) / 1e9

    def _run(self):
        while not self._over.is_set():
            began = self._clock_s()
            if not self._board.answers():
                self.longest_s = 99.0
            self.longest_s = max(self.longest_s, self._clock_s() - began)
            with open(f"/proc/{self._board.pid}/status") as file:
                rss = next(line for line in file if line.startswith("VmRSS"))
            self.most_mb = max(self.most_mb, int(rss.split()[1]) / 1024)
            self._over.wait(0.02)


def unhurt(pings, what):
    print(f"     {what}: the longest ping took {pings.longest_s:.2f} s, at most {pings.most_mb:.0f} MB")
    assert pings.longest_s < LONGEST_PAUSE_S, (f"{what}: pings under {LONGEST_PAUSE_S} s", f"{pings.longest_s:.2f} s")
    assert pings.most_mb < MOST_MEMORY_MB, (f"{what}: under {MOST_MEMORY_MB} MB", f"{pings.most_mb:.0f} MB")


def many(lab, count, place):
    board = lab["m1"]
    spec = {"Name": f"many{count}", "TaskTemplate": {"ContainerSpec": {"Image": "busybox"}},
            "Mode": {"Replicated": {"Replicas": 0}}}
    place(spec, count)
    with Pings(board) as pings:
        status, answer = board.request("POST", "/services/create", spec, timeout=60)
    unhurt(pings, f"{count} of them ({status})")
    assert status in (400, 413) and "message" in answer, f"{status} {str(answer)[:200]}"


def test_service_labels(lab):
    """A service of 160,000 and of 300,000 labels."""
    for count in (160_000, 300_000):
        many(lab, count, lambda spec, n: spec.update(Labels=labels(n)))


def test_service_lists(lab):
    """A service of 160,000 variables, mounts and constraints."""
    def container(name, make):
        return lambda spec, n: spec["TaskTemplate"]["ContainerSpec"].update({name: [make(i) for i in range(n)]})
    many(lab, 160_000, container("Env", lambda i: f"V{i}=1"))
    many(lab, 40_000, container("Mounts", lambda i: {"Type": "tmpfs", "Target": f"/m{i}"}))
    many(lab, 80_000, lambda spec, n: spec["TaskTemplate"].update(
        Placement={"Constraints": [f"node.labels.l{i}==x" for i in range(n)]}))


def load(lab, count):
    path = f"{lab.directory}/labels.tar"
    with open(path, "wb") as file:
        file.write(archives.archive_of(archives.tar_of([]), labels=labels(count)))
    with Pings(lab["m1"]) as pings:
        done = lab["m1"].call("image", "load", "-i", path)
    unhurt(pings, f"an image of {count} labels (exit {done.returncode})")
    return done


def test_image_labels(lab):
    """An image with too many labels, one with 4,000, and a restart after it."""
    for count in (60_000, 280_000):
        done = load(lab, count)
        assert done.returncode == 1 and len(done.stderr.splitlines()) == 1, \
            (f"{count} to be refused in a line", done.stderr[-200:])
    done = load(lab, 4_000)
    assert done.returncode == 0, done.stderr[-200:]
    board = lab["m1"]
    board.stop_daemon()
    began = time.monotonic()
    board.start_daemon()
    assert time.monotonic() - began < 5, f"{time.monotonic() - began:.1f} s"
