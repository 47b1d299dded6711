"""docker-py as a client, as in scripts and Ansible: it manages the cluster with its own objects."""
import pathlib
import socket
import time

import pytest

from lib.registry import PASSWORD, USER, Registry
from lib.waiting import TIMEOUT_SCALE, wait_for

pytestmark = pytest.mark.story

docker = pytest.importorskip("docker", reason="no Python module `docker` here (apt-get install python3-docker)")

SLEEP_SCRIPT = "trap exit TERM; sleep 1d & wait"


@pytest.fixture(scope="module")
def lab(lab):
    lab.board("m1", "--node-generic-resource", "radio=1", "--certs-dir", f"{lab.directory}/certs.d")
    lab.board("w1")
    return lab


def client_of(board):
    return docker.DockerClient(base_url=f"unix://{board.socket_path}", timeout=30 * TIMEOUT_SCALE)


def script(text):
    return {"image": "busybox:latest", "command": ["sh", "-c", text]}


def first_read_of_exec(board, client, container):
    """What a client gets in one read if it is late. docker-py 5.0.3 and 7.1.0 lose all that follows the head in this read."""
    command = client.api.exec_create(container.id, "sh -c 'echo early; touch /data/ran'")["Id"]
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(board.socket_path)
        connection.sendall(f"POST /exec/{command}/start HTTP/1.1\r\nHost: docker\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
                           "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}".encode())
        wait_for("the command", pathlib.Path(board.data_dir, "volumes/data/_data/ran").exists)
        first = connection.recv(8192)
        assert (first + connection.makefile("rb").read()).endswith(b"early\n")
    return first


def states(service):
    """The states of the tasks that should run."""
    return [task["Status"]["State"] for task in service.tasks({"desired-state": "running"})]


def wait_running(service, count):
    wait_for(f"{count} running tasks of {service.name}", lambda: states(service) == ["running"] * count, 30)


def expect_api_error(call, status):
    """The daemon's message when it refuses the call with this status."""
    try:
        call()
    except docker.errors.APIError as refused:
        assert refused.status_code == status, f"{refused.status_code}: {refused.explanation}"
        return refused.explanation
    raise AssertionError(f"expected status {status}, saw no error")


def test_swarm(lab):
    """swarm.init, join, update; nodes.list, update."""
    client = client_of(lab["m1"])
    node = client.swarm.init(advertise_addr=lab["m1"].ip)
    first = client.nodes.get(node)
    client.networks.get("ingress")
    expect_api_error(lambda: client.networks.get("ingress", scope="local"), 404)
    client.api.update_node(node, first.version, first.attrs["Spec"])  # nothing has changed it since the response
    assert node == client.info()["Swarm"]["NodeID"]
    token = client.swarm.attrs["JoinTokens"]["Worker"]
    client_of(lab["w1"]).swarm.join(remote_addrs=[f"{lab['m1'].ip}:2377"], join_token=token)
    wait_for("two ready nodes", lambda: [one.attrs["Status"]["State"] for one in client.nodes.list()] == ["ready"] * 2)
    client.swarm.update(task_history_retention_limit=3)
    client.swarm.reload()
    limit = client.swarm.attrs["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"]
    assert limit == 3
    worker, = client.nodes.list(filters={"role": "worker"})
    worker.update({"Role": "worker", "Availability": "active", "Labels": {"rack": "1"}})
    worker.reload()
    assert worker.attrs["Spec"]["Labels"] == {"rack": "1"}, worker.attrs["Spec"]


def test_images(lab):
    """Images.load, list, get, remove."""
    for board in lab.boards.values():
        with open(lab.image(), "rb") as archive:
            loaded, = client_of(board).images.load(archive)
        assert loaded.tags == ["busybox:latest"]
    client = client_of(lab["m1"])
    assert client.images.get("busybox").tag("other", "1"), "expected another name"
    assert [image.id for image in client.images.list("other")] == [loaded.id], client.images.list()
    client.images.remove("other:1")
    expect_api_error(lambda: client.images.get("other:1"), 404)


def test_create(lab):
    """Services.create with placeholders; tasks, logs, and the specification as it was sent."""
    client = client_of(lab["m1"])
    service = client.services.create(
        **script(f"echo $(hostname) on $WHERE; {SLEEP_SCRIPT}"), name="web", networks=["host"],
        hostname="{{.Service.Name}}-{{.Task.Slot}}", env=["WHERE={{.Node.Hostname}}"],
        mode=docker.types.ServiceMode("replicated", 2), endpoint_spec=docker.types.EndpointSpec(mode="vip"),
        healthcheck={"Test": ["NONE"]}, isolation="default",
        log_driver="json-file", log_driver_options={"max-size": "100k"})
    wait_running(service, 2)
    names = {client.nodes.get(task["NodeID"]).attrs["Description"]["Hostname"]: task["Slot"] for task in service.tasks()}
    assert sorted(names) == ["m1", "w1"]
    wanted = sorted(f"web-{slot} on {name}" for name, slot in names.items())
    wait_for(f"logs with {wanted}", lambda: sorted(b"".join(service.logs(stdout=True)).decode().splitlines()) == wanted)
    spec = service.attrs["Spec"]
    task = spec["TaskTemplate"]
    assert spec["EndpointSpec"] == {"Mode": "vip"}
    assert task["LogDriver"] == {"Name": "json-file", "Options": {"max-size": "100k"}}
    assert task["ContainerSpec"]["Healthcheck"] == {"Test": ["NONE"]}
    assert task["ContainerSpec"]["Isolation"] == "default"


def test_update(lab):
    """service.scale, update, force_update; an update without a change is a version, too."""
    client = client_of(lab["m1"])
    service = client.services.get("web")
    service.scale(3)
    wait_running(service, 3)
    service.reload()
    service.update(env=["WHERE=here"])
    service.reload()
    assert service.attrs["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] == ["WHERE=here"], service.attrs["Spec"]
    wait_for("the end of the update", lambda: client.services.get("web").attrs["UpdateStatus"]["State"] == "completed", 60)
    service.reload()
    before = service.version
    service.update()
    service.reload()
    assert service.version > before
    service.force_update()
    service.reload()
    assert service.attrs["Spec"]["TaskTemplate"]["ForceUpdate"] == 1, service.attrs["Spec"]


def test_events(lab):
    """Events of services."""
    client = client_of(lab["m1"])
    begun = int(time.time())
    client.services.get("web").remove()
    events = client.events(since=begun - 60, until=int(time.time()) + 1, filters={"type": "service"}, decode=True)
    actions = [event["Action"] for event in events if event["Actor"]["Attributes"]["name"] == "web"]
    assert actions[-1] == "remove" and "update" in actions, actions


def test_generic_resource(lab):
    """A resource of a node is reserved once."""
    client = client_of(lab["m1"])
    service = client.services.create(
        **script(f"echo $DOCKER_RESOURCE_RADIO; {SLEEP_SCRIPT}"), name="listener", mode=docker.types.ServiceMode("replicated", 2),
        resources=docker.types.Resources(generic_resources={"radio": 1}))
    wait_for("one task that runs and one that waits", lambda: sorted(states(service)) == ["pending", "running"])
    waiting, = wait_for("its reason", lambda: [task for task in service.tasks()
                                               if task["Status"]["State"] == "pending" and task["Status"].get("Err")])
    assert "insufficient resources on 2 nodes" in waiting["Status"]["Err"], waiting["Status"]
    wait_for("the log", lambda: b"".join(service.logs(stdout=True)) == b"1\n")
    service.remove()


def test_container(lab):
    """Secrets, configs, networks and volumes; exec, archives, top, stats, logs and kill of the container."""
    client = client_of(lab["m1"])
    secret, config = client.secrets.create(name="key", data=b"hush"), client.configs.create(name="site", data=b"shop")
    network, volume = client.networks.create("net", driver="overlay"), client.volumes.create("data")
    service = client.services.create(
        **script(f"echo begun; {SLEEP_SCRIPT}"), name="box", constraints=["node.role==manager"], networks=["net"], mounts=["data:/data"],
        secrets=[docker.types.SecretReference(secret.id, "key")], configs=[docker.types.ConfigReference(config.id, "site")])
    wait_running(service, 1)
    (box,) = client.containers.list(filters={"label": "com.docker.swarm.service.name=box"})
    task = docker.types.TaskTemplate(docker.types.ContainerSpec(**script(SLEEP_SCRIPT)))
    other = client.services.get(client.api.create_service(task, networks=["net"], mode={"replicated": {"Replicas": 0}})["ID"])
    assert other.attrs["Spec"]["TaskTemplate"]["Networks"] == [{"Target": network.id}]
    other.remove()
    assert box.image.tags == ["busybox:latest"]
    box.put_archive("/data", b"".join(box.get_archive("/site")[0]))
    assert tuple(box.exec_run("cat /run/secrets/key /data/site")) == (0, b"hushshop")
    assert tuple(box.exec_run("sh -c 'echo 1; echo 2 >&2; exit 3'", demux=True)) == (3, (b"1\n", b"2\n"))
    assert first_read_of_exec(lab["m1"], client, box).endswith(b"-stream\r\n\r\n")
    assert [len(box.top()["Processes"]), box.stats(stream=False)["pids_stats"]["current"]] == [2, 2]
    assert box.logs() == b"begun\n"
    for one, status in ((secret, 400), (config, 400), (network, 400), (volume, 409)):
        expect_api_error(one.remove, status)
    box.kill()
    assert box.wait()["StatusCode"] == 137
    for one in (service, secret, config, network):
        one.remove()
    assert client.secrets.list() + client.configs.list() + client.networks.list(["net"]) == []


def test_registry(lab):
    """Login, images.pull, get_registry_data, history, save and prune; df."""
    client = client_of(lab["m1"])
    server = Registry(lab)
    name = server.push(lab.image(config='{"User": "nobody"}'), "app:1")
    expect_api_error(lambda: client.images.pull(name), 404)
    client.login(USER, PASSWORD, registry=server.address)
    image = client.images.pull(name)
    assert client.images.get_registry_data(name).has_platform("linux/amd64"), "expected its platform"
    assert [len(image.history()), len(client.df()["Images"])] == [1, 2]
    archive = b"".join(image.save(named=True))
    client.images.prune({"dangling": False})
    expect_api_error(lambda: client.images.get(name), 404)
    assert client.images.load(archive) == [image]


def test_autolock(lab):
    """swarm.update with autolock, get_unlock_key, unlock."""
    client = client_of(lab["m1"])
    client.swarm.update(autolock_managers=True)
    key = client.swarm.get_unlock_key()
    wait_for("the lock", lambda: "needs the current unlock key" in lab["m1"].log_tail(200))
    lab["m1"].stop_daemon()
    lab["m1"].start_daemon()
    client.api.unlock_swarm(key)
    lab.wait_ready(lab.boards, 1)


def test_refused(lab):
    """Refusals say why."""
    client = client_of(lab["m1"])
    assert "{{.Bogus}}" in expect_api_error(lambda: client.services.create("busybox", hostname="{{.Bogus}}"), 400), \
        "expected the placeholder"
    assert "syslog" in expect_api_error(lambda: client.services.create("busybox", log_driver="syslog"), 400), "expected the driver"
    quiet = client.services.create(**script(SLEEP_SCRIPT), name="quiet", log_driver="none")
    assert "log driver" in expect_api_error(lambda: list(quiet.logs(stdout=True)), 501), "expected why there are no logs"
    expect_api_error(lambda: client.services.get("nobody"), 404)
    quiet.remove()


def test_leave(lab):
    """swarm.leave."""
    client_of(lab["w1"]).swarm.leave()
    client = client_of(lab["m1"])
    client.swarm.leave(force=True)
    assert client.info()["Swarm"]["LocalNodeState"] == "inactive", client.info()["Swarm"]
