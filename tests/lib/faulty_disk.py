"""Data disks that fail or stall on command: see faulty_disk.c."""
import os
import subprocess

WRAPPER = """#!/bin/sh
[ "$1" = daemon ] || exec {binary} "$@"
for word in "$@"; do
  [ "$last" = --data-dir ] && directory=$word
  last=$word
done
export FAULTY_DISK="$directory/store" FAULTY_DISK_CONTROL="$directory/../disk-fault" LD_PRELOAD={library}
exec {binary} "$@"
"""


def use_faulty_disks(lab):
    """From now on every daemon runs with a C library whose writes and syncs follow set_disk_fault()."""
    library = os.path.join(lab.directory, "faulty_disk.so")
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "faulty_disk.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library, source, "-ldl"], check=True)
    wrapper = os.path.join(lab.directory, "edgeswarm-on-a-faulty-disk")
    with open(wrapper, "w") as file:
        file.write(WRAPPER.format(binary=lab.binary, library=library))
    os.chmod(wrapper, 0o755)
    lab.binary = wrapper


def set_disk_fault(board, text):
    """`text`: "write ERRNO", "sync ERRNO" or "slow MILLISECONDS"; "" ends the fault."""
    path = os.path.join(board.directory, "disk-fault")
    if not text:
        return os.remove(path)
    with open(path + ".new", "w") as file:
        file.write(text)
    return os.rename(path + ".new", path)
