#!/usr/bin/env python3
"""Measures a pull over TLS, and `skopeo copy` of the same image. skopeo neither unpacks nor syncs; tar and sync add that."""
import resource
import shutil
import subprocess
import time

from report import begin, median, row, runs

from lib.archives import archive_of_layers, digest, gzip_layer
from lib.lab import Lab
from lib.registry import Registry

DIRECTORIES = ("usr/include/c++", "usr/lib/gcc")  # small and large files


def measure(board, work):
    """Seconds, and the megabytes that the daemon and this program's children have written."""
    def written():
        with open(f"/proc/{board.pid}/io") as file:
            own = next(int(line.split()[1]) for line in file if line.startswith("write_bytes"))
        return (own + 512 * resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock) / 1e6
    subprocess.run(["sync"], check=True)
    before, started = written(), time.monotonic()
    work()
    return time.monotonic() - started, written() - before


def main():
    count = runs(5)
    begin(f"pull ({count} runs, medians)")
    tar = subprocess.run(["tar", "-c", "-C", "/", *DIRECTORIES], capture_output=True, check=True).stdout
    layer = gzip_layer(tar)
    with Lab() as lab:
        registry = Registry(lab, is_private=False)
        image = registry.push(lab.write("image.tar", archive_of_layers([layer])), "bench:1")
        board = lab.board("m1", *registry.daemon_flags)
        out = f"{lab.directory}/copy"
        copy = f"skopeo --insecure-policy copy --src-tls-verify=false docker://{image} dir:{out}"
        ways = {"edgeswarm pull": lambda: board.es("pull", image),
                "peer: skopeo copy": lambda: board.machine.run(*copy.split()),
                "peer: skopeo copy, tar and sync": lambda: board.machine.run(
                    "sh", "-ec", f"{copy}; cd {out}; tar -xzf {digest(layer[0])[7:]}; sync -f .")}
        results = {name: [] for name in ways}
        for _ in range(count):
            for name, work in ways.items():
                results[name].append(measure(board, work))
                shutil.rmtree(out, ignore_errors=True)
            board.es("rmi", image)
    row("the layer", len(layer[0]) / 1e6, "MB")
    row("the layer, unpacked", len(tar) / 1e6, "MB")
    for name, pairs in results.items():
        row(name, median(took for took, _ in pairs), "s", digits=2)
        row("  written", median(size for _, size in pairs), "MB")


main()
