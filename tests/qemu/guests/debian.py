"""A DebianGuest: QEMU's board `virt` as a new Raspberry Pi OS would be. It has Debian for arm64 on a writable disk, with systemd, sshd,
sudo, a hardware watchdog and a cmdline.txt that disables the memory controller, but no edgeswarm."""
import os
import subprocess

from lib.lan import SWITCH_ADDRESS
from lib.waiting import wait_for

from .guest import QUICK_EMULATION, Guest

HERE = os.path.dirname(os.path.abspath(__file__))


class DebianGuest(Guest):
    """The user pi logs in with the key of `laptop`."""

    def __init__(self, lab, name, laptop):
        super().__init__(lab, name)
        subprocess.run([f"{HERE}/make-debian", self.directory, name, f"{self.ip}/24", SWITCH_ADDRESS, f"{laptop.directory}/key.pub"],
                       check=True)
        laptop.learn_name(name, self.ip)

    def qemu_command(self):
        disk = f"{self.directory}/disk"
        cmdline = subprocess.run(["debugfs", "-R", "cat /boot/firmware/cmdline.txt", disk], capture_output=True, text=True, check=True)
        return ["qemu-system-aarch64", "-M", "virt", "-cpu", "cortex-a53", "-m", "512",
                "-kernel", f"{self.directory}/kernel", "-initrd", f"{self.directory}/initramfs",
                "-append", f"console=ttyAMA0 panic=-1 system=/dev/vda fstype=ext4 {QUICK_EMULATION} {cmdline.stdout.strip()}",
                "-serial", "stdio", "-device", "virtio-serial-device", "-device", "virtconsole,chardev=shell", "-device", "i6300esb",
                "-device", f"virtio-net-device,netdev=lan,mac={self.mac}",
                "-drive", f"if=none,id=disk,format=raw,cache=unsafe,file={disk}", "-device", "virtio-blk-device,drive=disk"]

    def wait_booted(self):
        self._shell.wait_for_prompt()
        wait_for(f"sshd on {self.name}", lambda: self.sh("systemctl is-active ssh"), 60, interval=2)
