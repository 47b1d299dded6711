"""Makes system files (docs/internals/formats/card.md) from others: with another kernel, or broken. Each function writes the file
`output`, with a version of its own, and returns that path."""
import os
import pathlib
import re
import shutil
import struct
import subprocess
import tempfile
import time

from lib.lab import ROOT

FLASHED = f"{ROOT}/build/images/edgeswarm-arm64.system"
HEADER_BYTES = 1024


def run(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, **options).stdout


def version_of(system):
    with open(system, "rb") as file:
        return re.search(rb"^version=(.*)", file.read(HEADER_BYTES), re.M)[1].decode()


def debian_of(architecture):
    """The unpacked packages of the card image."""
    return os.environ["ES_SYSTEM_" + {"arm64": "aarch64", "armhf": "armv7"}[architecture]] + "/root"


def older_debian():
    """The same with only an older kernel, for arm64. None: the mirror has none. The first call downloads it."""
    result = subprocess.run([f"{ROOT}/tests/qemu/guests/older-kernel"], stdout=subprocess.PIPE, text=True, check=False)
    return result.stdout.strip() if result.returncode == 0 else None


def release_of(debian):
    """What `uname -r` prints."""
    return os.listdir(f"{debian}/lib/modules")[0]


def debian_with_kernel_of(size, architecture, directory):
    """Makes `directory` a copy of debian_of() whose kernel has grown to `size` bytes, and still runs."""
    debian = debian_of(architecture)
    name = f"boot/vmlinuz-{release_of(debian)}"
    kernel = bytearray(pathlib.Path(debian, name).read_bytes().ljust(size, b"\0"))
    if architecture == "arm64":
        struct.pack_into("<Q", kernel, 16, size)
    (directory / "boot").mkdir(parents=True)
    (directory / name).write_bytes(kernel)
    for shared in ("bin", "lib", "usr"):
        (directory / shared).symlink_to(f"{debian}/{shared}")
    return directory


def read_file(system, name):
    return run("debugfs", "-R", f"cat {name}", system, stderr=subprocess.DEVNULL)


def u_boot_image(architecture, kind, name, content):
    """`kind`: kernel, ramdisk or script. U-Boot prints the name when it loads the image."""
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "content").write_bytes(content)
        run("mkimage", "-A", architecture.removesuffix("hf"), "-O", "linux", "-T", kind, "-C", "none", "-a", "2000000", "-n", name,
            "-d", "content", "image", cwd=directory)
        return pathlib.Path(directory, "image").read_bytes()


def squash(directory, output):
    run("mksquashfs", directory, output, "-noappend", "-all-root", "-no-xattrs", "-comp", "zstd", "-Xcompression-level", "9",
        "-quiet", "-no-progress")
    return output


def pack(architecture, debian, root, output):
    """`root`: a directory."""
    tomorrow = int(time.time()) + 86_400  # With the date of the flashed system, a board would refuse an older kernel.
    with tempfile.TemporaryDirectory(dir=os.path.dirname(output)) as directory:
        run(f"{ROOT}/toolchains/image/build-system", architecture, debian, squash(root, f"{directory}/root"), output,
            env={**os.environ, "SOURCE_DATE_EPOCH": str(tomorrow)})
    return output


def with_files(system, output, files):
    """Replaces files of the slot: a content for each name. They may be larger by some 100 KiB."""
    shutil.copy(system, output)
    for name, content in files.items():
        with tempfile.NamedTemporaryFile() as file:
            pathlib.Path(file.name).write_bytes(content)
            run("debugfs", "-w", "-f", "-", output, input=f"rm {name}\nwrite {file.name} {name}\n".encode(), stderr=subprocess.DEVNULL)
        assert read_file(output, name) == content
    version = version_of(system).encode()
    with open(output, "r+b") as file:
        header = file.read(HEADER_BYTES).replace(version, version + b"+" + pathlib.Path(output).stem.encode())
        os.pwrite(file.fileno(), header[:HEADER_BYTES], 0)
    return output


def with_root(output, modules, change, debian=None):
    """The flashed system, after `change` has edited the directory of its root. `debian` has the kernel. The emulated link
    carries only 10 MB a minute, so the system has no firmware, and only the `modules` with these names."""
    with tempfile.TemporaryDirectory(dir=os.path.dirname(output)) as directory:
        root = pathlib.Path(directory, "root")
        run("debugfs", "-R", f"dump root.squashfs {directory}/squashfs", FLASHED, stderr=subprocess.DEVNULL)
        run("unsquashfs", "-quiet", "-no-progress", "-dest", root, f"{directory}/squashfs")
        change(root)
        shutil.rmtree(root / "usr/lib/firmware")
        for path in root.glob("usr/lib/modules/**/*.ko*"):
            if path.name.partition(".")[0].replace("-", "_") not in modules:
                path.unlink()
        return pack("arm64", debian or debian_of("arm64"), root, output)


def with_kernel(output, modules, debian):
    """`debian`: from older_debian()."""
    def replace_modules(root):
        shutil.rmtree(root / "usr/lib/modules")
        shutil.copytree(f"{debian}/lib/modules", root / "usr/lib/modules", symlinks=True)
    return with_root(output, modules, replace_modules, debian)


def with_crashing_daemon(output, modules):
    return with_root(output, modules, lambda root: (root / "etc/systemd/system/edgeswarm.service.d/zz-crash.conf").write_text(
        "[Service]\nExecStart=\nExecStart=/usr/bin/false\n"))


def without_network(output, modules):
    return with_root(output, modules, lambda root: (root / "etc/modprobe.d/broken.conf").write_text("install usbnet /usr/bin/false\n"))


def with_panic(output, system=FLASHED, architecture="arm64"):
    """It panics after the driver of the watchdog is loaded. An earlier panic needs a watchdog that QEMU does not have."""
    initramfs = read_file(system, "uInitrd")[64:]
    line = b'wait_for_slot || fail "cannot find the slot $system"'
    assert line in initramfs
    initramfs = initramfs.replace(line, b"echo c >/proc/sysrq-trigger".ljust(len(line)))
    return with_files(system, output, {"uInitrd": u_boot_image(architecture, "ramdisk", "panics", initramfs)})


def with_unmountable_root(output, system=FLASHED):
    return with_files(system, output, {"root.squashfs": b"no file system".ljust(4096)})
