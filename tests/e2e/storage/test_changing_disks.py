"""Random events below a mirrored volume. After each, a move, a promotion or a restore gives exactly the files that the task had.

While the fault lasts, the command may fail instead, and must then leave the files alone. ES_DISK_SEEDS names other seeds, as 7 or 100-149.
"""
import os
import random
import re
import shutil
import time

import pytest

from lib.backups import COMMAND_TIMEOUT_S, key_flags
from lib.changing_disks import FORMAT_COMMANDS, BoardWithDisk
from lib.lab import Lab, missing_requirement
from lib.programs import shell
from lib.status import problems
from lib.waiting import wait_for

FIRST, _, LAST = os.environ.get("ES_DISK_SEEDS", "").partition("-")
# There is one seed for each file system, and one that cuts the power of a promoted mirror on FUSE.
SEEDS = range(int(FIRST), int(LAST or FIRST) + 1) if FIRST else (0, 1, 2, 3, 151)
EVENTS_PER_SEED = 3
# The file `hole` makes the volume large, and costs nothing. The task ends when it has lost its disk.
TASK = shell("while touch /data/heartbeat; do sleep 0.5; done; exit 1")
LISTING = ("cd /data && find . ! -name heartbeat | sort | xargs stat -c '%n %F %a %u' && "
           "find . -type f ! -name heartbeat ! -name hole | sort | xargs md5sum")


class Site:
    """The manager m1, and two workers with disks: the volume's `owner`, and the `keeper` of its mirror."""

    def __init__(self, lab, seed):
        self.lab, self.random, self.count = lab, random.Random(seed), 0
        self.file_system = list(FORMAT_COMMANDS)[seed % len(FORMAT_COMMANDS)]
        if not shutil.which(FORMAT_COMMANDS[self.file_system][0]) or self.file_system not in open("/proc/filesystems").read():
            pytest.skip(f"needs {self.file_system} in the kernel, and its programs (./dev tools e2e)")
        lab.board("m1")
        is_listed = self.random.random() < 0.5 and os.path.exists("/etc/fstab")
        for name in ("w1", "w2"):
            BoardWithDisk(lab, name, self.file_system, is_listed).power_on()
        self.manager = lab.form(("m1",), ("w1", "w2"))
        self.manager.es("service", "create", "--name", "app", "--constraint", "node.role==worker", "--restart-delay", "1s",
                        "--stop-grace-period", "0s", "--mount", "source=data,target=/data", *TASK)
        (name,) = self.manager.placement("app")
        self.owner, self.keeper = lab[name], lab["w2" if name == "w1" else "w1"]
        hole = "truncate -s 300M hole" if self.file_system != "fuse" and self.random.random() < 0.85 else "true"
        self.run(f"cd /data; {hole}; mkdir a b; head -c 3000000 /dev/urandom >table; echo 0 >a/0; echo 0 >b/0; sync .; sync table a/0 b/0")
        self.manager.es("volume", "update", "--mirror", "3s", "data")
        self.wait_for_pass()

    def run(self, script):
        def output():
            result = self.manager.call("exec", "app", "sh", "-c", f"touch /data/heartbeat && {{ {script}; }}")
            assert result.returncode == 0, result.stderr
            return result.stdout + "\n"
        return wait_for("a task that has its disk", output, 120, 0.5)

    def change_files(self):
        """On a full disk, some of these fail."""
        commands = []
        for _ in range(6):
            self.count += 1
            here, there = self.random.sample(("a", "b"), 2)
            any_file = f"$(find {here} -type f | sort | awk '{{ all[NR - 1] = $0 }} END {{ print all[{self.random.randrange(99)} % NR] }}')"
            commands += [f"echo {self.count} >{here}/{self.count}", self.random.choice((
                f"mkdir {here}/d{self.count}; head -c 70000 /dev/urandom >{here}/d{self.count}/photo",
                f"echo {self.count} >>{any_file}", f"rm {any_file}", f"chmod 6{self.count % 8}0 {any_file}",
                f"mv {any_file} {there}/m{self.count}", f"ln {any_file} {there}/l{self.count}",
                f"mv {here} {there}/r{self.count}; mkdir {here}",
                f"dd if=/dev/urandom of=table bs=4096 count=2 seek={self.random.randrange(700)} conv=notrunc"))]
        self.run(f"cd /data; {'; '.join(commands)}; true")

    def wait_for_pass(self, may_fail=False):
        began, log_size = time.monotonic(), self.owner.log_size()

        def has_ended():
            elapsed_s = time.monotonic() - began
            ages = re.findall(r'^edgeswarm_volume_mirror_age_seconds\S*"data"\S* (.*)$', self.keeper.get("/metrics"), re.M)
            return any(float(age) < elapsed_s for age in ages) or (may_fail and "cannot copy" in self.owner.log_tail(since=log_size))
        wait_for("a pass", has_ended, 150, 0.3)

    def succeeds(self, may_fail, *words):
        result = self.manager.call(*words, timeout=COMMAND_TIMEOUT_S)
        print(f"    {' '.join(words[:2])}: {result.returncode} {result.stderr.strip()[-200:]}")
        assert result.returncode == 0 or (may_fail and result.stderr), result.stderr
        return result.returncode == 0

    def change_sides(self):
        self.owner, self.keeper = self.keeper, self.owner
        wait_for(f"the task on {self.owner.name}", lambda: self.manager.placement("app") == {self.owner.name: 1}, 120, 0.5)

    # --- what must give the files

    def move(self, may_fail):
        if self.succeeds(may_fail, "volume", "move", "data", self.keeper.name):
            self.change_sides()

    def promote(self, _):
        self.wait_for_pass()
        self.owner.cut_power()
        wait_for("a promotion", lambda: self.manager.call("volume", "promote", "data").returncode == 0, 120, 1)
        self.change_sides()
        self.keeper.power_on()

    def restore(self, may_fail):
        self.count += 1
        path = f"{self.lab.directory}/{self.count}.backup"
        if self.succeeds(may_fail, "backup", "create", "--no-images", *key_flags(self.lab), path):
            self.succeeds(may_fail, "volume", "restore", *key_flags(self.lab), path, "data")

    def check(self, may_fail=False):
        way = self.random.choice((self.move, self.restore) if may_fail else (self.move, self.move, self.restore, self.promote))
        print(f"    {way.__name__}", flush=True)
        self.change_files()
        before = self.run(LISTING)
        way(may_fail)
        assert self.run(LISTING) == before

    # --- what happens below the volume of a board

    def unmount(self, board):
        if board is self.owner:
            self.manager.es("service", "scale", "app=0")
        board.unmount()
        self.return_disk(board)
        self.manager.es("service", "scale", "-d", "app=1")

    def pull(self, board):
        board.pull_disk()
        board.unmount()
        self.return_disk(board)

    def return_disk(self, board):
        if board is self.keeper and self.random.random() < 0.5:
            self.wait_for_pass(may_fail=True)
        board.mount(has_new_name=self.random.random() < 0.5)

    def fill(self, board):
        with board.full_disk():
            self.check(may_fail=True)

    def cover(self, board):
        """The volume must stay where it is, or the mount could not be undone."""
        paths = (board.volumes_dir, f"{board.volumes_dir}/data/_data") if board is self.owner else (board.volumes_dir,)
        with board.covered(self.random.choice(paths)):
            self.change_files()
            if board is self.owner:
                assert not self.succeeds(True, "volume", "move", "data", self.keeper.name)
            else:
                self.wait_for_pass()

    def kill_daemon(self, board):
        board.kill_daemon()
        board.start_daemon()

    def cut_power(self, board):
        board.cut_power()
        board.power_on()

    def draw_event(self):
        # The guide says that the loss of a disk with Btrfs is not noticed, and nothing makes it fail here.
        events = [self.unmount, self.unmount, self.fill, self.cover, self.kill_daemon, self.cut_power]
        events += [self.pull, self.pull] if self.file_system != "btrfs" else []
        return self.random.choice(events), self.random.choice((self.owner, self.owner, self.keeper))


@pytest.mark.parametrize("seed", SEEDS)
def test_copies_are_exact(seed):
    if reason := missing_requirement():
        pytest.skip(reason)
    with Lab() as lab:
        try:
            site = Site(lab, seed)
            for _ in range(EVENTS_PER_SEED):
                site.change_files()
                site.wait_for_pass()
                site.change_files()
                event, board = site.draw_event()
                print(f"{site.file_system}: {event.__name__} on {board.name}; the owner is {site.owner.name}", flush=True)
                event(board)
                lab.wait_ready(lab.boards, 1)
                site.change_files()
                site.wait_for_pass()
                site.check()
            assert not [kind for kind, _ in problems(site.manager) if kind in ("volume-damaged", "mirror-differed")]
        except AssertionError:
            for board in lab.boards.values():
                lines = [line for line in board.log_tail(400).splitlines() if "remote exec" not in line]
                print(f"--- {board.name}", *lines[-20:], sep="\n")
            raise
        finally:
            for board in lab.boards.values():
                if isinstance(board, BoardWithDisk):
                    board.release_disk()
