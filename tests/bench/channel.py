#!/usr/bin/env python3
"""Measures what the releases of a channel cost a site, with `busybox httpd` at 150 ms a round trip."""
import contextlib
import fcntl
import json
import os
import queue
import struct
import subprocess
import threading
import time

from report import begin, row
from lib.archives import archive_of_layers, busybox_layer  # after `report`, which finds its library

from lib.lab import Lab
from lib.programs import SLEEPER
from lib.releases import host_files, release_layer

BASE, TOP = "/usr/lib/gcc", "/usr/include"  # large and small files
NEAR, FAR, PORT, ONE_WAY_S = "192.0.2.1", "192.0.2.2", 8000, 0.075
TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001


class FarLink:
    """Packets to FAR return later, with their addresses swapped. So a machine reaches its own server as if it were far away."""

    def __init__(self, machine):
        self.received_bytes = self.connections = 0
        self._device, self._packets, name = os.open("/dev/net/tun", os.O_RDWR), queue.SimpleQueue(), f"far{os.getpid()}"
        fcntl.ioctl(self._device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_NO_PI))
        subprocess.run(["ip", "link", "set", name, "netns", str(machine.pid)], check=True)
        machine.run("sh", "-c", f"ip address add {NEAR} peer {FAR} dev {name} && ip link set {name} txqueuelen 10000 up")
        for work in (self._read, self._write):
            threading.Thread(target=self._until_removed, args=(work,), daemon=True).start()

    @staticmethod
    def _until_removed(work):
        """The device disappears with the machine."""
        with contextlib.suppress(OSError):
            work()

    def _read(self):
        while packet := os.read(self._device, 2048):
            if packet[0] == 0x45 and packet[9] == 6:  # TCP over IPv4
                self.received_bytes += len(packet) * (packet[20:22] == PORT.to_bytes(2, "big"))
                self.connections += packet[33] & 0x12 == 0x02  # SYN without ACK
                self._packets.put((time.monotonic() + ONE_WAY_S, packet[:12] + packet[16:20] + packet[12:16] + packet[20:]))

    def _write(self):
        while True:
            due, packet = self._packets.get()
            time.sleep(max(0, due - time.monotonic()))
            os.write(self._device, packet)


def timed(work):
    started = time.monotonic()
    work()
    return time.monotonic() - started


def measure(lab, first, rebuilt):
    """`first` and `rebuilt`: the archives of app:1 and app:3."""
    www, key = os.path.dirname(lab.write("www/index.html", "")), f"{lab.directory}/key"

    def bundle(*words):
        return subprocess.run([lab.binary, "bundle", *words], check=True, capture_output=True, text=True).stdout

    def create(sequence, build, *flags):
        web = {"image": f"app:{build}", "command": SLEEPER, "stop_grace_period": "0s", "environment": [f"V={sequence}"]}
        stack = lab.write("project/compose.yaml", json.dumps({"services": {"web": web}}))
        bundle("create", "-k", key, "--sequence", str(sequence), "-i", first if build == 1 else rebuilt, "-s", f"shop={stack}",
               *flags, f"{www}/a.bundle")

    settings = lab.write("conf", f"{bundle('key', key)}bundle-url = http://{FAR}:{PORT}/a.bundle\n")
    board = lab.form(("m1",), (), with_image=False)
    board.machine.start("busybox", "httpd", "-f", "-p", str(PORT), "-h", www, output=subprocess.DEVNULL)
    link, size = FarLink(board.machine), os.path.getsize(first)
    row("the image", size / 1e6, "MB", digits=1)
    releases = (("first release", 1, None, None), ("changed variable", 1, 0.001, None), ("rebuilt layer", 3, 0.02, 60))
    for sequence, (title, build, share, limit_s) in enumerate(releases, 1):
        create(sequence, build)
        link.received_bytes = link.connections = 0
        took = timed(lambda: board.machine.run(board.binary, "--run-dir", board.run_dir, "bundle", "apply", "--config", settings,
                                               "--scheduled", timeout=900))
        assert board.es("exec", "shop_web", "sh", "-c", "echo $V") == str(sequence)
        row(f"{title} / image", link.received_bytes / size, "", share, 5)
        row("  requests", link.connections, "")
        row("  until it runs", took, "s", limit_s, 1)
    row("bundle / image", os.path.getsize(f"{www}/a.bundle") / size, "", digits=3)
    for title, limit_s in (("first bundle with shared images", None), ("one more", 1)):
        row(title, timed(lambda: create(4, 3, "--shared", f"{www}/images")), "s", limit_s, 2)


def main():
    begin("channel")
    with Lab() as lab:
        base = [busybox_layer(lab), release_layer(host_files(BASE), 1)]
        measure(lab, *(lab.write(f"{build}.tar", archive_of_layers([*base, release_layer(host_files(TOP), build)], f"app:{build}"))
                       for build in (1, 3)))


if __name__ == "__main__":
    main()
