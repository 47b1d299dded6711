"""The timer gives a board whose daemon is dead a corrected program (docs/guide/operate/upgrades.md). test_update_timer.py has systemd's
part."""
import os
import pathlib

import pytest

from lib.upgrades import UPGRADE_TIMEOUT, Builds, year_of
from lib.waiting import wait_for
from lib.web_servers import WebServers

pytestmark = pytest.mark.story
RUNS_BEFORE_REPAIR = 3


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.builds = Builds(lab, trial="1s")
    board = lab.form(("m1",), (), flags=lab.builds.daemon_flags, with_image=False)
    lab.config = lab.write("timer.conf", f"{lab.builds.settings}data-dir = {board.data_dir}\nrun-dir = {board.run_dir}\n"
                           f"bundle-url = edgeswarm={lab.www.nginx}/card\n")
    return lab


def publish(lab, name, program, *flags):
    path = lab.builds.bundle(program, *flags)
    lab.www.publish(name, pathlib.Path(path).read_bytes())
    return path


def tick(lab):
    done = lab["m1"].on_board("bundle", "apply", "--scheduled", "--config", lab.config)
    return done.stdout + done.stderr


def repairs(lab, runs=2 * RUNS_BEFORE_REPAIR):
    """The numbers of the runs that install a program."""
    return [number for number in range(1, runs + 1) if "has installed" in tick(lab)]


def test_program_that_was_rolled_back_stays_away(lab):
    board = lab["m1"]
    publish(lab, "card", None, "--url", f"{lab.www.nginx}/moved")
    tick(lab)
    publish(lab, "moved", None, "--window", "any")
    tick(lab)
    os.remove(f"{lab.www.root}/card")
    board.es("upgrade", publish(lab, "moved", lab.builds.newer()), timeout=UPGRADE_TIMEOUT)
    board.es("upgrade", "--rollback", timeout=UPGRADE_TIMEOUT)
    board.kill_daemon()
    assert repairs(lab) == []


def test_program_that_does_not_run_is_fetched_once(lab):
    program = pathlib.Path(lab.builds.newer())
    content = bytearray(program.read_bytes())
    content[24:32] = bytes(8)  # It has no entry point.
    program.write_bytes(content)
    publish(lab, "moved", str(program))
    assert "does not run on this board" in tick(lab)
    lab.www.requests()
    assert repairs(lab) == [] and all(size < 10_000 for _, _, size, _ in lab.www.requests())


def test_corrected_program_comes_from_the_moved_channel(lab):
    board = lab["m1"]
    board.start_daemon()
    wait_for("a leader", board.has_leader)
    os.remove(f"{lab.www.root}/moved")
    tick(lab)
    board.kill_daemon()
    publish(lab, "moved", lab.builds.newer())
    assert repairs(lab) == [RUNS_BEFORE_REPAIR]
    board.start_daemon()
    wait_for("the new program", lambda: year_of(board) == lab.builds.year)
    wait_for("the rest of the bundle", lambda: tick(lab) == "" and board.get("/edgeswarm/v1/channels")[0]["Outcome"] == "applied", 60, 1)
