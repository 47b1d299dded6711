"""A deploy gives a service the image that its user means: the registry's after a pull, and otherwise the last load."""
import json

import pytest

from lib.advice import commands_in
from lib.archives import archive_of_layers, busybox_layer
from lib.lab import Lab
from lib.registry import Registry
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab: Lab) -> Lab:
    lab.registry, lab.layer = Registry(lab, is_private=False), busybox_layer(lab)
    lab.form(("m1",), ("w1",), with_image=False, flags=lab.registry.daemon_flags)
    return lab


def archive(lab: Lab, stack: str, build: str) -> str:
    settings = {"Env": [f"BUILD={build}", f"STACK={stack}"], "Cmd": ["sleep", "9999"]}
    return lab.write(f"{stack}-{build}.tar", archive_of_layers([lab.layer], f"{lab.registry.address}/{stack}:1", settings))


def deploy(lab: Lab, stack: str, *options: str, status: int = 0, **keys: object) -> str:
    service = {"image": f"{lab.registry.address}/{stack}:1", "init": True, **keys,
               "deploy": {"placement": {"constraints": ["node.hostname==w1"]}, "update_config": {"monitor": "100ms"}}}
    done = lab["m1"].call("stack", "deploy", *options, "-c", lab.write(f"{stack}.yaml", json.dumps({"services": {"app": service}})), stack)
    assert done.returncode == status, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def running_build(lab: Lab, stack: str) -> str:
    return lab["m1"].es("exec", f"{stack}_app", "sh", "-c", "echo $BUILD").strip()


def test_image_from_the_registry_gets_its_update(lab: Lab) -> None:
    lab.registry.push(archive(lab, "db", "first"), "db:1")
    lab.load_everywhere(archive(lab, "db", "first"), ["m1"])
    deploy(lab, "db")
    output = deploy(lab, "db", "--pull")
    assert "because its registry has no newer one" in output and "Service db_app is unchanged" in output
    lab.registry.push(archive(lab, "db", "second"), "db:1")
    assert "has an update" in deploy(lab, "db", "--pull", "--dry-run")
    deploy(lab, "db", "--pull")
    assert running_build(lab, "db") == "second"

    deploy(lab, "db", environment={"EDITED": "1"})
    assert running_build(lab, "db") == "second"
    lab["m1"].es("stack", "rm", "--detach=false", "db")
    deploy(lab, "db")
    assert running_build(lab, "db") == "second"
    lab.load_everywhere(archive(lab, "db", "first"), ["m1"])
    deploy(lab, "db")
    assert running_build(lab, "db") == "first"


def test_own_build_stays(lab: Lab) -> None:
    lab.registry.push(archive(lab, "web", "theirs"), "web:1")
    lab.load_everywhere(archive(lab, "web", "mine"), ["m1"])
    assert "because its registry does not know this build" in deploy(lab, "web", pull_policy="always")
    assert running_build(lab, "web") == "mine"


def test_build_on_the_worker_is_not_passed_over(lab: Lab) -> None:
    def load_on_worker(build: str) -> str:
        lab.load_everywhere(archive(lab, "own", build), ["w1"])
        wait_for("the report", lambda: lab["m1"].call("stack", "deploy", "--dry-run", "-c", f"{lab.directory}/own.yaml", "own").returncode)
        return deploy(lab, "own", status=1)
    lab.load_everywhere(archive(lab, "own", "first"), ["m1"])
    deploy(lab, "own")
    refusal = load_on_worker("second")
    assert "was just loaded on w1" in refusal
    lab["w1"].es(*commands_in(refusal)[0])
    wait_for("the report", lambda: not lab["m1"].call("stack", "deploy", "-c", f"{lab.directory}/own.yaml", "own").returncode)
    assert running_build(lab, "own") == "first"

    load_on_worker("third")
    lab.load_everywhere(archive(lab, "own", "third"), ["m1"])
    deploy(lab, "own")
    assert running_build(lab, "own") == "third"
