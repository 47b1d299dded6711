#!/usr/bin/python3
"""Measures passes, backups and exports of a volume with many files and of one with large files, beside restic and rsync over ssh.

A ratio is the processor time of all daemons, their helpers and the client, over that of the peer. restic and rsync over ssh encrypt, as we
do, but have no network. All caches are warm. With `memory` as the third argument, only the memory is measured, which needs less room.
With `text`, the files compress well.
"""
import contextlib
import glob
import os
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from report import begin, row

from lib.backup_disk import YEARLY, BackupDisk
from lib.backups import key_flags
from lib.card import mount_card
from lib.lab import CACHE, Lab
from lib.laptop import LOGIN_PROGRAMS, make_key
from lib.photo_library import add_photos, make_pass
from lib.programs import shell

FILES, LARGE_MB = (int(one) for one in (sys.argv[1:3] + ["200000", "1000"][len(sys.argv) - 1:]))
IS_ONLY_MEMORY = sys.argv[3:] == ["memory"]
IS_COMPRESSIBLE = sys.argv[3:] in (["memory"], ["text"])
TIMEOUT_S = 3600
FILES_OF_VOLUME = "volumes/data/_data"
TASK = "while usleep 20000; do [ -e /data/busy ] && read now idle </proc/uptime && echo $now >>/data/clock; done"
PEER_ENVIRONMENT = {**os.environ, "RESTIC_PASSWORD": "a long passphrase",
                    "LD_LIBRARY_PATH": f"{CACHE}/rsync/usr/lib/{os.uname().machine}-linux-gnu"}


def processor_s(boards):
    """With the children that have ended, both of the daemons and of this program."""
    own = resource.getrusage(resource.RUSAGE_CHILDREN)
    total = own.ru_utime + own.ru_stime
    for board in boards:
        with open(f"/proc/{board.pid}/stat") as file:
            children_ticks = sum(map(int, file.read().rpartition(")")[2].split()[13:15]))
        total += time.clock_gettime(~board.pid << 3 | 2) + children_ticks / os.sysconf("SC_CLK_TCK")  # the clock of that process
    return total


def anonymous_mib(board):
    total = 0
    with contextlib.suppress(OSError):
        children = [one for path in glob.glob(f"/proc/{board.pid}/task/*/children") for one in open(path).read().split()]
        for pid in (board.pid, *children):
            total += sum(int(line.split()[1]) for line in open(f"/proc/{pid}/status") if line.startswith("RssAnon"))
    return total / 1024


class Meter(threading.Thread):
    """Has the peak of memory on the board that needs most."""

    def __init__(self, boards):
        super().__init__(daemon=True)
        self.boards, self.peak_mib = boards, 0
        self.start()

    def run(self):
        while not time.sleep(0.05):
            self.peak_mib = max(self.peak_mib, *map(anonymous_mib, self.boards))

    def cost_s(self, work):
        before = processor_s(self.boards)
        work()
        return processor_s(self.boards) - before

    def peer_s(self, board, script):
        before = processor_s(())
        subprocess.run(board.machine.inside("sh", "-ec", script), env=PEER_ENVIRONMENT, check=True)
        return processor_s(()) - before


def ssh_to_itself(lab: Lab) -> str:
    """Returns a program like ssh. Its sshd is a child of the same shell, so that its time counts, and it listens nowhere."""
    key = f"{lab.directory}/ssh_key"
    make_key(key)
    sshd = (f"env LD_LIBRARY_PATH={LOGIN_PROGRAMS}/usr/lib/{os.uname().machine}-linux-gnu {LOGIN_PROGRAMS}/usr/sbin/sshd -i -f /dev/null "
            f"-h {key} -o AuthorizedKeysFile={key}.pub -o StrictModes=no")
    users = lab.write("passwd", "root:*:0:0::/root:/bin/sh\nsshd:*:99:99::/run/sshd:/bin/false\n")
    path = lab.write("ssh", f"""#!/bin/sh -e
cd $(mktemp -d -p {lab.directory}); mkfifo up down
unshare --mount sh -ec 'mount --bind {users} /etc/passwd; mount -t tmpfs run /run; mkdir /run/sshd; exec {sshd}' <up >down &
ssh -F /dev/null -i {key} -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o LogLevel=error \\
    -o "ProxyCommand=sh -c 'cat <down & exec cat >up'" "$@"
wait
""")
    os.chmod(path, 0o755)
    return path


def compare_with_peers(lab: Lab, meter: Meter, back_up: Callable[[], None], restore: Callable[[], None], title: str,
                       targets: dict[str, float]) -> None:
    manager, owner, holder = lab["m1"], lab["w1"], lab["w2"]
    source, copy = f"{owner.data_dir}/{FILES_OF_VOLUME}", f"{owner.data_dir}/copy"
    seen = f"/proc/{owner.pid}/root{source}"
    restic = f"{CACHE}/restic/usr/bin/restic -q --no-cache -r {copy}"
    program = f"{CACHE}/rsync/usr/bin/rsync"
    rsync = (f"{program} -aH --delete -e {ssh_to_itself(lab)} --rsync-path 'env LD_LIBRARY_PATH={PEER_ENVIRONMENT['LD_LIBRARY_PATH']} "
             f"{program}' {source}/ localhost:{copy}")

    def compare(name, work, script=None):
        own_s = meter.cost_s(work)
        row(f"{title}: {name}", own_s, "s", digits=2)
        if script:
            row(f"  against {os.path.basename(script.split()[0])}", own_s / meter.peer_s(owner, script), "x", targets.get(name), 2)

    def to_nowhere(*words):
        subprocess.run([lab.binary, "--run-dir", manager.run_dir, *words], stdout=subprocess.DEVNULL, check=True)

    open(f"{seen}/busy", "w").close()
    compare("first backup", back_up, f"{restic} init; {restic} backup {source}")
    add_photos(f"{seen}/new", 20, 900)
    compare("second backup", lambda: manager.es("backup", "run", timeout=TIMEOUT_S), f"{restic} backup {source}")
    compare("restore", restore, f"{restic} restore latest --target {copy}.restored")
    owner.machine.run("rm", "-r", copy, f"{copy}.restored", f"{source}/busy", timeout=TIMEOUT_S)
    compare("export", lambda: to_nowhere("volume", "export", "data"))
    compare("cp", lambda: to_nowhere("cp", "app:/data", "-"))
    compare("first pass", lambda: make_pass(manager, holder, "data", TIMEOUT_S), rsync)
    make_pass(manager, holder, "data")
    os.unlink(f"{seen}/clock")
    open(f"{seen}/busy", "w").close()
    time.sleep(0.3)
    compare("pass while a task appends", lambda: make_pass(manager, holder, "data"), rsync)
    times = [float(one) for one in open(f"{seen}/clock").read().split()]
    row(f"{title}: freeze", max(later - earlier for earlier, later in zip(times, times[1:])), "s", 0.25, 2)


def measure(title, count, size_bytes, targets):
    with Lab() as lab:
        room_mib = count * max(size_bytes, 4_600) // 900_000 + 300
        for name in ("m1", "w1", "w2"):
            mount_card(lab.board(name), 3 * room_mib, inodes=3 * count + 20_000)
        manager = lab.form(("m1",), ("w1", "w2"))
        owner = lab["w1"]
        holder_state = ("node", "update", "w2", "--availability")
        manager.es(*holder_state, "pause")
        manager.es("service", "create", "--name", "app", "--constraint", "node.role==worker", "--stop-grace-period", "0s",
                   "--mount", "source=data,target=/data", *shell(TASK))
        manager.es(*holder_state, "active")
        source = f"{owner.data_dir}/{FILES_OF_VOLUME}"
        add_photos(f"/proc/{owner.pid}/root{source}", count, size_bytes, is_compressible=IS_COMPRESSIBLE)
        owner.machine.run("sync", "-f", source)
        disk = BackupDisk(manager, 2 * room_mib)
        disk.mount()
        meter = Meter(list(lab.boards.values()))

        def back_up() -> None:
            manager.es("backup", "schedule", *key_flags(lab), "--no-images", "--node", "m1", "--dir", disk.mount_point, YEARLY,
                       timeout=TIMEOUT_S)

        def restore() -> None:
            manager.es("volume", "restore", *key_flags(lab), disk.files("*.backup")[-1].name, "data", timeout=TIMEOUT_S)

        if IS_ONLY_MEMORY:
            owner.machine.run("mount", "-o", "remount,discard", owner.data_dir)  # The move then frees the room for the restore.
            back_up()
        else:
            compare_with_peers(lab, meter, back_up, restore, title, targets)
        manager.es("volume", "move", "data", "w2", timeout=TIMEOUT_S)
        restore()
        row(f"{title}: memory, with a move and a restore", meter.peak_mib, "MiB", 64)


begin("Large volumes")
if FILES:
    measure(f"{FILES:,} files", FILES, 900, {"first backup": 0.5, "second backup": 0.5, "first pass": 1.3,
                                             "pass while a task appends": 0.25})
if LARGE_MB:
    measure(f"{LARGE_MB:,} MB", LARGE_MB // 10, 10_000_000, {"first backup": 0.5, "second backup": 1, "first pass": 0.45})
