#!/bin/bash
# A zstd frame may end with a checksum, and one would expect Linux to accept it in a block of SquashFS, as unsquashfs does. It does,
# unless the block is full and the checksum reaches into the next page of the device. Linux then has no page left for output before the
# frame has ended, and the read fails with EIO. mksquashfs writes no checksums, so only other writers meet this, in about one of a
# thousand blocks. platform/linux/layers/squashfs.cpp writes none.
#
# Seen with Linux 7.3, zstd 1.5.4 and squashfs-tools 4.5.1:
#   the block ends at 4096: unsquashfs reads it, Linux reads it
#   the block ends at 4098: unsquashfs reads it, Linux fails
#
# Run it as root on Debian 12. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'umount -q "$work/mnt" || true; rm -rf "$work"' EXIT
cd "$work"
apt-get -qq -o APT::Sandbox::User=root download zstd=1.5.4+dfsg2-5 squashfs-tools=1:4.5.1-1
for package in *.deb; do dpkg -x "$package" root; done
PATH=$work/root/usr/bin:$PATH
mkdir mnt
head -c 65536 /dev/zero | tr '\0' x >file
zstd -q --check file

# Writes a file system with the one file, whose one block ends at the given position. Its tables are not compressed.
make_image() {
  python3 - "$1" <<'END'
import struct, sys
end, frame = int(sys.argv[1]), open("file.zst", "rb").read()
table = lambda content: struct.pack("<H", len(content) | 0x8000) + content
listing = struct.pack("<3I4H", 0, 0, 1, 0, 0, 2, 3) + b"file"
file = struct.pack("<4H7I", 2, 0o644, 0, 0, 0, 1, end - len(frame), 2**32 - 1, 0, 65536, len(frame))
root = struct.pack("<4H4I2HI", 1, 0o755, 0, 0, 0, 2, 0, 2, len(listing) + 3, 0, 3)
directories_at = end + len(table(file + root))
ids_at = directories_at + len(table(listing))
tables = table(file + root) + table(listing) + table(bytes(4)) + struct.pack("<Q", ids_at)
size, none = end + len(tables), 2**64 - 1
superblock = struct.pack("<5I6H8Q", 0x73717368, 2, 0, 65536, 0, 6, 16, 0, 1, 4, 0, len(file), size, size - 8, none, end, directories_at,
                         ids_at, none)
open("image", "wb").write((superblock.ljust(end - len(frame), b"\0") + frame + tables).ljust(8192, b"\0"))
END
}

seen=
for end in 4096 4098; do
  make_image $end
  unsquashfs -cat image file | cmp - file
  mount -t squashfs -o ro,loop image mnt
  if cmp -s mnt/file file; then result='reads it'; else result=fails; fi
  umount mnt
  echo "the block ends at $end: unsquashfs reads it, Linux $result"
  seen+="$result;"
done
[[ $seen == 'reads it;fails;' ]]
