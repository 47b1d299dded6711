"""The real docker client on edgeswarm's socket: every command that edgeswarm supports."""
import json
import os
import subprocess
import time

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = [pytest.mark.story, pytest.mark.docker(20)]


@pytest.fixture(scope="module")
def lab(lab):
    for name in ("m1", "m2", "w1"):
        lab.board(name)
    return lab


class StreamingClient:
    """A docker client that keeps printing."""
    def __init__(self, board, *args):
        self._path = os.path.join(board.directory, "followed")
        environment = {**os.environ, "DOCKER_HOST": f"unix://{board.socket_path}", "DOCKER_CONFIG": board.directory}
        with open(self._path, "w") as out:
            self._process = subprocess.Popen(["docker", *args], stdout=out, stderr=out, env=environment)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def lines(self):
        with open(self._path) as file:
            return file.read().splitlines()

    def has_ended(self):
        return self._process.poll() == 0


def token_in(text):
    return next(word for word in text.split() if word.startswith("ESWTKN-"))


def test_info_without_swarm(lab):
    """docker version, docker info before a swarm."""
    output = lab["m1"].docker("version", "--format", "{{.Server.APIVersion}}")
    assert output == "1.47"
    output = lab["m1"].docker("info", "--format", "{{.Swarm.LocalNodeState}} {{.Name}}")
    assert output == "inactive m1"


def test_swarm(lab):
    """docker swarm init, join-token, join."""
    output = lab["m1"].docker("swarm", "init", "--advertise-addr", lab["m1"].ip)
    assert "is now a manager" in output
    worker = token_in(lab["m1"].docker("swarm", "join-token", "worker"))
    manager = lab["m1"].docker("swarm", "join-token", "-q", "manager")
    lab["w1"].docker("swarm", "join", "--token", worker, f"{lab['m1'].ip}:2377")
    lab["m2"].docker("swarm", "join", "--token", manager, f"{lab['m1'].ip}:2377")
    wait_for("three nodes",
             lambda: lab["m1"].docker("node", "ls", "--format",
                                      "{{.Status}}").split() == ["Ready"] * 3)
    again = lab["w1"].docker("swarm", "join", "--token", worker, f"{lab['m1'].ip}:2377",
                             check=False)
    assert again.returncode == 1 and "swarm" in again.stderr, again.stderr


def test_node(lab):
    """docker node ls, inspect, update, promote, demote, ps."""
    d = lab["m1"].docker
    output = d("node", "ls").splitlines()
    heading = "ID HOSTNAME STATUS AVAILABILITY MANAGER STATUS ENGINE VERSION"
    assert output[0].split() == heading.split()
    assert d("node", "ls", "--filter", "role=worker", "--format", "{{.Hostname}}") == "w1", d("node", "ls")
    d("node", "update", "--label-add", "rack=1", "--availability", "pause", "w1")
    inspected = json.loads(d("node", "inspect", "w1"))[0]
    assert inspected["Spec"]["Labels"] == {"rack": "1"} and inspected["Spec"]["Availability"] == "pause", inspected["Spec"]
    pretty = d("node", "inspect", "--pretty", "self")
    assert "Hostname:" in pretty and "Raft Status:" in pretty
    d("node", "update", "--label-rm", "rack", "--availability", "active", "w1")
    d("node", "promote", "w1")
    wait_for("w1 to be a manager",
             lambda: d("node", "inspect", "w1", "--format",
                       "{{.ManagerStatus.Reachability}}") == "reachable")
    d("node", "demote", "w1")
    wait_for("w1 to be a worker",
             lambda: d("node", "inspect", "w1", "--format",
                       "{{.Spec.Role}} {{.ManagerStatus}}") == "worker <nil>", 30)
    assert d("node", "ps", "self").startswith("ID"), "expected a table"


def test_images(lab):
    """docker load, images."""
    for board in lab.boards.values():
        output = board.docker("load", "-i", lab.image())
        assert "Loaded image" in output
    with open(lab.image("other:1", format="docker"), "rb") as archive:
        output = lab["m1"].docker("load", stdin=archive)
    assert "other:1" in output
    output = lab["m1"].docker("image", "ls", "--format", "{{.Repository}}:{{.Tag}}").split()
    assert sorted(output) == ["busybox:latest", "other:1"]
    lab["m1"].docker("tag", "other:1", "more:2")
    output = lab["m1"].docker("image", "inspect", "more:2", "--format", "{{.RepoTags}}")
    assert "other:1" in output and "more:2" in output
    lab["m1"].docker("image", "rm", "more:2")
    lab["m1"].docker("image", "rm", "other:1")
    assert lab["m1"].docker("images", "-q", "other") == "", lab["m1"].docker("images")


def test_service(lab):
    """docker service create waits; ls, ps, inspect."""
    d = lab["m1"].docker
    output = d("service", "create", "--name", "web", "--replicas", "3", "--env", "A=1", "--label",
               "l=1", "--reserve-memory", "8m",
               "--limit-memory", "64m", "--restart-delay", "100ms", "--constraint",
               "node.platform.os==linux", "--no-resolve-image",
               "--update-monitor", "100ms", *SLEEPER, timeout=60)
    assert "converged" in output
    row = d("service", "ls", "--format", "{{.Name}} {{.Mode}} {{.Replicas}} {{.Image}}")
    assert row == "web replicated 3/3 busybox:latest"
    states = d("service", "ps", "web", "--format", "{{.Name}} {{.DesiredState}}").splitlines()
    assert sorted(states) == ["web.1 Running", "web.2 Running", "web.3 Running"]
    inspected = json.loads(d("service", "inspect", "web"))[0]["Spec"]
    assert inspected["TaskTemplate"]["ContainerSpec"]["Env"] == ["A=1"] and inspected["Labels"] == {"l": "1"}, inspected
    pretty = d("service", "inspect", "--pretty", "web")
    assert "Service Mode:" in pretty and "Replicas:" in pretty
    taken = d("service", "create", "--detach", "--no-resolve-image", "--name", "web", "busybox",
              check=False)
    assert taken.returncode == 1, taken.stdout


def test_image_by_id(lab):
    """docker service create with the prefix of an image id."""
    d = lab["m1"].docker
    image = d("images", "-q", "--no-trunc", "busybox")
    d("service", "create", "--name", "by-id", "--mode", "global", image.removeprefix("sha256:")[:12], *SLEEPER[1:],
      timeout=60)
    spec = json.loads(d("service", "inspect", "by-id"))[0]["Spec"]["TaskTemplate"]
    assert spec["ContainerSpec"]["Image"] == image, spec
    assert not spec["Placement"].get("Platforms"), ("no platform, as the archive has no index", spec)
    d("service", "rm", "by-id")


def test_service_changes(lab):
    """docker service scale, update, rollback, logs, rm."""
    d = lab["m1"].docker
    output = d("service", "scale", "web=4", timeout=60)
    assert "converged" in output
    d("service", "update", "--env-add", "B=2", "--no-resolve-image", "web", timeout=60)
    environment = json.loads(d("service", "inspect",
                               "web"))[0]["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]
    # The docker CLI keeps the variables in a Go map, so their order is random.
    assert sorted(environment) == ["A=1", "B=2"]
    d("service", "rollback", "web", timeout=60)
    environment = json.loads(d("service", "inspect",
                               "web"))[0]["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]
    assert environment == ["A=1"]
    d("service", "update", "--force", "--no-resolve-image", "web", timeout=60)
    lab["m1"].wait_running("web", 4)
    task = lab["m1"].running("web")[0]["ID"]
    output = wait_for("a line of the task", lambda: d("service", "logs", task))
    assert "begun" in output and "web." in output
    assert d("service", "logs", "--raw", "--tail", "1", task) == "begun", d("service", "logs", "--raw", task)
    assert d("service", "rm", "web") == "web", "expected web"
    assert d("service", "ls", "-q") == "", d("service", "ls")


def test_follow_logs(lab):
    """docker service logs -f shows tasks that start later, and ends with the service."""
    d = lab["m1"].docker
    d("service", "create", "--detach", "--no-resolve-image", "--name", "grows", *SLEEPER)
    lab["m1"].wait_running("grows", 1)
    with StreamingClient(lab["m1"], "service", "logs", "-f", "--raw", "grows") as client:
        wait_for("its line", lambda: client.lines() == ["begun"])
        d("service", "scale", "--detach", "grows=3")
        wait_for("a line of each task", lambda: client.lines() == ["begun"] * 3)
        d("service", "scale", "--detach", "grows=0")
        lab["m1"].wait_running("grows", 0)
        assert not client.has_ended(), ("a client that waits for further tasks", client.lines())
        d("service", "rm", "grows")
        wait_for("its end", client.has_ended)


def test_events(lab):
    """docker events: services, containers, images, and nodes that go and come back."""
    form = '{{.Type}} {{.Action}} {{index .Actor.Attributes "name"}} {{index .Actor.Attributes "state.new"}}'
    worker = lab["w1"]
    # Other managers get the state of the nodes from the leader.
    begin = str(int(time.time()))  # the client may connect after the first event
    with StreamingClient(lab["m2"], "events", "--since", begin, "--format", form) as client:
        def wait_for_event(line):
            wait_for(line, lambda: any(one.strip().startswith(line) for one in client.lines()))
        lab["m1"].docker("service", "create", "--detach", "--no-resolve-image", "--name", "told", "--constraint",
                         "node.hostname==m2", *SLEEPER)
        for line in ("service create told", "container create told.1.", "container start told.1."):
            wait_for_event(line)
        lab["m1"].docker("service", "rm", "told")
        for line in ("service remove told", "container die told.1.", "container destroy told.1."):
            wait_for_event(line)
        lab["m2"].docker("tag", "busybox", "other:1")
        wait_for_event("image tag other:1")
        worker.kill_daemon()
        wait_for_event("node update w1 down")
        worker.start_daemon()
        wait_for_event("node update w1 ready")
    images = lab["m2"].docker("events", "--since", "1", "--until", "0s", "--filter", "image=busybox", "--filter", "event=start",
                              "--format", "{{.Actor.Attributes.image}}").split()
    pinned = "busybox:latest@" + lab["m2"].get("/images/busybox/json")["Id"]
    assert images and set(images) <= {"busybox:latest", pinned}, "expected starts of busybox"


def test_global_and_pending(lab):
    """docker service create --mode global, stays pending with the reason, ps --no-trunc."""
    d = lab["m1"].docker
    d("service", "create", "--detach", "--no-resolve-image", "--name", "all", "--mode", "global",
      *SLEEPER)
    lab["m1"].wait_running("all", 3)
    assert d("service", "ls", "--filter", "mode=global", "--format", "{{.Replicas}}") == "3/3", d("service", "ls")
    d("service", "create", "--detach", "--no-resolve-image", "--name", "never", "--constraint",
      "node.hostname==nobody", *SLEEPER)
    reason = wait_for("a reason",
                      lambda: d("service", "ps", "--no-trunc", "--format", "{{.Error}}", "never"))
    assert "no suitable node (scheduling constraints not satisfied on 3 nodes)" in reason
    output = d("node", "ps", "w1", "--format", "{{.Name}}")
    assert output.startswith("all."), "expected the task of w1"
    d("service", "rm", "all", "never")


def test_on_worker(lab):
    """docker on a worker says that the node is not a manager."""
    refused = lab["w1"].docker("node", "ls", check=False)
    assert refused.returncode == 1 and "swarm manager" in refused.stderr, refused.stderr


def test_leave(lab):
    """docker node rm, swarm leave."""
    d = lab["m1"].docker
    lab["w1"].docker("swarm", "leave")
    wait_for("w1 to be down",
             lambda: d("node", "inspect", "w1", "--format", "{{.Status.State}}") == "down")
    assert d("node", "rm", "w1") == "w1", "expected w1"
    refused = lab["m2"].docker("swarm", "leave", check=False)
    assert refused.returncode == 1 and "force" in refused.stderr, refused.stderr
    d("node", "demote", "m2")
    wait_for("m2 to be a worker",
             lambda: lab["m2"].docker("info", "--format", "{{.Swarm.ControlAvailable}}") == "false",
             30)
    lab["m2"].docker("swarm", "leave")
    d("swarm", "leave", "--force")
    assert d("info", "--format", "{{.Swarm.LocalNodeState}}") == "inactive", d("info")
