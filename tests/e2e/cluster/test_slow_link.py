"""Every board has a link of 2 Mbit/s in both directions. Large messages must not block urgent
ones."""
import time

import pytest

from lib.slow_link import expect_no_failover, log_sizes, shape
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def service(name, label_bytes):
    return {"Name": name, "Labels": {"large": "x" * label_bytes},
            "TaskTemplate": {"ContainerSpec": {"Image": "busybox", "Command": ["sleep", "1000"]}},
            "Mode": {"Replicated": {"Replicas": 0}}}


def create_on_w1(lab, name, tasks, bytes_each, image="busybox", restart="any"):
    """Creates a service whose tasks run only on w1, each with an environment of this size."""
    task = {"ContainerSpec": {"Image": image, "Command": ["sleep", "1000"], "Env": ["LARGE=" + "x" * bytes_each]},
            "Placement": {"Constraints": ["node.hostname==w1"]}, "RestartPolicy": {"Condition": restart}}
    status, response = lab.leader().request("POST", "/services/create", {
        "Name": name, "TaskTemplate": task, "Mode": {"Replicated": {"Replicas": tasks}}})
    assert status == 201, (f"{tasks} tasks of {bytes_each} bytes to be taken", (status, response))


def known_tasks(board):
    return int(board.metric("edgeswarm_tasks"))


def test_large_services(lab):
    """Services of 200 and 450 kB are stored through every manager, and the leader stays."""
    shape(lab)
    sizes = {board: board.log_size() for board in lab.boards.values()}
    took = []
    for number, name in enumerate(("m1", "m2", "m3")):
        for label_bytes in (200_000, 450_000):
            began = time.monotonic()
            status, response = lab[name].request("POST", "/services/create", service(f"large-{number}-{label_bytes}", label_bytes))
            took.append(f"{time.monotonic() - began:.1f}")
            assert status == 201, (f"a service of {label_bytes} bytes to be stored through {name}", (status, response))
    elections = [board.name for board, size in sizes.items()
                 if "now leads the cluster" in board.log_tail(200, since=size)]
    assert not elections, "expected the leader to lead on"
    print(f"{', '.join(took)} s")


def test_large_tasks(lab):
    """60 tasks of 50 kB start on one board at 2 Mbit/s, and no heartbeat is late."""
    shape(lab)
    sizes = log_sizes(lab)
    began = time.monotonic()
    create_on_w1(lab, "fleet", 60, 50_000)
    # Ask the board: each response of the leader would contain all 3 MB.
    wait_for("60 containers", lambda: len(lab["w1"].task_ids()) == 60, timeout=60)  # 3 MB take 12 s
    lab.leader().wait_running("fleet", 60)
    took = time.monotonic() - began
    expect_no_failover(sizes)
    lab.leader().request("DELETE", "/services/fleet")
    wait_for("no container", lambda: not lab["w1"].task_ids(), timeout=60)
    print(f"{took:.0f} s")


def test_send_queue_overflow(lab):
    """300 tasks of 100 kB, more than a connection's queue holds, reach their board."""
    shape(lab, "24mbit")
    sizes = log_sizes(lab)
    began = time.monotonic()
    create_on_w1(lab, "crowd", 300, 100_000, image="nowhere", restart="none")
    wait_for("300 tasks on the board", lambda: known_tasks(lab["w1"]) == 300, timeout=60)  # 30 MB take 10 s
    took = time.monotonic() - began
    expect_no_failover(sizes)
    lab.leader().request("DELETE", "/services/crowd")
    print(f"{took:.0f} s")
