#!/usr/bin/env python3
"""Writes the data directory of an only manager to an archive, and its backup beside it, for tests/e2e/storage/test_old_data.py.

usage: EDGESWARM=BINARY make_data_directory.py tests/data/level-N

Run it as root on x86-64. The keys in the archive belong to no real cluster. To keep the archive small, the image has
only one file, and the tasks run the machine's busybox.
"""
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from lib.archives import archive_of, member, tar_of  # noqa: E402
from lib.backups import back_up  # noqa: E402
from lib.lab import Lab  # noqa: E402
from lib.waiting import wait_for  # noqa: E402

BUSYBOX = ("--mount", "type=bind,src=/bin/busybox,dst=/busybox,readonly", "app:1", "/busybox", "sh", "-c")
# Each start adds a line.
SERVER = ("trap exit TERM; /busybox echo $(/busybox cat /greeting /run/secrets/password /settings) >>/data/starts; "
          "/busybox httpd -f -p 80 -h /data & wait")

with Lab() as lab:
    board = lab.form(("m1",), (), with_image=False)
    board.es("image", "load", "-q", "-i", lab.write("image.tar", archive_of(tar_of([member("greeting", data=b"image\n")]), "app:1")))
    board.es("secret", "create", "password", "-", input="secret\n")
    board.es("config", "create", "settings", "-", input="config\n")
    board.es("network", "create", "back")
    board.es("volume", "create", "--label", "kept=yes", "unused")
    board.es("service", "create", "--name", "db", "--network", "back", "--publish", "8080:80", "--secret", "password",
             "--config", "settings", "--mount", "type=volume,src=data,dst=/data", *BUSYBOX, SERVER)
    board.es("service", "create", "--name", "worker", "--replicas", "2", "--network", "back", *BUSYBOX,
             "trap exit TERM; /busybox sleep 1d & wait")
    wait_for("the first line", lambda: board.files_with("image secret config"))
    shutil.copyfile(back_up(board), sys.argv[1] + ".backup")
    board.power_off()
    subprocess.run(["tar", "--sparse", "--xattrs", "--xattrs-include=*", "--numeric-owner", "--sort=name", "-cJf", sys.argv[1] + ".tar.xz",
                    "-C", board.data_dir, "."], check=True)
