"""A reader follows the page "Before you leave the site". Then a board dies, and the site does what the page has promised."""
import contextlib
import shutil
import time

import pytest

from lib.backup_disk import BackupDisk
from lib.chrony import Chrony
from lib.guide import Reader
from lib.lan import SWITCH_ADDRESS
from lib.status import problems
from lib.waiting import wait_for
from lib.webhooks import Webhooks

pytestmark = pytest.mark.story

PAGE = "sites/site.md"
THREE = ("pi-1", "pi-2", "pi-3")
PASSPHRASE = "a long passphrase, kept elsewhere"


@pytest.fixture(scope="module")
def hooks(lab):
    if shutil.which("curl") is None:
        pytest.skip("no `curl` here (apt-get install curl)")
    with contextlib.closing(Webhooks(lab)) as started:
        yield started


@pytest.fixture(scope="module")
def reader(lab, hooks):
    for name in THREE:
        board = lab.board(name, *hooks.daemon_flags)
        board.stop_daemon()
        board.chrony = Chrony(board.machine, board.directory).start(f"server {SWITCH_ADDRESS} iburst minpoll 0 maxpoll 0")
        board.start_daemon()
    lab.form(THREE, ())
    made = Reader(lab)
    made.replacements = {"https://chat.example.com": hooks.url, "https://hc.example.com": hooks.url}
    made.follow("start/install.md", "Deploy a stack")
    disk = BackupDisk(lab["pi-2"])
    disk.mount_point = str(made.home("usb"))
    disk.mount()
    return made


def test_page(lab, reader, hooks):
    reader.follow(PAGE, "Before you leave the site")
    reader.follow(PAGE, "A mirror of each volume")
    reader.follow(PAGE, "A backup", typed=f"{PASSPHRASE}\n" * 2)
    reader.follow(PAGE, "Alerts and a heartbeat")
    Chrony(lab.lan.machine, lab.directory).start("local stratum 2", "allow")
    wait_for("a site that is ready", lambda: lab["pi-1"].on_board("doctor", "--site").returncode == 0, 90, 1)
    reader.follow(PAGE, "Check again")
    assert {(PAGE, heading) for heading in Reader.sections(PAGE)} <= reader.followed


def test_promises(lab, reader, hooks):
    """The backup has the volume, and the default time holds for the message about a dead board."""
    listed = lab["pi-2"].machine.run("sh", "-c",
                                     f"{lab.binary} backup inspect -k {lab.write('key', PASSPHRASE)} {reader.home('usb')}/*.backup")
    assert "demo_data" in listed.stdout and not problems(lab["pi-1"])
    assert "demo_web: busybox" in hooks.wait_for("/ping/abc", "no problems").body
    cut_at = time.monotonic()
    lab["pi-3"].power_off()
    message = hooks.wait_for("/hooks/abc", "ERROR node pi-3: down", cut_at, 150)
    print(hooks.texts("/hooks/abc", cut_at)[0])
    assert message.at - cut_at > 118 and "greenhouse: " in message.body
