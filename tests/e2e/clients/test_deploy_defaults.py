"""A deploy does what was asked, and nothing else. The leader's rules are in tests/scenario/cluster/releases."""
import json

import pytest

from lib.advice import follow_advice
from lib.archives import archive_of_layers, busybox_layer
from lib.registry import Registry
from lib.status import problems, wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")
AWAITS_STEP = {"step": {"condition": "service_completed_successfully"}}


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = Registry(lab, is_private=False)
    lab.form(managers=("m1",), workers=("w1",), flags=lab.registry.daemon_flags)
    return lab


def service(script="sleep 1d", on=None, **keys):
    placement = {"placement": {"constraints": [f"node.hostname=={on}"]}} if on else {}
    return {"image": "busybox", "command": ["sh", "-c", script], "stop_grace_period": "0s",
            "deploy": {"update_config": {"monitor": "1s"}, **placement}, **keys}


def project(lab, name, services, **sections):
    return lab.write(f"{name}/compose.yaml", json.dumps({"name": name, "services": services, "volumes": {"data": {}}, **sections}))


def deploy(lab, name, services, *flags):
    return lab["m1"].es("stack", "deploy", *flags, "-c", project(lab, name, services))


def version_of(lab, name):
    return lab["m1"].es("exec", name, "sh", "-c", "echo $VERSION")


def test_moved_tag_arrives_only_when_asked_for(lab):
    """Only the worker has pulled the image."""
    def publish(version):
        archive = archive_of_layers([busybox_layer(lab)], settings={"Env": ["PATH=/bin", f"VERSION={version}"]})
        return lab.registry.push(lab.write(f"{version}.tar", archive), "db:latest")

    def versions():
        return version_of(lab, "i_db"), version_of(lab, "i_tool")
    image = publish(17)
    deploy(lab, "i", {"db": service(image=image, on="w1")})
    publish(18)
    services = {"db": service("sleep 2d", image=image, on="w1"), "tool": service(image=image, on="w1")}
    assert "--pull takes updates" in deploy(lab, "i", services)
    assert versions() == ("17", "17")
    assert f"Image {image} has an update" in deploy(lab, "i", services, "--pull", "--dry-run")
    deploy(lab, "i", services | {"tool": services["tool"] | {"pull_policy": "always"}})
    assert versions() == ("17", "18")
    publish(19)
    lab["m1"].es("stack", "rm", "--detach=false", "i")
    deploy(lab, "i", services)
    assert versions() == ("17", "18")
    deploy(lab, "i", services, "--pull")
    assert versions() == ("19", "19")

    services["migrate"] = {"image": image, "command": "sh -c 'echo migrated to $$VERSION'"}
    services["tool"] |= {"pull_policy": "always", "depends_on": {"migrate": {"condition": "service_completed_successfully"}}}
    deploy(lab, "i", services)
    publish(20)
    deploy(lab, "i", services)
    assert versions() == ("19", "20")
    assert "migrated to 20" in lab["m1"].es("service", "logs", "i_migrate")


def test_failed_trial(lab):
    """The pruned service returns with its secret and its anonymous volume, and `status` tells until the owner answers."""
    board = lab["m1"]
    cache = service("cat /run/secrets/key >>/cache/log; sleep 1d", on="w1", volumes=["/cache"], secrets=["key"])
    board.es("stack", "deploy", "-c", project(lab, "t", {"web": service(environment={"VERSION": "1"}), "cache": cache},
                                              secrets={"key": {"file": lab.write("key", "hush\n")}}))
    crashing = service("until [ -e /flags/crash ]; do sleep 0.1; done; exit 3", volumes=[f"{lab.directory}/flags:/flags:ro"])
    lab.write("flags/other", "")
    assert "on trial for ten minutes" in deploy(lab, "t", {"web": crashing}, "--prune")
    assert "Release 2 of stack t is on trial" in board.call("status").stdout
    lab.write("flags/crash", "")
    assert "t_web: crash loop" in wait_problem(board, "release-failed", "t")["Cause"]
    assert version_of(lab, "t_web") == "1"
    wait_for("the second start", lambda: board.es("exec", "t_cache", "cat", "/cache/log").split() == ["hush", "hush"])
    follow_advice(board, "release-failed", "t")
    assert version_of(lab, "t_web") == "1" and not problems(board)


def test_bad_setting_in_a_merged_directory_goes_back(lab):
    services = {"broker": service("grep -qx good /config/setting && sleep 1d", volumes=["./config:/config", "data:/data"])}
    lab.write("b/config/setting", "good\n")
    deploy(lab, "b", services)
    lab.write("b/config/setting", "misspelt\n")
    lab["m1"].expect_refusal("went back to release 1", "stack", "deploy", "-c", project(lab, "b", services))
    assert lab["m1"].es("exec", "b_broker", "cat", "/config/setting") == "good"


def test_step_that_hangs_is_reported(lab):
    def services(script):
        return {"step": service(script, volumes=["data:/data"]), "web": service(volumes=["data:/data"], depends_on=AWAITS_STEP)}
    deploy(lab, "h", services("true"))
    assert "it stops for a step that shares its data" in deploy(lab, "h", services("sleep 1d"), "--dry-run")
    deploy(lab, "h", services("sleep 1d"), "--detach")
    assert "h_web" in wait_for("the problem", lambda: problems(lab["m1"]).get(("release-stalled", "h")), 90, 2)["Cause"]
    follow_advice(lab["m1"], "release-stalled", "h")
    assert lab["m1"].running("h_web") and not problems(lab["m1"])


def test_step_without_a_board_is_skipped(lab):
    path = project(lab, "s", {"step": service("true", on="w1", restart="no"), "web": service(on="m1", depends_on=AWAITS_STEP)})
    lab["m1"].es("stack", "deploy", "-c", path)
    lab["m1"].es("node", "update", "--availability", "drain", "w1")
    done = lab["m1"].call("stack", "deploy", "-c", path)
    assert done.returncode == 0 and "step s_step was skipped" in done.stderr, done


def test_stacks_of_a_bundle_use_each_others_networks(lab):
    board, key, bundle = lab["m1"], f"{lab.directory}/bundle.key", f"{lab.directory}/site.bundle"
    settings = lab.write("edgeswarm.conf", board.on_board("bundle", "key", key).stdout)
    stacks = [f"--stack={own}=" + project(lab, own, {"main": service(networks=[own, other])},
                                          networks={own: {"name": own}, other: {"external": True}}) for own, other in ("az", "za")]
    for done in (board.on_board("bundle", "create", "-k", key, *stacks, bundle),
                 board.on_board("bundle", "apply", "--config", settings, bundle)):
        assert done.returncode == 0, done
    assert board.running("a_main") and board.running("z_main")
