"""The board of a mirror keeps the image of a registry for a failover. That copy must not count as an image that a user has loaded."""
import json

from lib.archives import archive_of_layers, busybox_layer
from lib.registry import Registry
from lib.waiting import wait_for


def test_pull_still_asks_the_registry(lab):
    def publish(version):
        archive = archive_of_layers([busybox_layer(lab)], settings={"Env": ["PATH=/bin", f"VERSION={version}"]})
        return registry.push(lab.write(f"{version}.tar", archive), "db:latest")

    def deploy(board, *flags):
        board.es("stack", "deploy", *flags, "-c", project)
        return board.es("exec", "shop_db", "sh", "-c", "echo $VERSION")

    def wait_until_armed():
        wait_for("an armed failover", lambda: manager.get("/edgeswarm/v1/volumes/shop_data/copies")[0]["FailoverArmed"], 60, 0.5)

    def task_template():
        return manager.get("/services/shop_db")["Spec"]["TaskTemplate"]

    registry = Registry(lab, is_private=False)
    manager = lab.form(("m1", "m2", "m3"), (), with_image=False, flags=registry.daemon_flags)
    db = {"image": publish(1), "command": "sleep 1d", "stop_grace_period": "0s", "volumes": ["data:/data"],
          "deploy": {"update_config": {"monitor": "1s"}}, "x-edgeswarm": {"mirror": "10s", "failover": "20s"}}
    project = lab.write("shop/compose.yaml", json.dumps({"name": "shop", "services": {"db": db}, "volumes": {"data": {}}}))
    assert deploy(manager) == "1"
    first = task_template()
    wait_until_armed()

    publish(2)
    for board in lab.boards.values():
        assert deploy(board) == "1"
        assert task_template() == first
        assert "has an update" in board.es("stack", "deploy", "--pull", "--dry-run", "-c", project)
    assert deploy(manager, "--pull") == "2"
    wait_until_armed()
