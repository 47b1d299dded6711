"""What the command lines show of bound volumes, restarts and the failover settings."""
import os

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    return lab


def test_bound_volume(lab):
    """A manager names the node of a volume, and the way out; the abandoned copy outlasts a prune."""
    manager, worker = lab["m1"], lab["w1"]
    manager.es("node", "update", "--availability", "pause", "m1")
    manager.es("service", "create", "-d", "--name", "db", "--mount", "src=data,dst=/data", *SLEEPER)
    manager.wait_running("db", 1)
    assert manager.es("volume", "ls", "--format", "{{.Name}} {{.Node}}") == "data w1"
    assert manager.docker("volume", "ls", "-q") == worker.es("volume", "ls", "-q") == "data"
    assert manager.docker("volume", "ls", "-q", "--filter", "dangling=true") == ""
    manager.expect_refusal("on node w1: remove data: volume is in use", "volume", "rm", "data")
    assert manager.es("volume", "inspect", "-f", "{{.Mountpoint}}", "data").startswith(worker.data_dir)
    assert "not a manager" in worker.call("volume", "abandon", "data").stderr

    assert "data" in manager.call("node", "update", "--availability", "drain", "w1").stderr
    wait_for("the whole remedy", lambda: "`edgeswarm volume abandon data`" in manager.es("service", "ps", "db"))
    assert "w1" in manager.call("volume", "abandon", "data").stderr
    manager.es("node", "update", "--availability", "active", "m1")  # until now, no node could take the volume
    volumes = f"{worker.data_dir}/volumes"
    wait_for("the copy to be set aside", lambda: not os.path.exists(f"{volumes}/data"))
    worker.es("volume", "prune", "-a", "-f")
    (name,) = worker.es("volume", "ls", "-q").split()
    assert name.startswith("data.abandoned-")
    worker.es("volume", "rm", name)
    manager.es("node", "update", "--availability", "active", "w1")


def test_crash_loop(lab):
    """The lists show a crash loop, its count and its next attempt."""
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "loop", "--restart-delay", "1s", "busybox", "false")
    wait_for("the mark", lambda: "(crash loop)" in manager.es("service", "ls", "--filter", "name=loop"))
    wait_for("the next attempt", lambda: ", next in " in manager.es("service", "ps", "loop"))
    manager.es("service", "rm", "loop")


def test_docker_keeps_failover_settings(lab):
    """Docker's client does not know the settings, and leaves them as they are."""
    manager = lab["m1"]
    manager.es("swarm", "update", "--reschedule-rebalance-delay", "45s")
    manager.docker("swarm", "update", "--task-history-limit", "4")
    assert ["Rebalance", "delay:", "45s"] in [line.split() for line in manager.es("info").splitlines()]
