"""The card's choice of a slot (docs/internals/formats/card.md), with the real U-Boot, scripts and initramfs, on QEMU's Pi 3 for arm64 and
its Pi 2 for armhf. The systems are stand-ins, and the test writes what the daemon would."""
import contextlib
import gzip
import os
import pathlib
import random
import re
import shutil
import struct
import subprocess
import tempfile

import pytest

from guests import systems
from guests.card import MODELS, SECTOR, STATE_OFFSETS, Card, State
from guests.guest import QUICK_EMULATION
from lib.lab import ROOT
from lib.waiting import wait_for

STARTED = "Starting kernel"
TRIAL_TIMEOUT_S = 60  # on a busy machine, an emulated kernel needs half of this from the start of the guard to the commit
# The stand-in for a system. If the test has left a state in /commit, it commits as the daemon would.
INIT = """#!/bin/busybox sh
trap 'echo "stand-in: asked to reboot"' INT
mount -t tmpfs run /run
[ ! -e /commit ] || { dd if=/commit of=${system%p?} bs=1M seek=1 conv=fsync && touch /run/edgeswarm-committed; }
echo "stand-in: slot ${system##*p}, trial=$trial, loader=$loader."
has_guard() { ps | grep -q ' [/]busybox sh /init'; }
has_guard && { while has_guard; do sleep 2; done; echo "stand-in: the guard has ended"; }
while :; do sleep 1; done
"""


def small_system(files, path):
    systems.run("mke2fs", "-qF", "-t", "ext4", "-O", "none,extent,filetype", "-b", "4096", "-N", "16", "-d", files, path, "200")
    return path


class Bench:
    """The systems and the card image of one architecture."""
    def __init__(self, architecture, directory):
        self.architecture, self.directory = architecture, directory
        debian = systems.debian_of(architecture)
        self.root = directory / "root"
        for name in ("bin", "dev", "proc", "run", "sbin", f"usr/lib/modules/{systems.release_of(debian)}"):
            (self.root / name).mkdir(parents=True)
        shutil.copy(f"{debian}/bin/busybox", self.root / "bin")
        (self.root / "sbin/init").write_text(INIT)
        (self.root / "sbin/init").chmod(0o755)
        self.linux = systems.pack(architecture, debian, self.root, directory / "linux")
        self.old, self.new, self.ancient = map(self._without_linux, ("old", "new", "ancient"))
        self.image = directory / "image"
        systems.run(f"{ROOT}/toolchains/image/build-card", architecture, self.old, self.image)

    def _without_linux(self, name):
        """A small system that U-Boot starts at once. Its kernel has only the header for arm64, and a loop."""
        loop = 0x14000000 if self.architecture == "arm64" else 0xeafffffe
        kernel = struct.pack("<I4xQQQ24x4s4x", loop, 0, 1 << 20, 8, b"ARM\x64") + random.randbytes(200_000)
        files, path = self.directory / f"{name}.files", self.directory / name
        files.mkdir()
        if self.architecture == "arm64":
            kernel = gzip.compress(kernel)
        (files / "slot.scr").write_bytes(systems.read_file(self.linux, "slot.scr"))
        (files / "uImage").write_bytes(systems.u_boot_image(self.architecture, "kernel", f"system {name}", kernel))
        (files / "uInitrd").write_bytes(systems.u_boot_image(self.architecture, "ramdisk", "initramfs", random.randbytes(100_000)))
        (files / "root.squashfs").write_bytes(random.randbytes(400_000))
        return small_system(files, path)

    def with_script(self, text):
        """A system that has only this script. None: its file is empty."""
        files, path = self.directory / "script.files", self.directory / "script"
        files.mkdir(exist_ok=True)
        (files / "slot.scr").write_bytes(systems.u_boot_image(self.architecture, "script", "", f"{text}\n".encode()) if text else b"")
        return small_system(files, path)

    @contextlib.contextmanager
    def powered(self, card, serial_input=os.devnull, trial_timeout_s=600):
        """Yields a function that waits for a text on the console, and returns all that it has shown. The end cuts the power."""
        log = self.directory / "console"
        options = f"{card.read_boot_file('cmdline.txt').decode().strip()} trial_timeout={trial_timeout_s} {QUICK_EMULATION}"
        # The pins have the second UART of a Pi 3, and the first of a Pi 2.
        pins = ["-serial", "null"] * (self.architecture == "arm64") + ["-serial", "stdio"]

        def shown(text):
            console = log.read_text(errors="replace")
            assert text in console, console[-1500:]
            return console
        with open(log, "wb") as output, open(serial_input, "rb") as source:
            qemu = subprocess.Popen([*card.qemu_command(MODELS[self.architecture], options), *pins, "-nodefaults", "-display", "none"],
                                    stdin=source, stdout=output, stderr=output)
        try:
            yield lambda text: wait_for(f"`{text}` on the console", lambda: shown(text), 60)
        finally:
            qemu.kill()
            qemu.wait()

    def boot(self, card, **options):
        """Cuts the power when U-Boot starts a kernel. Returns the name of its system, its slot, and whether it is on trial."""
        with self.powered(card, **options) as wait:
            console = wait(STARTED)
        return (re.findall(r"Image Name: +system (\w+)", console)[-1], *choices(console)[-1])


def choices(console):
    """Each slot that U-Boot has tried, and whether as a trial."""
    return [(int(slot), trial == "1") for slot, trial in re.findall(r"edgeswarm: booting slot (\d+) with trial=(\d)", console)]


@pytest.fixture(scope="module")
def bench(preset):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        yield Bench({"aarch64": "arm64", "armv7": "armhf"}[preset], pathlib.Path(directory))


@pytest.fixture
def card(bench):
    """As flashed."""
    return Card(bench.image, bench.directory / "card")


@contextlib.contextmanager
def expect_no_write(card):
    before = os.stat(card.path).st_mtime_ns
    yield
    assert os.stat(card.path).st_mtime_ns == before


def test_ordinary_boot_writes_nothing(bench, card):
    with expect_no_write(card):
        assert bench.boot(card) == ("old", 2, False)
    card.write_slot(3, bench.new)
    card.write_state(good=3)
    with expect_no_write(card):
        assert bench.boot(card) == ("new", 3, False)


def test_trial_has_two_attempts(bench, card):
    card.write_slot(3, bench.new)
    card.write_state(2, 3, 2)
    assert (bench.boot(card), card.states()) == (("new", 3, True), [State(1, 2, 3, 2), State(2, 2, 3, 1)])
    assert (bench.boot(card), card.states()) == (("new", 3, True), [State(3, 2, 3, 0), State(2, 2, 3, 1)])
    with expect_no_write(card):
        assert bench.boot(card) == ("old", 2, False)


@pytest.mark.parametrize("first, second, slot", [
    (State(0x100, 3).encode(), State(0xff, 2).encode(), 3),
    (State(9, 2).encode(), State(10, 3).encode(), 3),
    (State(2, 2).encode()[:20] + b"torn", State(1, 3).encode(), 3),
    (State(1, 3).encode(), b"\xff" * SECTOR, 3),
    (b"\xff" * SECTOR, random.randbytes(SECTOR), 2),
], ids=["first is newer", "second is newer", "newer is torn", "one is erased", "none is valid"])
def test_newest_valid_copy_counts(bench, card, first, second, slot):
    card.write_slot(3, bench.new)
    for offset, copy in zip(STATE_OFFSETS, (first, second)):
        card.write(offset, copy)
    assert bench.boot(card)[1:] == (slot, False)


def expect_fallback_from_slot_3(bench, card):
    """U-Boot goes on to the other slot, whether this one is on trial or good."""
    for state, failures in (((2, 3, 2), [(3, True), (3, True)]), ((3, 0, 0), [(3, False)])):
        card.write_state(*state)
        with bench.powered(card) as wait:
            console = wait(STARTED)
        assert choices(console) == [*failures, (2, False)], console
        assert re.findall(r"Image Name: +system (\w+)", console)[-1] == "old"


@pytest.mark.parametrize("damaged", ["slot", "slot.scr", "uImage", "uInitrd"])
def test_slot_that_does_not_load(bench, card, damaged):
    system = bench.new.read_bytes()
    if damaged == "slot":
        system = random.randbytes(len(system))
    elif damaged == "slot.scr":  # It would still boot, so only its checksum can tell.
        system = system.replace(b"panic=10", b"panic=11")
    else:
        system = system.replace(systems.read_file(bench.new, damaged)[5000:5016], bytes(16))
    card.write(card.offset_of(3), system)
    expect_fallback_from_slot_3(bench, card)


@pytest.mark.parametrize("name", ["slot.scr", "uImage", "uInitrd"])
def test_missing_file(bench, card, name):
    broken = shutil.copy(bench.new, bench.directory / "broken")
    systems.run("debugfs", "-w", "-R", f"rm {name}", broken)
    card.write_slot(3, broken)
    expect_fallback_from_slot_3(bench, card)


@pytest.mark.parametrize("script", ["true", "exit 1", "unknown_command",
                                    "setenv good_slot 2; setenv devnum 7; env delete boot_slot fdt_addr trial"])
def test_script_that_returns(bench, card, script):
    card.write_slot(3, bench.with_script(script))
    expect_fallback_from_slot_3(bench, card)


@pytest.mark.parametrize("script", ["echo 'unfinished", "fi"])
def test_syntax_error_is_refused(tmp_path, script):
    """U-Boot may hang in such a script, so it must not get into a system."""
    (tmp_path / "source").write_text(f"{script}\n")
    command = 'source "$ES_ROOT/toolchains/dev/debian.bash"; make_boot_script output source arm64'
    result = subprocess.run(["bash", "-c", command], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode != 0 and "source: line 1" in result.stderr
    assert not (tmp_path / "output").exists()


def test_trial_leaves_nothing_behind(bench, card):
    """Its script destroys the device tree, without which no kernel starts."""
    card.write_slot(3, bench.with_script("mw.l ${fdt_addr} 0 10"))
    card.write_state(2, 3, 1)
    assert bench.boot(card) == ("old", 2, False)


def test_no_slot_boots(bench, card):
    """The board starts again. An empty script does not run the one that is still in memory."""
    card.write_slot(2, bench.with_script('echo "got ${devnum}:${slot}, trial ${trial}, layout ${card_layout}"'))
    card.write_slot(3, bench.with_script(None))
    with expect_no_write(card), bench.powered(card) as wait:
        first_round = wait("resetting").partition("resetting")[0]
    assert choices(first_round) == [(2, False), (3, False)]
    assert re.findall(r"^got .*", first_round, re.M) == ["got 0:2, trial 0, layout 1"]


def test_large_kernel(bench, card):
    """Linux runs from the largest kernel that the script has room for, even in memory that a damaged slot has used before."""
    size = {"arm64": 128 << 20, "armhf": (64 << 20) - 64}[bench.architecture]
    debian = systems.debian_with_kernel_of(size, bench.architecture, bench.directory / "large.debian")
    card.write_slot(3, systems.pack(bench.architecture, debian, bench.root, bench.directory / "large"))
    card.write(card.offset_of(2), bench.old.read_bytes().replace(systems.read_file(bench.old, "uInitrd")[5000:5016], bytes(16)))
    with bench.powered(card) as wait:
        assert re.search(rf"(Uncompressed size|Data Size): +{size} ", wait("stand-in: slot 3, trial=0, loader=u-boot."))


def test_only_a_trial_starts_the_watchdog(bench, card):
    """QEMU's resets the board at once, and so stands for a kernel that hangs."""
    card.remove_boot_file("no-watchdog")
    card.write_slot(3, bench.new)
    card.write_state(2, 3, 2)
    with bench.powered(card) as wait:
        assert choices(wait(STARTED)) == [(3, True), (3, True), (2, False)]


def test_bytes_on_the_serial_pins(bench, card):
    """They stop U-Boot only without its environment. On a quiet line, it boots also then."""
    noise = bench.directory / "noise"
    noise.write_bytes(b"$GPGGA,\x03 \x1b\r\n" * 100_000)
    assert bench.boot(card, serial_input=noise) == ("old", 2, False)
    card.remove_boot_file("uboot.env")
    with bench.powered(card, serial_input=noise) as wait:
        assert STARTED not in wait("U-Boot>")
    assert bench.boot(card) == ("old", 2, False)


def cuts_of(card, offset, content, lengths):
    """Leaves the card as a cut does after each of these numbers of bytes of a write. Then completes the write."""
    before = card.read(0, 4 << 20)  # with the states, which a boot may change
    for length in lengths:
        card.write(offset, content[:length])
        yield length
        card.write(0, before)
    card.write(offset, content)


def test_power_cuts(bench, card):
    """A second update, from slot 3 to slot 2, is cut at 32 points. The next boot starts a whole system: the old one, or the
    new one as a trial. Only the commit makes the new one good, and nothing else on the card changes."""
    card.write_slot(2, bench.ancient)
    card.write_slot(3, bench.old)
    card.write_state(2, 3, 0)
    card.write_state(good=3)
    card.write(card.offset_of(4) + (100 << 20), b"a volume")

    def checksum_of_the_rest():
        return [hash(card.read(card.offset_of(partition), 128 << 20)) for partition in (1, 3, 4)]
    rest, new, points = checksum_of_the_rest(), bench.new.read_bytes(), []
    old, trial, committed = ("old", 3, False), ("new", 2, True), ("new", 2, False)

    for length in cuts_of(card, card.offset_of(2), new, [1, 1024, 4096, *(len(new) * n // 8 for n in range(1, 9))]):
        points.append((f"{length} bytes of the slot", bench.boot(card), old))
    for step, fields, before, after in (("start", (3, 2, 2), old, trial), ("first attempt", (3, 2, 1), trial, trial),
                                        ("commit", (2, 0, 0), trial, committed)):
        state = State(card.state().sequence + 1, *fields).encode()
        for length in cuts_of(card, card.older_state_offset(), state, [4, 8, 12, 16, 20, 22, SECTOR]):
            points.append((f"{length} bytes of the {step}", bench.boot(card), after if length == SECTOR else before))
    assert len(points) == 32
    assert [point for point in points if point[1] != point[2]] == []
    assert checksum_of_the_rest() == rest


def test_commit(bench, card):
    """After a commit, the guard leaves the system alone."""
    (bench.root / "commit").write_bytes(State(3, good=3).encode())
    root = systems.squash(bench.root, bench.directory / "squashfs").read_bytes()
    (bench.root / "commit").unlink()
    card.write_slot(3, systems.with_files(bench.linux, bench.directory / "commits", {"root.squashfs": root}))
    card.write_state(2, 3, 2)
    with bench.powered(card, trial_timeout_s=TRIAL_TIMEOUT_S) as wait:
        console = wait("the guard has ended")
    assert "stand-in: slot 3, trial=1, loader=u-boot." in console and "asked to reboot" not in console
    assert choices(console) == [(3, True)]
    with expect_no_write(card), bench.powered(card) as wait:
        assert choices(wait("edgeswarm: booting slot 3 with trial=0")) == [(3, False)]


@pytest.mark.parametrize("fault, attempts, sign", [
    ("panic", 2, "Kernel panic - not syncing: sysrq"),
    ("root", 1, "edgeswarm: cannot mount the root file system"),
    ("no commit", 1, "stand-in: asked to reboot"),  # and it does not, as in a hang
])
def test_falls_back_by_itself(bench, card, fault, attempts, sign):
    broken = bench.directory / "broken"
    card.write_slot(3, {"panic": lambda: systems.with_panic(broken, bench.linux, bench.architecture),
                        "root": lambda: systems.with_unmountable_root(broken, bench.linux),
                        "no commit": lambda: bench.linux}[fault]())
    card.write_state(2, 3, attempts)
    with bench.powered(card, trial_timeout_s=TRIAL_TIMEOUT_S if fault == "no commit" else 600) as wait:
        console = wait("system old")
    assert console.count(sign) >= attempts, console
    assert choices(console) == [(3, True)] * attempts + [(2, False)]
    assert card.state()[1:] == (2, 3, 0)


def test_boots_without_u_boot(bench, card):
    """The last line of config.txt boots the first slot, whatever the state says."""
    card.write_slot(2, bench.linux)
    card.write_state(2, 3, 2)
    if bench.architecture == "armhf":  # The script of the slot would do this.
        card.write_boot_file("cmdline.txt", card.read_boot_file("cmdline.txt").replace(b"ttyS1", b"ttyAMA0"))
    card.write_boot_file("config.txt", card.read_boot_file("config.txt").replace(b"#kernel=", b"kernel="))
    with expect_no_write(card), bench.powered(card) as wait:
        assert "U-Boot" not in wait("stand-in: slot 2, trial=, loader=.")
