"""Each test causes a problem, runs the command that `status` prints for it through a context of two boards, and sees that it helps.

Problems that take long to cause have their advice followed in the tests that cause them (tests/lib/advice.py).
"""
import json

import pytest

from lib import advice
from lib.devices import mount_device_directory
from lib.outages import placing_on
from lib.programs import SLEEPER, shell
from lib.status import problems, wait_problem
from lib.waiting import wait_for
from lib.wrong_clock import restart_with_clock

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",))
    lab.context = advice.Context(lab, [lab["w1"], lab["m1"]])
    return lab


def follow_advice(board, kind, name, **options):
    return advice.follow_advice(board, kind, name, on=board.lab.context, **options)


def create(lab, name, *words):
    lab["m1"].es("service", "create", "-d", "--name", name, "--stop-grace-period", "0s", *words)


def deploy(lab, stack, script, *flags, image="busybox", **keys):
    service = {"image": image, "command": ["sh", "-c", script], "stop_grace_period": "0s", "restart": "unless-stopped",
               "deploy": {"update_config": {"monitor": "1s"}}, **keys}
    path = lab.write(f"{stack}/compose.yaml", json.dumps({"name": stack, "services": {"app": service}, "volumes": {"data": {}}}))
    return lab["m1"].call("stack", "deploy", *flags, "-c", path, timeout=120)


def test_tasks_that_fail(lab):
    create(lab, "loop", "--restart-delay", "100ms", *shell("echo no such table; exit 1"))
    create(lab, "once", "--restart-condition", "none", *shell("echo no such file; exit 1"))
    create(lab, "sick", "--container-label", "edgeswarm.unhealthy=report", "--health-cmd", "false", "--health-interval", "200ms",
           *shell("echo no database; sleep 1d"))
    follow_advice(lab["m1"], "crash-loop", "loop", shows="no such table")
    follow_advice(lab["m1"], "task-failed", "once", shows="no such file")
    follow_advice(lab["m1"], "task-unhealthy", "sick", shows="no database")


def test_data_that_a_service_cannot_see(lab):
    def deploy_apps(backup_node):
        mounts = {"a": ("m1", "/a:/data"), "b": ("w1", "/b:/data"), "backup": (backup_node, ":/source:ro")}
        services = {name: {"image": "busybox", "command": "sleep 1d", "init": True, "volumes": [top + mount], "deploy": {
            "update_config": {"monitor": "100ms"}, "placement": {"constraints": [f"node.hostname=={node}"] if node else []}}}
            for name, (node, mount) in mounts.items()}
        lab["m1"].es("stack", "deploy", "-c", lab.write("home/apps.yaml", json.dumps({"services": services})), "apps", timeout=120)
    top = f"{lab.directory}/apps"
    for name in "ab":
        lab.write(f"apps/{name}/db", "rows")
    deploy_apps("m1")
    deploy_apps(None)
    follow_advice(lab["m1"], "data-unseen", "apps_backup", shows="apps_backup.1")
    lab["m1"].es("stack", "rm", "apps")


def test_tasks_that_wait(lab):
    create(lab, "picky", "--constraint", "node.labels.disk==ssd", *SLEEPER)
    create(lab, "nowhere", "--mode", "global", "--constraint", "node.labels.disk==ssd", *SLEEPER)
    create(lab, "slow", "--health-cmd", "false", "--health-start-period", "1h", *SLEEPER)
    follow_advice(lab["m1"], "task-pending", "picky", shows="constraints not satisfied")
    follow_advice(lab["m1"], "no-suitable-node", "nowhere", shows="node.labels.disk==ssd")
    follow_advice(lab["m1"], "tasks-missing", "slow", shows="Starting")


def test_updates(lab):
    board = lab["m1"]
    board.es("service", "create", "--name", "web", "--update-monitor", "1s", "--stop-grace-period", "0s", *SLEEPER)
    board.es("service", "update", "-d", "--entrypoint", "false", "web")
    follow_advice(board, "update-paused", "web")
    board.es("service", "update", "-d", "--constraint-add", "node.role==worker",
             "--health-cmd", "false", "--health-start-period", "1h", "web")
    wait_for("a task that never serves", lambda: "Starting" in board.es("service", "ps", "web"))
    restart_with_clock(board, 700)
    try:
        wait_for("a leader", board.has_leader)
        follow_advice(board, "update-stuck", "web", shows="Starting")
    finally:
        restart_with_clock(board, 0)
        lab.wait_ready(lab.boards, 1)


def test_release_that_waits(lab):
    assert deploy(lab, "w", "sleep 1d").returncode == 0
    deploy(lab, "w", "sleep 2d", "--detach", deploy={"placement": {"constraints": ["node.labels.disk==ssd"]}})
    follow_advice(lab["m1"], "release-waiting", "w", shows="constraints not satisfied")
    follow_advice(lab["m1"], "release-waiting", "w", choice=1)


def test_failed_version_with_data(lab):
    """It goes back by itself if it has only read its data, or has changed its mode. It stays after any change."""
    board = lab["m1"]
    lab.load_everywhere(lab.image("next:2"))
    assert deploy(lab, "d", "mkdir -p /data/sub; date >>/data/sub/row; sleep 1d", volumes=["data:/data"]).returncode == 0
    failed = deploy(lab, "d", "cat /data/sub/row; chmod 700 /data; chown -R 7 /data; exit 1", image="next:2", volumes=["data:/data"])
    assert failed.returncode == 1 and "except" not in failed.stderr, failed.stderr
    assert len(board.es("exec", "d_app", "cat", "/data/sub/row").splitlines()) == 2
    assert "except" in deploy(lab, "d", "mv /data/sub/row /data/sub/other; exit 1", image="next:2", volumes=["data:/data"]).stderr
    follow_advice(board, "release-mixed", "d")


def test_release_that_goes_forward_again(lab):
    """The old version cannot use the new schema, and the new one fails its trial in an outage of its database."""
    board = lab["m1"]
    flags = lab.write("flags/schema", "1").rpartition("/")[0]

    def program(schema):
        return f"while grep -q {schema} /flags/schema; do echo {schema} >/tmp/serving; sleep 0.2; done; exit 1"
    assert deploy(lab, "f", program("[1x]"), volumes=[f"{flags}:/flags:ro"]).returncode == 0
    lab.write("flags/schema", "x")
    assert deploy(lab, "f", program("[2x]"), volumes=[f"{flags}:/flags:ro"]).returncode == 0
    lab.write("flags/schema", "none")
    wait_problem(board, "release-failed", "f")
    lab.write("flags/schema", "2")
    wait_for("the new version", lambda: board.json_lines("stack", "history", "f")[-1]["Source"] == "forward to 2" and
             board.json_lines("stack", "history", "f")[-1]["Outcome"] == "succeeded", 90, 1)
    assert board.es("exec", "f_app", "cat", "/tmp/serving") == "[2x]"
    assert wait_problem(board, "release-reapplied", "f")["Cause"].count("f_app: crash loop") == 2
    print(board.call("status").stdout, board.es("stack", "history", "f"), sep="\n")
    follow_advice(board, "release-reapplied", "f")


def test_device_on_two_boards(lab):
    path = mount_device_directory(lab) + "/by-id/usb-Stick"
    for board in lab.boards.values():
        board.machine.run("mknod", path, "c", "1", "5")
    create(lab, "zigbee", "--device", f"{path}:/dev/stick", *SLEEPER)
    follow_advice(lab["m1"], "device-duplicate", "zigbee", shows="m1.*usb-Stick.*w1.*usb-Stick")


def test_volume_without_a_mirror(lab):
    board = lab["m1"]
    create(lab, "db", "--constraint", "node.hostname==m1", "--mount", "src=lonely,dst=/data", *SLEEPER)
    board.wait_running("db", 1)
    board.es("node", "update", "--availability", "drain", "w1")
    board.es("volume", "update", "--mirror", "10s", "--failover", "30s", "lonely")
    follow_advice(board, "mirror-missing", "lonely", shows="w1 .*Drain")
    follow_advice(board, "failover-not-armed", "lonely", shows="FailoverObstacle")
    board.es("volume", "update", "--mirror", "off", "--failover", "off", "lonely")


def test_directory_of_a_removed_board(lab):
    """This test is the last, because it removes a board."""
    board = lab["m1"]
    directory = lab.write("home/settings", "mine").rpartition("/")[0]
    with placing_on(lab, "w1"):
        create(lab, "home", "--mount", f"type=bind,src={directory},dst=/config", *SLEEPER)
        board.wait_running("home", 1)
    for words in (("move", directory, "m1"), ("promote", directory), ("update", "--mirror", "5m", directory), ("verify", directory)):
        refused = board.call("volume", *words)
        assert refused.returncode != 0 and "page not found" not in refused.stderr, words
    lab["w1"].power_off()
    wait_problem(board, "node-down", "w1")
    follow_advice(board, "task-pending", "home", shows="State: +Down")
    board.es("node", "update", "--availability", "drain", "w1")
    follow_advice(board, "node-down", "w1")
    wait_for("the advice", lambda: "abandon" in problems(board)["task-pending", "home"]["Command"])
    follow_advice(board, "task-pending", "home")
    assert board.wait_running("home", 1) and board.es("exec", "home", "cat", "/config/settings") == "mine"
