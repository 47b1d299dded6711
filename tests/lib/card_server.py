"""Serves one file through FUSE at the speed of an ordinary SD card, one request at a time.

usage: card_server.py BACKING_FILE MOUNT_POINT. It speaks the kernel's protocol (fuse(4)) itself, because a loop
device needs only six of its operations. The link BACKING_FILE.fault sets a fault; see SlowCard.fail().
"""
import ctypes
import errno
import os
import stat
import struct
import sys
import time

# The minimum rates of application class A1 (SD Physical Layer Specification), and the limit of a Raspberry Pi's slot.
BYTES_PER_SECOND = {"read": 40e6, "write": 12e6}
SEEK_S = {"read": 1 / 1500, "write": 1 / 600}
FLUSH_S = 0.005
SECTOR_BYTES = 512
GETATTR, OPEN, READ, WRITE, RELEASE, FSYNC, INIT = 3, 14, 15, 16, 18, 20, 26
HEADER_BYTES, WRITE_HEADER_BYTES, MAX_WRITE_BYTES = 40, 40, 1 << 20
FUSE_BIG_WRITES, FUSE_MAX_PAGES, FOPEN_DIRECT_IO = 1 << 5, 1 << 22, 1


def set_fault(link, kind, offset=0):
    os.symlink(f"{kind} {offset}", link + ".new")
    os.replace(link + ".new", link)


class Card:
    def __init__(self, path):
        self.file = os.open(path, os.O_RDWR)
        self.next_offset = {}
        self.fault_link = path + ".fault"
        self.dropped = {}  # the sectors that it has confirmed, and has only in its cache

    def fault(self):
        """Returns the kind of the fault, and its offset. Blocks while the card hangs."""
        while (words := os.readlink(self.fault_link).split())[0] == "hang":
            time.sleep(0.1)
        return words[0], int(words[1])

    def access(self, direction, offset, size, data):
        kind, bad_offset = self.fault()
        is_bad = kind == "unreadable" and offset <= bad_offset < offset + size
        if (is_bad and direction == "read") or (kind == "read-only" and direction == "write"):
            raise OSError(errno.EIO, kind)
        if is_bad:  # a card gives a block another place when it is written
            set_fault(self.fault_link, "none")
        if kind != "drop-writes":
            self.dropped.clear()
        sectors = range(offset, offset + size, SECTOR_BYTES)
        if direction == "read":
            stored = os.pread(self.file, size, offset)
            return b"".join(self.dropped.get(at) or stored[at - offset:at - offset + SECTOR_BYTES]
                            for at in sectors) if self.dropped else stored
        if kind == "drop-writes":
            self.dropped.update((at, bytes(data[at - offset:at - offset + SECTOR_BYTES])) for at in sectors)
        else:
            os.pwrite(self.file, data, offset)
        return struct.pack("<II", size, 0)

    def transfer(self, direction, body):
        _, offset, size = struct.unpack_from("<QQI", body)
        is_sequential = self.next_offset.get(direction) == offset
        self.next_offset[direction] = offset + size
        end = time.monotonic() + size / BYTES_PER_SECOND[direction] + (0 if is_sequential else SEEK_S[direction])
        response = self.access(direction, offset, size, body[WRITE_HEADER_BYTES:])
        time.sleep(max(0, end - time.monotonic()))
        return response

    def respond(self, operation, body):
        """Returns None for an operation that it does not have."""
        if operation == INIT:
            return struct.pack("<IIIIHHIIHH32x", 7, 31, 0, FUSE_BIG_WRITES | FUSE_MAX_PAGES, 0, 0, MAX_WRITE_BYTES, 1,
                               MAX_WRITE_BYTES // 4096, 0)
        if operation == GETATTR:
            return struct.pack("<QII6Q3I7I", 3600, 0, 0, 1, os.fstat(self.file).st_size, *[0] * 7,
                               stat.S_IFREG | 0o600, 1, 0, 0, 0, 4096, 0)
        if operation == OPEN:
            return struct.pack("<QII", 0, FOPEN_DIRECT_IO, 0)
        if operation in (READ, WRITE):
            return self.transfer("read" if operation == READ else "write", body)
        if operation == FSYNC:
            time.sleep(FLUSH_S)
        return b"" if operation in (FSYNC, RELEASE) else None


def main(backing, mount_point):
    card, channel = Card(backing), os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={channel},rootmode={stat.S_IFREG:o},user_id=0,group_id=0"
    if ctypes.CDLL(None).mount(b"card", mount_point.encode(), b"fuse", 0, options.encode()) != 0:
        sys.exit("cannot mount the card")
    buffer = bytearray(MAX_WRITE_BYTES + 4096)
    while True:
        request = memoryview(buffer)[:os.readv(channel, [buffer])]
        _, operation, unique = struct.unpack_from("<IIQ", request)
        try:
            response, code = card.respond(operation, request[HEADER_BYTES:]), errno.ENOSYS
        except OSError as error:
            response, code = None, error.errno
        header = struct.pack("<IiQ", 16 + len(response or b""), -code if response is None else 0, unique)
        try:
            os.writev(channel, [header, response or b""])
        except FileNotFoundError:  # the kernel expects no response to this request
            pass


if __name__ == "__main__":
    main(*sys.argv[1:])
