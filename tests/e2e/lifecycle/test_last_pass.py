"""An orderly shutdown completes the mirror, or says that it could not."""
from lib.outages import placing_on, set_failover
from lib.status import wait_problem
from lib.volume_copies import RECORDER, mount, wait_for_copies
from lib.waiting import wait_for


def test_last_pass(lab):
    manager = lab.form(("m1",), ("w1",))
    owner = lab["w1"]
    set_failover(manager, stateful_delay=1, startup_grace=1)
    with placing_on(lab, "w1"):
        manager.es("service", "create", "-d", "--name", "db", "--mirror", "5m", *mount("db"), *RECORDER)
        manager.wait_running("db", 1)
    wait_for("a complete mirror", lambda: " old" in manager.es("volume", "ls"), 30)

    with manager.frozen():
        result = owner.on_board("shutdown")
    assert result.returncode == 0 and "the mirror of volume db may lack the last writes" in result.stderr, result
    owner.es("shutdown", "--cancel")
    wait_for_copies(lab, "db", w1="opened closed opened")
    wait_for("the session", lambda: manager.call("status").returncode == 0, 30)

    result = owner.on_board("shutdown")
    assert (result.returncode, result.stderr) == (0, "")
    owner.power_off()
    manager.stop_daemon()
    manager.start_daemon()
    assert "was shut down" in wait_problem(manager, "node-down", "w1")["Cause"]
    wait_for("the promotion", lambda: manager.call("volume", "promote", "db").returncode == 0, 30)
    wait_for_copies(lab, "db", w1="opened closed opened closed", m1="opened closed opened closed opened")
