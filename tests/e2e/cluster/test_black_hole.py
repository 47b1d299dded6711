"""A link drops large packets without an ICMP error, as a tunnel or a radio bridge may."""
import base64

import pytest

from lib.programs import SLEEPER
from lib.waiting import Failed, regardless_of_load, wait_for

# For each manager to which the worker has connections, these must stall (12 s), and then a new one (5 s), before the worker
# tries the next as its relay. After the last, its session times out (8 s), and the leader's own dial stalls (7 s).
MAX_DETECTION_S = 3 * 20 + 15


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(workers=("w1",))
    return lab


def drop_packets(lab, board, above_bytes):
    """Sets the MTU of the switch's end of the cable, which drops larger packets in both directions."""
    for one in lab.boards.values():
        one.machine.run("ip", "link", "set", "eth0", "gso_max_segs", "1")
    lab.lan.machine.run("ip", "link", "set", board.port, "mtu", str(above_bytes))


def create_on_w1(lab, name):
    lab.leader().es("service", "create", "-d", "--name", name, "--constraint", "node.hostname==w1",
                    "--env", "LARGE=" + "x" * 4000, *SLEEPER)


def test_leader(lab):
    leader = lab.leader()
    drop_packets(lab, leader, 1400)
    names = (f"config-{number}" for number in range(1000))

    def write():
        config = {"Name": next(names), "Data": base64.b64encode(b"x" * 3000).decode()}
        try:
            return leader.request("POST", "/configs/create", config, timeout=regardless_of_load(3))[0] == 201
        except (Failed, OSError):
            return False
    wait_for("a large write", write, 25)
    drop_packets(lab, leader, 1500)


def test_join(lab):
    board = lab.board("w2")
    drop_packets(lab, board, 600)
    board.es("join", lab.leader().es("join-token", "-q", "worker"))
    wait_for("w2 to be ready", lambda: lab.leader().nodes()["w2"]["Status"] == "Ready", 15)


def test_worker_with_no_usable_segment_size(lab):
    """The node is lost, with the reason. Its task starts as soon as small segments pass."""
    drop_packets(lab, lab["w1"], 500)
    create_on_w1(lab, "large")
    wait_for("the reason", lambda: "drop large packets" in lab.leader().call("node", "ls").stderr, MAX_DETECTION_S + 15)
    assert not lab["w1"].task_ids()
    drop_packets(lab, lab["w1"], 1000)
    wait_for("the task", lab["w1"].task_ids, 30)
