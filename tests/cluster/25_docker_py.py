#!/usr/bin/env python3
"""docker-py as a client, as in scripts and Ansible: it manages the cluster with its own objects."""
import sys
import time
sys.dont_write_bytecode = True

try:
    import docker
except ImportError:
    docker = None

from lib.registry import PASSWORD, USER, Registry
from lib.suite import Skip, Suite
from lib.waiting import expect, expect_equal, wait_for

STAYS = "trap exit TERM; sleep 1d & wait"


def prepare(lab):
    lab.board("m1", "--node-generic-resource", "radio=1", "--certs-dir", f"{lab.folder}/certs.d")
    lab.board("w1")


def with_module(_):
    if docker is None:
        raise Skip("no Python module `docker` here (apt-get install python3-docker)")


suite = Suite(prepare, before_each=with_module)


def client_of(board):
    return docker.DockerClient(base_url=f"unix://{board.socket_path}", timeout=30)


def script(text):
    return {"image": "busybox:latest", "command": ["sh", "-c", text]}


def states(service):
    """The states of the tasks that should run."""
    return [task["Status"]["State"] for task in service.tasks({"desired-state": "running"})]


def wait_running(service, count):
    wait_for(f"{count} running tasks of {service.name}", lambda: states(service) == ["running"] * count, 30)


def refusal(call, status):
    """The daemon's message when it refuses the call with this status."""
    try:
        call()
    except docker.errors.APIError as refused:
        expect(refused.status_code == status, f"status {status}", f"{refused.status_code}: {refused.explanation}")
        return refused.explanation
    return expect(False, f"status {status}", "no error")


@suite.test("swarm.init, join, update; nodes.list, update")
def swarm(lab):
    client = client_of(lab["m1"])
    node = client.swarm.init(advertise_addr=lab["m1"].ip)
    first = client.nodes.get(node)
    client.networks.get("ingress")
    refusal(lambda: client.networks.get("ingress", scope="local"), 404)
    client.api.update_node(node, first.version, first.attrs["Spec"])  # nothing has changed it since the answer
    expect(node == client.info()["Swarm"]["NodeID"], "the node's id", node)
    token = client.swarm.attrs["JoinTokens"]["Worker"]
    client_of(lab["w1"]).swarm.join(remote_addrs=[f"{lab['m1'].ip}:2377"], join_token=token)
    wait_for("two ready nodes", lambda: [one.attrs["Status"]["State"] for one in client.nodes.list()] == ["ready"] * 2)
    client.swarm.update(task_history_retention_limit=3)
    client.swarm.reload()
    limit = client.swarm.attrs["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"]
    expect(limit == 3, "a history of 3", limit)
    worker, = client.nodes.list(filters={"role": "worker"})
    worker.update({"Role": "worker", "Availability": "active", "Labels": {"rack": "1"}})
    worker.reload()
    expect(worker.attrs["Spec"]["Labels"] == {"rack": "1"}, "the label", worker.attrs["Spec"])


@suite.test("images.load, list, get, remove")
def images(lab):
    for board in lab.boards.values():
        with open(lab.image(), "rb") as archive:
            loaded, = client_of(board).images.load(archive)
        expect(loaded.tags == ["busybox:latest"], "busybox:latest", loaded.tags)
    client = client_of(lab["m1"])
    expect(client.images.get("busybox").tag("other", "1"), "another name", "none")
    expect([image.id for image in client.images.list("other")] == [loaded.id], "the same image", client.images.list())
    client.images.remove("other:1")
    refusal(lambda: client.images.get("other:1"), 404)


@suite.test("services.create with placeholders; tasks, logs, and the specification as it was sent")
def create(lab):
    client = client_of(lab["m1"])
    service = client.services.create(
        **script(f"echo $(hostname) on $WHERE; {STAYS}"), name="web", networks=["host"],
        hostname="{{.Service.Name}}-{{.Task.Slot}}", env=["WHERE={{.Node.Hostname}}"],
        mode=docker.types.ServiceMode("replicated", 2), endpoint_spec=docker.types.EndpointSpec(mode="vip"),
        healthcheck={"Test": ["NONE"]}, isolation="default",
        log_driver="json-file", log_driver_options={"max-size": "100k"})
    wait_running(service, 2)
    names = {client.nodes.get(task["NodeID"]).attrs["Description"]["Hostname"]: task["Slot"] for task in service.tasks()}
    expect(sorted(names) == ["m1", "w1"], "a task on each node", names)
    wanted = sorted(f"web-{slot} on {name}" for name, slot in names.items())
    wait_for(f"logs with {wanted}", lambda: sorted(b"".join(service.logs(stdout=True)).decode().splitlines()) == wanted)
    spec = service.attrs["Spec"]
    task = spec["TaskTemplate"]
    expect(spec["EndpointSpec"] == {"Mode": "vip"} and task["LogDriver"] == {"Name": "json-file", "Options": {"max-size": "100k"}}
           and task["ContainerSpec"]["Healthcheck"] == {"Test": ["NONE"]}
           and task["ContainerSpec"]["Isolation"] == "default", "what was sent", spec)


@suite.test("service.scale, update, force_update; an update without a change is a version, too")
def update(lab):
    client = client_of(lab["m1"])
    service = client.services.get("web")
    service.scale(3)
    wait_running(service, 3)
    service.reload()
    service.update(env=["WHERE=here"])
    service.reload()
    expect(service.attrs["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] == ["WHERE=here"], "WHERE=here", service.attrs["Spec"])
    wait_for("the end of the update", lambda: client.services.get("web").attrs["UpdateStatus"]["State"] == "completed", 60)
    service.reload()
    before = service.version
    service.update()
    service.reload()
    expect(service.version > before, f"a version above {before}", service.version)
    service.force_update()
    service.reload()
    expect(service.attrs["Spec"]["TaskTemplate"]["ForceUpdate"] == 1, "one forced update", service.attrs["Spec"])


@suite.test("events of services")
def events(lab):
    client = client_of(lab["m1"])
    begun = int(time.time())
    client.services.get("web").remove()
    told = client.events(since=begun - 60, until=int(time.time()) + 1, filters={"type": "service"}, decode=True)
    actions = [event["Action"] for event in told if event["Actor"]["Attributes"]["name"] == "web"]
    expect(actions[-1] == "remove" and "update" in actions, "updates, then the end", actions)


@suite.test("a resource of a node is reserved once")
def generic_resource(lab):
    client = client_of(lab["m1"])
    service = client.services.create(
        **script(f"echo $DOCKER_RESOURCE_RADIO; {STAYS}"), name="listener", mode=docker.types.ServiceMode("replicated", 2),
        resources=docker.types.Resources(generic_resources={"radio": 1}))
    wait_for("one task that runs and one that waits", lambda: sorted(states(service)) == ["pending", "running"])
    waiting, = [task for task in service.tasks() if task["Status"]["State"] == "pending"]
    expect("insufficient resources on 2 nodes" in waiting["Status"]["Err"], "the reason", waiting["Status"])
    wait_for("the log", lambda: b"".join(service.logs(stdout=True)) == b"1\n")
    service.remove()


@suite.test("secrets, configs, networks and volumes; exec, archives, top, stats, logs and kill of the container")
def container(lab):
    client = client_of(lab["m1"])
    secret, config = client.secrets.create(name="key", data=b"hush"), client.configs.create(name="site", data=b"shop")
    network, volume = client.networks.create("net", driver="overlay"), client.volumes.create("data")
    service = client.services.create(
        **script(f"echo begun; {STAYS}"), name="box", constraints=["node.role==manager"], networks=["net"], mounts=["data:/data"],
        secrets=[docker.types.SecretReference(secret.id, "key")], configs=[docker.types.ConfigReference(config.id, "site")])
    wait_running(service, 1)
    (box,) = client.containers.list(filters={"label": "com.docker.swarm.service.name=box"})
    task = docker.types.TaskTemplate(docker.types.ContainerSpec(**script(STAYS)))
    other = client.services.get(client.api.create_service(task, networks=["net"], mode={"replicated": {"Replicas": 0}})["ID"])
    expect_equal(other.attrs["Spec"]["TaskTemplate"]["Networks"], [{"Target": network.id}])
    other.remove()
    expect_equal(box.image.tags, ["busybox:latest"])
    box.put_archive("/data", b"".join(box.get_archive("/site")[0]))
    expect_equal(tuple(box.exec_run("cat /run/secrets/key /data/site")), (0, b"hushshop"))
    expect_equal(tuple(box.exec_run("sh -c 'echo 1; echo 2 >&2; exit 3'", demux=True)), (3, (b"1\n", b"2\n")))
    expect_equal([len(box.top()["Processes"]), box.stats(stream=False)["pids_stats"]["current"]], [2, 2])
    expect_equal(box.logs(), b"begun\n")
    for one, status in ((secret, 400), (config, 400), (network, 400), (volume, 409)):
        refusal(one.remove, status)
    box.kill()
    expect_equal(box.wait()["StatusCode"], 137)
    for one in (service, secret, config, network):
        one.remove()
    expect_equal(client.secrets.list() + client.configs.list() + client.networks.list(["net"]), [])


@suite.test("login, images.pull, get_registry_data, history, save and prune; df")
def registry(lab):
    client = client_of(lab["m1"])
    server = Registry(lab)
    name = server.push(lab.image(config='{"User": "nobody"}'), "app:1")
    refusal(lambda: client.images.pull(name), 404)
    client.login(USER, PASSWORD, registry=server.address)
    image = client.images.pull(name)
    expect(client.images.get_registry_data(name).has_platform("linux/amd64"), "its platform", "another one")
    expect_equal([len(image.history()), len(client.df()["Images"])], [1, 2])
    archive = b"".join(image.save(named=True))
    client.images.prune({"dangling": False})
    refusal(lambda: client.images.get(name), 404)
    expect_equal(client.images.load(archive), [image])


@suite.test("swarm.update with autolock, get_unlock_key, unlock")
def autolock(lab):
    client = client_of(lab["m1"])
    client.swarm.update(autolock_managers=True)
    key = client.swarm.get_unlock_key()
    wait_for("the lock", lambda: "needs the present unlock key" in lab["m1"].log_tail())
    lab["m1"].stop_daemon()
    lab["m1"].start_daemon()
    client.api.unlock_swarm(key)
    lab.wait_ready(lab.boards, 1)


@suite.test("refusals say why")
def refused(lab):
    client = client_of(lab["m1"])
    expect("{{.Bogus}}" in refusal(lambda: client.services.create("busybox", hostname="{{.Bogus}}"), 400), "the placeholder", "none")
    expect("syslog" in refusal(lambda: client.services.create("busybox", log_driver="syslog"), 400), "the driver", "none")
    quiet = client.services.create(**script(STAYS), name="quiet", log_driver="none")
    expect("log driver" in refusal(lambda: list(quiet.logs(stdout=True)), 501), "why there are no logs", "nothing")
    refusal(lambda: client.services.get("nobody"), 404)
    quiet.remove()


@suite.test("swarm.leave")
def leave(lab):
    client_of(lab["w1"]).swarm.leave()
    client = client_of(lab["m1"])
    client.swarm.leave(force=True)
    expect(client.info()["Swarm"]["LocalNodeState"] == "inactive", "inactive", client.info()["Swarm"])


suite.run()
