"""Relative bind mounts travel with the stack, or become volumes that are filled once."""
import json
import os

import pytest

from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    for name in ("conf", "data"):
        os.mkdir(f"{lab.directory}/{name}")
    return lab


def deploy_args(lab, name, *volumes):
    app = {"image": "busybox", "command": "sleep 1d", "user": "1234", "stop_grace_period": "0s", "volumes": volumes}
    return "stack", "deploy", "-d", "-c", lab.write("stack.yaml", json.dumps({"services": {"app": app}})), name


def test_files_and_directories(lab):
    board = lab["m1"]
    args = deploy_args(lab, "b", "./file:/file", "./conf:/conf:ro", "./data:/data", "./new:/new")

    def deploy(version):
        lab.write("file", f"{version}\n")
        lab.write("data/first", f"{version}\n")
        os.chmod(lab.write("conf/run", f"#!/bin/sh\necho {version}\n"), 0o755)
        return board.es(*args)

    def wait_for_output(wanted):
        script = "cat /file; /conf/run; cat /data/first; touch /data/x /new/x && ! touch /conf/x 2>/dev/null && echo ok"
        wait_for(wanted, lambda: [wanted.split()] == [
            board.es("exec", task["ID"], "sh", "-c", script, check=False).split() for task in board.running("b_app")], 30)

    said = deploy(1)
    assert "./conf as a read-only directory" in said and "./data as volume b_data-" in said
    wait_for_output("1 1 1 ok")
    assert board.es(*args, "--dry-run").endswith("Nothing would change.")
    assert "keeps its data" in deploy(2)
    wait_for_output("2 2 1 ok")
    board.es("service", "rollback", "-d", "b_app")
    wait_for_output("1 1 1 ok")


def test_too_large(lab):
    lab.write("large", "x" * ((1 << 20) + 1))
    lab["m1"].expect_refusal("more than 1 MiB", *deploy_args(lab, "l", "./large:/large"))


def test_missing_absolute_path(lab):
    """On a single node, the directory is created for a service that was written for Compose."""
    path = f"{lab.directory}/absolute/new"
    app = {"image": "busybox", "command": "touch /data/made", "restart": "no", "volumes": [f"{path}:/data"]}
    lab["m1"].es("stack", "deploy", "-d", "-c", lab.write("stack.yaml", json.dumps({"services": {"app": app}})), "a")
    wait_for("the task's file", lambda: os.path.exists(f"{path}/made"), 30)
