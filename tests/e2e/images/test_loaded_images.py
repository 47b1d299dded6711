"""Services are pinned to loaded images, which are kept on two nodes."""
import pytest

from lib.archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story

QUICK = ("--update-monitor", "100ms", "--rollback-monitor", "100ms", "--stop-grace-period", "0s")


@pytest.fixture(scope="module")
def lab(lab):
    lab.base = busybox_layer(lab)
    lab.form(("m1", "m2", "m3"), (), with_image=False)
    return lab


def load_build(lab, board, text):
    """Returns the ID of a new app:latest."""
    layer = gzip_layer(tar_of([member("build", data=text.encode())]))
    lab.load_everywhere(lab.write("load.tar", archive_of_layers([lab.base, layer], "app:latest")), [board])
    return lab[board].get("/images/app:latest/json")["Id"]


def pin_of(board):
    return board.get("/services/app")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[2]


def holders(lab, image, names=("m1", "m2", "m3")):
    return [name for name in names if lab[name].request("GET", f"/images/{image}/json")[0] == 200]


def test_pin(lab):
    """Only --image moves the pin, through any manager and either client; a rollback survives prune and rmi."""
    first = load_build(lab, "m1", "first")
    lab["m2"].docker("service", "create", "--name", "app", *QUICK, "app:latest", *SLEEPER[1:], timeout=60)
    assert pin_of(lab["m2"]) == first
    second = load_build(lab, "m1", "second")
    lab["m1"].es("service", "scale", "app=2")
    assert pin_of(lab["m1"]) == first
    lab["m3"].es("service", "update", "--image", "app:latest", "app")
    assert pin_of(lab["m3"]) == second
    for board in lab.boards.values():
        board.es("image", "prune", "-af")
    assert lab["m1"].call("image", "rm", "-f", first).returncode == 1
    wait_for("two copies of both", lambda: min(len(holders(lab, image)) for image in (first, second)) >= 2)
    lab["m1"].es("service", "rollback", "app")
    assert pin_of(lab["m1"]) == first


def test_dead_holder(lab):
    """An image that no task has fetched outlives its board, and gets a second copy again."""
    lab["m1"].es("service", "scale", "app=0")
    third = load_build(lab, "m1", "third")
    lab["m1"].es("service", "update", "-d", "--image", "app:latest", "app")
    wait_for("the copies", lambda: not lab["m1"].get("/edgeswarm/v1/image-copies")["Errors"])
    assert len(holders(lab, third)) == 2
    lab["m1"].kill_daemon()
    wait_for("another copy", lambda: len(holders(lab, third, ("m2", "m3"))) == 2, 40)
