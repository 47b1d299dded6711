"""A UsbGuest: a VirtGuest with a USB port for a serial stick, and with the kernel's virtual cameras."""
from lib.waiting import wait_for

from .virt import VirtGuest

PORT = "/dev/ttyUSB0"


class UsbGuest(VirtGuest):
    """Only for aarch64. It has no udev, so a new device belongs to root alone."""
    extra_modules = ("xhci_pci", "ftdi_sio", "vivid")

    def qemu_command(self):
        return [*super().qemu_command(), "-device", "qemu-xhci,id=usb",
                "-chardev", f"socket,id=line,path={self.directory}/line,server=on,wait=off"]

    def plug_in_stick(self, serial_number):
        """The stick becomes PORT. Returns a socket for the far end of its line."""
        self._qmp("device_add", driver="usb-serial", id="stick", bus="usb.0", chardev="line", serial=serial_number,
                  **{"always-plugged": True})
        wait_for(f"{PORT} on {self.name}", lambda: self.run(f"[ -c {PORT} ]").returncode == 0, interval=0.5)
        return self._connect("line")

    def pull_out_stick(self):
        self._qmp("device_del", id="stick")
