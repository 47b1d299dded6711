"""Docker's client creates, changes and shows networks and ports."""
import json

import pytest

from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER
from lib.tasks import address_of, addresses_of, run_in_netns, vips_of
from lib.waiting import wait_for

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=())
    return lab


def docker(lab, line, *more):
    return lab["m1"].docker(*line.split(), *more)


def inspect(lab, line):
    """What is left of the object after the client has decoded it."""
    return json.loads(docker(lab, line, "--format", "{{json .}}"))


def expect_parts(found, **parts):
    assert {key: found.get(key) for key in parts} == parts, found


def expect_refusal(lab, line, reason):
    output = lab["m1"].docker(*line.split(), check=False).stderr
    assert reason in output


def test_create(lab):
    """A network has the settings that it was created with."""
    docker(lab, "network create -d overlay --attachable --subnet 10.9.0.0/24 --ip-range 10.9.0.128/25 "
                "--gateway 10.9.0.128 --opt com.docker.network.driver.mtu=1300 --label tier=1 front")
    docker(lab, "network create -d overlay back")
    found = inspect(lab, "network inspect front")
    expect_parts(found, Driver="overlay", Scope="swarm", Attachable=True, Labels={"tier": "1"},
                 Options={"com.docker.network.driver.mtu": "1300"})
    expect_parts(found["IPAM"]["Config"][0], Subnet="10.9.0.0/24", IPRange="10.9.0.128/25",
                 Gateway="10.9.0.128")
    expect_parts(inspect(lab, "network inspect back")["IPAM"]["Config"][0], Gateway="10.213.0.1")
    names = docker(lab, "network ls --format {{.Name}}").split()
    assert names == ["back", "bridge", "front", "host", "ingress", "none"]
    expect_refusal(lab, "network create -d overlay back", "network with name back already exists")
    expect_refusal(lab, "network rm host", "host is a pre-defined network and cannot be removed")


def test_show(lab):
    """The service, its task, its container and the network show the same addresses."""
    docker(lab, "service create -d --name web --network name=front,alias=www -p 8080-8081:80-81 -p 82",
           *HOSTNAME_SERVER)
    (task,) = lab["m1"].wait_running("web", 1)
    network = inspect(lab, "network inspect --verbose front")
    expect_parts(inspect(lab, "service inspect web")["Endpoint"]["VirtualIPs"][0],
                 NetworkID=network["Id"], Addr="10.9.0.129/24")
    expect_parts(inspect(lab, f"inspect --type task {task['ID']}")["NetworksAttachments"][0],
                 Addresses=["10.9.0.130/24"])
    expect_parts(network["Services"]["web"], VIP="10.9.0.129")
    expect_parts(network["Services"]["web"]["Tasks"][0], EndpointIP="10.9.0.130")
    expect_parts(network["Containers"][task["ID"]], IPv4Address="10.9.0.130/24")
    container = inspect(lab, f"container inspect {docker(lab, 'ps -q')}")
    expect_parts(container["NetworkSettings"]["Networks"]["front"], IPAddress="10.9.0.130",
                 IPPrefixLen=24, NetworkID=network["Id"])
    found = run_in_netns(lab["m1"], task, "dig", "+short", "@127.0.0.11", container["Name"][1:])
    assert found == address_of(task)
    route = run_in_netns(lab["m1"], task, "ip", "route", "get", "10.9.0.129")
    assert "mtu 1300" in route
    ports = docker(lab, "service ls --format {{.Ports}}")
    assert ports == "*:8080-8081->80-81/tcp, *:30000->82/tcp"
    expect_parts(inspect(lab, "node inspect self")["Status"], Addr=lab["m1"].ip)


def test_update(lab):
    """An update changes networks, ports and the endpoint mode."""
    board, outside = lab["m1"], Outside(lab)
    docker(lab, "service update -d --network-add back --network-rm front --publish-rm 80 "
                "--publish-rm 81 --publish-rm 82 --publish-add 9090:80 web")
    (task,) = wait_for("a task in the other network", lambda: [
        task for task in board.running("web") if "10.213.0.3" in addresses_of(task)])
    wait_for("the new port", lambda: outside.fetch(board.ip, 9090) == task["ID"][:12])
    assert outside.fetch(board.ip, 8080) == "", "expected the old port to be closed"
    assert vips_of(board, "web") == ["10.213.0.2"], "expected one VIP"
    expect_refusal(lab, "service update -d --endpoint-mode dnsrr web", "dnsrr")
    docker(lab, "service update -d --endpoint-mode dnsrr --publish-rm 80 web")
    wait_for("the address of the task",
             lambda: run_in_netns(board, task, "dig", "+short", "@127.0.0.11", "web") == "10.213.0.3")
    docker(lab, "network rm front")
    output = board.call("service", "update", "-d", "--network-rm", "bakc", "web").stderr
    assert "network bakc not found" in output


def test_prune(lab):
    """Prune keeps networks that are in use, too young, or protected by a label."""
    docker(lab, "network create -d overlay --label keep kept")
    docker(lab, "network create -d overlay spare")
    expect_refusal(lab, "network prune -f --filter until=noon", "must be a duration")
    for wanted, removed in (("until=1h", []), ("label!=keep", ["spare"]), ("until=0s", ["kept"])):
        output = docker(lab, f"network prune -f --filter {wanted}")
        assert output.splitlines()[1:] == removed, output


def test_options_that_restrict_a_bridge_are_refused(lab):
    manager = lab["m1"]
    for option, value in (("host_binding_ipv4", "127.0.0.1"), ("enable_icc", "false")):
        name = f"com.docker.network.bridge.{option}"
        manager.expect_refusal("remove it", "network", "create", "--opt", f"{name}={value}", "closed")
        stack = {"services": {"db": {"image": "busybox"}}, "networks": {"default": {"driver_opts": {name: value}}}}
        manager.expect_refusal(option, "stack", "deploy", "-c", lab.write("closed.yaml", json.dumps(stack)), "closed")


def test_encryption_is_the_default(lab):
    manager = lab["m1"]
    for options, encryption in (((), "where-possible"), (("--opt", "encrypted"), "always"), (("--opt", "encrypted=false"), "off")):
        manager.es("network", "create", *options, "chosen")
        assert manager.get("/networks/chosen")["Encryption"] == encryption
        manager.es("network", "rm", "chosen")
    assert manager.get("/networks/ingress")["Encryption"] == "off"


def test_limits(lab):
    """Ports and networks beyond the limits are refused, and all others are reserved."""
    board = lab["m1"]
    create_idle = "service create -d --replicas 0 -p {0}:{0} busybox".format
    expect_refusal(lab, "service create -d -p 80:80/sctp busybox", "must be one of tcp, udp")
    expect_refusal(lab, "service create -d -p 4790:80/udp busybox", "the nodes of the cluster use it")
    for ports in ("10000-11023", "12000-13023"):
        docker(lab, create_idle(ports))
    expect_refusal(lab, create_idle(80), "would publish 2049 ports, but its limit is 2048")
    assert board.metric("edgeswarm_published_ports") == 2048, "expected the limit in the metric"
    wait_for("the last port to be reserved", lambda: "already in use" in board.machine.run(
        "python3", "-c", "import socket; socket.socket().bind(('', 13023))", check=False).stderr)
    for number in range(int(board.metric("edgeswarm_networks")), 1024):
        board.request("POST", "/networks/create", {"Name": f"network{number}"})
    expect_refusal(lab, "network create -d overlay more", "its limit of 1024 networks")
