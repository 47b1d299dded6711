"""Wrong lines in edgeswarm.conf."""
import os

from lib.advice import follow_advice
from lib.status import problems, wait_problem
from lib.waiting import wait_for


def test_status_warns_of_a_worker(lab):
    """The daemon starts, `status` shows no value, and a correction needs no restart."""
    settings = lab.write("wrong.conf", "a-long-setting-of-a-later-version = hush\nlog-level = hush\nsocket-group = hush\n")
    manager = lab.form(("m1",), ("w1",), flags=("--config", settings), with_image=False)
    cause = wait_problem(manager, "settings-invalid", "w1")["Cause"]
    assert "a-later-version" in cause and "line 2: wrong value for log-level" in cause and "/etc/group" in cause and "hush" not in cause
    follow_advice(manager, "settings-invalid", "w1", shows="a-later-version", placeholders={"doctor": f"doctor --config {settings}"})
    assert os.stat(manager.socket_path).st_gid == 0
    lab.write("wrong.conf", "data-dri = /mnt\n")
    wait_for("the new line", lambda: "will not start again" in problems(manager)["settings-invalid", "w1"]["Cause"])
    lab.write("wrong.conf", "")
    wait_for("no problem", lambda: not problems(manager))
