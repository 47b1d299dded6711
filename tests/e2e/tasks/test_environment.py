"""A container sees what it sees on Docker 28.5.2, except for what docs/internals/formats/container.md lists."""
import fnmatch
import json
import os
import re
import resource
import shutil
import subprocess

import pytest

from lib import container_environment
from lib.lab import ROOT
from lib.programs import SLEEPER, shell
from lib.tasks import output_of
from lib.waiting import wait_for

with open(os.path.join(os.path.dirname(__file__), "docker-28.5.2.json")) as recorded:
    DOCKER = json.load(recorded)
with open(os.path.join(ROOT, "docs/internals/formats/container.md")) as page:
    KNOWN = re.findall("`(.*?)`", " ".join(re.findall(r"^\| (`.*?) \|", page.read(), re.M)))


@pytest.fixture(scope="module")
def lab(lab):
    """The daemons have a umask, limits and a priority that their tasks must not get."""
    for tool in ("runc", "cc"):
        if shutil.which(tool) is None:
            pytest.skip(f"there is no {tool} on this machine")
    before = os.umask(0o077)
    try:
        boards = [lab.board("on-crun"), lab.board("on-runc", "--runtime", shutil.which("runc"))]
    finally:
        os.umask(before)
    for board in boards:
        for limit in (resource.RLIMIT_FSIZE, resource.RLIMIT_STACK, resource.RLIMIT_CPU):
            resource.prlimit(board.pid, limit, (1 << 28, resource.prlimit(board.pid, limit)[1]))
        os.setpriority(os.PRIO_PROCESS, board.pid, 1)
        board.es("init")
    lab.load_everywhere(lab.image())
    return lab


def unlisted_differences(docker, ours):
    return {key: (docker.get(key), ours.get(key)) for key in sorted({*docker, *ours})
            if docker.get(key) != ours.get(key) and not any(fnmatch.fnmatchcase(key, one) for one in KNOWN)}


@pytest.mark.parametrize("runtime", ("crun", "runc"))
def test_environment(lab, runtime):
    seen = container_environment.record_environment(lab[f"on-{runtime}"])
    assert unlisted_differences(DOCKER["environment"], seen) == {}
    assert [seen[f"limit {name}"].split()[0] for name in ("file size", "cpu time", "stack size", "core file size")] \
        == ["unlimited", "unlimited", "8388608", "0"]
    assert seen["mount /dev/pts"] == DOCKER["environment"]["mount /dev/pts"] + ",max=1024"


def test_layers(lab):
    def flat(layers):
        return {f"layer {name} {key}": value for name, layer in layers.items() for key, value in layer.items()}
    seen = container_environment.record_layers(lab["on-crun"])
    assert unlisted_differences(flat(DOCKER["layers"]), flat(seen)) == {}
    assert seen["sparse-gnu"] == seen["sparse-pax-1.0"]
    assert seen["devices"]["t/disk"].startswith("brw------- 0:6 8,12c")
    for layer, path in (("directories", "t/old/implied"), ("directories", "tmp"), ("through-links", "t/usr/new")):
        assert seen[layer][path] == f"{DOCKER['layers'][layer][path]} time={container_environment.TIME}"
    assert [name for name in seen if seen[name].get("save") != "the same layer"] == ["hard-link-to-lower-layer"]


@pytest.mark.parametrize("runtime", ("crun", "runc"))
def test_propagation(lab, runtime):
    """A mount of the task reaches the node if the source is shared. Otherwise, the task fails."""
    board = lab[f"on-{runtime}"]

    def mount_inside(propagation):
        source = os.path.join(board.directory, propagation)
        board.machine.run("mount", "--mkdir", "-t", "tmpfs", "-o", propagation, "tmpfs", source)
        return output_of(board.es, "--cap-add", "SYS_ADMIN", "--mount", f"type=bind,src={source},dst=/s,bind-propagation=rshared",
                         *shell("mkdir /s/new && mount -t tmpfs new /s/new"))
    assert mount_inside("shared") == []
    assert os.path.join(board.directory, "shared/new") in board.mounts()
    assert "is not on a shared mount" in mount_inside("private")[0]


def test_files_in_etc_are_bounded(lab):
    script = "for f in hosts hostname resolv.conf; do head -c 9000000 /dev/zero >>/etc/$f; done 2>/dev/null; " \
             "cat /etc/hosts /etc/hostname /etc/resolv.conf | wc -c"
    for network in ((), ("--network", "host")):
        assert 4_000_000 < int(output_of(lab["on-crun"].es, *network, *shell(script))[0]) <= 4 << 20
    wait_for("no mount", lambda: not [path for path in lab["on-crun"].mounts() if path.endswith("/etc")])


def test_abandoned_execs(lab):
    """More commands than the node has threads for them, detached or without their client, block nothing."""
    board = lab["on-crun"]
    board.es("service", "create", "-d", "--name", "box", *SLEEPER)
    box = board.wait_running("box", 1)[0]["ID"]
    for _ in range(34):
        board.es("exec", "-d", box, "sleep", "1000")
        with subprocess.Popen([board.binary, "-H", f"unix://{board.socket_path}", "exec", box, "sh", "-c",
                               "echo begun; exec sleep 1000"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as client:
            assert client.stdout.readline() == b"begun\n"
            client.kill()
    wait_for("all commands", lambda: board.es("top", box).count("sleep 1000") == 68)
    board.es("cp", f"{box}:/etc/hostname", os.path.join(lab.directory, "hostname"))
    board.es("exec", box, "sh", "-c", "kill $(ps | awk '/[s]leep 100/ { print $1 }')")
    wait_for("the end of all shims", lambda: "edgeswarm-exec" not in board.machine.run("ps", "-eo", "comm").stdout)
    board.es("service", "rm", "box")


@pytest.mark.parametrize("first, second", (("runc", "crun"), ("crun", "runc")))
def test_change_of_runtime(lab, first, second):
    """Health checks and exec go on, also for a task whose recorded runtime cannot be found."""
    board = lab[f"on-{first}"]
    board.es("service", "create", "-d", "--name", "probed", "--replicas", "2", "--health-cmd", "echo >>/probes",
             "--health-interval", "200ms", "--health-retries", "1", *SLEEPER)
    tasks = [task["ID"] for task in board.wait_running("probed", 2)]
    board.stop_daemon()
    os.remove(f"{board.run_dir}/tasks/{tasks[0]}/runtime")
    board.daemon_flags = ("--runtime", shutil.which(second) or pytest.skip(f"there is no {second} on this machine"))
    board.start_daemon()
    for task in tasks:
        wait_for("exec", lambda: board.call("exec", task, "rm", "/probes").returncode == 0)
        wait_for("a probe", lambda: board.call("exec", task, "test", "-e", "/probes").returncode == 0)
    assert {task["ID"] for task in board.wait_running("probed", 2)} == set(tasks)
