"""The Drivers that a system file has in its kernel and its initramfs."""
import gzip
import lzma
import pathlib
import re

from . import systems

U_BOOT_HEADER_BYTES = 64
# These follow the name of a device, and their drivers do not make it work.
GENERIC = {"simple-bus", "simple-mfd", "syscon", "arm,primecell"}


def module_names(files):
    return {pathlib.Path(file).name.partition(".")[0].replace("-", "_") for file in files.split()}


def unpack(kernel):
    if kernel.startswith(b"\x1f\x8b"):
        return gzip.decompress(kernel)
    # For armhf, an xz stream with CRC-32 follows the code that unpacks it.
    return lzma.LZMADecompressor().decompress(kernel[kernel.index(b"\xfd7zXZ\0\0\1"):])


class Drivers:
    def __init__(self, system, debian):
        kernel, initramfs = (systems.read_file(system, name)[U_BOOT_HEADER_BYTES:] for name in ("uImage", "uInitrd"))
        modules = pathlib.Path(debian, "lib/modules", systems.release_of(debian))
        self.kernel = unpack(kernel)
        self.built_in = module_names((modules / "modules.builtin").read_text())
        self.in_initramfs = module_names(systems.run("cpio", "--quiet", "-i", "--to-stdout", "modules/order", input=initramfs).decode())
        self._aliases = re.findall(r"^alias of:N\*T\*C(\S+) (\S+)$", (modules / "modules.alias").read_text(), re.M)

    def modules_for(self, names):
        return {module for name, module in self._aliases if name in names}

    def can_drive(self, compatible, loaded):
        """`loaded`: the names of modules."""
        names = {compatible[0], *(set(compatible) - GENERIC)}
        if modules := self.modules_for(names):
            return bool(modules & loaded)
        # Built-in drivers have no aliases, so this looks for their struct of_device_id: no name, no type, and the text.
        return any(bytes(64) + name.encode().ljust(128, b"\0") in self.kernel for name in names)
