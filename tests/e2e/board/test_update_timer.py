"""The timer for channels under a real systemd, with its journal."""
import glob
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from lib.lab import ROOT
from lib.systemd_board import SystemdBoard, missing_for_systemd
from lib.upgrades import MARK, year_of
from lib.waiting import wait_for
from lib.web_servers import WebServers

FAST = "[Timer]\nOnActiveSec=\nOnActiveSec=1\nOnUnitInactiveSec=1\nRandomizedDelaySec=0\nAccuracySec=100ms\n"


@pytest.fixture(autouse=True)
def needs_systemd():
    if reason := missing_for_systemd():
        pytest.skip(reason)


def test_units(lab):
    """Systemd knows each key, also those of the card image."""
    for path in [*glob.glob(f"{ROOT}/config/systemd/*"), *glob.glob(f"{ROOT}/config/image/root/etc/systemd/system/edgeswarm-update*/*")]:
        text = pathlib.Path(path).read_text().replace("/usr/bin/edgeswarm", lab.binary).replace("=edgeswarm ", f"={lab.binary} ")
        lab.write(f"units/{path.rpartition('system/' if '/image/' in path else 'systemd/')[2]}", text)
    result = subprocess.run(["systemd-analyze", "verify", "--man=no", f"{lab.directory}/units/edgeswarm-update.timer",
                             f"{lab.directory}/units/edgeswarm-update.service"], capture_output=True, text=True, check=False)
    assert result.returncode == 0 and "edgeswarm" not in result.stderr, result.stderr


@pytest.fixture(scope="module")
def www(lab):
    return WebServers(lab)


@pytest.fixture(scope="module")
def board(lab):
    if reason := missing_for_systemd():
        pytest.skip(reason)
    board = SystemdBoard(lab, "m1")
    lab.write("m1/units/edgeswarm-update.timer.d/fast.conf", FAST)
    lab.write("m1/units/edgeswarm-update.service.d/log.conf", "[Unit]\nStartLimitIntervalSec=0\n")  # hides the lab's own
    lab.write("m1/units/systemd-journald.service", "[Unit]\nDefaultDependencies=no\n[Service]\nType=notify\n"
              "ExecStart=/usr/lib/systemd/systemd-journald\nSockets=systemd-journald.socket\nStandardOutput=null\n")
    lab.write("m1/etc/systemd/journald.conf", "[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=no\n")
    lab.write("m1/units/edgeswarm.service.d/journal.conf", "[Unit]\nWants=systemd-journald.service\nAfter=systemd-journald.service\n")
    shutil.copy("/usr/lib/systemd/system/systemd-journald.socket", f"{board.directory}/units")
    board.power_on().es("init")
    return board


@pytest.mark.story
def test_timer(lab, www, board):
    """The setting is all that it takes. A run that finds nothing new leaves no line in the journal."""
    key, bundle = f"{lab.directory}/key", pathlib.Path(lab.directory, "a.bundle")
    with open(f"{board.directory}/etc/edgeswarm.conf", "a") as settings:
        subprocess.run([lab.binary, "bundle", "key", key], stdout=settings, check=True)
        subprocess.run([lab.binary, "bundle", "create", "-k", key, "-i", lab.image(), bundle], check=True)
        www.publish("a.bundle", bundle.read_bytes())
        settings.write(f"bundle-url = {www.nginx}/a.bundle\n")

    def journal():
        return board.run("journalctl", "-u", "edgeswarm-update.service").stdout

    wait_for("the bundle", lambda: "Applied bundle default" in journal(), 60)
    assert "busybox" in board.es("image", "ls")
    before, statuses = journal(), []
    wait_for("three more checks", lambda: statuses.extend(one[1] for one in www.requests()) or statuses.count(304) >= 3, 60)
    assert journal() == before


def publish_program(lab, www, year):
    program = lab.write("new/edgeswarm", re.sub(MARK + rb"\d{4}", MARK + b"%d" % year, pathlib.Path(lab.binary).read_bytes()))
    bundle = pathlib.Path(lab.directory, "a.bundle")
    subprocess.run([lab.binary, "bundle", "create", "-k", f"{lab.directory}/key", "--sequence", f"{year}000000000", "-p", program, bundle],
                   check=True)
    www.publish("a.bundle", bundle.read_bytes())


@pytest.mark.story
def test_stopped_daemon_is_left_alone(lab, www, board):
    def last_run():
        return board.run("systemctl", "show", "-P", "InactiveExitTimestampMonotonic", "edgeswarm-update").stdout

    board.systemctl("stop", "edgeswarm", "edgeswarm-update.service")
    publish_program(lab, www, 2101)
    www.requests()
    runs = set()
    wait_for("five runs of the timer", lambda: runs.add(last_run()) or len(runs) > 5, 60)
    assert www.requests() == [] and not os.path.exists(f"{board.directory}/edgeswarm.previous")


@pytest.mark.story
def test_daemon_that_keeps_ending_gets_a_new_program(lab, board):
    """Each restart of the daemon once reset the timer, which then never elapsed."""
    lab.write("m1/units/edgeswarm-update.timer.d/fast.conf", FAST.replace("=1\n", "=3\n"))  # longer than RestartSec
    lab.write("m1/units/edgeswarm.service.d/fault.conf", '[Service]\nExecStartPre=/bin/grep -q "commit time: 2101" /edgeswarm\n')
    board.systemctl("daemon-reload")
    board.systemctl("start", "--no-block", "edgeswarm")
    wait_for("the new program", lambda: board.is_responding() and year_of(board) == 2101, 120, 0.5)
