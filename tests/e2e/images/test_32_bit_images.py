"""64-bit nodes run images of their 32-bit architecture, if there is no native one."""
import os
import struct

import pytest

from lib.tasks import output_of


def i386_program():
    """A static ELF program that prints "32"."""
    base, header_bytes, text = 0x8048000, 52 + 32, b"32\n"
    system_call = b"\xcd\x80"
    write = struct.pack("<BIBIBIBI", 0xb8, 4, 0xbb, 1, 0xb9, base + header_bytes, 0xba, len(text)) + system_call
    end = struct.pack("<BIBI", 0xb8, 1, 0xbb, 0) + system_call
    size = header_bytes + len(text + write + end)
    header = struct.pack("<16sHHIIIIIHHHHHH", b"\x7fELF\1\1\1", 2, 3, 1, base + header_bytes + len(text),
                         52, 0, 0, 52, 32, 1, 0, 0, 0)
    return header + struct.pack("<8I", 1, 0, base, base, size, size, 5, 0x1000) + text + write + end


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists("/proc/sys/abi/vsyscall32"):
        pytest.skip("needs a PC that runs i386 programs")
    lab.i386 = "386=" + lab.write("i386", i386_program())
    lab.form(("m1",), ("w1", "w2"), with_image=False)
    return lab


def bits_on(lab, board, image):
    """The 32-bit program ignores its arguments."""
    return output_of(lab["m1"].es, "--no-resolve-image", "--constraint", f"node.hostname=={board}", image, "echo", "64")


def test_only_32_bit(lab):
    """The image runs where it was loaded, and on a node that copies it."""
    assert "this node is" not in lab["m1"].es("image", "load", "-i", lab.image("old:1", lab.i386))
    assert [bits_on(lab, name, "old:1") for name in ("m1", "w1")] == [["32"], ["32"]]


def test_archive(lab):
    """Of an archive, a node takes the native image, or else the 32-bit one."""
    for name, other, bits in (("both:1", "amd64", "64"), ("foreign:1", "arm64", "32")):
        lab.load_everywhere(lab.image(name, f"{lab.i386},{other}"), ["m1"])
        assert bits_on(lab, "m1", name) == [bits]


def test_native_on_another_node(lab):
    """A node copies a native image rather than a 32-bit one with the same name, but a worker's never replaces a manager's."""
    for name, narrow, native, bits in (("app:1", "w1", "m1", "64"), ("app:2", "m1", "w1", "32")):
        lab.load_everywhere(lab.image(name, lab.i386), [narrow])
        lab.load_everywhere(lab.image(name), [native])
        assert bits_on(lab, "w2", name) == [bits]
