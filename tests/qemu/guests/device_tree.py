"""A DeviceTree: the nodes of a .dtb file (Devicetree Specification, chapter 5), and which of them need each other."""
import pathlib
import posixpath
import re
import struct

BEGIN_NODE, END_NODE, PROPERTY, END = 1, 2, 3, 9
# These properties name other nodes. The value is the property of such a node that counts the arguments after its phandle.
REFERENCES = {"clocks": "#clock-cells", "resets": "#reset-cells", "dmas": "#dma-cells", "mboxes": "#mbox-cells", "pwms": "#pwm-cells",
              "power-domains": "#power-domain-cells", "iommus": "#iommu-cells", "phys": "#phy-cells", "(.*-)?gpios?": "#gpio-cells",
              "interrupts-extended": "#interrupt-cells", r".*-supply|pinctrl-\d+|interrupt-parent|mmc-pwrseq|firmware|trip": None}


class DeviceTree:
    def __init__(self, file):
        blob = pathlib.Path(file).read_bytes()
        at, names_at = struct.unpack_from(">2I", blob, 8)
        self.nodes, path = {}, "/"
        while (token := struct.unpack_from(">I", blob, at)[0]) != END:
            at += 4
            if token == BEGIN_NODE:
                name = blob[at:blob.index(0, at)].decode()
                path = posixpath.join(path, name)
                self.nodes[path] = {}
                at += len(name) + 1
            elif token == END_NODE:
                path = posixpath.dirname(path)
            elif token == PROPERTY:
                size, offset = struct.unpack_from(">2I", blob, at)
                self.nodes[path][blob[names_at + offset:].partition(b"\0")[0].decode()] = blob[at + 8:at + 8 + size]
                at += 8 + size
            at += -at % 4
        self._paths = {phandle: path for path in self.nodes for phandle in self.cells(path, "phandle")}

    def cells(self, path, key):
        return [cell for (cell,) in struct.iter_unpack(">I", self.nodes[path].get(key, b""))]

    def strings(self, path, key):
        return self.nodes[path].get(key, b"").decode().split("\0")[:-1]

    def compatible(self, path):
        return self.strings(path, "compatible")

    def is_enabled(self, path):
        return self.strings(path, "status") in ([], ["okay"])

    def targets(self, path, key):
        """Yields the nodes that a property names."""
        for pattern, count in REFERENCES.items():
            cells = self.cells(path, key) if re.fullmatch(pattern, key) else []
            while cells:
                target = self._paths[cells[0]]
                yield target
                del cells[:1 + (self.cells(target, count)[0] if count else 0)]

    def card_controller(self):
        """The other controller that is enabled has the radio."""
        (controller,) = (path for path in self.nodes
                         if re.search("/mmc@[^/]*$", path) and self.is_enabled(path) and f"{path}/wifi@1" not in self.nodes)
        return controller

    def needed_by(self, device):
        """The device, and all that must work before it: buses, clocks, supplies, pins and so on."""
        found, pending = set(), {device}
        while pending:
            path = pending.pop()
            found.add(path)
            suppliers = (target for key in self.nodes[path] for target in self.targets(path, key))
            # The clock controller names the disabled display ports, and the kernel does not wait for those.
            pending |= {posixpath.dirname(path), *filter(self.is_enabled, suppliers)} - found
        return {path for path in found - {"/"} if self.compatible(path)}
