"""A RaspberryPi: QEMU's Raspberry Pi 3 with a card that has the image of `./dev image`."""
import base64
import json
import mmap
import os
import subprocess

from lib.lab import ROOT
from lib.waiting import wait_for

from .guest import QUICK_EMULATION, Guest

CARD_BYTES = 1 << 30
BOOT_PARTITION = "@@4M"  # as mtools names it
ADDED_OPTIONS = (
    # Our shell takes the serial console, so the kernel prints to the other line.
    "systemd.debug_shell=ttyS1 earlycon=pl011,0x3f201000 keep_bootcon",
    # systemd 257 starts that shell with the target of the command line, which the image ignores if it is the Imager's.
    "systemd.set_credential_binary=systemd.unit-dropin.multi-user.target:"
    + base64.b64encode(b"[Unit]\nWants=debug-shell.service\n").decode(),
    # QEMU's watchdog resets the board as soon as it is started.
    "systemd.watchdog_device=/dev/absent",
    # QEMU has no VideoCore. When this driver gives up, its thread may still run, and crash the kernel.
    "module_blacklist=vchiq",
    # QEMU's USB controller does not wake up for a device that is plugged in.
    "usbcore.autosuspend=-1",
    "systemd.default_timeout_start_sec=900", QUICK_EMULATION)


class RaspberryPi(Guest):
    def __init__(self, lab, name):
        super().__init__(lab, name)
        self.card = os.path.join(self.directory, "card")
        subprocess.run(["cp", "--sparse=always", f"{ROOT}/build/images/edgeswarm-arm64.img", self.card], check=True)
        os.truncate(self.card, CARD_BYTES)

    def read_boot_file(self, name):
        """As another computer would read the card. None: there is no such file."""
        result = subprocess.run(["mtype", "-i", self.card + BOOT_PARTITION, f"::{name}"], capture_output=True, check=False)
        return result.stdout if result.returncode == 0 else None

    def write_boot_file(self, name, content):
        """Pre: the board is off."""
        subprocess.run(["mcopy", "-o", "-i", self.card + BOOT_PARTITION, "-", f"::{name}"], input=content, check=True)

    def card_contains(self, text):
        with open(self.card, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as card:
            return card.find(text.encode()) >= 0

    def qemu_command(self):
        """QEMU does not run the firmware, so this takes the files from the card in its place."""
        def load(name):
            return self.lab.write(f"{self.name}/{name}", self.read_boot_file(name))
        options = self.read_boot_file("cmdline.txt").decode().replace("console=ttyS1,115200", "").split()
        # One thread for the four processors leaves the rest of this machine to other tests.
        return ["qemu-system-aarch64", "-M", "raspi3b", "-accel", "tcg,thread=single",
                "-kernel", load("vmlinuz"), "-initrd", load("initrd"), "-dtb", load("bcm2837-rpi-3-b.dtb"),
                "-append", " ".join([*options, *ADDED_OPTIONS]), "-serial", "stdio", "-serial", "chardev:shell",
                "-drive", f"file={self.card},if=sd,format=raw,cache=unsafe",
                "-device", json.dumps(self._network_device())]

    def _network_device(self):
        # Without a port, QEMU puts a hub in between, and the controller would not notice a replug.
        return {"driver": "usb-net", "id": "nic", "port": "1", "netdev": "lan", "mac": self.mac}

    def wait_booted(self):
        super().wait_booted()
        wait_for("the network device", self._finds_network_device, 60)

    def _finds_network_device(self):
        """On a busy machine, the kernel may miss that something is plugged into QEMU's USB controller
        ("dwc2: Not connected"), and gives up. QEMU 7.2 signals each connection only once, so this makes a new one."""
        try:
            return wait_for("usb0", lambda: self.run("[ -e /sys/class/net/usb0 ]").returncode == 0, 6, interval=1)
        except AssertionError:
            self._qmp("device_del", id="nic")
            self._qmp("device_add", **self._network_device())
            return False

    def unit(self, name):
        """A property of the daemon's unit."""
        return self.sh(f"systemctl show --value -p {name} edgeswarm")

    def log_tail(self, lines=25, since=0):
        try:
            journal = self.sh(f"journalctl -n {lines} -o short-monotonic", 10) if self.is_running else ""
        except AssertionError:
            journal = ""
        return super().log_tail(lines, since) + journal
