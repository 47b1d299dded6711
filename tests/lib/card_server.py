"""Serves one file through FUSE at the speed of an ordinary SD card, one request at a time.

usage: card_server.py BACKING_FILE MOUNT_POINT. It speaks the kernel's protocol (fuse(4)) itself, because a loop
device needs only six of its operations.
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
GETATTR, OPEN, READ, WRITE, RELEASE, FSYNC, INIT = 3, 14, 15, 16, 18, 20, 26
HEADER_BYTES, WRITE_HEADER_BYTES, MAX_WRITE_BYTES = 40, 40, 1 << 20
FUSE_BIG_WRITES, FUSE_MAX_PAGES, FOPEN_DIRECT_IO = 1 << 5, 1 << 22, 1


class Card:
    def __init__(self, path):
        self.file = os.open(path, os.O_RDWR)
        self.next_offset = {}

    def transfer(self, direction, body):
        _, offset, size = struct.unpack_from("<QQI", body)
        is_sequential = self.next_offset.get(direction) == offset
        self.next_offset[direction] = offset + size
        end = time.monotonic() + size / BYTES_PER_SECOND[direction] + (0 if is_sequential else SEEK_S[direction])
        if direction == "read":
            response = os.pread(self.file, size, offset)
        else:
            response = struct.pack("<II", os.pwrite(self.file, body[WRITE_HEADER_BYTES:], offset), 0)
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
        response = card.respond(operation, request[HEADER_BYTES:])
        header = struct.pack("<IiQ", 16 + len(response or b""), -errno.ENOSYS if response is None else 0, unique)
        try:
            os.writev(channel, [header, response or b""])
        except FileNotFoundError:  # the kernel expects no response to this request
            pass


if __name__ == "__main__":
    main(*sys.argv[1:])
