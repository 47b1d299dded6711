"""No image makes the daemon take more than 64 MiB, whatever its layers list, and however many arrive at once."""
import os
import re
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.archives import archive_of, archive_of_layers, busybox_layer, digest, gzip_layer, member, tar_of
from lib.scripted_registry import ScriptedRegistry
from lib.tasks import output_of

MAX_MIB = 64
FILE_COUNT = 200_000


@pytest.fixture(scope="module")
def board(lab):
    lab.registry = ScriptedRegistry(lab, 5000)
    return lab.form(("m1",), (), flags=("--insecure-registry", lab.registry.address), with_image=False)


@pytest.fixture(autouse=True)
def budget(board):
    yield
    with open(f"/proc/{board.pid}/status") as status:
        peak_mib = int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) / 1024
    print(f"peak: {peak_mib:.1f} MiB")
    assert peak_mib <= MAX_MIB
    assert os.listdir(f"{board.data_dir}/images/temporary") == []


def with_attributes(name, count):
    info, data = member(name)
    info.pax_headers = {f"SCHILY.xattr.user.{number}": os.urandom(30_000).hex() for number in range(count)}
    return info, data


def zstd_frame(content, window_log):
    """It has only raw blocks."""
    blocks = [content[at:at + 2**17] for at in range(0, len(content), 2**17)]
    return b"\x28\xb5\x2f\xfd\x00" + bytes([window_log - 10 << 3]) + b"".join(
        (len(block) << 3 | (block is blocks[-1])).to_bytes(3, "little") + block for block in blocks)


def load(board, archive):
    return board.call("image", "load", "-q", "-i", board.lab.write("image.tar", archive), timeout=300)


def test_many_files(lab, board):
    template = bytearray(member("")[0].tobuf(tarfile.USTAR_FORMAT))
    template[124:135], template[148:156] = b"%011o" % 6, b" " * 8
    checksum = sum(template)

    def entry(number):
        name = b"modules/%d/%x-with-a-longer-name.js" % (number % 3, number * 2654435761 % 2**32)
        return (name + template[len(name):148] + b"%06o\0 " % (checksum + sum(name)) + template[156:] + b"%06d" % number).ljust(1024, b"\0")
    layer = gzip_layer(b"".join(map(entry, range(FILE_COUNT))) + bytes(1024))
    loaded = load(board, archive_of_layers([busybox_layer(lab), layer], "many:1"))
    assert loaded.returncode == 0, loaded.stderr
    last = FILE_COUNT - 1
    script = f"find /modules -type f | wc -l; cat /modules/{last % 3}/{last * 2654435761 % 2**32:x}-*; echo"
    # The kernel takes some 20 s of a core to decompress the tables for so many lookups.
    assert output_of(board.es, "many:1", "sh", "-c", script, timeout=120) == [str(FILE_COUNT), f"{last:06}"]


def test_concurrent_pulls_with_many_attributes(lab, board):
    for tag in "abcd":
        files = [with_attributes(f"{tag}{number}", 3) for number in range(200)]
        lab.registry.add(tag, gzip_layer(tar_of([*files, member("large enough for a pack", data=bytes(4 << 20))])))
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda tag: board.es("image", "pull", "-q", f"{lab.registry.address}/app:{tag}", timeout=300), "abcd"))


def test_concurrent_pulls_with_large_windows(lab, board):
    for tag in "efg":
        layer = tar_of([member(tag, data=bytes(40 << 20))])
        lab.registry.add(tag, (zstd_frame(layer, 25), digest(layer)))
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda tag: board.es("image", "pull", "-q", f"{lab.registry.address}/app:{tag}", timeout=300), "efg"))


def test_refusals_name_the_limit(board):
    for count in (15, 1_000):
        assert "more than 256 KiB" in " ".join(load(board, archive_of(tar_of([with_attributes("one", count)]))).stderr.split())
    layer = tar_of([member("zeros", data=bytes(80 << 20))])
    refused = load(board, archive_of(layer, compressed=zstd_frame(layer, 27)))
    assert "without --long" in " ".join(refused.stderr.split())
