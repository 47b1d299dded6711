"""The lab's power cut also ends a task that is frozen, as for a pass of a mirror. Under cgroup v1, SIGKILL alone does not."""
import pathlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.leftovers import freezer_states, thaw
from lib.waiting import wait_for


def test_power_cut(lab):
    board = lab.form(("m1",), ())
    board.es("service", "create", "-d", "--name", "frozen", "busybox", "sleep", "1d")
    board.wait_running("frozen", 1)
    states = [pathlib.Path(path) for path in freezer_states(board.task_ids())]
    if not states:
        pytest.skip("needs the freezer of cgroup v1")
    (state,) = states
    state.write_text("FROZEN")
    wait_for("the freeze", lambda: state.read_text().strip() == "FROZEN")
    with ThreadPoolExecutor(1) as thread:
        cut = thread.submit(board.power_off)
        try:
            cut.result(timeout=60)
        finally:
            thaw(board.task_ids())
