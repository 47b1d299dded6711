"""Certificates stay valid too long: a removed or demoted manager must not be obeyed. And
unauthenticated peers must not prevent joins."""
import os
import shutil
import subprocess
import sys
import time

import pytest

from lib.lab import ROOT
from lib.programs import SLEEPER
from lib.waiting import TIMEOUT_SCALE, wait_for

IMPOSTOR = os.path.join(ROOT, "tests/lib/impostor.py")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form()
    return lab


def send_manager_messages(lab, identity, board, node_id):
    """Sends all messages that a manager may send to a board's control port, with this
    certificate."""
    number = int(node_id, 36).to_bytes(16, "big").hex()
    result = lab.lan.machine.run(sys.executable, IMPOSTOR, board.ip, identity, number, lab["m3"].ip,
                                 timeout=60, check=False)
    assert result.returncode == 0, result.stderr[-500:]


def expect_messages_ignored(lab, identity, node_id, targets):
    before = {board.name: (board.pid, board.task_ids()) for board in targets}
    for board in targets:
        send_manager_messages(lab, identity, board, node_id)
    time.sleep(1)  # long enough for a task to start; there is no event to wait for
    for board in targets:
        assert board.is_running and board.is_responding(), (f"{board.name} to be up", board.log_tail(5))
        assert "LocalNodeState\": \"active" in board.es("info", "--format", "json").replace("\":\"", "\": \""), \
            board.log_tail(5)
        assert (board.pid, board.task_ids()) == before[board.name], board.task_ids()


def test_removed_manager(lab):
    """No node obeys the certificate of a demoted or removed manager, not even after a restart."""
    manager, gone = lab["m1"], lab["m3"]
    node_id = manager.nodes()["m3"]["ID"]
    identity = os.path.join(lab.directory, "m3.pem")
    shutil.copy2(os.path.join(gone.data_dir, "node.pem"), identity)  # its role is manager
    targets = [lab["w1"], lab["w2"], lab["m1"], lab["m2"]]
    manager.es("node", "demote", "m3")
    wait_for("m3 to be a worker", lambda: not manager.nodes()["m3"]["ManagerStatus"], 20)
    expect_messages_ignored(lab, identity, node_id, targets)
    gone.power_off()
    wait_for("m3 to be down", lambda: manager.nodes()["m3"]["Status"] == "Down", 20)
    manager.es("node", "rm", "--force", "m3")
    expect_messages_ignored(lab, identity, node_id, targets)
    lab["w1"].kill_daemon()
    lab["w1"].start_daemon()
    expect_messages_ignored(lab, identity, node_id, [lab["w1"]])
    manager.es("service", "create", "--detach", "--name", "web", "--replicas", "5", *SLEEPER)
    manager.wait_running("web", 5)
    manager.es("service", "rm", "web")
    wait_for("no task on w1", lambda: not lab["w1"].task_ids(), 20)


def peak_growth(board, action):
    """How many MB the daemon's memory grows at most during the action."""
    def resident(name):
        with open(f"/proc/{board.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith(name)) / 1024
    with open(f"/proc/{board.pid}/clear_refs", "w") as clear_refs:
        clear_refs.write("5")  # resets the peak
    before = resident("VmRSS")
    action()
    return resident("VmHWM") - before


def test_many_small_fields(lab):
    """Messages with a million small fields cost little memory, from any sender."""
    manager = lab["m1"]
    machine = lab.lan.machine
    nodes, managers = manager.nodes(), lab.managers()
    unauthenticated = peak_growth(manager, lambda: machine.run(sys.executable, IMPOSTOR, "many-fields", manager.ip, "64000", timeout=300))
    identity = os.path.join(lab.directory, "w2.pem")
    shutil.copy2(os.path.join(lab["w2"].data_dir, "node.pem"), identity)
    member = peak_growth(manager, lambda: machine.run(sys.executable, IMPOSTOR, "many-fields", manager.ip, "3500000", identity,
                                                      timeout=300))
    assert manager.is_responding(), ("m1 to respond", manager.log_tail(5))
    lab.wait_ready(nodes, len(managers))
    assert unauthenticated < 4 and member < 32, (unauthenticated, member)
    print(f"an unauthenticated peer {unauthenticated:.1f} MB, a worker {member:.1f} MB")


def test_connection_flood(lab):
    """An unauthenticated peer that holds as many connections as possible keeps no board from joining."""
    manager = lab["m1"]
    token = manager.es("join-token", "-q", "worker")
    process = lab.lan.machine.start(sys.executable, IMPOSTOR, "flood", manager.ip, "100", str(round(40 * TIMEOUT_SCALE)),
                                    output=subprocess.DEVNULL)
    try:
        time.sleep(2)  # until the connections are open
        times = []
        for number in range(3):
            board = lab.board(f"late{number}")
            began = time.monotonic()
            board.es("join", token, manager.ip)
            times.append(time.monotonic() - began)
    finally:
        process.kill()
        process.wait()
    wait_for("the new boards to be ready",
             lambda: all(manager.nodes().get(f"late{n}", {}).get("Status") == "Ready" for n in range(3)), 20)
    assert max(times) < 10 * TIMEOUT_SCALE
    print(f"joined in {', '.join(f'{one:.2f}' for one in times)} s")
