"""Tasks that fail soon after their start back off, with and without a manager."""
import pathlib
import re

import pytest

from lib.outages import flush, on
from lib.programs import shell
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

# Records the time of each start. The file `stay` keeps it running.
CRASHER = shell("trap exit TERM; cut -d ' ' -f 1 /proc/uptime >>/out/starts; while [ -e /out/stay ]; do sleep 0.1; done; exit 3")
FIRST_DELAYS_S = (0.1, 1, 2, 4)  # at least; the next one is 8 s
RESOLUTION_S = 0.01  # of /proc/uptime


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",))
    return lab


@pytest.fixture
def out(lab, request, empty_cluster):
    """Starts the service `crasher`, which still stays. Returns its directory."""
    directory = pathlib.Path(lab.write(f"{request.node.name}/stay", "")).parent
    lab["m1"].es("service", "create", "-d", "--name", "crasher", *on("w1"), "--restart-delay", "100ms",
                 "--mount", f"type=bind,src={directory},dst=/out", *CRASHER)
    lab["m1"].wait_running("crasher", 1)
    wait_for_starts(directory, 1)
    return directory


def wait_for_starts(out, count):
    """Returns the times of all starts, in seconds."""
    path = out / "starts"
    return wait_for(f"{count} starts", lambda: path.exists() and len(times := path.read_text().split()) >= count
                    and [float(one) for one in times], 40)


def expect_backoff(out):
    """Lets the task fail until it has started five times."""
    (out / "stay").unlink()
    times = wait_for_starts(out, len(FIRST_DELAYS_S) + 1)
    gaps = [later - earlier for earlier, later in zip(times, times[1:])]
    assert all(gap + RESOLUTION_S >= delay for gap, delay in zip(gaps, FIRST_DELAYS_S)), gaps


def expect_reset(out):
    """After five starts and a reset, the failure of the sixth is a first one again."""
    times = wait_for_starts(out, 7)
    assert times[6] - times[5] < 2 * FIRST_DELAYS_S[-1], times


def test_with_a_manager(lab, out):
    """The delay doubles, `service ps` shows the count and the next attempt, and an update resets the delay."""
    manager = lab["m1"]
    expect_backoff(out)

    def shows_backoff():
        lines = manager.es("service", "ps", "crasher").splitlines()
        assert any(re.search(r"\b5, next in \d+s", line) for line in lines), lines
        return True
    wait_for("five failures and the next attempt", shows_backoff, 5)
    manager.es("service", "update", "-d", "--env-add", "VERSION=2", "crasher")
    expect_reset(out)


def test_service_ls(lab, out):
    """A task that runs between its failures is no plain 1/1."""
    manager = lab["m1"]
    assert manager.es("service", "ls", "--format", "{{.Replicas}}") == "1/1"
    (out / "stay").unlink()
    wait_for_starts(out, 4)
    wait_for("four failures", lambda: sum(task["Status"]["State"] == "failed" for task in manager.tasks("crasher")) >= 4)
    (out / "stay").touch()
    manager.wait_running("crasher", 1)
    assert manager.es("service", "ls", "--format", "{{.Replicas}}") != "1/1"


def test_without_a_manager(lab, out):
    """The board backs off by itself, and a reboot resets the delay."""
    flush(lab, "w1")
    lab["m1"].power_off()
    expect_backoff(out)
    lab["w1"].power_off()
    lab["w1"].power_on()
    expect_reset(out)
