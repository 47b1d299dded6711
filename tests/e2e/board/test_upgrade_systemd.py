"""Upgrades from a laptop, of boards with systemd: pi-1 has the Debian package, and pi-2 the layout of the card image."""
import pathlib
import shutil

import pytest

from lib.lab import ROOT
from lib.laptop import FreshBoard, Laptop, missing_for_logins
from lib.programs import SLEEPER
from lib.upgrades import Builds, board_on_trial, upgrade_state, year_of, years
from lib.waiting import wait_for

CARD_UNIT = "etc/systemd/system/edgeswarm.service.d/card.conf"


@pytest.fixture(scope="module")
def laptop(lab):
    if reason := missing_for_logins():
        pytest.skip(reason)
    lab.builds = Builds(lab)
    laptop = Laptop(lab)
    try:
        lab.package = laptop.build_package()
        for name in ("pi-1", "pi-2"):
            FreshBoard(lab, name, laptop).power_on()
            laptop.sh(f"edgeswarm node add --package . pi@{name}")
            lab[name].sh(f"echo '{lab.builds.settings}' >>/etc/edgeswarm.conf")
        unit = pathlib.Path(ROOT, "config/image/root", CARD_UNIT).read_text()
        lab.write(f"pi-2/{CARD_UNIT}", unit[unit.index("[Service]"):])
        lab["pi-2"].sh("for one in /usr/bin /usr/lib/edgeswarm; do mount --bind -o ro $one $one; done")
        for board in lab.boards.values():
            board.sh("systemctl daemon-reload; systemctl restart edgeswarm")
        lab.load_everywhere(lab.image())
        lab["pi-1"].es("service", "create", "--name", "app", "--mode", "global", *SLEEPER)
        yield laptop
    finally:
        laptop.close()


def processes(lab):
    """Neither systemd nor the cluster restarts anything."""
    script = "systemctl show -p MainPID -p NRestarts -p ActiveState edgeswarm; pgrep edgeswarm-shi"
    return [board.sh(script) for board in lab.boards.values()], [task["ID"] for task in lab["pi-1"].tasks("app")]


def test_upgrade_and_rollback(lab, laptop):
    """The command outlasts the restart of the manager that it talks to."""
    before, old = processes(lab), years(lab)
    crun = pathlib.Path(shutil.which("crun"))
    assert "complete on 2 of 2" in laptop.sh(f"edgeswarm upgrade {lab.builds.bundle(lab.builds.newer(), '--crun', crun)}")
    assert set(years(lab).values()) == {lab.builds.year}
    assert [board.get("/info")["Program"] for board in lab.boards.values()] == ["/usr/bin/edgeswarm", "/usr/local/bin/edgeswarm"]
    for path in ("pi-1/upper/lib/edgeswarm/crun", "pi-2/upper/local/bin/crun"):
        assert pathlib.Path(lab.directory, path).read_bytes() == crun.read_bytes()
    assert "complete on 2 of 2" in laptop.sh("edgeswarm upgrade --rollback")
    assert (processes(lab), years(lab)) == (before, old)
    assert not pathlib.Path(lab.directory, "pi-2/upper/local/bin/crun").exists()


def broken_bundle(lab, board, fault):
    """Returns its path on the board."""
    shutil.copy(lab.binary, f"{board.directory}/tmp/working")
    shutil.copy(lab.builds.bundle(lab.builds.broken(fault, "/tmp/working")), f"{board.directory}/tmp/a.bundle")
    return "/tmp/a.bundle"


@pytest.mark.parametrize("fault", ["crash", "late crash", "hang"])
def test_bundle_apply(lab, laptop, fault):
    before, old = processes(lab), years(lab)
    result = lab["pi-2"].run("edgeswarm", "bundle", "apply", "--local", broken_bundle(lab, lab["pi-2"], fault))
    assert result.returncode == 1 and "the old one was restored" in result.stderr, result
    assert (processes(lab), years(lab)) == (before, old)


def test_bundle_apply_without_a_daemon(lab, laptop):
    """The program is replaced at once, and its next start is the trial."""
    board = lab["pi-1"]
    old = year_of(board)
    assert "Restart the daemon" in board.sh(f"systemctl stop edgeswarm; edgeswarm bundle apply {broken_bundle(lab, board, 'late crash')}")
    board.run("systemctl", "start", "edgeswarm")
    wait_for("the old program", lambda: board.get("/info")["Program"] == "/usr/bin/edgeswarm" and year_of(board) == old, 30)
    lab.wait_ready(list(lab.boards), 1)


def test_power_cut(lab, laptop):
    """The only manager boots with its old program, and stops the upgrade."""
    old = years(lab)
    laptop.sh(f"edgeswarm upgrade --detach {lab.builds.bundle(lab.builds.newer())}")
    board = board_on_trial(lab["pi-1"])
    board.power_off()
    board.power_on()
    wait_for("the reason", lambda: "interrupted by a power cut" in upgrade_state(board)["Error"], 60)
    assert years(lab) == old


def test_package_removal(lab, laptop):
    """The files of an upgrade go with the package."""
    board = lab["pi-1"]
    laptop.sh(f"edgeswarm upgrade {lab.builds.bundle(lab.builds.newer(), '--crun', shutil.which('crun'))}")
    assert board.sh("dpkg -r edgeswarm >&2; find /usr/bin /usr/lib -maxdepth 1 -name 'edgeswarm*'") == ""
