"""The stacks in config/examples deploy and do their work."""
import glob
import json
import os

import pytest

from lib.debian_images import IMAGES, make_image
from lib.devices import mount_device_directory
from lib.lab import ROOT
from lib.lan import PREFIX
from lib.outside import Outside
from lib.registry import Registry
from lib.tasks import output_of
from lib.waiting import wait_for

pytestmark = [pytest.mark.story, pytest.mark.docker(26)]

DOCKER_STACKS = ("backup", "shop", "proxy", "metrics")
FLOATING_ADDRESS = f"{PREFIX}.50"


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
    """Metrics: Prometheus has data of every node, and the alert rules."""
    deploy(lab["m1"].es, "metrics")

    def scraped_nodes():
        response = fetch_page(lab, "w2", ":9090/api/v1/query?query=node_uname_info")
        return response and {one["metric"]["nodename"] for one in json.loads(response)["data"]["result"]}
    wait_for("all nodes", lambda: scraped_nodes() == set(lab.boards), 90, 0.5)
    assert "EdgeswarmNodeDown" in fetch_page(lab, "w2", ":9090/api/v1/rules")


@pytest.fixture
def meter(lab, monkeypatch):
    """The far end of a serial line that is plugged into w1."""
    far_end, port = os.openpty()
    link = f"{mount_device_directory(lab)}/by-id/usb-Meter-if00"
    lab["w1"].machine.run("ln", "-s", os.ttyname(port), link)
    monkeypatch.setenv("METER", link)
    yield far_end
    os.close(far_end)
    os.close(port)


def test_sensors(lab, meter):
    """Sensors: every board, the meter and the job report to Mosquitto, which responds at the floating address."""
    manager = lab["m1"]
    manager.es("swarm", "update", "--floating-addr", f"{FLOATING_ADDRESS}/24")
    deploy(manager.es, "sensors")

    def received(topic, *options):
        return output_of(manager.es, "eclipse-mosquitto:2", "mosquitto_sub", "-h", FLOATING_ADDRESS, "-t", topic,
                         "-W", "10", *options)
    wait_for("all boards", lambda: set(received("boards/#", "-C", "3", "-F", "%t"))
             == {f"boards/{name}/temperature" for name in lab.boards}, 40)
    assert manager.placement("sensors_meter") == {"w1": 1}
    wait_for("the reading", lambda: os.write(meter, b"4711\n") and received("meter/reading", "-C", "1") == ["4711"], 40)
    manager.es("service", "run", "sensors_midnight")
    assert received("meter/midnight", "-C", "1") == ["4711"]


def test_by_docker(lab):
    """Docker's client takes the files that were written for Swarm, and removes all stacks."""
    manager = lab["m1"]
    for name in DOCKER_STACKS:
        deploy(manager.docker, name, "-d")
    manager.docker("stack", "rm", *DOCKER_STACKS, "sensors")
    wait_for("the end of all tasks", lambda: not any(board.task_ids() for board in lab.boards.values()), 60)
