"""Without a manager, a board applies restart policies and health checks itself, and its names and balancers follow."""
import os
import pathlib

import pytest

from lib.outages import RESPONDER, Responder, flush, on, wait_for_responders
from lib.outside import Outside
from lib.programs import SLEEPER, shell
from lib.tasks import address_of, fetch_from, run_in_netns, vips_of
from lib.waiting import expect_unchanged, wait_for


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1",))
    lab.outside = Outside(lab)
    lab.flags = pathlib.Path(lab.write("flags/healthy", "")).parent
    manager.es("network", "create", "front")
    lab.tasks = {}

    def start(name, *args):
        manager.es("service", "create", "-d", "--name", name, *on("w1"), "--network", "front", "--restart-delay", "100ms",
                   "--mount", f"type=bind,src={lab.flags},dst=/flags", *args)
        (lab.tasks[name],) = manager.wait_running(name, 1)
    start("web", "--publish", "8080:80", "--health-cmd", "test -e /flags/healthy", "--health-interval", "200ms",
          "--health-start-period", "1h", "--health-start-interval", "200ms", *RESPONDER)
    start("client", *SLEEPER)
    start("picky", *shell("trap exit TERM; echo >>/flags/picky; rm /flags/fail && exit 1; sleep 1d & wait"))
    start("limited", "--restart-max-attempts", "1", *shell("trap exit TERM; echo >>/flags/limited; sleep 1d & wait"))
    start("once", "--restart-condition", "none", *SLEEPER)
    (lab.vip,) = vips_of(manager, "web")
    flush(lab, "w1")
    manager.power_off()
    return lab


def task_addresses(lab):
    return run_in_netns(lab["w1"], lab.tasks["client"], "dig", "+short", "+tries=1", "+time=2", "@127.0.0.11", "tasks.web").split()


def wait_for_web(lab, other_than=None):
    """Returns the responder when the published port, the VIP and the name lead to the first task."""
    (web,) = wait_for_responders(lab["w1"], 1, lambda found: found != {other_than})
    assert web.task == lab.tasks["web"]["ID"]
    wait_for("the VIP", lambda: tuple(fetch_from(lab["w1"], lab.tasks["client"], lab.vip).split()) == web)
    wait_for("the name", lambda: task_addresses(lab) == [address_of(lab.tasks["web"])])
    return web


def kill(lab, service):
    lab["w1"].es("kill", lab.tasks[service]["ID"])


def runs(lab, service):
    return lab.tasks[service]["ID"] in lab["w1"].tasks_with_shims()


def starts(lab, service):
    return os.path.getsize(lab.flags / service)


def test_crash(lab):
    """A task that crashes gets a new container."""
    before = wait_for_web(lab)
    kill(lab, "web")
    wait_for_web(lab, other_than=before)


def test_unhealthy(lab):
    """An unhealthy task gets a new container, which gets no connections until it is healthy."""
    board, before = lab["w1"], wait_for_web(lab)
    (lab.flags / "healthy").unlink()

    def new_container():
        words = fetch_from(board, lab.tasks["web"], "127.0.0.1").split()
        return len(words) == len(before) and tuple(words) != before and Responder(*words)
    started = wait_for("a new container", new_container, 30)
    assert address_of(lab.tasks["web"]) not in task_addresses(lab)
    assert (fetch_from(board, lab.tasks["client"], lab.vip), lab.outside.fetch(board.ip, 8080)) == ("", "")
    (lab.flags / "healthy").touch()
    assert wait_for_web(lab) == started


@pytest.mark.story
def test_limits_of_the_policy(lab):
    """The restart condition and the maximum of attempts hold."""
    kill(lab, "once")
    kill(lab, "limited")
    wait_for("one restart", lambda: starts(lab, "limited") == 2)
    wait_for("the second kill", lambda: lab["w1"].call("kill", lab.tasks["limited"]["ID"]).returncode == 0)
    wait_for("the end of both", lambda: not runs(lab, "once") and not runs(lab, "limited"))
    expect_unchanged("the two tasks", lambda: (runs(lab, "once"), runs(lab, "limited")), 4)
    assert starts(lab, "limited") == 2


@pytest.mark.story
def test_reboot(lab):
    """After a power cut, a task that fails at its first start runs, and crashes are still repaired."""
    before = wait_for_web(lab)
    lab["w1"].power_off()
    (lab.flags / "fail").touch()
    lab["w1"].power_on()
    wait_for("a failed start and another one", lambda: starts(lab, "picky") == 3 and runs(lab, "picky"))
    after = wait_for_web(lab, other_than=before)
    assert not runs(lab, "once")
    kill(lab, "web")
    wait_for_web(lab, other_than=after)


@pytest.mark.story
def test_leader_returns(lab):
    """The leader learns of the restarts, and restarts nothing that is healthy."""
    manager, before = lab["m1"], wait_for_web(lab)
    manager.power_on()
    lab.wait_ready(lab.boards, 1)
    for name in ("web", "picky"):
        wait_for(f"the restarts of {name}", lambda: manager.tasks(name)[0]["Status"].get("Restarts", {}).get("LocalCount"))
        assert any(one["Name"] == name and "had no leader" in one["Cause"] for one in manager.json_lines("status", "--since", "1h"))
    for name in ("once", "limited"):
        wait_for(f"the failure of {name}", lambda: [task["Status"]["State"] for task in manager.tasks(name)] == ["failed"])
    expect_unchanged("the tasks", lambda: set(lab["w1"].tasks_with_shims()), 2)
    assert wait_for_responders(manager, 1) == {before} and starts(lab, "picky") == 3
    for name in ("web", "client", "picky"):
        assert [task["ID"] for task in manager.running(name)] == [lab.tasks[name]["ID"]]
