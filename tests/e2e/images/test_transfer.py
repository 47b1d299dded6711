"""Layers reach all nodes if their source dies, if the link is slow, and during a rolling upgrade."""

import pytest

from lib.archives import archive_of_layers, busybox_layer, random_layer
from lib.releases import MAX_DAEMON_MIB, peak_mib, roll_out
from lib.scripted_registry import ScriptedRegistry
from lib.slow_link import expect_no_failover, log_sizes, shape
from lib.waiting import wait_for

SENT = "edgeswarm_image_sent_bytes_total"
WORKERS = ("w1", "w2", "w3")

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = ScriptedRegistry(lab, 6000)
    lab.form(workers=WORKERS, with_image=False, flags=("--insecure-registry", lab.registry.address))
    return lab


def load(lab, board, name, *layers):
    lab.load_everywhere(lab.write("load.tar", archive_of_layers([busybox_layer(lab), *layers], name)), [board])


def test_memory(lab):
    """Three images that do not compress leave one node at once."""
    manager = lab["m1"]
    for number in range(3):
        load(lab, "w1", f"noise:{number}", random_layer(16 << 20))
    before = {board: peak_mib(board) for board in lab.boards.values()}
    for number in range(3):
        manager.es("service", "create", "-d", "--name", f"noise{number}", "--mode", "global", f"noise:{number}",
                   "sleep", "1000")
    for number in range(3):
        manager.wait_running(f"noise{number}", len(lab.boards), 120)
    # A development build is larger than the product, whose idle daemon has less than 6 MiB.
    growth = max(peak_mib(board) - peak for board, peak in before.items())
    assert growth < MAX_DAEMON_MIB - 6
    print(f"{growth:.1f} MiB more")


def test_passed_on_while_pulled(lab):
    """Nodes get a layer that the registry has sent only half of. If the pulling node dies, another one takes over."""
    registry, manager = lab.registry, lab["m1"]
    before = sum(lab[name].metric(SENT) for name in WORKERS)
    layer = random_layer(12 << 20)

    def send_half(request):
        if request.content != layer[0] or len(registry.requests_for(layer[0])) > 1:
            return False
        request.respond(200, layer[0][:len(layer[0]) // 2], length=len(layer[0]))
        registry.puller = request.client_address[0]
        request.rfile.read(1)  # until the node is gone
        return True
    registry.script, registry.puller = send_half, None
    manager.es("service", "create", "-d", "--name", "app", "--mode", "global", "--constraint", "node.role==worker",
               registry.add("1", busybox_layer(lab), layer), "sleep", "1000")
    puller = wait_for("a pull", lambda: next((one for one in lab.boards.values() if one.ip == registry.puller), None))
    wait_for("5 MiB on each other worker",
             lambda: sum(lab[name].metric(SENT) for name in WORKERS) - before > 2 * (5 << 20))
    puller.kill_daemon()
    wait_for("tasks on the other workers", lambda: len(manager.running("app")) >= len(WORKERS) - 1, 120)
    puller.start_daemon()
    manager.wait_running("app", len(WORKERS), 120)


def test_corrupt_update(lab):
    """An update whose layer is corrupt fails, and leaves the task running. It succeeds once the layer is right."""
    registry, manager = lab.registry, lab["m1"]
    base, layer = busybox_layer(lab), random_layer(1000)
    manager.es("service", "create", "--name", "kept", "--update-monitor", "100ms", "--stop-grace-period", "0s",
               registry.add("good", base), "sleep", "1000")
    before = manager.running("kept")[0]["ID"]

    def send_zeros(request):
        if request.content == layer[0]:
            request.respond(200, bytes(len(layer[0])))
        return request.content == layer[0]
    registry.script = send_zeros
    update = ("service", "update", "--image", registry.add("bad", base, layer), "kept")
    manager.expect_refusal("update paused", *update)
    assert [task["ID"] for task in manager.running("kept")] == [before]
    registry.reset()
    manager.es(*update)
    assert manager.wait_running("kept", 1)[0]["ID"] != before


def test_slow_link(lab):
    """At 2 Mbit/s, the leader sends an image to five nodes, and no node counts as failed."""
    leader = lab.leader()
    load(lab, leader.name, "slow:1", random_layer(1 << 20))
    shape(lab)
    sizes = log_sizes(lab)
    roll_out(leader.es, "slow", "slow:1", len(lab.boards))
    expect_no_failover(sizes)
    shape(lab, "1gbit")
