"""A deploy brings the cluster to what the files say, or fails and names the cause."""
import json

import pytest

from lib.waiting import wait_for

pytestmark = pytest.mark.docker(26)


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    return lab


def service(command="sleep 1d", **keys):
    return {"image": "busybox", "command": command, "stop_grace_period": "0s", **keys,
            "deploy": {"restart_policy": {"delay": "100ms"}, "rollback_config": {"monitor": "1ms"},
                       "update_config": {"monitor": "1s", "failure_action": "rollback"}}}


def deploy_args(lab, name, services, **sections):
    project = {"x-edgeswarm": {"defaults": "swarm"}, "services": services, **sections}
    return "stack", "deploy", "-c", lab.write("stack.yaml", json.dumps(project)), name


def test_versions(lab):
    """Both clients roll out a changed secret and config. One earlier version stays, for the rollback."""
    board = lab["m1"]
    files = {"file": {"file": lab.write("content", "1")}}
    args = deploy_args(lab, "v", {"app": service(configs=["file"], secrets=["file"])}, configs=files, secrets=files)

    def wait_for_content(content):
        def has_it():
            state = board.get("/services/v_app").get("UpdateStatus", {}).get("State", "completed")
            return state.endswith("completed") and [content * 2] == [
                board.es("exec", task["ID"], "cat", "/file", "/run/secrets/file", check=False) for task in board.running("v_app")]
        wait_for(f"version {content}", has_it, 30)

    for client, content in ((board.es, "1"), (board.docker, "2"), (board.es, "3")):
        lab.write("content", content)
        client(*args, "-d")
        wait_for_content(content)
    assert [len(board.get(path)) for path in ("/secrets", "/configs")] == [3, 3]  # the releases keep theirs
    assert board.es(*args, "--dry-run").splitlines()[-1] == "Nothing would change."
    board.es("service", "rollback", "v_app")
    wait_for_content("2")
    board.docker("stack", "rm", "v")
    assert board.get("/secrets") + board.get("/configs") == []


def test_changed_volume(lab):
    """Our client refuses other options; with Docker's, the node does. Labels are applied."""
    board = lab["m1"]
    services = {"app": service(volumes=["data:/data"])}
    board.es(*deploy_args(lab, "d", services, volumes={"data": {}}))
    board.es(*deploy_args(lab, "d", services, volumes={"data": {"labels": {"a": "b"}}}))
    assert board.get("/volumes/d_data")["Labels"]["a"] == "b"
    changed = deploy_args(lab, "d", services, volumes={"data": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}})
    board.expect_refusal("volume d_data exists with other driver_opts (device, type);", *changed)
    board.docker(*changed, "-d")
    wait_for("the node's refusal", lambda: any("other driver_opts" in task["Status"].get("Err", "") for task in board.tasks("d_app")))
    board.es("stack", "rm", "d")


def test_network_of_a_failed_release(lab):
    """It can be corrected, until a service uses it."""
    board = lab["m1"]

    def with_network(command, internal):
        return deploy_args(lab, "n", {"app": service(command, networks=["new"])}, networks={"new": {"internal": internal}})
    board.es(*deploy_args(lab, "n", {"app": service()}))
    board.expect_refusal("went back to release 1", *with_network("false", True), timeout=120)
    assert "Updating network n_new" in board.es(*with_network("sleep 1d", False))
    assert not board.get("/networks/n_new")["Internal"]
    board.expect_refusal("a network in use cannot change", *with_network("sleep 1d", True))
    board.es("stack", "rm", "n")


def test_causes(lab):
    """The service that fails a release is named with its cause, and `stack logs` has the output of all."""
    board = lab["m1"]
    board.es(*deploy_args(lab, "c", {"good": service("sh -c 'echo fine; sleep 1d'"), "worse": service()}))
    for services, texts in (({"worse": service("sh -c 'echo broken; exit 3'")}, ("c_worse: task: non-zero exit (3)", "| broken")),
                            ({"mount": service(volumes=["/no/such/path:/x"])}, ("c_mount: ", "/no/such/path"))):
        result = board.call(*deploy_args(lab, "c", {"good": service("sh -c 'echo fine; sleep 1d'"), **services}), timeout=120)
        assert result.returncode == 1 and "c_good: 1/1 running" in result.stdout, result
        assert all(text in result.stderr for text in (*texts, "went back to release 1")), result.stderr
    lines = [line.split() for line in board.es("stack", "logs", "c").splitlines()]
    assert {(line[0].split(".")[0], line[-1]) for line in lines} >= {("c_good", "fine"), ("c_worse", "broken")}
    board.es("stack", "rm", "c")
    board.expect_refusal("No such image", "service", "create", "--no-resolve-image", "--name", "typo", "busybx", timeout=120)
