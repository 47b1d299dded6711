"""A large layer is one SquashFS file, which is mounted while a task uses it (docs/internals/design/images.md#packs)."""
import hashlib
import pathlib
import random
import struct

import pytest

from lib.advice import commands_in, follow_advice, run
from lib.archives import archive_of_layers, busybox_layer, damage_pack, gzip_layer, member, tar_of
from lib.programs import SLEEPER
from lib.scripted_registry import ScriptedRegistry
from lib.status import problems, wait_problem
from lib.tasks import output_of
from lib.waiting import wait_for

FILES, FILE_BYTES = 30, 200_000
SENT = "edgeswarm_image_sent_bytes_total"
CHECK = ("sh", "-c", "cat /app/* | md5sum")


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = ScriptedRegistry(lab, 6000)
    lab.form(("m1",), ("w1", "w2"), with_image=False, flags=("--insecure-registry", lab.registry.address))
    if "cannot mount packed layers" in " ".join(lab["m1"].on_board("doctor").stdout.split()):
        pytest.skip("the kernel needs loop devices, and SquashFS with zstd")
    return lab


class Release:
    """Each build of an application has new times, and one other file."""
    def __init__(self, lab, name, build=0, file_bytes=FILE_BYTES):
        noise = random.Random(name)
        self.contents = [noise.randbytes(file_bytes) for _ in range(FILES)]
        self.contents[5] = random.Random(f"{name}{build}").randbytes(FILE_BYTES)
        files = [member(f"app/{number:02}", data=data) for number, data in enumerate(self.contents)]
        for info, _ in files:
            info.mtime = 1_700_000_000 + build
        self.layers = [busybox_layer(lab), gzip_layer(tar_of(files))]
        self.name, self.lab = f"{name}:{build}", lab
        self.checksum = hashlib.md5(b"".join(self.contents)).hexdigest()

    def archive(self):
        return self.lab.write("release.tar", archive_of_layers(self.layers, self.name))

    def load(self, board):
        board.es("image", "load", "-i", self.archive())
        return self

    def create(self, name, board, *command):
        self.lab["m1"].es("service", "create", "-d", "--name", name, "--constraint", f"node.hostname=={board}", "--restart-delay", "100ms",
                          "--stop-grace-period", "0s", self.name, *command)


def packed_bytes(board):
    return sum(one.stat().st_blocks * 512 for one in pathlib.Path(board.data_dir, "images/packs").iterdir())


def loop_devices(board):
    def backing_file(device):
        try:
            return (device / "loop/backing_file").read_text()
        except OSError:
            return ""
    return [device for device in pathlib.Path("/sys/block").iterdir() if f"{board.data_dir}/images/packs/" in backing_file(device)]


def checksum_in(lab, service):
    return lab["m1"].es("exec", service, *CHECK, check=False).split(" ")[0]


def remove(lab, service):
    lab["m1"].es("service", "rm", service)
    wait_for("no loop devices", lambda: not any(map(loop_devices, lab.boards.values())))


def test_update_writes_what_has_changed(lab):
    """Both versions work from one base, also after the older one has gone, and after a restart of the daemon or the board."""
    board = lab["w1"]
    first = Release(lab, "app").load(lab["m1"])
    first.create("app", "w1", *SLEEPER[1:])
    wait_for("the first version", lambda: checksum_in(lab, "app") == first.checksum)
    assert len(loop_devices(board)) == 1 and "squashfs" not in board.machine.run("cat", "/proc/mounts").stdout
    before = packed_bytes(board)
    second = Release(lab, "app", 1).load(lab["m1"])
    lab["m1"].es("service", "update", "--image", second.name, "--update-monitor", "100ms", "app")
    assert checksum_in(lab, "app") == second.checksum and packed_bytes(board) - before < 1.5 * FILE_BYTES
    lab["m1"].es("service", "update", "--env-add", "NO_ROLLBACK=1", "app")
    board.kill_daemon()
    board.start_daemon()
    for image in board.get("/images/json"):
        board.request("DELETE", f"/images/{image['Id']}")
    assert len(board.get("/images/json")) == 1 and packed_bytes(board) - before < 0.5 * FILE_BYTES
    board.power_off()
    board.power_on()
    wait_for("the second version", lambda: checksum_in(lab, "app") == second.checksum, 60)
    remove(lab, "app")


def test_data_that_does_not_compress_is_cached_once(lab):
    for name, file_bytes, is_direct in (("tiles", 400_000, "1"), ("icons", FILE_BYTES, "0")):
        release = Release(lab, name, file_bytes=file_bytes).load(lab["w1"])
        release.create(name, "w1", *SLEEPER[1:])
        wait_for("the files", lambda name=name, release=release: checksum_in(lab, name) == release.checksum)
        (device,) = loop_devices(lab["w1"])
        assert [(device / one).read_text().strip() for one in ("loop/dio", "queue/read_ahead_kb")] == [is_direct, "0"]
        remove(lab, name)


def test_label_replaces_the_task_by_one_with_plain_directories(lab):
    """SquashFS has no direct I/O, which nginx asks for with `directio`."""
    manager, release = lab["m1"], Release(lab, "direct").load(lab["w1"])
    read = ("exec", "direct", "dd", "if=/app/00", "of=/dev/null", "bs=4096", "count=1", "iflag=direct")
    release.create("direct", "w1", *SLEEPER[1:])
    (before,) = manager.wait_running("direct", 1)
    assert manager.call(*read).returncode == 1
    manager.es("service", "update", "--label-add", "edgeswarm.image.unpacked=true", "--update-monitor", "100ms", "direct")
    assert manager.running("direct")[0]["ID"] != before["ID"] and checksum_in(lab, "direct") == release.checksum
    manager.es(*read)
    wait_for("no loop device", lambda: not loop_devices(lab["w1"]))
    remove(lab, "direct")


def test_image_with_too_many_packs_for_one_mount(lab):
    """Each layer of the second build needs its own pack and that of the first, and a mount has one page for their names."""
    board = lab["w1"]
    for build in (0, 1):
        files = [member(f"app/{number:03}", data=random.Random(number).randbytes(20_000) + b"x" * (4 << 20)) for number in range(100)]
        for info, _ in files:
            info.mtime = 1_700_000_000 + build
        layers = [busybox_layer(lab), *(gzip_layer(tar_of([file])) for file in files)]
        board.es("image", "load", "-i", lab.write("deep.tar", archive_of_layers(layers, f"deep:{build}")), timeout=300)
    lab["m1"].es("service", "create", "--name", "deep", "--constraint", "node.hostname==w1", "--stop-grace-period", "0s",
                 "deep:1", *SLEEPER[1:], timeout=300)
    assert lab["m1"].es("exec", "deep", "sh", "-c", "cat /app/* | wc -c") == str(100 * (20_000 + (4 << 20)))
    assert not loop_devices(board)
    lab["m1"].es("service", "rm", "deep")
    wait_for("its removal", lambda: board.call("image", "rm", "deep:0", "deep:1").returncode == 0, 60, 0.5)


def test_damaged_tables_need_no_other_copy(lab):
    board = lab["w1"]
    before = set(pathlib.Path(board.data_dir, "images/packs").iterdir())
    release = Release(lab, "tables").load(board)
    added = max(set(pathlib.Path(board.data_dir, "images/packs").iterdir()) - before, key=lambda one: one.stat().st_size)
    with open(added, "r+b") as pack:
        (inode_table,) = struct.unpack_from("<Q", pack.read(96), 64)
        pack.seek(inode_table + 10)
        pack.write(b"\xff" * 64)
    release.create("tables", "w1", "sh", "-c", f"cat /app/* | md5sum | grep {release.checksum} && sleep 1d")
    wait_for("a task with the right files", lambda: checksum_in(lab, "tables") == release.checksum, 60)
    assert ("image-damaged", "w1") not in problems(lab["m1"])
    remove(lab, "tables")


def test_kernel_without_loop_devices(lab):
    """Doctor says what it costs, and both an old image and a new one run."""
    board = lab["w2"]
    old = Release(lab, "before").load(board)
    board.machine.run("mount", "--bind", "/dev/null", "/dev/loop-control")
    board.stop_daemon()
    board.start_daemon()
    assert "four times the space" in " ".join(board.on_board("doctor").stdout.split())
    for release in (old, Release(lab, "after").load(board)):
        assert output_of(lab["m1"].docker, "--constraint", "node.hostname==w2", release.name, *CHECK)[0].startswith(release.checksum)
    board.machine.run("umount", "/dev/loop-control")


def test_damage_is_repaired_from_another_node(lab):
    """A task fails because of one wrong byte. Only its block is sent again, and the next task works."""
    release = Release(lab, "worn").load(lab["m1"]).load(lab["w1"])
    damage_pack(lab["w1"], release.contents[9])
    sent = lab["m1"].metric(SENT)
    release.create("worn", "w1", "sh", "-c", f"cat /app/* | md5sum | grep {release.checksum} && sleep 1d")
    wait_for("a task with the right files", lambda: checksum_in(lab, "worn") == release.checksum, 60)
    assert lab["m1"].metric(SENT) - sent < FILE_BYTES
    wait_for("no problem of images", lambda: ("image-damaged", "w1") not in problems(lab["m1"]))
    remove(lab, "worn")


def test_damage_is_repaired_from_the_registry(lab):
    release = Release(lab, "pulled")
    release.name = lab.registry.add("pulled", *release.layers)
    lab["w1"].es("image", "pull", release.name)
    damage_pack(lab["w1"], release.contents[9])
    release.create("pulled", "w1", "sh", "-c", f"cat /app/* | md5sum | grep {release.checksum} && sleep 1d")
    wait_for("a task with the right files", lambda: checksum_in(lab, "pulled") == release.checksum, 60)
    remove(lab, "pulled")


def test_only_copy_is_damaged(lab):
    """Its tasks still start, and `status` gives the steps that repair it."""
    board = lab["w1"]
    release = Release(lab, "single").load(board)
    damage_pack(board, release.contents[9])
    release.create("single", "w1", "sh", "-c", "sleep 1d; false")
    wait_for("a failure", lambda: not lab["m1"].call("exec", "single", "killall", "sleep").returncode or len(lab["m1"].tasks("single")) > 1)
    (advised,) = commands_in(wait_problem(lab["m1"], "image-damaged", "w1")["Command"])
    wait_for("a task from the damaged image", lambda: len(checksum_in(lab, "single")) == 32)
    assert run(board, advised, {"FILE": release.archive()}).returncode == 0
    follow_advice(lab["m1"], "image-damaged", "w1")  # the task still has the damaged copy
    wait_for("a task with the right files", lambda: checksum_in(lab, "single") == release.checksum, 60)
    remove(lab, "single")
