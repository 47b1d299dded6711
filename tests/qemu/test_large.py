"""A board with 512 MB mirrors and saves a volume with half a million files, beside a task that must keep answering.

The manager has the mirror and the backup. It runs on this machine, so that only one board is emulated.
"""
import os
import socket
import subprocess
import time

from guests.virt import DATA_DIR, VirtGuest, compile_for_aarch64, image_for
from lib.backup_disk import YEARLY, BackupDisk
from lib.backups import key_flags
from lib.card import mount_card
from lib.photo_library import add_photos, make_pass
from lib.programs import shell
from lib.slow_card import Repeated
from lib.waiting import wait_for

FILES = 500_000
MAX_DAEMON_MIB = 64


class SmallBoard(VirtGuest):
    memory_mib = 512


def ask(board):
    with board.lab.lan.machine.in_network(socket.socket) as connection:
        connection.settimeout(5)
        connection.connect((board.ip, 80))
        assert connection.recv(2) == b"ok"
    return True


def fill_disk(lab, disk):
    subprocess.run(["mke2fs", "-q", "-F", "-t", "ext4", "-b", "4096", "-N", str(FILES * 3 // 2), disk, "1500M"], check=True)
    point = f"{lab.directory}/disk"
    os.mkdir(point)
    subprocess.run(["mount", "-o", "loop", disk, point], check=True)
    try:
        add_photos(point, FILES, 0)
    finally:
        subprocess.run(["umount", point], check=True)


def test_mirror_and_backup(lab):
    mount_card(lab.board("m1"), 1500, inodes=FILES * 3 // 2)
    manager = lab.form(("m1",), (), with_image=False)
    manager.es("swarm", "update", "--dispatcher-heartbeat", "60s")  # an emulated node on a busy machine is sometimes silent
    load = f"{lab.directory}/load"
    compile_for_aarch64(f"{os.path.dirname(__file__)}/memory_load.c", load)
    board = SmallBoard(lab, "pi", "aarch64", {"busybox.tar": image_for(lab, "aarch64"), "load": load})
    fill_disk(lab, board.disks["data"])
    board.power_on().es("join", manager.es("join-token", "-q", "worker"))
    board.es("image", "load", "-i", "/files/busybox.tar")
    create = ("service", "create", "--no-resolve-image", "--constraint", "node.hostname==pi", "--stop-grace-period", "0s", "--name")
    manager.es(*create, "db", "--reserve-memory", "200m", "--network", "host", "--mount", "type=bind,source=/files,target=/files,ro",
               "busybox", "/files/load", "server", "140")
    manager.es(*create, "photos", "--mount", "source=photos,target=/data", *shell("while sleep 1; do date >>/data/log; done"))
    board.sh(f"mv {DATA_DIR}/upload {DATA_DIR}/volumes/photos/_data/")
    wait_for("the database", lambda: board.run("netstat -ltn | grep -q ':80 '").returncode == 0, 60, 0.5)
    disk = BackupDisk(manager, 1000)
    disk.mount()
    with Repeated(lambda: ask(board)) as requests:
        for title, work in (("backup", lambda: manager.es("backup", "schedule", *key_flags(lab), "--no-images", "--node", "m1",
                                                          "--dir", disk.mount_point, YEARLY, timeout=360)),
                            ("first pass", lambda: make_pass(manager, manager, "photos", 360)),
                            ("second pass", lambda: make_pass(manager, manager, "photos", 360))):
            began = time.monotonic()
            work()
            print(f"{title}: {time.monotonic() - began:.0f} s")
    peak_mib = int(board.sh("grep ^VmHWM: /proc/$(cat /run/daemon.pid)/status").split()[1]) / 1024
    print(f"the daemon needed {peak_mib:.0f} MiB, and the longest request took {requests.longest_s:.2f} s")
    assert peak_mib < MAX_DAEMON_MIB
    assert len(disk.numbers()) == 1
    mirrored = manager.machine.run("sh", "-c", f"find {manager.data_dir}/volumes/.mirrors -name '*.webp' | wc -l")
    assert int(mirrored.stdout) == FILES
