"""A RaspberryPi: QEMU's Raspberry Pi 3 with a card that has the image of `./dev image`."""
import base64
import json
import os

from lib.lab import ROOT
from lib.waiting import wait_for

from .card import MODELS, Card
from .guest import QUICK_EMULATION, Guest


def drop_in_option(unit, text):
    """The option of the kernel's command line that adds `text` to a unit (systemd-debug-generator(8))."""
    return f"systemd.set_credential_binary=systemd.unit-dropin.{unit}:{base64.b64encode(text.encode()).decode()}"


START_TIMEOUT_S = 900  # of a unit; on a busy machine, the emulated board needs more than a minute to load its modules
ADDED_OPTIONS = (
    # Our shell takes the serial console, so the kernel prints to the other line.
    "systemd.debug_shell=ttyS1 earlycon=pl011,0x3f201000 keep_bootcon",
    # systemd 257 starts that shell with the target of the command line, which the image ignores if it is the Imager's.
    drop_in_option("multi-user.target", "[Unit]\nWants=debug-shell.service\n"),
    # QEMU's watchdog resets the board as soon as it is started.
    "systemd.watchdog_device=/dev/absent",
    # QEMU has no VideoCore. When this driver gives up, its thread may still run, and crash the kernel.
    "module_blacklist=vchiq",
    # QEMU's USB controller does not wake up for a device that is plugged in.
    "usbcore.autosuspend=-1",
    f"systemd.default_timeout_start_sec={START_TIMEOUT_S}",
    # In systemd 257, these units have a timeout of their own, 90 s, which the default does not replace.
    *(drop_in_option(f"systemd-{name}.service", f"[Service]\nTimeoutStartSec={START_TIMEOUT_S}\n") for name in ("modules-load", "sysctl")),
    QUICK_EMULATION)
# The kernel calls QEMU's network device usb0, but only eth0 gets a static address.
ETH0_OPTION = drop_in_option("systemd-udevd.service", r"""[Service]
ExecStartPre=sh -c "mkdir -p /run/udev/rules.d; echo 'KERNEL==\"usb0\", NAME=\"eth0\"' >/run/udev/rules.d/eth0.rules"
""")


class RaspberryPi(Guest):
    """QEMU ends when the board reboots, unless `can_reboot` is set. Then call wait_booted() for each boot that reaches systemd.
    The firmware's part is done only by power_on()."""
    loader_end = "Starting kernel"

    def __init__(self, lab, name, stick=None, has_eth0=False):
        """`stick`: the path of a disk image, which the board has as a USB stick. `has_eth0`: instead of usb0."""
        super().__init__(lab, name)
        self.card = Card(f"{ROOT}/build/images/edgeswarm-arm64.img", os.path.join(self.directory, "card"))
        self.stick = stick
        self.has_eth0 = has_eth0

    def qemu_command(self):
        options = self.card.read_boot_file("cmdline.txt").decode().replace("console=ttyS1,115200", "").split()
        if self.has_eth0:
            options.append(ETH0_OPTION)
        return [*self.card.qemu_command(MODELS["arm64"], " ".join([*options, *ADDED_OPTIONS])),
                "-serial", "stdio", "-serial", "chardev:shell",
                *(("-blockdev", f"driver=file,node-name=stick,filename={self.stick}") if self.stick else ()),
                *(word for device in self._usb_devices() for word in ("-device", json.dumps(device)))]

    def run_until_reboot(self):
        """Switches the board on, and returns when it has rebooted by itself, which leaves it off."""
        self.power_on(wait=False)
        self._shell.wait_for_end(120)
        wait_for("the end of QEMU", lambda: not self.is_running)

    def card_description(self):
        """What the running system tells the daemon."""
        return dict(line.split("=", 1) for line in self.sh("cat /run/edgeswarm-card").splitlines())

    def _usb_devices(self):
        """The first one is in the controller's only port. Without a port, QEMU would add a hub of its own, and the controller would
        not notice a replug."""
        network = {"driver": "usb-net", "netdev": "lan", "mac": self.mac}
        if not self.stick:
            return [{**network, "id": "root", "port": "1"}]
        return [{"driver": "usb-hub", "id": "root", "port": "1"}, {**network, "port": "1.1"},
                {"driver": "usb-storage", "port": "1.2", "drive": "stick", "removable": True}]

    def wait_booted(self):
        super().wait_booted()
        wait_for("the network device", self._finds_network_device, 60)
        if self.has_eth0:
            wait_for("its name eth0", lambda: self.sh("ls -d /sys/class/net/eth0"), interval=1)

    def _finds_network_device(self):
        """On a busy machine, the kernel may miss that something is plugged into QEMU's USB controller
        ("dwc2: Not connected"), and gives up. QEMU 7.2 signals each connection only once, so this makes a new one."""
        try:
            return wait_for("the device", lambda: self.run("ls -d /sys/class/net/*/device").returncode == 0, 6, interval=1)
        except AssertionError:
            self._qmp("device_del", id="root")
            for device in self._usb_devices():
                # QEMU releases the file of the stick only some time after the removal of its hub, and refuses it until then.
                wait_for(f"QEMU's new {device['driver']}", lambda device=device: self._qmp("device_add", **device) is None)
            return False

    def connect_stick(self, is_connected):
        """Has the kernel drop the stick from the bus, or find it again."""
        self.sh(f"echo {int(is_connected)} >/sys/bus/usb/devices/1-1.2/authorized")

    def unit(self, name):
        """A property of the daemon's unit."""
        return self.sh(f"systemctl show --value -p {name} edgeswarm")

    def log_tail(self, lines=25, since=0):
        try:
            journal = self.sh(f"journalctl -n {lines} -o short-monotonic", 10) if self.is_running else ""
        except AssertionError:
            journal = ""
        return super().log_tail(lines, since) + journal
