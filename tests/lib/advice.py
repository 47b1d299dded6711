"""Runs the commands that `status` and `doctor --site` print.

tests/check/test_advice_is_followed.py looks for the calls of these functions, so give them each kind as a literal.
"""
import os
import re
import shlex
import subprocess

from .status import problems, wait_problem
from .waiting import TIMEOUT_SCALE, wait_for


class Context:
    """A user who reaches these boards through a context, as from a laptop. Pass it to follow_advice() as `on`."""

    def __init__(self, lab, boards):
        self.lab = lab
        for words in (("create", "site", *(f"unix://{board.socket_path}" for board in boards)), ("use", "site")):
            assert self.call("context", *words).returncode == 0

    def call(self, *words, timeout=60):
        return subprocess.run([self.lab.binary, *words], capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL,
                              timeout=timeout * TIMEOUT_SCALE, env={"PATH": os.environ["PATH"], "HOME": self.lab.directory})


def commands_in(text):
    """The arguments of each command of edgeswarm in a piece of advice."""
    return [shlex.split(found) for found in re.findall(r"\bedgeswarm ((?:[^`;,]|,(?! ))+)", text)]


def run(board, words, placeholders, **options):
    """`placeholders` has what a user would put in the place of a word such as NODE."""
    words = [part for word in words for part in placeholders.get(word, word).split()]
    if words[0] == "doctor" or words == ["bundle", "key"]:
        return board.on_board(*words)
    return board.call(*words, **{"timeout": 300, **options})


def follow_advice(board, kind, name="", shows=None, choice=0, placeholders=None, on=None, **options):
    """Waits for the problem, and runs a command of its advice, `on` a board or on the one that the advice names.

    A command that only looks must print `shows`. Any other must end with 0, and the problem must end.
    """
    advice = wait_problem(board, kind, name)["Command"]
    place = re.match(r"on (\S+?)[:,]", advice)
    done = run(on or board.lab.boards.get(place and place[1], board), commands_in(advice)[choice], placeholders or {}, **options)
    output = " ".join((done.stdout + done.stderr).split())
    if shows is not None:
        assert done.returncode in (0, 1) and re.search(shows, output), f"{advice}: {output}"
        return output
    assert done.returncode == 0, f"{advice}: {output}"
    wait_for(f"the end of {kind} after `{advice}`", lambda: (kind, name) not in problems(board), 90, 0.3)
    return output


def site_findings(board, topic):
    """The lines of `doctor --site` for this check."""
    return [line for line in board.on_board("doctor", "--site").stdout.splitlines() if line.split()[1:2] == [topic]]


def follow_site_advice(board, topic, placeholders=None, expected_status=0):
    """Runs all commands that this check of `doctor --site` prints. Returns their output."""
    commands = [words for line in site_findings(board, topic) for text in re.findall("`([^`]*)`", line) for words in commands_in(text)]
    assert commands, site_findings(board, topic)
    output = ""
    for words in commands:
        done = run(board, words, placeholders or {})
        assert done.returncode == expected_status, f"{words}: {done.stderr}"
        output += done.stdout
    return output
