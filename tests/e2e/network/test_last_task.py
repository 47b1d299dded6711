"""What can serve keeps serving, and `status` sees what has stopped (docs/internals/design/networks.md#data-paths and #load-balancing)."""
import re
import time

import pytest

from lib.advice import follow_advice
from lib.outages import firewall, on
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER, shell
from lib.status import wait_problem
from lib.waiting import expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")
CREATE = ("service", "create", "-d", "--name")
STACK = """
services:
  web:
    image: busybox
    command: sh -c 'trap exit TERM; nc -ll -p 80 -e echo page & sleep 1d & wait'
    ports: ["8080:80"]
    networks: {back: {ipv4_address: 172.30.9.3}}
    healthcheck: {test: "test -e /ready || { echo no internet; exit 1; }", interval: 1s, retries: 1}
  client:
    image: busybox
    command: sh -c 'trap exit TERM; sleep 1d & wait'
    networks: [back]
networks:
  back: {ipam: {config: [{subnet: 172.30.9.0/24}]}}
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1", "w2"))
    lab.outside = Outside(lab)
    return lab


def test_old_task_answers_during_its_grace_period(lab):
    manager = lab["m1"]
    manager.es(*CREATE, "web", "--publish", "8080:80", "--stop-grace-period", "6s", *shell("nc -ll -p 80 -e hostname; true"))
    (old,) = manager.wait_running("web", 1)
    wait_for("the old task", lambda: lab.outside.fetch(manager.ip, 8080))
    manager.es("service", "update", "-d", "--force", "web")
    wait_for("its stop", lambda: manager.get(f"/tasks/{old['ID']}")["DesiredState"] == "shutdown")
    assert lab.outside.fetch(lab["w2"].ip, 8080) == old["ID"][:12]
    wait_for("the new task", lambda: lab.outside.fetch(manager.ip, 8080) not in ("", old["ID"][:12]))


def test_compose_service_that_is_unhealthy(lab):
    """It keeps its task and its port, is reported with the output of its check, and has its static address."""
    manager = lab["m1"]
    manager.es("stack", "deploy", "-d", "-c", lab.write("compose.yaml", STACK), "app")
    assert "no internet" in wait_problem(lab["m1"], "task-unhealthy", "app_web")["Cause"]
    expect_unchanged("the only task", lambda: (len(manager.tasks("app_web")), lab.outside.fetch(manager.ip, 8080)), 3)
    assert lab.outside.fetch(manager.ip, 8080) == "page"
    manager.wait_running("app_client", 1)
    assert manager.es("exec", "app_client", "nc", "172.30.9.3", "80") == "page"
    assert re.search(r"inet 172\.30\.9\.\d+/24", manager.es("exec", "app_client", "ip", "addr"))
    manager.es("exec", "app_web", "touch", "/ready")
    manager.wait_running("app_web", 1)


def test_udp_port_without_a_task_refuses(lab):
    lab["m1"].es(*CREATE, "dns", "--replicas", "0", "--publish", "5300:53/udp", *HOSTNAME_SERVER)
    wait_for("the reservation", lambda: ":5300" in lab["w1"].machine.run("ss", "-uan").stdout)
    ask = ("import socket, sys; s = socket.socket(type=socket.SOCK_DGRAM); s.settimeout(2); s.connect((sys.argv[1], 5300)); s.send(b'x')\n"
           "try: s.recv(1)\nexcept ConnectionRefusedError: print('refused')")
    wait_for("the refusal", lambda: lab.outside.run("python3", "-c", ask, lab["w1"].ip))


def test_tunnel_that_dies_under_traffic(lab):
    """The switch begins to drop WireGuard, and no board is told."""
    manager = lab["m1"]
    if manager.machine.run("sh", "-c", "ip link add t type wireguard && ip link del t", check=False).returncode != 0:
        pytest.skip("this kernel has no WireGuard")
    manager.es("network", "create", "--opt", "encrypted", "secure")
    manager.es(*CREATE, "web", "--network", "secure", *on("w1"), *HOSTNAME_SERVER)
    manager.es(*CREATE, "client", "--network", "secure", *on("w2"),
               *shell("trap exit TERM; while :; do nc -w 1 web 80; sleep 0.5; done"))
    wait_for("traffic", lambda: manager.call("service", "logs", "client").stdout.strip())
    expect_unchanged("the paths", lambda: [node["Status"].get("DataPath") for node in manager.get("/nodes")], 12)
    assert not any(node["Status"].get("DataPath") for node in manager.get("/nodes"))
    with firewall(lab.lan.machine, "forward", "udp dport 4790 drop", "bridge"):
        began = time.monotonic()
        assert "4790/udp" in wait_problem(manager, "data-path-failed", "w2")["Cause"]
        print(f"reported after {time.monotonic() - began:.0f} s")


def test_job_that_is_still_running(lab):
    manager = lab["m1"]
    manager.es(*CREATE, "backup", "--mode", "replicated-job", "--schedule", "* * * * *",
               *shell("echo copying; trap exit TERM; sleep 1d & wait"))
    manager.es("service", "run", "-d", "backup")
    wait_for("the next due time", lambda: "job-overrun" in manager.call("status", "--format", "json").stdout, 90, 1)
    follow_advice(manager, "job-overrun", "backup", shows="copying")


def test_pending_task_names_both_amounts(lab):
    lab["m1"].es(*CREATE, "huge", "--reserve-cpu", "900", *HOSTNAME_SERVER)
    assert "it reserves 90000 % of a CPU, but " in wait_problem(lab["m1"], "task-pending", "huge")["Cause"]
