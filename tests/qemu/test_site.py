"""A site from a stack of cards: two emulated Pis boot the card image with the files of `site create`, and there is no DHCP server."""
import pathlib
import re
import shutil
import subprocess

import pytest

from guests import systems
from guests.raspberry import RaspberryPi
from guests.virt import image_for
from lib.lan import PREFIX
from lib.laptop import Laptop
from lib.waiting import wait_for

pytestmark = pytest.mark.story

ADDRESS = f"{PREFIX}.50"
NAMES = ("pi-1", "pi-2")
COMPOSE = """services:
  web:
    image: busybox:latest
    environment: {BOARD: "{{.Node.Hostname}}"}
    command: [sh, -c, 'trap exit TERM; echo $$BOARD >/tmp/index.html; httpd -h /tmp; sleep 1d & wait']
    ports: ["8080:80"]
    deploy: {mode: global}
"""
PASSPHRASE = "correct horse battery staple"
STICK_START_KIB, STICK_KIB = 1024, 256 << 10


def make_stick(path, file):
    """It has one partition with FAT32, as a new stick has. Returns the partition as mtools names it."""
    with open(path, "wb") as stick:
        stick.truncate(STICK_KIB << 10)
    subprocess.run(["sfdisk", "--quiet", path], input=f"start={STICK_START_KIB}KiB, type=c", text=True, check=True)
    subprocess.run(["mkfs.vfat", "-F", "32", "-n", "BACKUP", "--offset", str(2 * STICK_START_KIB), path, str(STICK_KIB - STICK_START_KIB)],
                   check=True, stdout=subprocess.DEVNULL)
    partition = f"{path}@@{STICK_START_KIB}K"
    subprocess.run(["mcopy", "-i", partition, file, "::"], check=True)
    return partition


@pytest.fixture(scope="module")
def lab(lab):
    lab.laptop = laptop = Laptop(lab)
    boards = [RaspberryPi(lab, NAMES[0], stick=f"{lab.directory}/stick", has_eth0=True), RaspberryPi(lab, NAMES[1], has_eth0=True)]
    lab.write("laptop/compose.yaml", COMPOSE)
    laptop.sh(f"edgeswarm site create --ssh-key key.pub --floating-addr {ADDRESS}/24 -s shop=compose.yaml -i {image_for(lab, 'aarch64')} "
              f"--package none shop {' '.join(f'{pi.name}={pi.ip}/24' for pi in boards)}")
    cards = pathlib.Path(laptop.directory, ".config/edgeswarm/shop-cards")
    lab.stick = make_stick(boards[0].stick, shutil.move(cards / NAMES[0] / "shop.bundle", cards))
    lab.secrets = set()
    for pi in boards:
        settings = (cards / pi.name / "edgeswarm.conf").read_text()
        lab.secrets.update(re.findall(r"ESW(?:TKN|SITE)\S+", settings))
        pi.card.write_boot_file("edgeswarm.conf", settings.encode())
    start(boards)
    yield lab
    laptop.close()


def start(boards):
    for pi in boards:
        pi.power_on(wait=False)
    try:
        for pi in boards:
            pi.wait_booted()
    finally:
        # One boot after a power cut had read errors in its root. This tells a damaged card from a fault of the emulated controller.
        system = pathlib.Path(systems.FLASHED).read_bytes()
        damaged = [pi.name for pi in boards if pi.card.read(pi.card.offset_of(2), len(system)) != system]
        assert not damaged, "expected the system on each card to be as flashed"


def wait_serving(lab):
    missing = set(NAMES)

    def have_answered():
        missing.discard(lab.laptop.call(f"timeout 10 busybox wget -qO- http://{ADDRESS}:8080/").stdout.strip())
        assert not missing, missing
        return True
    wait_for("an answer from each board at the floating address", have_answered, 90, interval=1)


def host_names(laptop):
    """When a worker has answered, the client waits 2 s for a manager. An emulated login takes longer, and serves the next command."""
    return wait_for("the manager", lambda: laptop.sh("edgeswarm node ls --format '{{.Hostname}}'").split(), 30, interval=1)


def expect_another_backup(pi, count):
    """`count`: the backups that the stick has before."""
    wait_for("the stick", lambda: pi.sh("[ -b \"$(findmnt -no SOURCE /media/usb)\" ] && echo mounted"), 30, interval=1)
    pi.es("backup", "run", timeout=240)
    assert len(pi.sh("ls /media/usb/*.backup").split()) == count + 1


def test_serves(lab):
    """Nobody types a command. The first board finds the bundle on its stick, and the second copies the image from the first."""
    wait_serving(lab)


def test_secrets_gone(lab):
    """The secrets of the cluster are gone from both cards, also from their raw bytes."""
    assert lab.secrets
    for pi in lab.boards.values():
        wait_for(f"no secret on {pi.name}", lambda pi=pi: b"ESW" not in pi.card.read_boot_file("edgeswarm.conf"), interval=1)
        assert [secret[:10] for secret in lab.secrets if pi.card.contains(secret[-30:])] == []


def test_laptop(lab):
    """The context of `site create` works without another step."""
    assert sorted(host_names(lab.laptop)) == list(NAMES)


def test_backup_to_the_stick(lab):
    """With the guide's line in /etc/fstab, a scheduled backup goes to FAT32. It is whole after a power cut, and the site serves again."""
    first = lab[NAMES[0]]
    first.sh("echo 'LABEL=BACKUP /media/usb auto nofail,x-mount.mkdir 0 0' >>/etc/fstab && systemctl daemon-reload && mount -a && sync")
    lab.write("laptop/passphrase", PASSPHRASE)
    first.sh(f"echo {PASSPHRASE} | edgeswarm backup schedule --node {first.name} --dir /media/usb '0 3 * * *'", 240)
    for pi in lab.boards.values():
        pi.power_off()
    subprocess.run(["mcopy", "-i", lab.stick, "::*.backup", lab.laptop.directory], check=True)
    assert "shop_web" in lab.laptop.sh("edgeswarm backup inspect -k passphrase *.backup")
    start(lab.boards.values())
    wait_serving(lab)
    expect_another_backup(first, 1)


def test_stick_returns(lab):
    """The stick drops off the bus while a file on it is open, so systemd 257 cannot unmount it. Backups go on when it is back."""
    first = lab[NAMES[0]]
    first.sh("systemd-run sh -c 'exec sleep infinity >/media/usb/open'")
    wait_for("the open file", lambda: first.sh("ls /media/usb/open"), interval=1)
    first.connect_stick(False)
    wait_for("the failure", lambda: "target is busy" in first.sh("journalctl -o cat -u media-usb.mount"), interval=1)
    first.connect_stick(True)
    expect_another_backup(first, 2)
