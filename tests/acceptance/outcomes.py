"""How a check ends. A check that passes returns a sentence for the report.

The report is published, so such sentences have only our own words and numbers. What a board has printed belongs in `output`.
"""
import time

from lib.waiting import TIMEOUT_SCALE


class Failed(Exception):
    """The board or edgeswarm does not do what it should. Only the terminal shows `output`."""

    def __init__(self, sentence, output=""):
        super().__init__(sentence)
        self.output = output


class NotTested(Exception):
    """The board lacks a reading, or the check needs more boards or an option."""


class Refused(Exception):
    """The run cannot begin. Nothing has changed and no report is written, so the message may have names."""


def wait_for(what, condition, timeout_s=90):
    """Polls `condition` until it is true, and returns its value. Failed inside it counts as "not yet"."""
    timeout_s *= TIMEOUT_SCALE
    deadline = time.monotonic() + timeout_s
    while True:
        try:
            if value := condition():
                return value
            cause, output = "", ""
        except Failed as failure:
            cause, output = f": {failure}", failure.output
        if time.monotonic() > deadline:
            raise Failed(f"waited {timeout_s:.0f} s for {what}{cause}", output)
        time.sleep(1)
