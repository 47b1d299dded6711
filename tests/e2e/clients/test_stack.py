"""Docker's client deploys, updates and removes a stack with a secret, a config, a volume and health checks.

The five nodes have no image. It is in a private registry.
"""
import collections
import threading

import pytest

from lib.outside import Outside
from lib.registry import PASSWORD, Registry
from lib.waiting import wait_for

pytestmark = [pytest.mark.story, pytest.mark.docker(26)]

# A web server needs a second to start. It responds with its version, its config and the response of the database.
STACK = """
x-edgeswarm: {defaults: swarm}
services:
  web:
    image: IMAGE
    init: true
    command: sh -c 'sleep 1; exec nc -ll -p PORT -e sh -c "echo VERSION \\$$(cat /site) \\$$(nc db 5432 </dev/null)"'
    configs: [site]
    ports: ["8080:80"]
    networks: [front, back]
    healthcheck: {test: "netstat -ltn | grep ':80 '", interval: 500ms, start_period: 5s, start_interval: 200ms}
    deploy:
      replicas: 2
      update_config: {order: start-first, failure_action: rollback, monitor: 1s}
      rollback_config: {monitor: 1s}
  db:
    image: IMAGE
    init: true
    command: sh -c 'cp -n /run/secrets/password /data; exec nc -ll -p 5432 -e cat /data/password'
    secrets: [{source: password, mode: 0400}]
    volumes: ["data:/data"]
    networks: [back]
    deploy:
      placement: {constraints: [node.hostname == w1]}
  agent:
    image: IMAGE
    init: true
    command: sleep 1d
    networks: [front]
    deploy: {mode: global}
networks: {front: {}, back: {internal: true}}
volumes: {data: {}}
secrets: {password: {file: ./password}}
configs: {site: {file: ./site}}
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = Registry(lab)
    lab.private_image = lab.registry.push(lab.image(), "shop/busybox:1")
    lab.registry.log_in(lab.form(flags=lab.registry.daemon_flags, with_image=False).docker)
    lab.outside = Outside(lab)
    return lab


def deploy(lab, version, port="80", password="hush-hush"):
    stack = STACK.replace("VERSION", version).replace("PORT", port).replace("IMAGE", lab.private_image)
    lab.write("password", password)
    lab.write("site", "shop")
    lab["m1"].docker("stack", "deploy", "-d", "--with-registry-auth", "-c", lab.write("compose.yaml", stack), "shop")


def responses_during_update(lab, state, *version):
    """Deploys a version. Returns what a busy client of each node receives until the update has this state, and a count."""
    responses = collections.Counter()
    ended = threading.Event()

    def poll(board):
        while not ended.is_set():
            responses[board.name, lab.outside.fetch(board.ip, 8080)] += 1
    clients = [threading.Thread(target=poll, args=(board,)) for board in lab.boards.values()]
    for client in clients:
        client.start()
    try:
        deploy(lab, *version)
        wait_for(state, lambda: lab["m1"].get("/services/shop_web").get("UpdateStatus", {}).get("State") == state, 60)
    finally:
        ended.set()
        for client in clients:
            client.join()
    return {response for _, response in responses}, f"{sum(responses.values()):,} requests"


def wait_for_page(lab, page):
    lab["m1"].wait_running("shop_web", 2)
    wait_for(page, lambda: all(lab.outside.fetch(board.ip, 8080) == page
                               for board in lab.boards.values() if board.is_running for _ in range(2)))


def test_deploy(lab):
    """It responds through every node, and the same file again restarts nothing."""
    deploy(lab, "v1")
    wait_for_page(lab, "v1 shop hush-hush")
    before = lab["m1"].docker("stack", "ps", "-q", "shop")
    deploy(lab, "v1")
    assert lab["m1"].docker("stack", "ps", "-q", "shop") == before, "expected the same tasks"


def test_layer_pulled_once(lab):
    """The digest is pinned, and the registry sends the layer once for five nodes."""
    tasks = lab["m1"].wait_running("shop_agent", 5)
    assert lab.private_image + "@sha256:" in tasks[0]["Spec"]["ContainerSpec"]["Image"]
    sizes = lab.registry.sent_blobs()
    assert sum(sizes) < 1.02 * max(sizes)
    print(f"{sum(sizes)} bytes for a layer of {max(sizes)}")


def test_no_plaintext_on_disk(lab):
    """No disk has the login, or the secret except where the task has copied it."""
    for board in lab.boards.values():
        assert board.files_with(PASSWORD) == []
        assert ["/volumes/shop_data/" in path for path in board.files_with("hush-hush")] == ([True] if board.name == "w1" else [])
    for path in ("/services", "/tasks"):
        assert PASSWORD not in str(lab["m1"].get(path))


def test_update(lab):
    """No request fails during a rolling update."""
    responses, count = responses_during_update(lab, "completed", "v2")
    assert responses <= {"v1 shop hush-hush", "v2 shop hush-hush"}
    wait_for_page(lab, "v2 shop hush-hush")
    print(count)


def test_rollback(lab):
    """A version that never gets healthy gets no request, and is rolled back."""
    responses, count = responses_during_update(lab, "rollback_completed", "v3", "81")
    assert responses == {"v2 shop hush-hush"}
    print(count)


def test_lost_node(lab):
    """A lost node's task moves to another one."""
    manager = lab["m1"]
    manager.es("service", "scale", "shop_web=5")
    victim = next(name for name in manager.placement("shop_web") if name not in ("m1", "w1"))
    lab[victim].power_off()
    wait_for("the loss", lambda: victim not in manager.placement("shop_web"), 60)
    manager.wait_running("shop_web", 5, 60)
    manager.es("service", "scale", "-d", "shop_web=2")
    wait_for_page(lab, "v2 shop hush-hush")


def test_remove(lab):
    """Only its volume remains after its removal, and the next stack finds the data."""
    manager = lab["m1"]
    manager.docker("stack", "rm", "shop")
    wait_for("the end of all tasks", lambda: not any(board.task_ids() for board in lab.boards.values()))
    for board in lab.boards.values():
        if board.is_running:
            wait_for(f"nothing of it on {board.name}", board.has_no_task_leftovers)
    for kind in ("service", "network", "secret", "config"):
        assert "shop" not in manager.docker(kind, "ls")
    deploy(lab, "v4", password="other")
    wait_for_page(lab, "v4 shop hush-hush")
