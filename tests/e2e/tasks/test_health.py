"""Only healthy tasks get connections, and unhealthy ones are replaced. m1 has crun, and w1 has runc."""
import json
import os
import shutil
import time

import pytest

from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER, SLEEPER, shell
from lib.tasks import address_of, fetch_from, run_in_netns, output_of, start_everywhere, vips_of
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.board("m1")
    lab.board("w1", "--runtime", shutil.which("runc"))
    lab.form(managers=("m1",), workers=("w1",))
    lab.outside = Outside(lab)
    lab["m1"].es("network", "create", "front")
    return lab


def health_flags(command, *more):
    return ("--health-cmd", command, "--health-interval", "100ms", *more)


def create_everywhere(lab, name, *args):
    """Returns the tasks by the name of their board as soon as their containers run."""
    manager = lab["m1"]
    manager.docker("service", "create", "-d", "--name", name, "--mode", "global", *args)
    names = manager.node_names()

    def started():
        tasks = {names[task["NodeID"]]: task for task in manager.tasks(name)
                 if task["Status"].get("ContainerStatus", {}).get("ContainerID")}
        return len(tasks) == len(names) and tasks
    return wait_for("a container on each node", started)


def health_of(board, task):
    return json.loads(board.docker("inspect", "--type", "container", "-f", "{{json .State.Health}}",
                                   task["ID"]))


def status_of(lab, task):
    return lab["m1"].get(f"/tasks/{task['ID']}")["Status"]


def processes_like(board, pattern):
    return board.machine.run("pgrep", "-f", pattern, check=False).stdout.split()


def test_traffic(lab):
    """Names, the VIP and the published port lead to a task only while it is healthy."""
    manager, flags = lab["m1"], os.path.join(lab.directory, "flags")
    os.mkdir(flags)
    # The server outlasts its stop signal, until the flag "end".
    tasks = create_everywhere(
        lab, "web", "--network", "front", "-p", "8080:80", "--hostname", "{{.Node.Hostname}}",
        "--mount", f"type=bind,src={flags},dst=/flags", "--stop-grace-period", "1m",
        "--restart-delay", "1ms", *health_flags("test -e /flags/$HOSTNAME", "--health-start-period", "1h",
                                                "--health-start-interval", "100ms"),
        *shell("nc -ll -p 80 -e hostname & until rm /flags/end; do sleep 0.2; done 2>/dev/null"))
    (vip,) = vips_of(manager, "web")

    def routes_to(*names):
        found = run_in_netns(manager, tasks["m1"], "dig", "+short", "@127.0.0.11", "tasks.web").split()
        return (set(found) == {address_of(tasks[name]) for name in names}
                and {fetch_from(manager, tasks["m1"], vip) for _ in range(4)} == set(names or [""])
                and {lab.outside.fetch(lab["w1"].ip, 8080) for _ in range(4)} == set(names or [""]))

    def raise_flag(name):
        open(os.path.join(flags, name), "w").close()
    wait_for("the server", lambda: fetch_from(manager, tasks["m1"], address_of(tasks["w1"])))
    assert routes_to(), "expected no route to starting tasks"
    assert "(health: starting)" in manager.docker("ps")
    raise_flag("m1")
    wait_for("the first task", lambda: routes_to("m1"))
    raise_flag("w1")
    wait_for("both tasks", lambda: routes_to("m1", "w1"))
    assert "(healthy)" in manager.docker("ps", "-f", "health=healthy"), manager.docker("ps")
    os.remove(os.path.join(flags, "w1"))
    wait_for("only the healthy task", lambda: routes_to("m1"))
    assert fetch_from(manager, tasks["m1"], address_of(tasks["w1"])), "expected time to finish"
    events = lab["w1"].docker("events", "--since", "1", "--until", str(time.time()), "-f",
                              "event=health_status", "--format", "{{.Action}}").splitlines()
    assert events == ["health_status: healthy", "health_status: unhealthy"]
    manager.es("service", "rm", "web")
    wait_for("their end", lambda: raise_flag("end") or not manager.task_ids() + lab["w1"].task_ids())


def test_probe_environment(lab):
    """A probe has the user, environment, namespaces and cgroup of its task."""
    same = " && ".join(f'[ "$({tool} /proc/1/{what})" = "$({tool} /proc/self/{what})" ]' for tool, what in (
        ("cat", "cgroup"), ("readlink", "ns/net"), ("readlink", "ns/mnt"), ("readlink", "ns/pid"),
        ("grep -E ^Cap.nd\\|^Seccomp:", "status")))
    tasks = start_everywhere(lab, "who", "-u", "12:34", "-e", "WORD=hello", "-w", "/etc", "--tty",
                             *health_flags(f"{same} && echo $(id -u):$(id -g) $WORD $PWD"), *SLEEPER)
    for name, task in tasks.items():
        output = health_of(lab[name], task)["Log"][-1]["Output"]
        assert output == "12:34 hello /etc\n"


def test_healthcheck_of_image(lab):
    """The check of an image counts unless the service turns it off, and its task is replaced."""
    check = {"Test": ["CMD", "missing-program"], "Interval": 10**8, "Retries": 2}
    lab.load_everywhere(lab.image("sick:1", config=json.dumps({"Healthcheck": check})))
    start_everywhere(lab, "unchecked", "--no-healthcheck", "sick:1", *SLEEPER[1:])
    for name, task in create_everywhere(lab, "sick", "--restart-delay", "1h", "sick:1", *SLEEPER[1:]).items():
        wait_for("its failure", lambda: status_of(lab, task).get("Err", "").startswith("task: unhealthy container"))
        health = health_of(lab[name], task)
        assert health["FailingStreak"] == 2 and "missing-program" in health["Log"][-1]["Output"], health
    wait_for("their successors", lambda: len(lab["m1"].tasks("sick")) == 4)


def test_hanging_probe(lab):
    """A probe that hangs is killed with its children, also while the daemon is dead."""
    tasks = create_everywhere(lab, "slow", *health_flags("sleep 777 | sleep 777", "--health-timeout", "3s",
                                                         "--health-retries", "999"), *SLEEPER)
    for name in tasks:
        wait_for("a probe", lambda: processes_like(lab[name], "^sleep 777"))
        lab[name].kill_daemon()
    for name in tasks:
        wait_for("its end", lambda: not processes_like(lab[name], "sleep 777|probe.json"))
        lab[name].start_daemon()
    for name, task in tasks.items():
        probe = wait_for("a probe by the new daemon", lambda: health_of(lab[name], task)["Log"])[0]
        assert probe["ExitCode"] == -1 and "exceeded timeout" in probe["Output"], probe


def test_probe_children_killed(lab):
    """What a probe has left in the background ends with it."""
    once = ("--health-interval", "1h", "--health-start-period", "1h", "--health-start-interval", "100ms")
    for name in start_everywhere(lab, "messy", "--health-cmd", "sleep 778 &", *once, *SLEEPER):
        wait_for("its end", lambda: not processes_like(lab[name], "sleep 778"))


def test_probe_output_limit(lab):
    """Output without an end is cut off, and so is its probe."""
    for name, task in create_everywhere(lab, "loud", *health_flags("yes", "--health-timeout", "1s",
                                                                   "--health-retries", "999"), *SLEEPER).items():
        wait_for("the start of its output", lambda: any(
            4000 < len(probe["Output"]) < 4200 for probe in health_of(lab[name], task)["Log"]))


def test_refusals(lab):
    """Impossible settings are refused."""
    for check, reason in (({"Test": ["CMD"]}, "and a command"), ({"Test": ["RUN", "x"]}, "must be NONE"),
                          ({"Interval": 5}, "Interval in HealthConfig cannot be less than 1ms"),
                          ({"Timeout": 2**63 - 1}, "100 years"), ({"Retries": -1}, "cannot be negative")):
        response = lab["m1"].request("POST", "/services/create", {
            "TaskTemplate": {"ContainerSpec": {"Image": "busybox", "Healthcheck": check}}})
        assert response[0] == 400 and reason in str(response), response


def test_reboot(lab):
    """A task that its node starts again after a power cut gets connections only when it is healthy."""
    manager, board, flag = lab["m1"], lab["w1"], os.path.join(lab.directory, "flags", "ready")
    os.makedirs(flag)
    manager.es("service", "create", "-d", "--name", "web", "-p", "8080:80", "--constraint", "node.hostname==w1",
               "--mount", f"type=bind,src={os.path.dirname(flag)},dst=/flags,readonly",
               *health_flags("test -e /flags/ready", "--health-retries", "9999"), *HOSTNAME_SERVER)
    (task,) = manager.wait_running("web", 1)
    # Its end is reported when all records are on disk.
    output_of(manager.es, "--constraint", "node.hostname==w1", "busybox", "true")
    manager.power_off()
    board.power_off()
    os.rmdir(flag)
    board.power_on()
    wait_for("its start without a manager", lambda: fetch_from(board, task, "127.0.0.1"))
    assert lab.outside.fetch(board.ip, 8080) == "", "expected no connection without a manager"
    manager.power_on()
    lab.wait_ready(lab.boards, 1)
    wait_for("no connection with a manager", lambda: lab.outside.fetch(board.ip, 8080) == "")
    os.mkdir(flag)
    wait_for("the same task", lambda: lab.outside.fetch(board.ip, 8080) == task["ID"][:12])
