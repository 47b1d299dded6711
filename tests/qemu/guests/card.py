"""A Card: a file with the layout of docs/internals/formats/card.md, and the part of the Pi's firmware that reads it."""
import collections
import mmap
import os
import struct
import subprocess
import zlib

CARD_BYTES = 2 << 30  # QEMU needs a power of two
BOOT_PARTITION = "@@4M"  # as mtools names it
SECTOR = 512
STATE_OFFSETS = (1 << 20, 2 << 20)
MAGIC = 0x31425345

# QEMU's program and machine, the section of config.txt, and the tree that the firmware chooses by itself
Model = collections.namedtuple("Model", "qemu machine section tree")
MODELS = {"arm64": Model("qemu-system-aarch64", "raspi3b", "pi3", "bcm2837-rpi-3-b.dtb"),
          "armhf": Model("qemu-system-arm", "raspi2b", "pi2", "bcm2836-rpi-2-b.dtb")}


class State(collections.namedtuple("State", "sequence good trial attempts", defaults=(0, 0))):
    def encode(self):
        words = struct.pack("<5I", MAGIC, *self)
        return (words + struct.pack("<I", zlib.crc32(words))).ljust(SECTOR, b"\0")

    @classmethod
    def decode(cls, sector):
        """None: the copy is not valid."""
        state = cls(*struct.unpack_from("<4I", sector, 4))
        return state if state.encode()[:24] == sector[:24] else None


class Card:
    """Write to it only while its board is off."""
    def __init__(self, image, path):
        self.path = str(path)
        subprocess.run(["cp", "--sparse=always", image, self.path], check=True)
        os.truncate(self.path, CARD_BYTES)
        self.write_boot_file("no-watchdog", b"\n")  # QEMU's watchdog resets the board as soon as it is started

    def read(self, offset, size):
        with open(self.path, "rb") as file:
            return os.pread(file.fileno(), size, offset)

    def write(self, offset, content):
        with open(self.path, "r+b") as file:
            file.seek(offset)
            file.write(content)

    def contains(self, text):
        with open(self.path, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as card:
            return card.find(text.encode()) >= 0

    def offset_of(self, partition):
        return struct.unpack("<I", self.read(438 + 16 * partition, 4))[0] * SECTOR

    def states(self):
        """Both copies."""
        return [State.decode(self.read(offset, SECTOR)) for offset in STATE_OFFSETS]

    def state(self):
        """The copy that counts."""
        return max(filter(None, self.states()), default=State(0, 2))

    def older_state_offset(self):
        return STATE_OFFSETS[self.states()[0] == self.state()]

    def write_state(self, good, trial=0, attempts=0):
        self.write(self.older_state_offset(), State(self.state().sequence + 1, good, trial, attempts).encode())

    def write_slot(self, slot, system):
        """`system`: the path of a system file."""
        with open(system, "rb") as file:
            self.write(self.offset_of(slot), file.read())

    def _mtools(self, program, *args, **options):
        return subprocess.run([program, "-i", self.path + BOOT_PARTITION, *args], capture_output=True, **options)

    def boot_files(self, directory=""):
        return [os.path.basename(path) for path in self._mtools("mdir", "-b", f"::{directory}", text=True).stdout.split()]

    def read_boot_file(self, name):
        """As another computer would read the card. None: there is no such file."""
        result = self._mtools("mtype", f"::{name}")
        return result.stdout if result.returncode == 0 else None

    def write_boot_file(self, name, content):
        self._mtools("mcopy", "-o", "-", f"::{name}", input=content, check=True)

    def remove_boot_file(self, name):
        self._mtools("mdel", f"::{name}", check=True)

    def extract(self, name):
        """Copies a file of the boot partition to this machine, and returns its path."""
        path = f"{self.path}.{os.path.basename(name)}"
        self._mtools("mcopy", "-n", f"::{name}", path, check=True)
        return path

    def firmware_settings(self, section, name="config.txt"):
        """The values of each key that count for a model, in their order."""
        settings, applies = collections.defaultdict(list), True
        for line in self.read_boot_file(name).decode().splitlines():
            key, _, value = line.replace(" ", "=", 1).partition("=")
            if line.startswith("["):
                applies = line.strip("[]") in (section, "all")
            elif applies and key == "include":
                for key, values in self.firmware_settings(section, value).items():
                    settings[key] += values
            elif applies:
                settings[key].append(value)
        return settings

    def qemu_command(self, model, options):
        """QEMU does not run the firmware, so this does what config.txt says in its place. `options`: the kernel's command line."""
        settings = self.firmware_settings(model.section)
        tree = self.extract([model.tree, *settings["device_tree"]][-1])
        for name in settings["dtoverlay"]:
            subprocess.run(["fdtoverlay", "-i", tree, "-o", tree, self.extract(f"overlays/{name}.dtbo")], check=True)
        kernel = self.extract(settings["kernel"][-1])
        if model.machine == "raspi2b":  # the kernel for armhf has hung on QEMU 7.2
            options += " nr_cpus=1"
        if "u-boot" in settings["kernel"][-1] and model.machine == "raspi2b":
            # It runs only at the firmware's address, which QEMU takes from this header.
            subprocess.run(["mkimage", "-A", "arm", "-C", "none", "-a", "8000", "-d", kernel, f"{kernel}.img"], check=True,
                           stdout=subprocess.DEVNULL)
            kernel += ".img"
            # U-Boot 2025.01 has crashed on this model of QEMU. It reads the card through the second controller.
            for node, status in (("mmc@7e202000", "disabled"), ("mmc@7e300000", "okay")):
                subprocess.run(["fdtput", "--type", "s", tree, f"/soc/{node}", "status", status], check=True)
        # One thread for the four processors leaves the rest of this machine to other tests.
        return [model.qemu, "-M", model.machine, "-accel", "tcg,thread=single", "-kernel", kernel,
                "-initrd", self.extract(settings["initramfs"][-1].split()[0]), "-dtb", tree, "-append", options,
                "-drive", f"file={self.path},if=sd,format=raw,cache=unsafe"]
