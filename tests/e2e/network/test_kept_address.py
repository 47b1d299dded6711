"""A member keeps its last leased address. Here `ip` plays the DHCP client; outages/test_router.py has real ones."""
import os
import socket

import pytest

from lib.advice import follow_advice
from lib.dhcp import addresses_of
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.status import problems, wait_problem
from lib.waiting import wait_for

# All boards lose their addresses together, so that the file waits for the 10 s only once.
KEEPING = ("restarted", "same", "other", "yielding", "leaving", "disabled", "wireless", "locked")
NOT_KEEPING = ("static", "outside", "taken")


def ip(machine, words):
    return machine.run("ip", *words.split()).stdout


def lease(board, address, device="eth0"):
    ip(board.machine, f"address replace {address}/24 dev {device} valid_lft 3600 preferred_lft 3600")


def leases_file(board):
    return os.path.join(board.data_dir, "leases")


def wait_for_addresses(board, wanted):
    wait_for(f"{wanted} on {board.name}", lambda: addresses_of(board) == wanted, 20, 0.2)


@pytest.fixture(scope="module")
def lab(lab):
    for board in map(lab.board, NOT_KEEPING + KEEPING):
        if board.name != "static":
            lease(board, board.ip)
        if board.name != "outside":
            board.es("init", *["--advertise-addr", board.ip] * (board.name != "wireless"), *["--autolock"] * (board.name == "locked"))
    wait_for("the stored lease", lambda: os.path.exists(leases_file(lab["locked"])))
    lab["locked"].kill_daemon()
    for board in lab.boards.values():
        ip(board.machine, "-4 address flush eth0")
    lab["locked"].start_daemon()
    ip(lab.lan.machine, f"address add {lab['taken'].ip}/32 dev br0")
    for name in KEEPING:
        wait_for_addresses(lab[name], {lab[name].ip: "permanent"})
    return lab


@pytest.mark.parametrize("name", NOT_KEEPING)
def test_not_kept(lab, name):
    assert addresses_of(lab[name]) == {}


def test_routes_rank_last(lab):
    default, subnet = ip(lab["locked"].machine, "route show dev eth0").splitlines()
    assert default.startswith(f"default via {SWITCH_ADDRESS} ")
    assert "metric 2000000000" in default and "metric 2000000000" in subnet


def test_restart(lab):
    board = lab["restarted"]
    board.stop_daemon()
    board.start_daemon()
    assert addresses_of(board) == {board.ip: "permanent"}
    assert f"{board.ip} on eth0" in wait_problem(board, "address-kept", board.name)["Cause"]
    follow_advice(board, "address-kept", board.name, shows="DHCP")


def test_dhcp_client_that_has_given_up(lab):
    board = lab["restarted"]

    def doctor():
        return " ".join(board.on_board("doctor", "--config", "/dev/null").stdout.split())
    assert "no DHCP client" in wait_problem(board, "address-kept", board.name)["Cause"]
    assert "ipv4.dhcp-timeout infinity" in doctor()
    with board.machine.in_network(lambda: socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)) as client:
        client.bind(("eth0", 0x0800))
        assert "no DHCP server answers" in doctor()


def test_network_manager_without_our_settings(lab):
    script = 'mount -t tmpfs tmpfs /run; mkdir /run/NetworkManager; exec "$@"'
    result = lab["static"].on_board("doctor", "--config", "/dev/null", before=("unshare", "--mount", "sh", "-ec", script, "sh"))
    assert "sets no ipv4.dhcp-timeout" in " ".join(result.stdout.split())


def test_same_lease(lab):
    """The lease stays, and nothing is written."""
    board = lab["same"]
    written_at = os.stat(leases_file(board)).st_mtime_ns
    lease(board, board.ip)
    wait_for("the end of our routes", lambda: "metric" not in ip(board.machine, "route show dev eth0"))
    assert ("address-kept", board.name) not in problems(board)
    assert addresses_of(board) == {board.ip: "leased"}
    assert os.stat(leases_file(board)).st_mtime_ns == written_at


def test_other_lease(lab):
    """The lease outlasts the removal of the kept address, and --advertise-addr follows it, also into another subnet."""
    board = lab["other"]
    for address in (f"{PREFIX}.120", "192.168.7.9"):
        lease(board, address)
        wait_for_addresses(board, {address: "leased"})
        wait_for("the new address of the node", lambda: board.get("/info")["Swarm"]["NodeAddr"] == address)
        ip(board.machine, "-4 address flush eth0")


def test_later_holder(lab):
    """The other machine does not announce the address."""
    ip(lab.lan.machine, f"address add {lab['yielding'].ip}/32 dev br0")
    wait_for_addresses(lab["yielding"], {})


def test_lease_on_another_link(lab):
    """The cable keeps its carrier, but leads nowhere. Wi-Fi gets a lease in the same subnet."""
    board, leased, floating = lab["wireless"], f"{PREFIX}.121", f"{PREFIX}.50"
    board.es("swarm", "update", "--floating-addr", f"{floating}/24")
    wait_for("the floating address on the cable", lambda: floating in ip(board.machine, "address show eth0"), 20)
    ip(lab.lan.machine, f"link set {board.port} nomaster")
    lab.lan.add_link(board.machine, "wlan0")
    lease(board, leased, "wlan0")
    wait_for("the floating address on Wi-Fi", lambda: floating in ip(board.machine, "address show wlan0"), 20)
    wait_for("the new address of the node", lambda: board.get("/info")["Swarm"]["NodeAddr"] == leased)


def test_leave(lab):
    lab["leaving"].es("leave", "--force")
    wait_for_addresses(lab["leaving"], {})
    wait_for("the removal of the file", lambda: not os.path.exists(leases_file(lab["leaving"])))


def test_setting(lab):
    lab["disabled"].stop_daemon()
    lab["disabled"].start_daemon(flags=("--keep-address", "no"))
    wait_for_addresses(lab["disabled"], {})
