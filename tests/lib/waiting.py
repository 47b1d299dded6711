"""Waits for conditions, never for a fixed time."""
import os
import time

PATIENCE = float(os.environ.get("ES_PATIENCE", "1"))  # more than 1 on a slow machine


class Failed(AssertionError):
    """What was expected, and what was seen."""


def wait_for(what, condition, timeout=20, pause=0.05):
    """Polls `condition` until it is true, and returns its value. A failed assertion inside counts as
    "not yet"."""
    __tracebackhide__ = True  # pytest reports the line of the caller
    timeout *= PATIENCE
    deadline = time.monotonic() + timeout
    seen = None
    while True:
        try:
            value = condition()
            if value:
                return value
            seen = value
        except AssertionError as failure:
            seen = failure
        if time.monotonic() > deadline:
            detail = f"; last seen: {seen}" if seen not in (None, False) else ""
            raise Failed(f"expected within {timeout:g} s: {what}{detail}")
        time.sleep(pause)
