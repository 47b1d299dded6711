"""Waits for conditions, never for a fixed time."""
import os
import time

SLOWDOWN = float(os.environ.get("ES_TIMEOUT_SCALE", "1"))  # It is above 1 with a sanitizer, an emulator or a slow machine.
LOAD = float(os.environ.get("ES_LABS_PER_CPU", "1"))  # The suite sets it, unless the test runs alone.
TIMEOUT_SCALE = SLOWDOWN * LOAD  # The factor for each timeout and each upper bound on wall time.


class Failed(AssertionError):
    """What was expected, and what was seen."""


def regardless_of_load(timeout):
    """A timeout for the functions of this library that the load does not lengthen. It is for one that is expected to expire, or
    that must stay below a timer of the daemon."""
    return timeout / LOAD


def wait_for(what, condition, timeout=20, interval=0.05):
    """Polls `condition` until it is true, and returns its value. A failed assertion inside counts
    as "not yet". Raises Failed after `timeout` * TIMEOUT_SCALE. Both times are in seconds."""
    __tracebackhide__ = True  # pytest reports the line of the caller
    timeout *= TIMEOUT_SCALE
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
        time.sleep(interval)


def expect_unchanged(what, observe, duration, interval=0.2):
    """Polls `observe` for `duration`, and raises Failed if its value changes. For what must not
    happen when a timer of the daemon expires. Both times are in seconds."""
    __tracebackhide__ = True
    first, began = observe(), time.monotonic()
    while time.monotonic() - began < duration:
        time.sleep(interval)
        if (seen := observe()) != first:
            raise Failed(f"expected no change of {what}; {first} became {seen} after {time.monotonic() - began:.1f} s")
