#!/usr/bin/env python3
"""The stacks in config/examples deploy and do their work."""
import glob
import json
import sys
sys.dont_write_bytecode = True

from lib.debian_images import IMAGES, make_image
from lib.lab import ROOT
from lib.outside import Outside
from lib.registry import Registry
from lib.suite import Suite
from lib.tasks import output_of
from lib.waiting import expect_equal, expect_in, wait_for

STACKS = ("backup", "shop", "proxy", "metrics", "sensors")


def prepare(lab):
    mirror = Registry(lab, is_private=False)
    for name in IMAGES:
        mirror.push(make_image(lab, name), name)
    manager = lab.form(("m1",), ("w1", "w2"), with_image=False,
                       flags=(*mirror.daemon_flags, "--registry-mirror", f"https://{mirror.address}"))
    manager.es("secret", "create", "db_password", "-", input="hush\n")
    manager.es("node", "update", "--label-add", "storage=true", "w1")
    lab.outside = Outside(lab)


suite = Suite(prepare, docker=26)


def deploy(client, name, wait="--detach=false"):
    client("stack", "deploy", wait, "-c", f"{ROOT}/config/examples/{name}/compose.yaml", name, timeout=180)


def page(lab, board, rest):
    return lab.outside.run("busybox", "wget", "-q", "-O", "-", f"http://{lab[board].ip}{rest}")


@suite.test("shop: nginx answers through every node, and Redis by its name")
def shop(lab):
    deploy(lab["m1"].es, "shop")
    wait_for("the page", lambda: all(page(lab, name, ":8080").startswith("shop on") for name in lab.boards))
    expect_equal(output_of(lab["m1"].es, "--network", "shop_back", "busybox", "sh", "-c", "echo PING | nc cache 6379"), ["+PONG"])


@suite.test("backup: the job logs in to PostgreSQL with the secret")
def backup(lab):
    deploy(lab["m1"].es, "backup")
    (path,) = glob.glob(f"{lab['w1'].data_dir}/volumes/backup_dumps/_data/*.sql")
    with open(path) as file:
        expect_in("database dump complete", file.read())


@suite.test("proxy: HAProxy on every node finds both tasks")
def proxy(lab):
    deploy(lab["m1"].es, "proxy")
    for name in lab.boards:
        wait_for("both tasks", lambda: {page(lab, name, "") for _ in range(4)} == {"app-1", "app-2"}, 40)


@suite.test("metrics: Prometheus has data of every node")
def metrics(lab):
    deploy(lab["m1"].es, "metrics")

    def known():
        answer = page(lab, "w2", ":9090/api/v1/query?query=node_uname_info")
        return answer and {one["metric"]["nodename"] for one in json.loads(answer)["data"]["result"]}
    wait_for("all nodes", lambda: known() == set(lab.boards), 90, 0.5)


@suite.test("sensors: every board reports to Mosquitto")
def sensors(lab):
    deploy(lab["m1"].es, "sensors")
    listen = ("eclipse-mosquitto:2", "mosquitto_sub", "-h", lab["w2"].ip, "-t", "boards/#", "-C", "3", "-F", "%t")
    wait_for("all boards", lambda: set(output_of(lab["m1"].es, *listen))
             == {f"boards/{name}/temperature" for name in lab.boards}, 40)


@suite.test("Docker's client takes the same files, and removes the stacks")
def by_docker(lab):
    manager = lab["m1"]
    for name in STACKS:
        deploy(manager.docker, name, "-d")
    manager.docker("stack", "rm", *STACKS)
    wait_for("the end of all tasks", lambda: not any(board.task_ids() for board in lab.boards.values()), 60)


suite.run()
