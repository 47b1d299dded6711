"""Layers of two releases of an application, and what their roll-out costs."""
import gzip
import io
import os
import random
import tarfile

from .archives import digest
from .programs import SLEEPER
from .waiting import wait_for

MAX_DAEMON_MIB = 24


def text_files(count, size):
    """Pairs of name and content, the same in each call. They compress to about half."""
    source = random.Random(count)
    return [(f"app/{number}", source.randbytes(size // 2).hex().encode()) for number in range(count)]


def host_files(*directories):
    """Pairs of name and content of the regular files below directories of this machine."""
    for directory in directories:
        for parent, _, names in sorted(os.walk(directory)):
            for path in sorted(os.path.join(parent, name) for name in names):
                if os.path.isfile(path) and not os.path.islink(path):
                    with open(path, "rb") as file:
                        yield path[1:], file.read()


def release_layer(files, release):
    """A layer as a build makes it: each release has its own times, and differs in one file of a hundred."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for number, (name, content) in enumerate(files):
            if number % 100 == 99:
                content = b"release %d\n" % release + content
            info = tarfile.TarInfo(name)
            info.size, info.mtime = len(content), 1_800_000_000 + 3600 * release
            tar.addfile(info, io.BytesIO(content))
    return gzip.compress(out.getvalue(), 6, mtime=0), digest(out.getvalue())


def received_bytes(machine):
    """With the headers of Ethernet, IP and TCP."""
    with open(f"/proc/{machine.pid}/net/dev") as file:
        return next(int(line.split(":")[1].split()[0]) for line in file if line.split(":")[0].strip() == "eth0")


def peak_mib(board):
    """The largest resident set of the daemon so far."""
    with open(f"/proc/{board.pid}/status") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM:")) / 1024


def roll_out(client, name, image, nodes, is_update=False, timeout=120):
    """Runs `image` on all nodes at once. `client`: a function for the command line of Docker or edgeswarm."""
    if is_update:
        client("service", "update", "-d", "--image", image, name)
    else:
        client("service", "create", "-d", "--name", name, "--mode", "global", "--network", "host",
               "--stop-grace-period", "10ms", "--update-parallelism", "0", image, *SLEEPER[1:])

    def is_everywhere():
        rows = client("service", "ps", "--format", "{{.Image}} {{.CurrentState}}", name).splitlines()
        return sum(row.startswith(image) and " Running" in row for row in rows) == nodes
    wait_for(f"{image} on {nodes} nodes", is_everywhere, timeout, interval=0.1)
