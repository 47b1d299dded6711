"""Boards that get everything from edgeswarm.conf, and run under systemd."""
import os
import pathlib
import shutil
import socket

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story


class Systemd:
    """Receives the sd_notify(3) messages of a board's daemon."""

    def __init__(self, board, watchdog_us):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(os.path.join(board.directory, "notify"))
        self.socket.setblocking(False)
        board.stop_daemon()
        board.environment = {"NOTIFY_SOCKET": self.socket.getsockname(), "WATCHDOG_USEC": str(watchdog_us)}
        board.start_daemon()

    def messages(self):
        found = []
        try:
            while True:
                found.append(self.socket.recv(4096).decode())
        except BlockingIOError:
            return found

    def wait_for(self, text):
        wait_for(f"{text!r} for systemd", lambda: any(text in one for one in self.messages()))


def swarm(board):
    return board.get("/info")["Swarm"]


def set_config_file(lab, board, text):
    """Gives the board this file, for its next start."""
    path = pathlib.Path(lab.write(f"{board.name}.conf", text))
    board.daemon_flags = ["--config", str(path)]
    board.stop_daemon()
    return path


def test_first_board(lab):
    """The first board waits for an address, and creates the cluster once."""
    board = lab.board("m1")
    file = set_config_file(lab, board, "first-board = yes\nengine-label = room=attic\n")
    board.machine.run("sh", "-ec", "ip addr flush dev eth0; ip link add unplugged up type veth;"
                      "ip addr add 172.17.0.1/16 dev unplugged")
    board.start_daemon()
    wait_for("the reason", lambda: "has no network address" in swarm(board)["Error"])
    board.machine.run("sh", "-ec", f"ip addr add {board.ip}/24 dev eth0; ip route add default dev eth0")
    wait_for("a used line", lambda: file.read_text() == "#first-board used\nengine-label = room=attic\n")
    assert (swarm(board)["NodeAddr"], swarm(board)["Error"]) == (board.ip, "")


def test_join_by_token(lab):
    """A board with a token waits for its manager, joins, and overwrites the token in place."""
    manager, board = lab["m1"], lab.board("m2")
    token = manager.es("join-token", "-q", "manager")
    file = set_config_file(lab, board, f"\ufeff# from Windows\r\njoin-token = {token}\r\n")
    before = file.stat()
    manager.stop_daemon()
    board.start_daemon()
    wait_for("the reason", lambda: "waiting to join the cluster: cannot reach" in swarm(board)["Error"], 40)
    assert token in file.read_text()
    manager.start_daemon()
    wait_for("a used line", lambda: "ESWTKN" not in file.read_text(), 60)
    lab.wait_ready(("m1", "m2"), 2)
    assert (file.stat().st_ino, file.stat().st_size) == (before.st_ino, before.st_size)
    assert board.files_with(token[20:]) == []
    assert token[20:] not in board.log_tail(100)


def test_leftover_token(lab):
    """After a power cut right after the join, the token is removed; that of another cluster stays."""
    board, foreign = lab["m2"], lab.board("x1")
    file = set_config_file(lab, board, f"join-token = {lab['m1'].es('join-token', '-q', 'worker')}\n")
    board.start_daemon()
    wait_for("a used line", lambda: "ESWTKN" not in file.read_text())
    foreign.es("init")
    file = set_config_file(lab, board, f"join-token = {foreign.es('join-token', '-q', 'worker')}\n")
    board.start_daemon()
    wait_for("a log line about it", lambda: "is for another cluster" in board.log_tail(200))
    assert "ESWTKN" in file.read_text()
    lab.wait_ready(("m1", "m2"), 2)
    assert len(lab["m1"].nodes()) == 2
    foreign.power_off()


def test_watchdog(lab):
    """A manager without a quorum notifies systemd's watchdog, but a daemon that hangs does not."""
    board = lab["m2"]
    systemd = Systemd(board, 600_000)
    systemd.wait_for("READY=1")
    lab["m1"].stop_daemon()
    for _ in range(5):
        systemd.wait_for("WATCHDOG=1\nSTATUS=The swarm does not have a leader")
    with board.frozen():
        systemd.messages()
        lab["m1"].start_daemon()
        assert systemd.messages() == []
    systemd.wait_for("WATCHDOG=1")
    assert "is stuck" not in board.log_tail(200)
    systemd.messages()
    board.stop_daemon()
    assert "STOPPING=1" in systemd.messages()
    board.start_daemon()


def test_own_crun(lab):
    """A crun beside the program comes first, unless another user owns it."""
    board = lab["m2"]
    board.binary = os.path.join(board.directory, "edgeswarm")
    os.link(lab.binary, board.binary)
    crun = shutil.copy(shutil.which("crun"), board.directory)
    for owner, expected in ((65534, shutil.which("crun")), (0, crun)):
        os.chown(crun, owner, 0)
        board.stop_daemon()
        since = board.log_size()
        board.start_daemon()
        assert f"using OCI runtime path={expected} " in board.log_tail(200, since=since)
    lab.wait_ready(("m1", "m2"), 2)
    board.es("load", "-i", lab.image())
    board.es("service", "create", "-d", "--name", "web", "--constraint", "node.hostname==m2", *SLEEPER)
    board.wait_running("web", 1)


def test_board_info_shown(lab):
    """Info, node inspect and the metrics show the board, also of another node."""
    manager = lab["m1"]
    page_bytes = os.sysconf("SC_PAGESIZE")
    assert "Page size:" in manager.es("info")
    assert "Page size:" in manager.es("node", "inspect", "--pretty", "m2")
    assert manager.docker("node", "inspect", "-f", "{{.Description.Hostname}}", "m2") == "m2"
    boards = {name: manager.get(f"/nodes/{name}")["Description"]["Board"] for name in ("m1", "m2")}
    assert [(board["PageBytes"], "Readings" in board) for board in boards.values()] == [(page_bytes, True), (page_bytes, False)]
    assert manager.metric("edgeswarm_board_page_bytes") == page_bytes


def test_provision(lab):
    """Provision applies the correct lines of a file with a wrong one."""
    board, directory = lab["m1"], pathlib.Path(lab.directory, "provisioned")
    file = lab.write("board.conf", "hostname = pi-attic\nadress = 10.0.0.2/8\nwifi-ssid = a\nwifi-password = hush hush\n")
    result = board.on_board("provision", "--config", file, "--output", str(directory))
    assert (result.returncode, result.stderr) == (1, f'edgeswarm: {file}: line 2: unknown key "adress"; did you mean address?\n')
    assert board.machine.run("hostname").stdout == "pi-attic\n"
    wifi = directory / "edgeswarm-board/wpa_supplicant.conf"
    assert (wifi.stat().st_mode & 0o777, "hush hush" in wifi.read_text()) == (0o600, True)
    assert board.on_board("provision", "--config", "/dev/null", "--output", str(directory)).returncode == 0
    assert "edgeswarm" in board.machine.run("hostname").stdout
    assert not wifi.exists()
