"""The names of Compose's containers, and what stops them. The tests share two stacks, whose tasks begin on the worker."""
import json
import re
import shutil
import subprocess

import pytest

from lib.lab import CACHE
from lib.status import problems
from lib.waiting import TIMEOUT_SCALE, wait_for

pytestmark = pytest.mark.story

SCRIPT = ("echo up; echo $WHO >/data/index.html; httpd -h /data; trap 'echo reloaded' HUP; trap 'sleep 1; exit 0' TERM; "
          "while :; do sleep 1d & wait; done").replace("$", "$$")


def deploy(lab, stack, defaults="compose", **services):
    common = {"image": "busybox", "command": ["sh", "-c", SCRIPT], "environment": {"WHO": stack}, "volumes": ["/data"],
              "deploy": {"update_config": {"monitor": "1s"}}}
    project = {"services": {name: common | keys for name, keys in services.items()},
               "networks": {"default": {"name": "shared", "external": True}}, "x-edgeswarm": {"defaults": defaults}}
    done = lab["m1"].call("stack", "deploy", "-c", lab.write(f"{stack}/compose.yaml", json.dumps(project)), stack, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stderr


def names(board, *flags):
    return sorted(board.docker("ps", "--format", "{{.Names}}", *flags).split())


def refusal(board, *args):
    done = board.docker(*args, check=False)
    assert done.returncode != 0, args
    return done.stderr


def compose(board, *words):
    return subprocess.run([f"{CACHE}/bin/docker-compose", "-H", f"unix://{board.socket_path}", "-p", "shop", *words], text=True,
                          capture_output=True, stdin=subprocess.DEVNULL, timeout=60 * TIMEOUT_SCALE, check=False)


def test_names(lab):
    manager, worker = lab.form(("m1",), ("w1",)), lab["w1"]
    manager.es("network", "create", "shared")
    manager.es("node", "update", "--availability", "pause", "m1")
    deploy(lab, "shop", db={"container_name": "postgres", "restart": "no"}, web={"scale": 2})
    deploy(lab, "shop", defaults="swarm", swarm={"container_name": "alias"})
    manager.es("node", "update", "--availability", "active", "m1")
    assert [name.split(".")[0] for name in names(worker)] == ["postgres", "shop-web-1", "shop-web-2", "shop_swarm"]
    for query in ("label=com.docker.compose.service=db", "name=^/postgres$", "name=shop_db"):
        assert names(worker, "-f", query) == ["postgres"]
    assert '"postgres"' in worker.docker("network", "inspect", "shared")
    assert "it runs on w1" in refusal(manager, "exec", "postgres", "true")
    assert manager.es("logs", "postgres") == "up"
    address = worker.get("/containers/shop-web-2/json")["NetworkSettings"]["Networks"]["shared"]["IPAddress"]
    assert address in manager.es("exec", "postgres", "nslookup", "shop-web-2.")


def test_name_passes_to_the_next_task(lab):
    worker = lab["w1"]
    lab["m1"].es("restart", "postgres")
    wait_for("the next task", lambda: "postgres" in names(worker))
    assert [name.split(".")[0] for name in names(worker, "-af", "name=shop_db")] == ["postgres", "shop_db"]
    assert worker.docker("exec", "postgres", "echo", "hello") == "hello"


def test_stop_is_refused(lab):
    worker = lab["w1"]
    for words in ("stop", "pause", "rm -f", "kill -s TERM"):
        assert "service scale shop_db=0" in refusal(worker, *words.split(), "postgres")
    worker.docker("start", "postgres")
    worker.docker("kill", "-s", "HUP", "postgres")
    wait_for("the signal", lambda: "reloaded" in worker.docker("logs", "postgres"))


def test_docker_compose(lab):
    if shutil.which("docker-compose", path=f"{CACHE}/bin") is None:
        pytest.skip("no Docker Compose here (./dev tools e2e; it needs micromamba)")
    worker = lab["w1"]
    assert compose(worker, "ps", "-a", "--format", "{{.Name}}").stdout.split() == ["postgres", "shop-web-1", "shop-web-2"]
    assert compose(worker, "exec", "-T", "db", "echo", "hello").stdout == "hello\n"
    assert "reloaded" in compose(worker, "logs", "db").stdout
    before = worker.docker("ps", "-q")
    for words in (["stop"], ["down", "-v"]):
        done = compose(worker, *words)
        assert done.returncode != 0 and "stack stop shop" in done.stderr, done.stderr
    assert worker.docker("ps", "-q") == before


def test_named_commands_work(lab):
    """The manager has fewer tasks, but the anonymous volume is on the worker."""
    manager, worker = lab["m1"], lab["w1"]
    worker.docker("exec", "postgres", "touch", "/data/row")
    stop, start = re.findall("`edgeswarm (service .*?)`", refusal(worker, "stop", "postgres"))
    manager.es(*stop.split())
    assert names(worker, "-f", "label=com.docker.compose.project=shop") == ["shop-web-1", "shop-web-2"]
    assert "shop_db" not in str(problems(manager))
    assert start in refusal(manager, "start", "postgres")
    manager.es(*start.split())
    manager.es("exec", "postgres", "ls", "/data/row")


def test_two_stacks(lab):
    manager = lab["m1"]
    assert "service shop_db has the container name postgres" in deploy(lab, "blog", db={"container_name": "postgres"})
    assert "ambiguous" in refusal(manager, "exec", "postgres", "true")
    manager.expect_refusal("ambiguous", "exec", "postgres", "true")
    script = "for host in db db postgres postgres blog_db; do wget -qO- $host; done"
    assert manager.es("exec", "shop-web-1", "sh", "-c", script).split() == ["shop"] * 4 + ["blog"]
