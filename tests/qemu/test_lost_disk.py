"""A disk drops off the bus under running tasks, and returns. The program goes on after errors, as many do.

Linux 6.12 gives the disk another device number, because the containers still have the old one mounted. Their mounts stay dead.
"""
import collections
import json
import os

import pytest

from guests.virt import VirtGuest, format_disk, image_for
from lib.status import problems, wait_problem
from lib.waiting import wait_for

MOUNT_POINTS = {"volumes": "/var/lib/edgeswarm/volumes", "usb": "/tmp/usb"}  # by the serial number of the disk
# `waits`: the task ends while its disk is gone; LISTED: only if /etc/fstab lists the disk, because its successor would otherwise start
# on an empty directory.
LISTED = "listed"
Service = collections.namedtuple("Service", "volume disk waits more", defaults=({},))
SERVICES = {"volume": Service("data:/data", "volumes", True),
            "anonymous": Service("/data", "volumes", True),
            "bound-volume": Service("bound:/data", "usb", True),
            "directory": Service("/tmp/usb/directory:/data", "usb", True),
            "global": Service("/tmp/usb/global:/data", "usb", LISTED, {"deploy": {"mode": "global"}}),
            "mount-point": Service("/tmp/usb:/data", "usb", LISTED),
            "read-only": Service("/tmp/usb/global:/data:ro", "usb", False),
            "card": Service("/var/lib/edgeswarm/card:/data", "data", False)}


def command_of(name):
    return f"sleep {1000 + list(SERVICES).index(name)}d"


def mount(board, disk):
    board.sh(f"mkdir -p {MOUNT_POINTS[disk]} && mount -t ext4 $(disk {disk}) {MOUNT_POINTS[disk]}")


def wait_for_data(board):
    """Returns the process of each service, once it reads its data from the disk, and not from the cache."""
    def reader(name):
        pids = board.processes(command_of(name))
        assert len(pids) == 1, (name, pids)
        assert board.sh(f"dd if=/proc/{pids[0]}/root/data/marker iflag=direct bs=4096") == "kept"
        return pids[0]
    return {name: wait_for(f"the data in {name}", lambda name=name: reader(name), 15, interval=1) for name in SERVICES}


@pytest.fixture(scope="module")
def board(lab):
    stack = {"services": {name: {"image": "busybox", "command": command_of(name), "restart": "always", "volumes": [one.volume], **one.more}
                          for name, one in SERVICES.items()},
             "volumes": {"data": {}, "bound": {"driver_opts": {"type": "none", "o": "bind", "device": "/tmp/usb/bound"}}}}
    files = {"busybox.tar": image_for(lab, "aarch64"), "stack.json": lab.write("stack.json", json.dumps(stack))}
    board = VirtGuest(lab, "n1", "aarch64", files)
    for disk in MOUNT_POINTS:
        board.disks[disk] = os.path.join(board.directory, disk)
        format_disk(board.disks[disk])
    board.power_on()
    board.sh("cp -a /etc /tmp/etc && mount --bind /tmp/etc /etc")  # the root is read-only
    for disk in MOUNT_POINTS:
        mount(board, disk)
    board.es("init")
    board.es("image", "load", "-i", "/files/busybox.tar")
    board.sh("mkdir /tmp/usb/bound /tmp/usb/global")
    board.es("stack", "deploy", "-c", "/files/stack.json", "site")
    for name in SERVICES.keys() - {"read-only"}:
        (pid,) = board.wait_processes(command_of(name), 1)
        board.sh(f"echo kept >/proc/{pid}/root/data/marker && sync")
    return board


@pytest.mark.parametrize("disk, case", (("volumes", "unlisted"), ("usb", "unlisted"), ("usb", "daemon-restarts"), ("usb", "listed"),
                                        ("usb", "listed-and-busy")))
def test_tasks_go_on(board, disk, case):
    """All tasks of the disk go on with their data. The others are left alone."""
    before = wait_for_data(board)
    is_listed = case.startswith("listed")
    board.sh(f"echo '{'' if is_listed else '#'}LABEL=DISK {MOUNT_POINTS[disk]} ext4 nofail 0 0' >/etc/fstab")
    waiting = [name for name, one in SERVICES.items() if one.disk == disk and (is_listed if one.waits == LISTED else one.waits)]
    device = board.sh(f"basename $(readlink /sys/block/$(basename $(disk {disk}))/device)")
    unmount = f"umount -l {MOUNT_POINTS[disk]}"  # as systemd would; while a file is open, only when the disk returns
    board.sh(f"echo {device} >/sys/bus/virtio/drivers/virtio_blk/unbind" + ("" if case == "listed-and-busy" else f" && {unmount}"))
    for name in waiting:
        board.wait_processes(command_of(name), 0)
    wait_problem(board, "volume-missing", {"volumes": "site_data", "usb": "/tmp/usb/directory"}[disk])
    if disk == "usb":
        assert "has dropped off the bus" in wait_problem(board, "disk-missing", board.es("info", "--format", "{{.Name}}"))["Cause"]
    for name in SERVICES.keys() - waiting:
        assert board.processes(command_of(name)) == [before[name]], name
    if case == "daemon-restarts":
        board.kill_daemon()
        board.start_daemon()
    if case == "listed-and-busy":
        board.sh(unmount)
    board.sh(f"echo {device} >/sys/bus/virtio/drivers/virtio_blk/bind")
    mount(board, disk)
    after = wait_for_data(board)
    assert {name for name in SERVICES if after[name] != before[name]} == {name for name, one in SERVICES.items() if one.disk == disk}
    assert "disk-missing" not in {kind for kind, _ in problems(board)}
