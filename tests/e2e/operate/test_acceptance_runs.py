"""Whole runs of `./dev acceptance` on boards with systemd and sshd. They take minutes, and so are in the release tier."""
import glob
import shutil

import pytest

from lib.acceptance import AcceptanceRun, state_of
from lib.host_programs import PACKAGES
from lib.laptop import FreshBoard, laptop_or_skip
from lib.waiting import wait_for

NAMES = ("pi-1", "pi-2", "pi-3")
# Whether these can be tested depends on the kernel and the sensors of this machine.
OF_THIS_MACHINE = {"doctor", "memory limit", "card's queue", "temperature", "voltage"}


@pytest.fixture(scope="module")
def laptop(lab):
    with laptop_or_skip(lab) as laptop:
        laptop.package = laptop.build_package()
        for name in NAMES:
            FreshBoard(lab, name, laptop).power_on()
        yield laptop


def states(lab):
    return [(name, line) for name in NAMES for line in state_of(lab[name])]


def test_three_boards_with_the_optional_steps(lab, laptop):
    before = states(lab)
    run = AcceptanceRun(laptop, "pi@pi-1 pi@pi-2 root@pi-3 --yes --duration 10 --pull-plug --floating-addr 10.88.0.50/24")
    board = lab[run.expect(r"Pull the power plug of \w+@(\S+) now")[1]]
    run.pull_plug(board)
    run.expect("in again")
    run.plug_in(board)
    assert run.finish() == 0
    print(run.report)
    assert run.checks("not tested") - OF_THIS_MACHINE == {"hardware watchdog", "card's writes at idle"}
    run.expect_anonymous_report()
    assert states(lab) == before


def test_broken_board(lab, laptop):
    """The second board has a weak power supply, nothing watches its daemon, and its link loses the large packets of tasks."""
    board = lab["pi-2"]
    board.sh(r"""printf '#!/bin/sh\necho throttled=0x50005\n' >/usr/bin/vcgencmd; chmod +x /usr/bin/vcgencmd
        printf '[Service]\nWatchdogSec=0\n' | install -D -m 644 /dev/stdin /etc/systemd/system/edgeswarm.service.d/broken.conf""")
    before = states(lab)
    run = AcceptanceRun(laptop, "pi@pi-1 pi@pi-2 --yes --duration 5")
    run.expect("passed scale")
    board.sh("nft 'add table ip broken; add chain ip broken in { type filter hook input priority 0; };"
             "add rule ip broken in udp dport 4789 meta length > 1000 drop'")
    assert run.finish() == 1
    after = states(lab)
    board.sh("rm -r /usr/bin/vcgencmd /etc/systemd/system/edgeswarm.service.d")  # the reboot has repaired the link
    assert run.checks("FAILED", 2) == {"voltage", "daemon's watchdog", "throughput"}
    assert "failover" in run.checks("not tested") and "reboot" in run.checks("passed")
    run.expect_anonymous_report()
    assert after == before


def test_ctrl_c_during_the_installation(lab, laptop):
    """dpkg waits in a hook until Ctrl-C has arrived."""
    board = lab["pi-1"]
    board.sh("echo 'pre-invoke=touch /run/began; until [ -e /run/go ]; do sleep 0.1; done' | install -D /dev/stdin /etc/dpkg/dpkg.cfg")
    before = states(lab)
    run = AcceptanceRun(laptop, "pi@pi-1 pi@pi-2 --yes")
    wait_for("dpkg", lambda: board.sh("ls /run/began"), 60, 0.5)
    run.type("\3")
    run.expect("Stopping after the current command")
    board.sh("touch /run/go")
    assert run.finish() == 130 and run.checks("passed") == {"clean-up"}
    assert states(lab) == before
    board.sh("rm /etc/dpkg/dpkg.cfg")


def test_firewall_is_restored(lab, laptop):
    """The board has the rules of Docker, which `doctor --fix` extends."""
    board = lab["pi-1"]
    for path in (f"{PACKAGES}/usr/sbin/xtables-nft-multi", *glob.glob(f"{PACKAGES}/usr/lib/*/xtables/*")):
        shutil.copy(path, f"{board.directory}/tmp")
    board.sh(r"""printf '#!/bin/sh\nXTABLES_LIBDIR=/tmp exec /tmp/xtables-nft-multi iptables "$@"\n' >/usr/local/sbin/iptables
        chmod +x /usr/local/sbin/iptables""")
    before = board.sh("iptables -P FORWARD DROP; iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER; iptables -S")
    run = AcceptanceRun(laptop, "pi@pi-1 --yes")
    run.expect("passed doctor --fix")
    assert "es-+" in board.sh("iptables -S")
    run.type("\3")
    assert run.finish() == 130 and not run.checks("FAILED")
    assert board.sh("iptables -S") == before
    board.sh("nft delete table ip filter")


def test_lost_board_cleans_itself_up_later(lab, laptop):
    """The script on the board works after a power cut and without the laptop, but not while the board has another volume."""
    board, before = lab["pi-1"], states(lab)
    run = AcceptanceRun(laptop, "pi@pi-1 --yes")
    run.expect("passed first deploy")
    board.sh("edgeswarm volume create photos")
    run.type("\3")
    assert run.finish() == 130 and run.checks("FAILED") == {"clean-up"}
    assert "sudo sh /root/edgeswarm-acceptance/undo.sh" in run.words
    board.sh("edgeswarm volume rm photos")
    board.power_off()
    board.power_on().sh("sh /root/edgeswarm-acceptance/undo.sh")
    assert states(lab) == before


def test_board_keeps_its_own_edgeswarm_and_images(lab, laptop):
    board = lab["pi-3"]
    shutil.copy(laptop.package, f"{board.directory}/tmp/edgeswarm.deb")
    board.sh("dpkg -i /tmp/edgeswarm.deb")
    board.es("image", "load", "-i", lab.image())
    before, images = states(lab), board.sh("edgeswarm image ls -q")
    run = AcceptanceRun(laptop, "pi@pi-1 pi@pi-3 --yes")
    run.expect("passed dashboard")
    run.type("\3")
    assert run.finish() == 130 and not run.checks("FAILED")
    assert (states(lab), board.sh("edgeswarm image ls -q"), board.sh("edgeswarm volume ls -q")) == (before, images, "")
    board.sh("edgeswarm init")
    run = AcceptanceRun(laptop, "pi@pi-1 pi@pi-3 --yes")
    assert run.finish() == 1 and "pi@pi-3 is in a cluster" in run.words
