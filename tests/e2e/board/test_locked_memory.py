"""The daemon's keys and secrets cannot reach swap space."""
import pathlib
import re

from lib.namespaces import children_of
from lib.programs import HOSTNAME_SERVER
from lib.tasks import start_everywhere


def test_only_the_daemon_is_locked(lab):
    """Each private writable mapping of the daemon is locked on fault. Its shims and tasks inherit nothing."""
    board = lab.form(managers=("m1",), workers=())
    start_everywhere(lab, "web", *HOSTNAME_SERVER)
    with open(f"/proc/{board.pid}/smaps") as file:
        flags = [line.split() for line in file if line.startswith("VmFlags:")]
    assert [one for one in flags if "wr" in one and "sh" not in one and "lo" not in one] == []
    (shim,) = board.shims()
    for pid in (shim, *children_of(shim)):
        assert re.search(r"VmLck:\s+0 kB", pathlib.Path(f"/proc/{pid}/status").read_text())
