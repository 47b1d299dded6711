"""Other builds of edgeswarm, made without compiling it, and bundles of them.

    builds = Builds(lab)                     # before the first board
    lab.form(flags=builds.daemon_flags)
    lab["m1"].es("upgrade", builds.bundle(builds.newer()), timeout=UPGRADE_TIMEOUT)
    expect_undone(lab["m1"], builds.bundle(builds.broken("late crash")), "killed by signal")
"""
import os
import pathlib
import re
import subprocess

from .lab import CACHE
from .waiting import wait_for

UPGRADE_TIMEOUT = 300  # seconds, for a few boards with a short trial
MARK = b"edgeswarm commit time: "


class Builds:
    """Each build is from a later year than the one before it, which `year_of` shows."""

    def __init__(self, lab, trial="3s"):
        """From now on, each new board has its own copy of the program."""
        self.lab = lab
        self.year = 2100
        self._sequence = 0
        stripped = os.path.join(lab.directory, "stripped")
        subprocess.run(["strip", "-o", stripped, lab.binary], check=True)
        os.replace(stripped, lab.binary)
        lab.own_binaries = True
        self.key = os.path.join(lab.directory, "upgrade.key")
        self.settings = self._run("key", self.key) + f"upgrade-trial = {trial}\n"  # lines of edgeswarm.conf
        self.config = lab.write("upgrade.conf", self.settings)
        self.daemon_flags = ("--config", self.config)

    def _run(self, *args):
        return subprocess.run([self.lab.binary, "bundle", *args], capture_output=True, text=True, check=True).stdout

    def of_year(self, year):
        """The path of the program under test, with another commit time."""
        content = re.sub(MARK + rb"\d{4}", MARK + b"%d" % year, pathlib.Path(self.lab.binary).read_bytes())
        return self.lab.write("builds/edgeswarm", content)

    def newer(self):
        self.year += 1
        return self.of_year(self.year)

    def broken(self, fault, working=None):
        """The path of a newer program. `fault`: "crash", "late crash" (after a second), "hang", "no network",
        or "no uplink" for `bundle` alone.

        `working`: where the boards find the program under test, if they have a file system of their own.
        """
        path = self.lab.write("builds/broken", b"")
        defines = {"FAULT": fault, "REAL": working or self.lab.binary, "COMMIT_TIME": f"{self.year + 1}-01-01T00:00:00Z"}
        subprocess.run(["gcc", "-o", path, *(f'-D{name}="{value}"' for name, value in defines.items()),
                        os.path.join(os.path.dirname(__file__), "broken_program.c")], check=True)
        return path

    def bundle(self, program, *flags, key=None, sequence=None):
        """The path of a signed bundle. `program` may be None. `flags`: more flags of `bundle create`."""
        self._sequence += 1
        path = os.path.join(self.lab.directory, f"builds/{self._sequence}.bundle")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        self._run("create", "-k", key or self.key, "--name", "edgeswarm", "--sequence", str(sequence or self._sequence),
                  *(("-p", program) if program else ()), *flags, path)
        return path


def released_program(commit):
    """The path of the product of a commit that has a frozen site. tests/tools/build_previous.sh builds it."""
    return f"{CACHE}/previous/{commit}/edgeswarm"


def year_of(board):
    """The year of the program that the board's daemon runs."""
    return int(board.get("/version")["BuildTime"][:4])


def years(lab):
    return {name: year_of(board) for name, board in lab.boards.items() if board.is_running}


def upgrade_state(manager):
    return manager.get("/edgeswarm/v1/upgrade")


def board_on_trial(manager):
    """Waits until a board runs a new program under supervision, and returns it."""
    return wait_for("a trial", lambda: next((
        board for board in manager.lab.boards.values()
        if os.path.exists(f"{board.run_dir}/trial.sock") and board.get("/info")["Program"].endswith(".next")), None), 60)


def expect_undone(manager, bundle, reason, **options):
    """Rolls out a broken bundle. It must stop with `reason`, and leave each board with its program."""
    before = years(manager.lab)
    result = manager.call("upgrade", bundle, timeout=UPGRADE_TIMEOUT, **options)
    assert result.returncode == 1 and "has stopped" in result.stderr and reason in result.stderr, result
    assert years(manager.lab) == before
    status = manager.call("status")
    assert status.returncode != 0 and reason in " ".join(status.stdout.split()), status
