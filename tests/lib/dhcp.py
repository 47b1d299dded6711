"""A LAN as at a real site: dnsmasq on the switch hands out the addresses, and a network manager on each board asks for one."""
import glob
import json
import os

import pytest

from .board import Board
from .host_programs import HostPrograms
from .lab import CACHE
from .lan import PREFIX
from .namespaces import Machine
from .tasks import stop
from .waiting import wait_for

DNSMASQ = os.path.join(CACHE, "dnsmasq")
COMMANDS = {
    "NetworkManager": "NetworkManager --debug --log-level=INFO",
    "networkd": "env SYSTEMD_LOG_TARGET=console /usr/lib/systemd/systemd-networkd",
    "dhcpcd": "dhcpcd --nobackground --nodev --script /bin/true eth0",
}
# Only systemd-networkd reads what `provision` writes, and only NetworkManager the profile.
CONFIGURE = r"""
ip link set eth0 down; ip -4 address flush eth0
printf '%032x\n' "$2" >/etc/machine-id
"$1" provision --config "$3" --output /run
install -d -o systemd-network /run/systemd/netif
printf '%s\n' '[connection]' id=cable type=ethernet interface-name=eth0 |
  install -D -m 600 /dev/stdin /etc/NetworkManager/system-connections/cable.nmconnection
"""
# With a read-only /sys, a network manager does not wait for udevd.
WITHOUT_UDEVD = 'mount -t sysfs sysfs /sys; mount -o remount,bind,ro /sys; exec "$@"'


def addresses_of(board):
    """The routable IPv4 addresses of eth0, each with "leased" or "permanent"."""
    links = json.loads(board.machine.run("ip", "-j", "-4", "address", "show", "eth0").stdout)
    return {one["local"]: "leased" if one.get("dynamic") else "permanent" for link in links for one in link["addr_info"]
            if one["scope"] == "global" and not one["local"].startswith("169.254.")}


def start_dnsmasq(machine, log_path, *options):
    """Skips the test without the program."""
    if not os.path.isdir(DNSMASQ):
        pytest.skip("needs the dnsmasq of `./dev tools e2e`")
    libraries = ":".join(glob.glob(f"{DNSMASQ}/**/*-linux-gnu", recursive=True))
    with open(log_path, "a") as log:
        return machine.start(f"{DNSMASQ}/usr/sbin/dnsmasq", "--no-daemon", "--conf-file=/dev/null", *options,
                             output=log, environment={"LD_LIBRARY_PATH": libraries})


class DhcpServer:
    """dnsmasq on a machine of the lab, by default the switch."""

    def __init__(self, lab, machine=None):
        self._machine, self._files, self._process = machine or lab.lan.machine, os.path.join(lab.directory, "dnsmasq"), None

    def start(self, first=100, last=149):
        """As many routers do, it forgets the leases of earlier runs, and pings an address for 3 s before it offers it."""
        self._process = start_dnsmasq(
            self._machine, self._files + ".log", "--port=0", "--dhcp-authoritative",
            "--leasefile-ro", f"--dhcp-range={PREFIX}.{first},{PREFIX}.{last},12h")
        return self

    def stop(self):
        stop(self._process)


class DhcpBoard(Board):
    """Adds a board without power to the lab. `network_manager` is a key of COMMANDS, and gets the settings that we ship."""

    def __init__(self, lab, name, network_manager):
        super().__init__(lab, name, len(lab.boards) + 1)
        self.network_manager, self.programs = network_manager, None
        lab.boards[name] = self

    def power_on(self):
        """As on a real board, the daemon does not wait for a lease."""
        self.machine = Machine(self.name)
        self.port = self.lab.lan.plug_in(self.machine, self.number)
        self.programs = HostPrograms(self)
        self.programs.add_exclusions()
        self.programs.shell(CONFIGURE, self.binary, str(self.number), self.lab.write(f"{self.name}.conf", f"hostname = {self.name}\n"))
        self.programs.start_dbus()
        self.programs.start("unshare", "--mount", "sh", "-ec", WITHOUT_UDEVD, "sh", *COMMANDS[self.network_manager].split())
        self.start_daemon()
        return self

    def wait_for_lease(self):
        """Waits until a lease is its only address, and sets `ip`. A client asks at least every 65 s (RFC 2131 §4.1)."""
        def lease():
            addresses = addresses_of(self)
            assert list(addresses.values()) == ["leased"], addresses
            return next(iter(addresses))
        self.ip = wait_for(f"a lease on {self.name}", lease, 80, 0.3)
