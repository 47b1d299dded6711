"""The stacks in config/examples deploy and do their work."""
import glob
import json

import pytest

from lib.debian_images import IMAGES, make_image
from lib.lab import ROOT
from lib.outside import Outside
from lib.registry import Registry
from lib.tasks import output_of
from lib.waiting import wait_for

pytestmark = pytest.mark.docker(26)

STACKS = ("backup", "shop", "proxy", "metrics", "sensors")


@pytest.fixture(scope="module")
def lab(lab):
    mirror = Registry(lab, is_private=False)
    for name in IMAGES:
        mirror.push(make_image(lab, name), name)
    manager = lab.form(("m1",), ("w1", "w2"), with_image=False,
                       flags=(*mirror.daemon_flags, "--registry-mirror", f"https://{mirror.address}"))
    manager.es("secret", "create", "db_password", "-", input="hush\n")
    manager.es("node", "update", "--label-add", "storage=true", "w1")
    lab.outside = Outside(lab)
    return lab


def deploy(client, name, wait="--detach=false"):
    client("stack", "deploy", wait, "-c", f"{ROOT}/config/examples/{name}/compose.yaml", name, timeout=180)


def fetch_page(lab, board, url_tail):
    return lab.outside.run("busybox", "wget", "-q", "-O", "-", f"http://{lab[board].ip}{url_tail}")


def test_shop(lab):
    """Shop: nginx responds through every node, and Redis by its name."""
    deploy(lab["m1"].es, "shop")
    wait_for("the page", lambda: all(fetch_page(lab, name, ":8080").startswith("shop on") for name in lab.boards))
    assert output_of(lab["m1"].es, "--network", "shop_back", "busybox", "sh", "-c", "echo PING | nc cache 6379") == ["+PONG"]


def test_backup(lab):
    """Backup: the job logs in to PostgreSQL with the secret."""
    deploy(lab["m1"].es, "backup")
    (path,) = glob.glob(f"{lab['w1'].data_dir}/volumes/backup_dumps/_data/*.sql")
    with open(path) as file:
        assert "database dump complete" in file.read()


def test_proxy(lab):
    """Proxy: HAProxy on every node finds both tasks."""
    deploy(lab["m1"].es, "proxy")
    for name in lab.boards:
        wait_for("both tasks", lambda: {fetch_page(lab, name, "") for _ in range(4)} == {"app-1", "app-2"}, 40)


def test_metrics(lab):
    """Metrics: Prometheus has data of every node."""
    deploy(lab["m1"].es, "metrics")

    def scraped_nodes():
        response = fetch_page(lab, "w2", ":9090/api/v1/query?query=node_uname_info")
        return response and {one["metric"]["nodename"] for one in json.loads(response)["data"]["result"]}
    wait_for("all nodes", lambda: scraped_nodes() == set(lab.boards), 90, 0.5)


def test_sensors(lab):
    """Sensors: every board reports to Mosquitto."""
    deploy(lab["m1"].es, "sensors")
    listen = ("eclipse-mosquitto:2", "mosquitto_sub", "-h", lab["w2"].ip, "-t", "boards/#", "-C", "3", "-F", "%t")
    wait_for("all boards", lambda: set(output_of(lab["m1"].es, *listen))
             == {f"boards/{name}/temperature" for name in lab.boards}, 40)


def test_by_docker(lab):
    """Docker's client takes the same files, and removes the stacks."""
    manager = lab["m1"]
    for name in STACKS:
        deploy(manager.docker, name, "-d")
    manager.docker("stack", "rm", *STACKS)
    wait_for("the end of all tasks", lambda: not any(board.task_ids() for board in lab.boards.values()), 60)
