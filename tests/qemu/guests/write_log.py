"""Reads what QEMU's driver blklogwrites has recorded, and makes the disks that a power cut could leave.

The format is that of Linux's dm-log-writes: a sector that describes the log, then for each request a
sector that describes it, and its data.
"""
import collections
import random
import struct

SECTOR = 512
FLUSH, DISCARD = 1, 4

Request = collections.namedtuple("Request", "offset data is_flush")

# What becomes of a write that no flush has followed: which of its sectors reach the disk.
OUTCOMES = {
    "all dropped": lambda sectors: [],
    "some dropped": lambda sectors: random.choice([[], sectors]),
    "torn": lambda sectors: sectors[:random.randrange(len(sectors) or 1)],
    "scattered": lambda sectors: [one for one in sectors if random.random() < 0.5],
}


def read_requests(path):
    """The log may end anywhere, because QEMU is still writing it, or was killed."""
    requests = []
    with open(path, "rb") as log:
        log.seek(SECTOR)
        while len(header := log.read(SECTOR)) == SECTOR:
            sector, count, flags = struct.unpack_from("<QQQ", header)
            size = 0 if flags & DISCARD else count * SECTOR
            data = log.read(size)
            if len(data) < size or not (count or flags):
                break
            requests.append(Request(sector * SECTOR, data, bool(flags & FLUSH)))
    return requests


def flushed_count(requests):
    """How many of the requests a flush has made safe."""
    return next((count for count in range(len(requests), 0, -1) if requests[count - 1].is_flush), 0)


def replay(path, requests, outcome):
    """Applies the requests to a disk, which then loses its power. Returns how many writes suffered."""
    safe, damaged = flushed_count(requests), 0
    with open(path, "r+b") as disk:
        for request in requests[:safe]:
            disk.seek(request.offset)
            disk.write(request.data)
        for request in requests[safe:]:
            sectors = list(range(0, len(request.data), SECTOR))
            kept = OUTCOMES[outcome](sectors)
            damaged += kept != sectors
            for at in kept:
                disk.seek(request.offset + at)
                disk.write(request.data[at:at + SECTOR])
    return damaged
