"""Plays days on both sides of one lab, and finds the differences."""
import contextlib
import dataclasses
import pathlib
import re
import socket
import subprocess
import tarfile
import threading
import time

from lib.archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from lib.lan import SWITCH_ADDRESS
from lib.registry import Registry
from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

from .accepted import row_for
from .machines import Engine, PrivateBoard
from .observations import observe
from .projects import INTERNET_CLIENT, SERVICES
from .sides import Compose, Edgeswarm

PATIENCE_S = 4  # A new difference must last this long, because names and routes take a moment to reach the other board.
DIVERGENCES = ("command", "running", "owner's network")  # When one of these aspects differs, nothing else can be compared.
PEER_SCRIPT = b'#!/bin/sh\nprintf "Content-Type: text/plain\\r\\n\\r\\n%s %s" "$PROBE_SERVICE" "$REMOTE_ADDR"\n'


class InvalidProject(Exception):
    """Compose itself fails, so there is nothing to compare with."""


@dataclasses.dataclass
class Difference:
    day: list  # It ends with the step that shows the difference.
    service: str
    aspect: str
    compose: str
    ours: str
    error: str

    @property
    def event(self):
        return self.day[-1]["event"]

    @property
    def services(self):
        return self.day[-1]["document"]["services"]

    @property
    def keys(self):
        return self.services[self.service]

    @property
    def kind(self):
        """One line that is the same if another service or project shows this difference."""
        has_history = self.aspect.split()[0] in ("command", "running", "process", "image", "data", "content")
        text = f"{self.aspect}{f' after {self.event}' * has_history}: {self.compose or '-'} | {self.ours or '-'}"
        text = re.sub(rf"(?<![a-z])({'|'.join(SERVICES)})\b", "SERVICE", text)
        text = re.sub(r"(version|edition) \d+", r"\1 N", text)
        return re.sub(r"(SERVICE/)?mark-SERVICE:\d+( (SERVICE/)?mark-SERVICE:\d+)*", "marks", text)


def deny_all_names(server):
    """Without an answer from outside, Docker lets the lookup of an unknown name time out."""
    while True:
        query, client = server.recvfrom(512)
        server.sendto(query[:2] + b"\x81\x83" + query[4:], client)


def observe_patiently(side, step):
    try:
        return wait_for("the answers of the programs", lambda: observe(side, step))
    except Failed as failure:
        side.error = str(failure)
        return {(SERVICES[0], "command"): "no answer"}


def differing_keys(theirs, ours):
    """Leaves out what only follows from another difference."""
    keys = sorted(key for key in theirs.keys() | ours.keys() if theirs.get(key) != ours.get(key))
    for cause in DIVERGENCES:
        if causes := [key for key in keys if key[1] == cause]:
            return causes
    ends_with_process = ("data /layer", "data /mnt/tmpfs", "data /mnt/memory")
    keys = [key for key in keys if not (key[1].startswith(ends_with_process) and (key[0], "process") in keys)]
    return [key for key in keys if not key[1].startswith(("peer", "client address")) or (key in theirs and key in ours)]


class Comparison:
    """`is_control`: a second Docker Compose takes the place of the boards, and no difference is accepted."""

    def __init__(self, lab, is_control):
        self.lab, self._is_control, self._played = lab, is_control, 0
        self.registry = Registry(lab, is_private=False)
        self._busybox = busybox_layer(lab)
        self._datagrams = pathlib.Path(lab.directory, "datagrams")
        subprocess.run(["gcc", "-static", "-s", "-o", self._datagrams, pathlib.Path(__file__).with_name("datagrams.c")], check=True)
        self.used_rows = set()
        lab.lan.machine.run("ip", "address", "add", INTERNET_CLIENT, "dev", "lo")
        server = lab.lan.machine.in_network(lambda: socket.socket(type=socket.SOCK_DGRAM))
        server.bind((SWITCH_ADDRESS, 53))
        threading.Thread(target=deny_all_names, args=(server,), daemon=True).start()
        ours = self._compose("d2") if is_control else self._edgeswarm()
        self._sides = (self._compose("d1"), ours)

    def _compose(self, name):
        return Compose(Engine(self.lab, name, ("--insecure-registry", self.registry.address)).power_on())

    def _edgeswarm(self):
        boards = [PrivateBoard(self.lab, name, self.registry.daemon_flags).power_on() for name in ("m1", "w1")]
        self.lab.form(("m1",), ("w1",), with_image=False)
        return Edgeswarm(*boards)

    def on_both(self, work):
        return [future.result() for future in [side.thread.submit(work, side) for side in self._sides]]

    def _push(self, project, version):
        layer = tar_of([member("bin/program", data=pathlib.Path(__file__).with_name("program.sh").read_bytes(), mode=0o755),
                        member("bin/datagrams", data=self._datagrams.read_bytes(), mode=0o755),
                        *(member(name, tarfile.DIRTYPE, mode=0o755) for name in ("www", "www/cgi-bin", "mnt")),
                        *(member(name, tarfile.DIRTYPE, mode=0o777) for name in ("layer", "mnt/seeded")),
                        member("www/cgi-bin/peer", data=PEER_SCRIPT, mode=0o755),
                        *(member(name, data=b"version %d" % version) for name in ("version", "mnt/seeded/file"))])
        archive = archive_of_layers([self._busybox, gzip_layer(layer)], settings={"Env": ["PATH=/bin", "FROM_IMAGE=1"]})
        return self.registry.push(self.lab.write("image.tar", archive), f"program:{project}")

    def play(self, day, is_wanted, stop_early):
        """Returns the differences that are wanted and not accepted. Raises InvalidProject.

        `stop_early` ends the day at the first of them. It always ends when the sides no longer run the same services.
        """
        self._played += 1
        project, found = f"p{self._played}x", []  # Both sides remember images and volumes by name.
        unaccepted = set()
        image = self._push(project, 0)
        self.on_both(lambda side: side.begin(project, image))
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self.on_both, lambda side: side.end())
            for number, step in enumerate(day):
                if step["event"] in ("move tag", "pull"):
                    self._push(project, number)
                self.on_both(lambda side: side.take(step))
                if self._sides[0].error:
                    raise InvalidProject(self._sides[0].error)
                new, has_diverged = self._compare(day[:number + 1], is_wanted, unaccepted)
                found += new
                if has_diverged or (found and stop_early):
                    break
                self.on_both(lambda side: side.mark(number))
        return found

    def _compare(self, day, is_wanted, unaccepted):
        """`unaccepted` collects each (service, aspect) that has differed on this day, so that later events are not blamed for it."""
        deadline = None
        while True:
            is_last = deadline is not None and time.monotonic() > deadline
            theirs, ours = self.on_both(lambda side: observe_patiently(side, day[-1]))
            differences = [Difference(day, *key, theirs.get(key, ""), ours.get(key, ""), self._sides[1].error)
                           for key in differing_keys(theirs, ours)]
            rows = [None if self._is_control else row_for(one) for one in differences]
            without_row = {(one.service, one.aspect): one for one, row in zip(differences, rows) if row is None}
            new = [one for key, one in without_row.items() if key not in unaccepted and is_wanted(one)]
            if is_last or not new:
                unaccepted.update(without_row)
                self.used_rows.update(filter(None, rows))
                return new, any(one.aspect in DIVERGENCES for one in differences) or self._sides[0].error
            deadline = deadline or time.monotonic() + PATIENCE_S * TIMEOUT_SCALE
            time.sleep(1)
