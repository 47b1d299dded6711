"""The system update of a single manager: what it refuses, power cuts at each step, and which edgeswarm runs."""
import pathlib
import subprocess

import pytest

from lib.slots import FLASHED, Systems, systems_of
from lib.status import problems, wait_problem
from lib.upgrades import upgrade_state, year_of
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.systems = Systems(lab)
    lab.systems.board("m1")
    lab.form(("m1",), (), with_image=False)
    return lab


def begin(lab, **options):
    """Starts the roll-out of a new system, and returns the version that runs."""
    lab["m1"].es("upgrade", "--detach", lab.systems.system_bundle(lab.systems.system(**options)))
    return lab["m1"].boots[-1]


def outcome(lab):
    """Waits for the end of the roll-out. Returns its error, and the version that runs."""
    board = lab["m1"]
    lab.systems.reboot_until("the end of the roll-out", lambda: upgrade_state(board)["State"] != "running", 90)
    assert board.state() == (board.slot, 0, 0) and systems_of(board)["m1"] == board.boots[-1]
    return upgrade_state(board)["Error"], board.boots[-1]


def cut_power(board):
    board.power_off()
    board.power_on()


def boot_the_trial(board):
    wait_for("a reboot", board.wants_reboot, 60)
    board.shut_down()
    board.power_on()


def test_refused_bundles(lab):
    systems, board = lab.systems, lab["m1"]
    content = pathlib.Path(systems.system_bundle(systems.system())).read_bytes()
    for reason, bundle in (("does not match its digest", lab.write("damaged", content[:-1] + bytes([content[-1] ^ 1]))),
                           ("older", systems.system_bundle(systems.system("20250101-old"))),
                           ("has no system for", systems.system_bundle(systems.system(platform="linux/arm/v7"))),
                           ("needs card layout 2", systems.system_bundle(systems.system(layout=2)))):
        board.expect_refusal(reason, "upgrade", bundle)
        result = board.apply(bundle)
        assert result.returncode == 1 and reason in result.stderr, result
    for reason, files in (("is not a system", [lab.binary]), ("the same processor", [systems.system(), systems.system()]),
                          ("size of a system", [systems.system(size=5000)])):
        with pytest.raises(subprocess.CalledProcessError) as refusal:
            systems.system_bundle(*files)
        assert reason in refusal.value.stderr

    bundle = systems.system_bundle(systems.system())
    board.es("swarm", "update", "--autolock=true")
    board.expect_refusal("would lock the managers", "upgrade", bundle)
    assert "would lock the managers" in board.apply(bundle).stderr
    board.es("swarm", "update", "--autolock=false")
    assert (board.header(3), board.state()) == ({}, (2, 0, 0))


def test_no_room_for_the_bundle(lab):
    """The bundle would fit, but would leave too little for the tasks and the log."""
    board = lab["m1"]
    directory = f"{board.data_dir}/upgrade"
    bundle = lab.systems.system_bundle(lab.systems.system())
    board.machine.run("sh", "-ec", f"mkdir -p {directory}; mount -t tmpfs -o size=32m tmpfs {directory}; "
                                   f"fallocate -l $((31 * 1024 * 1024 - $(stat -c %s {bundle}))) {directory}/filler")
    try:
        board.expect_refusal("but the disk is almost full", "upgrade", bundle)
    finally:
        board.machine.run("umount", directory)
    assert (board.header(3), board.state()) == ({}, (2, 0, 0))


@pytest.mark.story
def test_power_cut_during_the_write(lab):
    """The board boots its old system, and gets the order again."""
    board = lab["m1"]
    before = begin(lab, size=96 << 20)
    wait_for("the first bytes", lambda: board.header(5 - board.slot).get("version") == lab.systems.version, 60, 0.002)
    board.power_off()
    assert not board.is_intact(5 - board.slot)
    assert board.power_on().boots[-1] == before == FLASHED
    assert outcome(lab) == ("", lab.systems.version)
    assert f'edgeswarm_system_info{{version="{lab.systems.version}"}} 1' in str(board.request("GET", "/metrics")[1])


@pytest.mark.story
def test_power_cut_before_the_boot_state(lab):
    board = lab["m1"]
    before = begin(lab)
    wait_for("a written slot", lambda: upgrade_state(board)["Nodes"][0]["Step"] == "reboot", 60)
    cut_power(board)
    error, version = outcome(lab)
    assert "was not tried" in error and version == before
    result = lab.systems.upgrade(board, "--rollback")
    assert result.returncode == 1 and "has overwritten its previous system" in result.stderr, result


def test_power_cuts_that_the_update_outlasts(lab):
    """After the boot state is written, in the first attempt, and after the commit. The daemon also crashes once."""
    board = lab["m1"]
    begin(lab)
    wait_for("a reboot", board.wants_reboot, 60)
    cut_power(board)
    cut_power(board)
    board.kill_daemon()
    assert board.state() == (5 - board.slot, board.slot, 0)
    board.start_daemon()
    wait_for("the commit", lambda: board.state()[0] == board.slot, 60, 0.001)
    cut_power(board)
    assert outcome(lab) == ("", lab.systems.version)
    card = (board.home / "card").stat().st_mtime_ns
    cut_power(board)
    assert outcome(lab) == ("", lab.systems.version) and (board.home / "card").stat().st_mtime_ns == card


def test_power_cuts_in_both_attempts(lab):
    board = lab["m1"]
    before = begin(lab)
    boot_the_trial(board)
    cut_power(board)
    cut_power(board)
    error, version = outcome(lab)
    assert "lost power twice" in error and version == before


def test_system_without_ssh(lab):
    board = lab["m1"]
    board.machine.start("busybox", "nc", "-ll", "-p", "22", "-e", "true", output=subprocess.DEVNULL)  # it ends with the reboot
    before = begin(lab)
    error, version = outcome(lab)
    assert "had no SSH server" in error and version == before


def test_reboot_is_refused(lab):
    board = lab["m1"]
    script = board.systemctl.read_text()
    board.systemctl.write_text("#!/bin/sh\nexit 1\n")
    before = begin(lab)
    result = outcome(lab)
    board.systemctl.write_text(script)
    assert result == ("node m1: `systemctl reboot` exited with code 1", before)


def test_program_of_the_system(lab):
    """It runs only after the commit, and after a trial of its own. From then on, it runs on either system."""
    systems, board = lab.systems, lab["m1"]
    year = year_of(board)
    begin(lab, program=systems.broken("late crash"))
    assert "killed by signal" in outcome(lab)[0] and year_of(board) == year

    before = begin(lab, program=systems.newer())
    boot_the_trial(board)
    assert year_of(board) == year
    assert outcome(lab) == ("", systems.version) and year_of(board) == systems.year
    assert systems.upgrade(board, "--rollback").returncode == 0
    assert (board.boots[-1], year_of(board)) == (before, year)

    begin(lab, program=systems.newer())
    assert outcome(lab) == ("", systems.version)
    begin(lab)  # with an older edgeswarm
    assert outcome(lab) == ("", systems.version) and year_of(board) == systems.year


def test_bundle_apply(lab):
    systems, board = lab.systems, lab["m1"]
    result = board.apply("--local", systems.system_bundle(systems.system(fault="no daemon")))
    assert result.returncode == 0 and "The board reboots" in result.stdout, result
    systems.reboot_until("the reason", lambda: "did not start" in str(board.get("/info")["Warnings"]), 60)
    assert "did not start" in wait_problem(board, "system-failed", "m1")["Cause"]
    cut_power(board)
    wait_problem(board, "system-failed", "m1")
    bundle = systems.system_bundle(systems.system())
    assert board.apply("--local", bundle).returncode == 0
    boot_the_trial(board)
    wait_for("the commit", board.has_committed, 60)
    assert board.boots[-1] == systems.version and "is already applied" in board.apply("--local", bundle).stdout
    wait_for("the end of the problem", lambda: ("system-failed", "m1") not in problems(board))


def test_from_a_url(lab):
    systems, board = lab.systems, lab["m1"]
    bundle = pathlib.Path(systems.system_bundle(systems.system()))
    with open(f"{lab.directory}/httpd.log", "w") as log:
        board.machine.start("busybox", "httpd", "-f", "-p", "127.0.0.1:8000", "-h", str(bundle.parent), output=log)
    wait_for("the download", lambda: board.apply("--name", "edgeswarm", f"http://127.0.0.1:8000/{bundle.name}").returncode == 0, 30)
    assert outcome(lab) == ("", systems.version)


def test_kept_address_is_no_lease(lab):
    """A system that gets no lease fails its trial, although the daemon keeps the address."""
    board = lab["m1"]
    board.machine.run("ip", "address", "change", f"{board.ip}/24", "dev", "eth0", "valid_lft", "3600", "preferred_lft", "3600")
    before = begin(lab, fault="no network")
    error, version = outcome(lab)
    assert "had no address" in error and version == before


def test_card_without_u_boot(lab):
    systems, board = lab.systems, lab["m1"]
    board.loader = "firmware"
    cut_power(board)
    wait_for("its report", lambda: upgrade_state(board)["Nodes"][0]["CardLayout"] == 0, 30)
    bundle = systems.system_bundle(systems.system())
    result = board.call("upgrade", bundle)
    assert result.returncode == 1 and "boots without U-Boot" in result.stdout and "no node can take" in result.stderr, result
    assert "skips the system" in board.apply(bundle).stdout
