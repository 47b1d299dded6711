"""Tasks keep their network beside Debian's NetworkManager, dhcpcd and ConnMan (Debian 12: 1.42, 9.4 and 1.41), each on a
board of its own, and on a switch without DHCP."""
import itertools
import subprocess

import pytest

from lib.host_programs import HostPrograms
from lib.lan import SWITCH_ADDRESS
from lib.outside import PORT, Outside
from lib.programs import HOSTNAME_SERVER
from lib.tasks import fetch_from, stop
from lib.waiting import wait_for

# What netplan makes of the profile `match: {}` of Raspberry Pi OS 13. The lab has configured eth0 already.
NETPLAN = r"""printf '%s\n' '[main]' dns=none 'no-auto-default=*' '[device-netplan]' match-device=type:ethernet managed=1 \
    >/etc/NetworkManager/conf.d/netplan.conf"""
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def lab(lab):
    lab.outside = Outside(lab)
    return lab


@pytest.fixture
def board(lab):
    """A cluster of one board."""
    name = f"m{next(NUMBERS)}"
    board = lab.board(name)
    board.es("init")
    lab.load_everywhere(lab.image(), [name])
    yield board
    board.power_off()


def start_tasks(board, name, count=1):
    board.es("service", "create", "-d", "--name", name, "--replicas", str(count), "--publish", "target=80", *HOSTNAME_SERVER)
    return board.wait_running(name, count)


def device_of(task):
    return "es-" + task["ID"][:12]


def expect_lan(board, tasks, address=SWITCH_ADDRESS, source=None):
    for task in tasks:
        wait_for("a connection to the LAN", lambda: fetch_from(board, task, address, PORT) == (source or board.ip))


def test_network_manager(board):
    """The daemon restores the routes that NetworkManager removes. With the package's file, it removes none."""
    host = HostPrograms(board)
    host.shell(NETPLAN)
    host.start_dbus()
    host.start_with_udevd("NetworkManager", "--debug", "--log-level=INFO")
    wait_for("NetworkManager", lambda: "startup complete" in host.log(), 60)
    tasks = start_tasks(board, "managed", 3)
    wait_for("a repair", lambda: "restoring routes to tasks" in board.log_tail(200))
    expect_lan(board, tasks)

    host.add_exclusions()
    host.shell("nmcli general reload conf")
    (task,) = start_tasks(board, "unmanaged")
    for device in (device_of(task), "edgeswarm"):
        host.wait_until(f"nmcli -g GENERAL.STATE device show {device} | grep unmanaged", 20)
    expect_lan(board, [*tasks, task])


@pytest.mark.parametrize("command, sign", [
    ("dhcpcd --nobackground --denyinterfaces eth0 --script /bin/true", "{}: soliciting a DHCP lease"),
    ("connmand --nodaemon --nodnsproxy --nodevice=eth0", "Adding interface {}")])
def test_exclusions(board, command, sign):
    """dhcpcd and ConnMan take a new device of another program, but none of ours."""
    host = HostPrograms(board)
    host.add_exclusions()
    host.start_dbus()
    tasks = start_tasks(board, "before")
    host.start_with_udevd(*command.split())
    tasks += start_tasks(board, "after")
    host.shell("ip link add other0 up type veth peer name other1; ip link set other1 up")
    wait_for("the program to take the other device", lambda: sign.format("other0") in host.log(), 30)
    for device in ("edgeswarm", *map(device_of, tasks)):
        assert sign.format(device) not in host.log()
    expect_lan(board, tasks)


def test_endless_removal(board):
    """Against a program that removes the routes again and again, the daemon backs off, and has the last word."""
    (task,) = start_tasks(board, "web")
    remover = board.machine.start("bash", "-c", f"while :; do ip route flush dev {device_of(task)}; done", output=subprocess.DEVNULL)
    monitor = board.machine.run("timeout", "6", "ip", "-4", "monitor", "route", check=False).stdout
    stop(remover)
    assert 1 <= sum(not line.startswith("Deleted") for line in monitor.splitlines()) <= 25  # 100 without backoff
    expect_lan(board, [task])


def test_link_local(lab, board):
    """The board loses its lease, and has only a link-local address with the scope that systemd-networkd gives it."""
    tasks = start_tasks(board, "web")
    lab.lan.machine.run("ip", "addr", "add", "169.254.30.3/16", "dev", "br0")
    board.machine.run("sh", "-ec", "ip -4 addr flush eth0; ip addr add 169.254.7.1/16 brd + scope link dev eth0")
    expect_lan(board, tasks, "169.254.30.3", "169.254.7.1")
