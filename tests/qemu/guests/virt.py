"""A VirtGuest: QEMU's board `virt` with 256 MB, the kernel of the card image, busybox and the product."""
import os
import subprocess

from lib.lab import CACHE
from lib.lan import SWITCH_ADDRESS
from lib.waiting import wait_for

from .guest import QUICK_EMULATION, Guest

HERE = os.path.dirname(os.path.abspath(__file__))
# QEMU, the processor of a Raspberry Pi 3 or 2, and the platform of images
PRESETS = {"aarch64": ("qemu-system-aarch64", "cortex-a53", "arm64"),
           "armv7": ("qemu-system-arm", "cortex-a7", "arm/v7")}
DATA_DIR = "/var/lib/edgeswarm"
FILE_SYSTEM_BLOCKS = 49152  # of 4 KiB; the disk has one more


def busybox_of(preset):
    return os.path.join(os.environ[f"ES_SYSTEM_{preset}"], "root/bin/busybox")


def image_for(lab, *presets):
    """The path of one archive with a busybox for each of the processors."""
    return lab.image(arch=",".join(f"{PRESETS[one][2]}={busybox_of(one)}" for one in presets))


def compile_for_aarch64(source: str, program: str) -> None:
    """Makes a static program from a C file, with the compiler of the product."""
    gcc = f"{CACHE}/gcc-16/aarch64-linux-gnu"
    subprocess.run([f"{gcc}/root/usr/bin/aarch64-linux-gnu-gcc-16", f"--sysroot={gcc}/root", f"-B{gcc}/tools", "-O1", "-static",
                    "-o", program, source], check=True)


def format_disk(path):
    # Without lazy initialisation, the kernel writes nothing by itself.
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-E", "lazy_itable_init=0", path,
                    str(FILE_SYSTEM_BLOCKS)], check=True, stdout=subprocess.DEVNULL)
    os.truncate(path, (FILE_SYSTEM_BLOCKS + 1) * 4096)


class VirtGuest(Guest):
    """Its root file system is read-only, and its data directory is on the disk `data`.

    `files`: names for files and directories of this machine, which the guest finds in /files.
    """
    memory_mib = 256
    kernel_options = ""
    disk_limits = {}  # of the disk `data`, as for QEMU's throttle groups
    extra_modules = ()  # of the kernel, for the hardware that a subclass adds

    def __init__(self, lab, name, preset, files):
        super().__init__(lab, name)
        self.preset = preset
        self.clock = "utc"  # or a date
        self.disks = {"data": os.path.join(self.directory, "data.ext4")}  # by their serial numbers
        self.write_log = None  # a file in which QEMU records what the disk `data` receives
        format_disk(self.disks["data"])
        subprocess.run([os.path.join(HERE, "make"), preset, self.directory,
                        *(f"{name}={path}" for name, path in files.items())], check=True,
                       env={**os.environ, "ES_EXTRA_MODULES": " ".join(self.extra_modules)})

    def qemu_command(self):
        qemu, processor, _ = PRESETS[self.preset]
        processor = os.environ.get("ES_QEMU_CPU", processor)
        command = [qemu, "-M", "virt", "-cpu", processor, "-m", str(self.memory_mib), "-rtc", f"base={self.clock}",
                   "-kernel", f"{self.directory}/kernel", "-initrd", f"{self.directory}/initramfs",
                   "-append", f"console=ttyAMA0 quiet panic=-1 system=/dev/vd? name={self.name} "
                              f"address={self.ip}/24 gateway={SWITCH_ADDRESS} {QUICK_EMULATION} {self.kernel_options}",
                   "-serial", "stdio", "-device", "virtio-serial-device", "-device", "virtconsole,chardev=shell",
                   "-device", f"virtio-net-device,netdev=lan,mac={self.mac}"]
        # The kernel finds the last device first.
        for name, path in {**self.disks, "root": f"{self.directory}/root"}.items():
            # A power cut ends QEMU and not this machine, so flushes need not reach our disk.
            disk = f"file.driver=file,file.filename={path},file.cache.no-flush=on"
            if name == "data" and self.write_log:
                disk += f",driver=blklogwrites,log.driver=file,log.filename={self.write_log},log.cache.no-flush=on"
            else:
                disk += ",driver=raw"
            if name == "data" and self.disk_limits:
                limits = "".join(f",x-{key}={value}" for key, value in self.disk_limits.items())
                command += ["-object", f"throttle-group,id=limits{limits}", "-blockdev", f"node-name=unlimited,{disk}"]
                disk = "driver=throttle,throttle-group=limits,file=unlimited"
            command += ["-blockdev", f"node-name={name},{disk}",
                        "-device", f"virtio-blk-device,drive={name},serial={name}"]
        return command

    def start_daemon(self):
        self.sh("start-daemon")
        self.wait_for_api()

    def kill_daemon(self, sig=9):
        self.sh(f"kill -{int(sig)} $(cat /run/daemon.pid)")
        wait_for("the end of the daemon", lambda: not self.processes("edgeswarm daemon"), interval=0.2)

    def pss_mib(self):
        return int(self.sh("grep ^Pss: /proc/$(cat /run/daemon.pid)/smaps_rollup").split()[1]) / 1024

    def written_sectors(self):
        """Of the disk `data`, after the kernel has written all that it has."""
        return int(self.sh("sync; cat /sys/block/$(basename $(disk data))/stat").split()[6])
