"""Boards with the two slots of the card image, as plain files, and systems for them (docs/internals/formats/card.md).

The daemons are real. This module plays U-Boot, the image's init, its guard and systemd's reboot.

    systems = Systems(lab)                   # before the first board
    systems.board("m1")
    systems.upgrade(lab["m1"], systems.system_bundle(systems.system()))
"""
import hashlib
import os
import pathlib
import shutil
import struct
import subprocess
import zlib

from .board import Board
from .lan import PREFIX
from .namespaces import Machine
from .upgrades import UPGRADE_TIMEOUT, Builds
from .waiting import wait_for

FLASHED = "20260101-flashed"
PLATFORM = "linux/" + {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
MAGIC, STATE_OFFSETS = 0x31425345, (1 << 20, 2 << 20)
HEADER_BYTES, SLOT_BYTES = 1024, 128 << 20


def system_file(version, size=1 << 20, platform=PLATFORM, layout=1, fault="", program=""):
    """`fault`: "no daemon" or "no network". `program`: the path of its edgeswarm, if that is not the one under test."""
    body = os.urandom(size - HEADER_BYTES)
    lines = {"platform": platform, "version": version, "card-layout": layout,
             "size": size, "sha256": hashlib.sha256(body).hexdigest(), "fault": fault, "program": program}
    return ("edgeswarm system 1\n" + "".join(f"{key}={value}\n" for key, value in lines.items())).encode().ljust(HEADER_BYTES, b"\0") + body


class SlotBoard(Board):
    def __init__(self, lab, name, daemon_flags, loader):
        super().__init__(lab, name, len(lab.boards) + 1, daemon_flags)
        self.loader = loader
        self.boots = []  # the version of each system that has started
        self.home = pathlib.Path(self.directory)
        self.card_file = self.home / "run/edgeswarm-card"
        self.environment = {"EDGESWARM_CARD": str(self.card_file)}
        for file, content, size in (("card", b"", 3 << 20), ("slot2", system_file(FLASHED), SLOT_BYTES), ("slot3", b"", SLOT_BYTES)):
            (self.home / file).write_bytes(content)
            os.truncate(self.home / file, size)
        for directory in ("local", "root"):
            (self.home / directory).mkdir()
        self.systemctl = self.home / "local/systemctl"
        self.systemctl.write_text(f'#!/bin/sh\n[ "$*" = reboot ] && : >{self.run_dir}/reboot\n')
        self.systemctl.chmod(0o755)

    def _newest_state(self):
        card = (self.home / "card").read_bytes()
        copies = [(struct.unpack_from("<6I", card, at), at) for at in STATE_OFFSETS]
        return max(((words[1], at, words[2:5]) for words, at in copies if words[0] == MAGIC and words[5] == zlib.crc32(card[at:at + 20])),
                   default=(0, STATE_OFFSETS[1], (2, 0, 0)))

    def state(self):
        """The good slot, the one on trial, and the attempts that are left."""
        return self._newest_state()[2]

    def _write_state(self, *state):
        sequence, at, _ = self._newest_state()
        words = struct.pack("<5I", MAGIC, sequence + 1, *state)
        with open(self.home / "card", "r+b") as card:
            card.seek(sum(STATE_OFFSETS) - at)
            card.write(words + struct.pack("<I", zlib.crc32(words)))

    def header(self, slot):
        with open(self.home / f"slot{slot}", "rb") as file:
            return dict(line.split("=", 1) for line in file.read(HEADER_BYTES).decode().rstrip("\0").splitlines()[1:])

    def is_intact(self, slot):
        header = self.header(slot)
        with open(self.home / f"slot{slot}", "rb") as file:
            return hashlib.sha256(file.read(int(header["size"]))[HEADER_BYTES:]).hexdigest() == header["sha256"]

    def mount_local_programs(self):
        self.machine.run("mount", "--bind", self.home / "local", "/usr/local/bin")

    def power_on(self, wait=True):
        good, trial, attempts = self.state()
        is_trial = bool(trial and attempts)
        if is_trial:
            self._write_state(good, trial, attempts - 1)
        self.slot = trial if is_trial else good
        assert self.is_intact(self.slot), f"{self.name} boots a slot that is half written"
        system = self.header(self.slot)
        self.boots.append(system["version"])
        if system["fault"] == "no daemon":
            assert is_trial, "nothing would reboot this board"
            return self.power_on(wait)
        self.machine = Machine(self.name)
        self.port = self.lab.lan.plug_in(self.machine, self.number)
        if system["fault"] == "no network":
            self.machine.run("ip", "address", "del", f"{PREFIX}.{self.number}/24", "dev", "eth0")
        shipped = self.home / "root/edgeswarm"
        shipped.unlink(missing_ok=True)
        os.link(system["program"] or self.lab.binary, shipped)
        self.machine.run("mount", "--bind", "-o", "ro", shipped.parent, shipped.parent)
        self.mount_local_programs()
        local = "/usr/local/bin/edgeswarm"
        self.binary = local if os.path.exists(f"/proc/{self.machine.pid}/root{local}") else str(shipped)
        self.card_file.parent.mkdir(exist_ok=True)
        self.card_file.write_text(f"device={self.home}/card\nslot2={self.home}/slot2\nslot3={self.home}/slot3\nslot={self.slot}\n"
                                  f"trial={is_trial:d}\nversion={system['version']}\ncard-layout=1\n"
                                  f"loader={self.loader}\nprogram={shipped}\n")
        self.start_daemon(wait)
        return self

    def wants_reboot(self):
        return (self.home / "run/reboot").exists()

    def has_committed(self):
        return (self.home / "run/edgeswarm-committed").exists()

    def apply(self, *args):
        """Runs `bundle apply` on the board, and returns its CompletedProcess."""
        return self.on_board("bundle", "apply", *self.daemon_flags, *args, before=("env", f"EDGESWARM_CARD={self.card_file}"))


class Systems(Builds):
    """Each system is from a later day than the one before it."""

    def __init__(self, lab):
        super().__init__(lab)
        self._day = 20270000
        self.version = None  # of the last system

    def board(self, name, loader="u-boot"):
        self.lab.boards[name] = SlotBoard(self.lab, name, self.daemon_flags, loader)
        return self.lab[name].power_on()

    def system(self, version=None, program=None, **options):
        """The path of a system file. `options`: see system_file()."""
        self._day += 1
        self.version = version or f"{self._day}-test"
        kept = shutil.copy(program, os.path.join(self.lab.directory, f"program-{self._day}")) if program else ""
        if kept:
            os.chmod(kept, 0o755)
        return self.lab.write(f"builds/{self._day}.system", system_file(self.version, program=kept, **options))

    def system_bundle(self, *systems, program=None):
        return self.bundle(program, *(word for one in systems for word in ("--system", one)))

    def reboot_until(self, what, condition, timeout=UPGRADE_TIMEOUT):
        """Waits for the condition, and meanwhile reboots each board that asks for it."""
        def step():
            waiting = [board for board in self.lab.boards.values() if isinstance(board, SlotBoard) and board.wants_reboot()]
            if len(waiting) > 1:
                raise RuntimeError(f"{[board.name for board in waiting]} reboot at once")
            for board in waiting:
                board.shut_down()
                board.power_on()
            return condition()
        return wait_for(what, step, timeout, 0.2)

    def upgrade(self, manager, *args):
        """Runs `edgeswarm upgrade` to its end, and returns its CompletedProcess."""
        command = subprocess.Popen([self.lab.binary, "--run-dir", manager.run_dir, "upgrade", *args], text=True,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            self.reboot_until("the upgrade to end", lambda: command.poll() is not None)
        finally:
            command.kill()
            output = command.communicate()
            print(*output)
        return subprocess.CompletedProcess(command.args, command.returncode, *output)


def systems_of(manager):
    """The version of each node's system, as `node ls` shows it."""
    return dict(line.split("=") for line in manager.es("node", "ls", "--format", "{{.Hostname}}={{.System}}").splitlines())
