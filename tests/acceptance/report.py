"""A Report: the result of each check, for the terminal at once, and as Markdown for the issue form."""
import collections
import os
import re
import textwrap
import time
import traceback

from .outcomes import Failed, NotTested
from .readings import number
from .terminal import say

PASSED, FAILED, NOT_TESTED = "passed", "FAILED", "not tested"
RESULT_COLUMNS = 12
OUTPUT_LINES = 20

Row = collections.namedtuple("Row", "check board result details")


def table(heads, rows):
    return "".join(f"| {' | '.join(cells)} |\n" for cells in (heads, ["---"] * len(heads), *rows))


def description_of(facts):
    """The cells that describe a board. The patterns leave out what an owner may have added, as to the name of a kernel."""
    def part(name, pattern):
        found = re.search(pattern, facts.get(name, ""))
        return found[0] if found else "-"

    link_mbit = number(facts, "link_mbit") or 0
    link = "Wi-Fi" if "wireless" in facts else f"{link_mbit:.0f} Mbit/s" if link_mbit > 0 else "-"
    return (part("model", r"^[\w .,+-]+"), f"{number(facts, 'memory_kib') / 1024:.0f} MiB", part("card", r"^[\w /]+"), link,
            part("system", r"^\w+ [\d.]+"), part("architecture", r"^\w+"), part("kernel", r"^\d+\.\d+\.\d+(\+rpt-rpi-\w+|\+deb\d+)?"),
            part("version", r"\d+\.\d+\.\d+[\w.+~-]*"))


class Report:
    def __init__(self, boards):
        self._boards = boards
        self._began_s = time.monotonic()
        self.rows = []
        self.is_interrupted = False

    def add(self, check, board, result, details, is_quiet=False):
        """`board` is None for a check of the whole cluster."""
        self.rows.append(Row(check, str(board.number) if board else "all", result, details))
        if not is_quiet:
            say(f"{result:{RESULT_COLUMNS}}{check}{', ' + board.label if board else ''}: {details}", RESULT_COLUMNS)

    def run(self, check, board, function):
        """Adds the outcome of function(). Returns False if it has failed."""
        try:
            self.add(check, board, PASSED, function())
            return True
        except NotTested as reason:
            self.add(check, board, NOT_TESTED, str(reason))
            return True
        except Failed as failure:
            details, output = str(failure), failure.output
        except Exception as error:  # A real board may print what no parser here expects.
            place = traceback.extract_tb(error.__traceback__)[-1]
            details = f"the test itself has a {type(error).__name__} in line {place.lineno} of {os.path.basename(place.filename)}"
            output = traceback.format_exc()
        self.add(check, board, FAILED, details)
        if lines := output.strip().splitlines()[-OUTPUT_LINES:]:
            say(textwrap.indent("\n".join(lines), "  > "), 4)
        return False

    def count(self, result):
        return sum(row.result == result for row in self.rows)

    def summary(self):
        counts = ", ".join(f"{self.count(result)} {result.lower()}" for result in (PASSED, FAILED, NOT_TESTED))
        return f"{'Interrupted: ' if self.is_interrupted else ''}{counts}, in {(time.monotonic() - self._began_s) / 60:.0f} min."

    def markdown(self):
        boards = table(("board", "model", "memory", "card", "link", "system", "architecture", "kernel", "edgeswarm"),
                       [(str(board.number), *description_of(board.facts)) for board in self._boards])
        return f"### Acceptance report\n\n{self.summary()}\n\n{boards}\n{table(Row._fields, self.rows)}"
