"""The loop of docs/guide/run/deploy.md, with config/examples/hello and a real Docker or Podman as the laptop's engine."""
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.docker_engine import laptop_engine
from lib.lab import ROOT
from lib.outside import Outside
from lib.podman import install_podman
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",), with_image=False)
    lab.outside = Outside(lab)
    lab.project = pathlib.Path(shutil.copytree(f"{ROOT}/config/examples/hello", f"{lab.directory}/hello"))
    with laptop_engine(lab) as environment, pytest.MonkeyPatch.context() as patch:
        for name, value in environment.items():
            patch.setenv(name, value)
        yield lab


def deploy(lab, *flags):
    result = lab["m1"].call("stack", "deploy", *flags, "hello", cwd=lab.project, timeout=150)
    return result.returncode, result.stdout + result.stderr


def ship(lab, page):
    (lab.project / "index.html").write_text(page)
    status, said = deploy(lab, "--build")
    assert status == 0, said
    expect_page(lab, page)
    return said


def expect_page(lab, page):
    wait_for(f"the page {page}", lambda: {page} == {
        lab.outside.run("busybox", "wget", "-qO-", f"http://{board.ip}:8080/") for board in lab.boards.values() for _ in range(3)})


def history(lab, stack="hello"):
    return lab["m1"].es("stack", "history", "--format", "{{.Number}} {{.Outcome}}", stack).splitlines()


@pytest.mark.story
def test_build_and_edit(lab):
    status, said = deploy(lab)
    assert status == 1 and "--build" in said, said
    ship(lab, "one")
    assert "Updating service hello_web" in ship(lab, "two")


@pytest.mark.story
def test_unchanged(lab):
    tasks = {task["ID"] for task in lab["m1"].running("hello_web")}
    for flags in ((), ("--build",)):
        status, said = deploy(lab, *flags)
        assert status == 0 and "hello_web is unchanged" in said, said
    assert {task["ID"] for task in lab["m1"].running("hello_web")} == tasks


@pytest.mark.story
def test_bad_builds_go_back(lab):
    """The deploy fails with the task's last words, and the last working build serves, also after a second bad one."""
    dockerfile = lab.project / "Dockerfile"
    good = dockerfile.read_text()
    for word in ("first", "second"):
        dockerfile.write_text(f"{good}CMD echo {word} mistake; exit 3\n")
        status, said = deploy(lab, "--build")
        assert status == 1 and f"{word} mistake" in said.rpartition("Updating")[2], said
        expect_page(lab, "two")
    dockerfile.write_text(good + "COPY missing /\n")
    status, said = deploy(lab, "--build")
    assert status == 1 and "nothing was deployed" in said, said
    dockerfile.write_text(good)


@pytest.mark.story
def test_rollback(lab):
    assert history(lab) == ["1 succeeded", "2 succeeded", "3 failed", "4 failed"]
    lab["m1"].expect_refusal("never succeeded", "stack", "rollback", "hello", "3")
    lab["m1"].es("stack", "rollback", "hello", "1", timeout=120)
    expect_page(lab, "one")
    lab["m1"].expect_refusal("was not rolled back", "stack", "rollback", "hello")
    lab["m1"].es("stack", "rollback", "hello", "2", timeout=120)
    expect_page(lab, "two")
    assert [line.split()[0] for line in history(lab)] == ["2", "3", "4", "5", "6"]


def test_release_as_a_whole(lab):
    """Other images come from the laptop, too. A service pauses as its file says; a rollback restores its secret, and keeps its data."""
    def deploy_store(secret, command, **more):
        store = {"image": "busybox", "command": ["sh", "-c", command], "secrets": ["key"], "volumes": ["data:/data"], "init": True,
                 "deploy": {"update_config": {"failure_action": "pause"}}}
        lab.write("store/key", secret)
        path = lab.write("store/compose.yaml", json.dumps(
            {"services": {"db": store, **more}, "secrets": {"key": {"file": "key"}}, "volumes": {"data": {}}}))
        return lab["m1"].call("stack", "deploy", "--send-images", "-c", path, "store", timeout=120)

    result = deploy_store("old", "echo start >>/data/log; sleep 1d")
    assert result.returncode == 0, result.stderr
    result = deploy_store("new", "echo bad >>/data/log; exit 1", extra={"image": "busybox", "command": "sleep 1d", "init": True})
    assert result.returncode == 1 and "paused" in result.stderr, result.stderr
    lab["m1"].es("stack", "rollback", "store", timeout=120)
    assert lab["m1"].es("exec", "store_db", "sh", "-c", "cat /run/secrets/key; echo; uniq /data/log").split() == [
        "old", "start", "bad", "start"]
    assert lab["m1"].es("stack", "services", "--format", "{{.Name}}", "store") == "store_db"


@pytest.mark.parametrize("engine", ["docker", "podman"])
def test_engines_build_the_same(lab, engine, monkeypatch):
    """The keys of `build` take effect, and the image keeps its health check and its shell.

    Podman 4.3.1 and 5.8.2 drop these two in their default format, and refuse a host in the form name=ip.
    """
    build = {"args": {"WORD": "given"}, "extra_hosts": {"mirror": "10.9.8.7", "six": "[fd00::7]"}, "network": "host", "target": "wanted",
             "dockerfile_inline": """
                FROM busybox AS wanted
                ARG WORD=default
                RUN echo $$WORD >/word && grep -e mirror -e six /etc/hosts | sort >/hosts
                SHELL ["env", "SHELL_USED=yes", "sh", "-c"]
                RUN echo $$SHELL_USED >/shell
                HEALTHCHECK --interval=1s CMD touch /checked
                CMD ["sleep", "1d"]
                FROM busybox"""}
    path = lab.write(f"{engine}-project/compose.yaml", json.dumps({"services": {"app": {"build": build, "init": True}}}))
    with monkeypatch.context() as patch:
        if engine == "podman":
            patch.setenv("PATH", install_podman(lab))
        lab["m1"].es("stack", "deploy", "--build", "-c", path, engine, timeout=150)
    assert lab["m1"].es("exec", f"{engine}_app", "cat", "/word", "/hosts", "/shell", "/checked").split() == [
        "given", "10.9.8.7", "mirror", "fd00::7", "six", "yes"]


def test_podman_sends_images(lab, monkeypatch):
    """An image that only the laptop's Podman has, under a short name, runs on a board."""
    programs = install_podman(lab)
    subprocess.run([f"{programs}/podman", "tag", "busybox", "docker.io/library/private:1"], check=True)
    path = lab.write("private/compose.yaml", "services: {app: {image: 'private:1', command: sleep 1d, init: true}}")
    with monkeypatch.context() as patch:
        patch.setenv("PATH", programs)
        lab["m1"].es("stack", "deploy", "--send-images", "-c", path, "private")
    assert lab["m1"].es("exec", "private_app", "echo", "ok") == "ok"


def test_pulled_image_of_another_platform(lab, monkeypatch):
    """An engine may pull an image with a single platform whichever was asked for. Nothing is built, so the advice is not about a build."""
    docker = lab.write("pulls/docker", f'#!/bin/sh\n[ "$1" = pull ] || exec {shutil.which("docker")} "$@"\n')
    os.chmod(docker, 0o755)
    monkeypatch.setenv("PATH", os.path.dirname(docker), prepend=":")
    path = lab.write("other/compose.yaml", "services: {app: {image: busybox, platform: linux/arm/v6}}")
    lab["m1"].expect_refusal("for linux/arm/v6; name an image", "stack", "deploy", "--send-images", "-c", path, "other")
    assert "other" not in lab["m1"].es("stack", "ls")


def test_service_as_context_is_refused(lab):
    path = lab.write("chain/compose.yaml", "services: {app: {build: {context: ., additional_contexts: {base: 'service:base'}}}}")
    lab["m1"].expect_refusal("cannot use another service as a context", "stack", "deploy", "--build", "-c", path, "chain")


@pytest.fixture(scope="module")
def busybox(lab):
    lab.load_everywhere(lab.image())


def test_after_compose_up(lab, busybox):
    """`docker compose up` is refused with advice, and what it has created does not block the deploy."""
    path = lab.write("left/compose.yaml", "services: {app: {image: busybox, command: sleep 1d, init: true}}")
    result = lab["m1"].machine.run("docker-compose", "-H", f"unix://{lab['m1'].socket_path}", "-f", path, "up", "-d", check=False)
    assert result.returncode != 0 and "stack deploy" in result.stderr, result.stderr
    lab["m1"].es("stack", "deploy", "-c", path, "left")
    assert lab["m1"].es("exec", "left_app", "echo", "ok") == "ok"


def test_logs_and_restart_take_a_service(lab, busybox):
    manager = lab["m1"]
    manager.es("service", "create", "--name", "far", "--constraint", "node.hostname==w1", "--stop-grace-period", "0s", "busybox",
               "sh", "-c", "echo started; sleep 1d")
    wait_for("its output", lambda: "started" in manager.es("logs", "far"))
    (before,) = manager.running("far")
    manager.es("restart", "far")
    wait_for("another task", lambda: [task for task in manager.running("far") if task["ID"] != before["ID"]])
