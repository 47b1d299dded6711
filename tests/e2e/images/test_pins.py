"""A service whose deploy has found no digest keeps the build that it has started with."""
import json

import pytest

from lib.archives import busybox_layer, config_and_manifest, digest, to_json
from lib.scripted_registry import ScriptedRegistry
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.fake, lab.layer = ScriptedRegistry(lab, 6000), busybox_layer(lab)
    lab.form(("m1",), ("w1",), with_image=False, flags=("--insecure-registry", lab.fake.address))
    return lab


def push(lab, tag, build, architecture="amd64"):
    """Returns the name, and the digest of its index. `architecture` is only what the configuration says."""
    config, manifest = config_and_manifest([lab.layer], {"Env": [f"BUILD={tag}{build}"], "Cmd": ["sleep", "9999"]}, architecture)
    index = to_json({"schemaVersion": 2, "manifests": [
        {"digest": digest(manifest), "size": len(manifest), "platform": {"os": "linux", "architecture": "amd64"}}]})
    return lab.fake.publish(tag, index, manifest, config, lab.layer[0]), digest(index)


def deploy(lab, stack, image, *options, **settings):
    services = {"app": {"image": image, "init": True, "restart": "always", "deploy": settings}}
    done = lab["m1"].call("stack", "deploy", *options, "-c", lab.write(f"{stack}.yaml", json.dumps({"services": services})), stack)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def image_of(lab, stack):
    return lab["m1"].get(f"/services/{stack}_app")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]


def task_ids(lab, stack):
    return {task["ID"] for task in lab["m1"].tasks(f"{stack}_app")}


def on(node):
    return {"placement": {"constraints": [f"node.hostname=={node}"]}}


def test_failed_lookup(lab):
    """A worker's digest counts once the registry has confirmed it. The pin restarts nothing, and outlasts a power cut."""
    image, pin = push(lab, "busy", 1)
    lab.fake.reset()
    is_confirming = []

    def busy_for_the_manager(request):
        is_refused = request.client_address[0] == lab["m1"].ip and not is_confirming
        return is_refused and request.respond(429, headers={"Retry-After": 3600})
    lab.fake.script = busy_for_the_manager
    assert "cannot look up" in deploy(lab, "busy", image, **on("w1"))
    tasks = task_ids(lab, "busy")
    assert image_of(lab, "busy") == image
    is_confirming.append(True)
    wait_for("the pin", lambda: image_of(lab, "busy") == f"{image}@{pin}", 60)
    push(lab, "busy", 2)
    deploy(lab, "busy", image, **on("w1"))
    assert task_ids(lab, "busy") == tasks
    lab["w1"].power_off()
    lab["w1"].power_on()
    build = wait_for("the task", lambda: lab["m1"].call("exec", "busy_app", "sh", "-c", "echo $BUILD").stdout.strip(), 60)
    assert build == "busy1"


@pytest.mark.parametrize("client", ["es", "docker"])
def test_failed_lookup_of_a_single_service(lab, client):
    """The client sends the same as with --no-resolve-image, which stays unpinned."""
    create = getattr(lab["m1"], client)

    def while_busy(tag, run, *command):
        image, pin = push(lab, tag, 1)
        lab.fake.reset()
        refusals = [429]
        lab.fake.script = lambda request: refusals and request.respond(refusals.pop(), headers={"Retry-After": 3600})
        run("service", *command, image, *([f"{client}_app"] if command[0] == "update" else []))
        assert not refusals
        wait_for("the pin", lambda: image_of(lab, client) == f"{image}@{pin}", 60)
        return image

    options = ("-d", "--init", "--constraint", "node.hostname==m1")
    image = while_busy(f"{client}-first", create, "create", *options, "--name", f"{client}_app")
    create("service", "create", *options, "--no-resolve-image", "--name", f"{client}-free_app", image)
    lab["m1"].wait_running(f"{client}-free_app", 1)
    while_busy(f"{client}-second", lab["m1"].es, "update", "-d", "--image")  # Docker 29 looks nothing up here (docker/cli#7302).
    assert image_of(lab, f"{client}-free") == image


def test_service_without_a_digest(lab):
    """It stays so while the deploy asks for that. Then it gets the build that it runs, also in its earlier releases."""
    image, pin = push(lab, "old", 1)
    deploy(lab, "old", image, "--resolve-image", "never", **on("m1"))
    tasks = task_ids(lab, "old")
    push(lab, "old", 2)
    lab["m1"].stop_daemon()
    lab["m1"].start_daemon()
    wait_for("a leader", lab["m1"].has_leader)
    deploy(lab, "old", image, "--resolve-image", "never", **on("m1"))
    assert image_of(lab, "old") == image
    deploy(lab, "old", image, **on("m1"))
    wait_for("the pin", lambda: image_of(lab, "old") == f"{image}@{pin}")
    assert task_ids(lab, "old") == tasks
    deploy(lab, "old", image, replicas=2, **on("m1"))
    lab["m1"].es("stack", "rollback", "old")
    assert image_of(lab, "old") == f"{image}@{pin}"


def test_replicas_that_differ(lab):
    image, _ = push(lab, "mixed", 1)
    deploy(lab, "mixed", image, "--resolve-image", "never", replicas=1)
    push(lab, "mixed", 2)
    deploy(lab, "mixed", image, "--resolve-image", "never", replicas=2)
    tasks = task_ids(lab, "mixed")
    assert "run different builds" in deploy(lab, "mixed", image, replicas=2)
    deploy(lab, "other", push(lab, "other", 1)[0])  # This takes longer than a pin would.
    assert (image_of(lab, "mixed"), task_ids(lab, "mixed")) == (image, tasks)


def test_index_decides_the_platform(lab):
    """That also holds when the daemon reads the image from its disk."""
    deploy(lab, "cross", push(lab, "cross", 1, "arm64")[0], **on("m1"))
    lab["m1"].stop_daemon()
    lab["m1"].start_daemon()
    wait_for("a leader", lab["m1"].has_leader)
    lab["m1"].es("service", "update", "--force", "cross_app")
    assert lab["m1"].es("exec", "cross_app", "sh", "-c", "echo $BUILD") == "cross1"
