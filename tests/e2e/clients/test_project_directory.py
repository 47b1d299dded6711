"""The directory of a project is enough for its commands, and a deploy does not take another project's stack, or a rejected build."""
import json
import socket
import time

import pytest

from lib.waiting import TIMEOUT_SCALE

IDLE = {"image": "busybox", "command": ["sh", "-c", "echo up; sleep 1d"], "stop_grace_period": "0s",
        "deploy": {"update_config": {"monitor": "100ms"}}}
BUILT = {key: value for key, value in IDLE.items() if key != "image"} | {"build": "."}
pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    return lab


def write(lab, directory, services, **top):
    return lab.write(f"{directory}/compose.yaml", json.dumps({"services": services, **top})).removesuffix("/compose.yaml")


def test_names_come_from_the_directory(lab):
    board = lab["m1"]
    here = write(lab, "My Shop", {"app": IDLE, "db": IDLE | {"environment": {"A": "${NEEDED:?}"}}})
    lab.write("My Shop/.env", "NEEDED=1\n")
    board.es("stack", "deploy", cwd=here)
    lab.write("My Shop/.env", "")
    lab.write("My Shop/src/main.c", "")
    for command in ("ps", "services", "logs"):
        assert "myshop_app" in board.es("stack", command, cwd=f"{here}/src")
    assert "succeeded" in board.es("stack", "history", cwd=here)
    assert "myshop_db" not in board.es("logs", "app", cwd=here)
    first = board.running("myshop_db")[0]["ID"]
    board.es("restart", "db", cwd=here)
    assert board.running("myshop_db")[0]["ID"] != first
    board.es("exec", "app.1", "touch", "/mark", cwd=here)
    board.es("service", "create", "--name", "app", "--stop-grace-period", "0s", "busybox", "sleep", "1d")
    assert board.call("exec", "app", "ls", "/mark", cwd=here).returncode == 1, "the service that is called app wins"
    board.es("stack", "stop", cwd=here)
    assert not board.running("myshop_app")
    board.es("stack", "start", cwd=here)
    assert board.call("stack", "rm", cwd=here).returncode == 2
    assert "missing STACK" in board.call("stack", "ps", cwd=lab.directory).stderr


def test_any_override_file_goes_with_any_main_file(lab):
    """Docker Compose 5.5 pairs compose.yaml with docker-compose.override.yml, too."""
    here = write(lab, "paired", {"app": IDLE})
    lab.write("paired/docker-compose.override.yml", json.dumps({"services": {"extra": IDLE}}))
    assert "paired_extra" in lab["m1"].es("stack", "deploy", "--dry-run", cwd=here)


def test_files_of_another_project_are_refused(lab):
    board = lab["m1"]
    shop, blog = (write(lab, name, {"db": IDLE | {"environment": {"OF": name}}}, name=name) for name in ("shop", "blog"))
    board.es("stack", "deploy", cwd=shop)
    board.es("stack", "deploy", "staging", cwd=shop)
    board.expect_refusal("add --force", "stack", "deploy", "shop", cwd=blog)
    assert board.es("exec", "shop_db", "sh", "-c", "echo $OF") == "shop"
    board.es("stack", "deploy", "--force", "shop", cwd=blog)
    board.es("stack", "rollback", "1", cwd=shop)
    board.es("stack", "deploy", cwd=shop)
    write(lab, "shop", {"db": IDLE | {"environment": {"OF": "shop"}}}, name="store")
    board.es("stack", "deploy", "--force", "shop", cwd=shop)
    board.es("stack", "deploy", "shop", cwd=shop)
    board.expect_refusal("none of its services", "stack", "deploy", cwd=write(lab, "other/shop", {"web": IDLE}))


def test_build_that_was_taken_back(lab):
    board = lab["m1"]

    def load(build):
        for name in ("web", "migrate"):
            board.es("image", "load", "-q", "-i", lab.image(f"b-{name}:latest", config=json.dumps({"Env": [f"BUILD={build}"]})))

    def deploy(mail, step=1, **settings):
        services = {"web": BUILT | {"depends_on": {"migrate": {"condition": "service_completed_successfully"}}, **settings},
                    "migrate": BUILT | {"command": f"true {step}"}, "mail": IDLE | {"environment": {"N": mail}}}
        return board.es("stack", "deploy", cwd=write(lab, "b", services), timeout=120)

    def running():
        return board.es("exec", "b_web", "sh", "-c", "echo $BUILD")
    for build in ("good", "bad"):
        load(build)
        deploy(0)
    board.es("stack", "rollback", "b")
    for mail in range(1, 7):  # The bad release leaves the history.
        said = deploy(mail)
        assert said.count("was taken back") == 2 and "Using image b-web" not in said, said
    assert running() == "good"
    deploy(6, deploy={"update_config": {"delay": "1s"}, "placement": {"constraints": ["node.role==manager"]}})
    assert running() == "good", "settings of the site cannot repair a build"
    assert "again, which was taken back" in deploy(6, step=2)
    assert running() == "bad", "an edit of its step tries it again"
    board.es("stack", "rollback", "b")
    deploy(6)
    assert running() == "good"
    load("bad")
    deploy(6)
    assert running() == "bad", "the same archive tries it again"


def test_silent_registry(lab):
    board = lab["m1"]
    with board.machine.in_network(lambda: socket.create_server(("127.0.0.1", 5999))):
        here = write(lab, "far", {name: IDLE | {"image": f"127.0.0.1:5999/{name}"} for name in "abcdef"})
        start = time.monotonic()
        done = board.call("stack", "deploy", "-d", cwd=here)
    assert "--send-images" in done.stderr
    assert time.monotonic() - start < min(10 * TIMEOUT_SCALE, 14), "the timeout of the connection is 15 s"
