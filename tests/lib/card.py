"""A board's data directory on a block device of its own, with ext4, as on an SD card."""
import os
import subprocess
import sys

# EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH: nothing more reaches the device. xfstests cuts the power in this way.
STOP_FILE_SYSTEM = "import fcntl, os, struct, sys; fcntl.ioctl(os.open(sys.argv[1], 0), 0x8004587d, struct.pack('I', 2))"


def mount_card(board, size_mib=600, inodes=None):
    """Restarts the daemon on the board's card, which is made at the first call. A mount lasts until the power is off."""
    board.stop_daemon()
    card = os.path.join(board.directory, "card")
    if not os.path.exists(card):
        subprocess.run(["mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0",
                        *(("-N", str(inodes)) if inodes else ()), card, f"{size_mib}M"], check=True, stdout=subprocess.DEVNULL)
    board.machine.run("mount", "-o", "loop,noatime", card, board.data_dir)
    board.start_daemon()


def written_bytes(board):
    """Syncs first, as the kernel does after half a minute."""
    board.machine.run("sync", "-f", board.data_dir)
    device = os.path.basename(board.machine.run("findmnt", "-no", "SOURCE", board.data_dir).stdout.strip())
    with open(f"/sys/block/{device}/stat") as file:
        return int(file.read().split()[6]) * 512


def cut_power(board):
    """Unlike Board.power_off(), this also loses what the kernel has not written to the card yet."""
    if board.is_running:  # a daemon that outlived its file system would report I/O errors, which no real power cut lets it do
        board.kill_daemon()
    board.machine.run(sys.executable, "-c", STOP_FILE_SYSTEM, board.data_dir)
    board.power_off()
