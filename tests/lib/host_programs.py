"""Debian's builds of programs that share a board with edgeswarm. `./dev tools e2e` unpacks them; here they are installed
in the mount namespace of one board."""
import os
import subprocess

import pytest

from .lab import CACHE, ROOT
from .waiting import wait_for

PACKAGES = os.path.join(CACHE, "host-programs")

# /etc and /usr keep their changes in the board's directory, as a card does. /dev is private, because udevd changes it.
INSTALL = r"""
cd "$1"; packages=$2
mkdir -p etc usr work/etc work/usr dev
mount -t overlay overlay -o "lowerdir=$packages/etc:/etc,upperdir=etc,workdir=work/etc" /etc
mount -t overlay overlay -o "lowerdir=$packages/usr:/usr,upperdir=usr,workdir=work/usr" /usr
for directory in lib bin sbin; do [ ! -d "$packages/$directory" ] || cp -a "$packages/$directory/." /usr/$directory/; done
for directory in /run /var/lib /var/log /usr/lib/udev/rules.d; do mount -t tmpfs tmpfs $directory; done
[ ! -d /boot ] || mount -t tmpfs tmpfs /boot
mkdir -p /run/dbus /run/udev /var/lib/NetworkManager /var/lib/dhcpcd /var/lib/connman
for name in iptables ip6tables; do
  for suffix in "" -restore -save; do ln -sf xtables-nft-multi /usr/sbin/$name$suffix; done
done
cp -n /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw/
sed -i -e '/^IPT_SYSCTL=/d' -e 's/^IPT_MODULES=.*/IPT_MODULES=""/' /etc/default/ufw
sed -i '/<user>/d' /usr/share/dbus-1/system.conf
grep -q ^dhcpcd: /etc/passwd || echo dhcpcd:x:999:65534::/usr/lib/dhcpcd:/bin/false >>/etc/passwd
"""

# NetworkManager ignores a device until udevd has seen it. udevd needs the sysfs of this network namespace, and must not
# change the host's /dev.
UDEVD = r"""
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs "$1/dev"; cp -a /dev/null /dev/urandom "$1/dev/"; mount --move "$1/dev" /dev
find "$2/" -name '8[045]-n*.rules' -exec cp {} /usr/lib/udev/rules.d/ \;
/usr/lib/systemd/systemd-udevd --daemon
udevadm control --ping
for device in /sys/class/net/*; do echo add >$device/uevent; done
shift 2; exec "$@"
"""


class HostPrograms:
    """Installs the programs on a board that has power; again after each boot. Skips the test without them."""

    def __init__(self, board):
        if not os.path.isdir(PACKAGES):
            pytest.skip("needs the programs of `./dev tools e2e`")
        self.board = board
        self._directory = os.path.join(board.directory, "host")
        os.makedirs(self._directory, exist_ok=True)
        self.shell(INSTALL, self._directory, os.path.realpath(PACKAGES))

    def shell(self, script, *args):
        result = self.board.machine.run("sh", "-ec", script, "sh", *args, check=False, stdin=subprocess.DEVNULL)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout.strip()

    def start(self, *command):
        with open(os.path.join(self._directory, "log"), "a") as log:
            return self.board.machine.start(*command, output=log)

    def start_with_udevd(self, *command):
        return self.start("unshare", "--mount", "sh", "-ec", UDEVD, "sh", self._directory, PACKAGES, *command)

    def start_dbus(self):
        self.start("dbus-daemon", "--system", "--nofork", "--nopidfile")
        self.wait_until("test -S /run/dbus/system_bus_socket", 10)

    def log(self):
        with open(os.path.join(self._directory, "log"), errors="replace") as file:
            return file.read()

    def wait_until(self, script, timeout=60):
        wait_for(f"success of `{script}`", lambda: self.shell(script) is not None, timeout, interval=0.3)

    def add_exclusions(self):
        """Does what the Debian package does for network managers."""
        self.shell('install -D -m 644 "$1/config/network/NetworkManager.conf" /usr/lib/NetworkManager/conf.d/edgeswarm.conf\n'
                   'install -D -m 644 -t /usr/share/edgeswarm "$1/config/network/dhcpcd.conf"\n'
                   'sh "$1/toolchains/package/exclude-devices" add', ROOT)
