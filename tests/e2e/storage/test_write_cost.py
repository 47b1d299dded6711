"""What a manager's store costs its card, through the real API. See also test_crash_loop_cost.py."""
import json

import pytest

from lib.board import Connection
from lib.waiting import wait_for

MAX_COMMIT_BYTES, MAX_COMMIT_FLUSHES = 4600, 1.02  # of a single commit
COMMITS = 2000  # with two snapshots. The log has its full size after as many.
COUNTERS = ("transactions", "written_bytes", "blocks_4k", "pages_16k", "flushes")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), (), with_image=False)
    return lab


def counters(board):
    with open(f"/proc/{board.pid}/io") as file:
        kernel = int(dict(line.split(": ") for line in file)["write_bytes"])
    return {"kernel": kernel, **{name: board.metric(f"edgeswarm_store_{name}_total") for name in COUNTERS}}


def update_often(board, name, count):
    """Each update of the service is one commit."""
    connection = Connection(board.socket_path, 30)

    def request(method, path, body=None):
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        document = json.loads(response.read())
        assert response.status == 200, (f"200 from {method} {path}", document)
        return document
    for number in range(count):
        service = request("GET", f"/services/{name}")
        request("POST", f"/services/{name}/update?version={service['Version']['Index']}",
                {**service["Spec"], "Labels": {"number": str(number)}})


def create(board, name):
    board.es("service", "create", "--detach", "--name", name, "--replicas", "0", "busybox", "sleep", "1d")


def test_single_commits(lab):
    """A single commit costs at most 4.6 KB and 1.02 flushes, checkpoints and snapshots included."""
    board = lab["m1"]
    create(board, "web")
    update_often(board, "web", COMMITS)
    before = counters(board)
    update_often(board, "web", COMMITS)
    each = {name: (value - before[name]) / COMMITS for name, value in counters(board).items()}
    assert each["transactions"] >= 1, each
    assert max(each["blocks_4k"] * 4096, each["kernel"]) <= MAX_COMMIT_BYTES, each
    assert 1 <= each["flushes"] <= MAX_COMMIT_FLUSHES, each
    print(f"{each['blocks_4k'] * 4096:.0f} bytes ({each['kernel']:.0f} by the kernel's count), {each['flushes']:.3f} flushes")


def test_wear(lab):
    """`info` shows the wear, and its totals survive a kill."""
    board = lab["m1"]
    create(board, "counted")
    before = board.get("/info")["Store"]
    board.kill_daemon()
    board.start_daemon()
    after = board.get("/info")["Store"]
    for name in ("WrittenBytes", "Blocks4K", "Pages16K", "Flushes", "Checkpoints"):
        assert after[name] > before[name] > 0, (before, after)
    assert "Pages of 16KiB" in board.es("info")


def test_alignment(lab):
    """--store-alignment changes the store at the next start, and refuses other sizes."""
    board = lab["m1"]
    for size in (16384, 512, 4096):
        create(board, f"before-{size}")
        board.kill_daemon()
        board.start_daemon(flags=("--store-alignment", str(size)))
        wait_for("the last service", lambda size=size: board.call("service", "inspect", f"before-{size}").returncode == 0)
        update_often(board, f"before-{size}", 1)
        before = counters(board)
        update_often(board, f"before-{size}", 20)
        written = counters(board)["written_bytes"] - before["written_bytes"]
        assert written % size == 0 and (written < 20 * 4096) == (size == 512)
    board.expect_refusal("must be 512, 4096 or 16384", "daemon", "--store-alignment", "1000")
