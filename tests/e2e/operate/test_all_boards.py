"""What an owner looks at during the week: the containers and disks of all boards, and the tasks that have failed."""
import json
import os
import pathlib
import subprocess

import pytest

from lib.status import problems
from lib.waiting import TIMEOUT_SCALE, wait_for

STACK = {"volumes": {"db": {}}, "services": {"web": {
    "image": "busybox", "command": ["sh", "-c", "echo hello; exec sleep 1d"], "stop_grace_period": "0s", "volumes": ["db:/db"],
    "deploy": {"mode": "global", "restart_policy": {"delay": "0s"}}}}}
COMMANDS = ("ps", "stats --no-stream", "system df")


@pytest.fixture(scope="module")
def lab(lab):
    """The context does not list w2."""
    manager = lab.form(("m1",), ("w1", "w2"))
    manager.es("stack", "deploy", "-d", "-c", lab.write("shop.yml", json.dumps(STACK)), "shop")
    manager.wait_running("shop_web", 3)
    for line in (f"context create home unix://{manager.socket_path} unix://{lab['w1'].socket_path}", "context use home"):
        assert on_laptop(lab, line).returncode == 0
    return lab


def on_laptop(lab, line, at_terminal=False):
    line = f"{lab.binary} {line}"
    words = ["script", "-qec", f"stty cols 80 rows 24; {line}", "/dev/null"] if at_terminal else line.split()
    return subprocess.run(words, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL, timeout=20 * TIMEOUT_SCALE,
                          env={"PATH": os.environ["PATH"], "HOME": lab.directory})


def nodes_in(result):
    return sorted({line.split()[-1] for line in result.stdout.splitlines()[1:]})


@pytest.mark.parametrize("command", [*COMMANDS, "system df -v"])
def test_all_nodes_in_80_columns(lab, command):
    result = on_laptop(lab, command, at_terminal=True)
    print(result.stdout)
    assert result.returncode == 0 and nodes_in(result) == ["m1", "w1", "w2"]
    assert max(map(len, result.stdout.splitlines())) <= 80 and "…" not in result.stdout


def test_flags_of_ps(lab):
    assert len(lab["m1"].es("ps", "-q").split()) == len(on_laptop(lab, "ps -q -n 1").stdout.split()) == 1
    assert on_laptop(lab, "ps -q -f name=nothing").stdout == ""
    refused = on_laptop(lab, "ps -f colour=red")
    assert refused.returncode != 0 and refused.stderr.count("colour") == 1, refused


def test_size_of_a_volume(lab):
    pathlib.Path(lab["w2"].data_dir, "volumes/shop_db/_data/table").write_bytes(bytes(3_000_000))
    assert ["volume", "shop_db", "yes", "3MB", "w2"] in [line.split() for line in on_laptop(lab, "system df -v").stdout.splitlines()]


def test_names_of_other_things(lab):
    assert on_laptop(lab, "logs shop").stdout.count("| hello") == 3
    for name, advice in (("shop", "edgeswarm stack stop shop"), ("shop_web", "it is a service"), ("no-such", "edgeswarm ps"),
                         (lab["w2"].es("ps", "-q"), "it runs on w2")):
        lab["m1"].expect_refusal(advice, "stop", name)


def test_run_says_why_it_has_ended(lab):
    """A manager removes the service in the same way when the client's connection ends."""
    words = [lab.binary, "--run-dir", lab["m1"].run_dir, "stack", "run", "web", "sh", "-c", "echo started; sleep 1d"]
    with subprocess.Popen(words, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
        assert client.stdout.readline() == "started\n"
        lab["m1"].es("service", "rm", *(one["ID"] for one in lab["m1"].get("/services") if "-run-" in one["Spec"]["Name"]))
        said = client.communicate(timeout=30 * TIMEOUT_SCALE)[1]
    assert client.returncode != 0 and "its container was removed" in said, said


def test_crash_is_history_but_no_problem(lab):
    def failures():
        return [one["Cause"] for one in lab["m1"].json_lines("status", "--since", "1h") if one["Kind"] == "task-failure"]
    assert not failures()
    lab["w1"].es("kill", lab["w1"].es("ps", "-q"))
    assert wait_for("the event", failures) == ["a task has failed on w1: non-zero exit (137)"]
    lab["m1"].wait_running("shop_web", 3)
    assert set(problems(lab["m1"])) == {("no-fault-tolerance", "")}
    lab["m1"].kill_daemon()
    lab["m1"].start_daemon()
    lab.wait_ready(lab.boards, 1)
    assert failures() == ["a task has failed on w1: non-zero exit (137)"]


@pytest.mark.story
def test_silent_boards_are_named(lab):
    with lab["w2"].frozen():
        for command in COMMANDS:
            result = on_laptop(lab, command)
            assert (result.returncode, nodes_in(result), result.stderr.count("node w2: it ")) == (1, ["m1", "w1"], 1), result
    with lab["m1"].frozen():
        result = on_laptop(lab, "ps")
    assert result.returncode == 1 and nodes_in(result) == [f"unix://{lab['w1'].socket_path}"], result
    assert f"{lab['m1'].socket_path}: it does not answer" in result.stderr
