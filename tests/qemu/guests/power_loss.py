"""Cuts the power of a guest in the middle of writes, and makes the disks that earlier cuts could
have left. One boot then examines them all."""
import collections
import itertools
import os
import random
import subprocess

from lib.waiting import wait_for

from .virt import FILE_SYSTEM_BLOCKS
from .write_log import OUTCOMES, read_requests, replay

WRITES = 30
CUTS = int(os.environ.get("ES_CUTS", "8"))  # at most 24: QEMU has 32 places for devices

# After each acknowledgement, this writes the name to the block after the file system, without a
# flush. So the log of the disk tells exactly which writes were acknowledged before a cut.
WRITER = f"""
disk=$(disk data)
for i in $(seq 10000); do
    edgeswarm service create -d --name w$i --replicas 0 --no-resolve-image busybox &&
        echo w$i | dd of=$disk bs=4096 seek={FILE_SYSTEM_BLOCKS} conv=sync oflag=direct
done
"""
LOADER = "while :; do edgeswarm image load -i /files/other.tar; edgeswarm image rm other; done"

Cut = collections.namedtuple("Cut", "disk outcome acknowledged damaged")


def is_mark(request):
    return request.offset == FILE_SYSTEM_BLOCKS * 4096 and not request.is_flush


def acknowledged_in(requests):
    return {request.data.split()[0].decode() for request in requests if is_mark(request)}


class PowerLoss:
    def __init__(self, guest):
        """Pre: the guest has not been switched on yet."""
        self._guest = guest
        self._first_disk = self._copy(guest.disks["data"], "first")
        self._log = guest.write_log = guest.lab.write(f"{guest.name}/writes", b"")
        self.acknowledged = set()  # before the real cut
        self.cuts = []
        self.control = None  # a disk that has ignored flushes, and must show a loss

    def cut_during_writes(self):
        """Leaves the guest off, with the disks of the earlier cuts plugged in."""
        self._guest.sh(f"({WRITER}) >/dev/null 2>&1 & ({LOADER}) >/dev/null 2>&1 &")
        wait_for(f"{WRITES} acknowledged writes",
                 lambda: len(acknowledged_in(read_requests(self._log))) >= WRITES, 120, interval=0.5)
        self._guest.power_off()
        self._guest.write_log = None
        requests = read_requests(self._log)
        self.acknowledged = acknowledged_in(requests)
        marks = [at for at, request in enumerate(requests) if is_mark(request)]
        for number, end in enumerate(self._choose_ends(requests, marks)):
            self.cuts.append(self._make_disk(f"cut{number}", requests[:end], list(OUTCOMES)[number // 2 % len(OUTCOMES)]))
        without_flushes = [request for at, request in enumerate(requests) if at < marks[1] or not request.is_flush]
        self.control = self._make_disk("control", without_flushes, "all dropped")

    def _choose_ends(self, requests, marks):
        """In turn: just after an acknowledgement, and just before a flush. The more writes a flush
        would save, the likelier is a cut there."""
        flushes = [at for at in range(marks[0], len(requests)) if requests[at].is_flush]
        weights = [sum(not is_mark(one) for one in requests[before + 1:at]) for before, at in itertools.pairwise(flushes)]
        return [random.choices(flushes[1:], weights)[0] if number % 2 else random.choice(marks) + 1
                for number in range(CUTS)]

    def _make_disk(self, name, requests, outcome):
        path = self._guest.disks[name] = self._copy(self._first_disk, name)
        damaged = replay(path, [one for one in requests if not is_mark(one)], outcome)
        return Cut(name, outcome, acknowledged_in(requests), damaged)

    def _copy(self, disk, name):
        path = os.path.join(self._guest.directory, f"{name}.ext4")
        subprocess.run(["cp", "--sparse=always", disk, path], check=True)
        return path
