"""Boards come back with other addresses, as with DHCP, and firewalls block gossip. The cluster
finds all boards that are up, and shows the others as Down."""
import time

import pytest

from lib.outages import STARTUP_GRACE_S
from lib.programs import SLEEPER
from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

NAMES = ("m1", "m2", "m3", "w1", "w2")
RECOVERY_TIMEOUT_S = 60
next_number = iter(range(100, 250))


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def statuses(lab):
    return {name: node["Status"] for name, node in lab.manager().nodes().items()}


def wait_status(lab, wanted, timeout):
    started = time.monotonic()

    def reached():
        seen = statuses(lab)
        wrong = {name: seen.get(name) for name in wanted if seen.get(name) != wanted[name]}
        if wrong:
            raise Failed(f"{wrong}, not {wanted}")
        return True
    wait_for("the nodes' states", reached, timeout)
    return time.monotonic() - started


def wait_all_ready(lab, timeout=RECOVERY_TIMEOUT_S):
    return wait_status(lab, {name: "Ready" for name in NAMES}, timeout)


def change_address(board):
    board.power_off()
    board.move_to(next(next_number))
    board.power_on()


def test_one_at_a_time(lab):
    """Three managers move one at a time, and are found after a power cut of all boards."""
    times = []
    for name in ("m1", "m2", "m3"):
        change_address(lab[name])
        times.append(wait_all_ready(lab))
    for name in NAMES:
        lab[name].power_off()
    for name in NAMES:
        lab[name].power_on()
    again = wait_all_ready(lab)
    print(f"all ready after {', '.join(f'{one:.1f}' for one in times)} s, "
          f"after the power cut {again:.1f} s")


def test_all_at_once(lab):
    """All boards move while all are off."""
    leader = lab.leader()
    leader.es("service", "create", "--detach", "--name", "web", "--replicas", "4", *SLEEPER)
    leader.wait_running("web", 4)
    for name in NAMES:
        lab[name].power_off()
    for name in NAMES:
        lab[name].move_to(next(next_number))
        lab[name].power_on()
    took = wait_all_ready(lab)
    lab.manager().wait_running("web", 4)
    lab.manager().es("service", "rm", "web")
    print(f"all ready after {took:.1f} s")


def test_worker_off(lab):
    """The leader moves while a worker is off: the worker is Down, and found when it is back."""
    lab["w1"].power_off()
    change_address(lab.leader())
    wait_status(lab, {"w2": "Ready", "m1": "Ready", "m2": "Ready", "m3": "Ready"}, 30)
    # If the same board leads again, it has not seen w1 since its start.
    down = wait_status(lab, {"w1": "Down", "w2": "Ready", "m1": "Ready", "m2": "Ready", "m3": "Ready"}, STARTUP_GRACE_S + 10)
    lab["w1"].power_on()
    back = wait_all_ready(lab)
    print(f"Down after {down:.1f} s, Ready {back:.1f} s after the power came back")


def test_gossip_blocked(lab):
    """With UDP 7946 blocked, a running node is Ready and shows a warning, and a dead one is soon Down."""
    worker = lab["w2"]
    for protocol in ("udp", "tcp"):  # blocks gossip without a firewall in the kernel
        worker.machine.run("ip", "rule", "add", "pref", "10", "ipproto", protocol, "dport", "7946", "blackhole")
    wait_for("the reason in its status", lambda: "UDP port 7946" in lab.leader().es("node", "inspect", "--pretty", "w2"), 40)
    wait_status(lab, {"w2": "Ready"}, 5)
    worker.power_off()
    took = wait_status(lab, {"w2": "Down"}, 15)
    worker.power_on()
    wait_all_ready(lab)
    assert took <= 13 * TIMEOUT_SCALE
    print(f"Down after {took:.1f} s")
