"""Tools that know Docker Swarm and not edgeswarm: Ansible and OpenTofu manage a service, Prometheus finds nodes and tasks."""
import json
import os
import shutil
import subprocess
import urllib.request

import pytest

from lib.lab import CACHE
from lib.waiting import TIMEOUT_SCALE, wait_for

PROMETHEUS_PORT = 19_090  # on loopback


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(["m1"], ["w1"])
    return lab


def require_program(name):
    if shutil.which(name) is None:
        pytest.skip(f"no `{name}` here; `./dev tools e2e` fetches it")


def run_playbook(lab, tasks):
    """Runs a playbook on this machine, which needs no SSH."""
    path = os.path.join(lab.directory, "playbook.json")
    with open(path, "w") as file:
        json.dump([{"hosts": "localhost", "connection": "local", "gather_facts": False, "tasks": tasks}], file)
    result = subprocess.run(["ansible-playbook", "-i", "localhost,", path], capture_output=True, text=True, timeout=120 * TIMEOUT_SCALE,
                            env={**os.environ, "HOME": lab.directory, "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
                                 "ANSIBLE_LOCALHOST_WARNING": "false"})
    assert result.returncode == 0, (result.stdout + result.stderr)[-2000:]


def test_ansible(lab):
    """Ansible creates, updates and removes a service, and changes nothing twice."""
    require_program("ansible-playbook")
    docker_host = f"unix://{lab['m1'].socket_path}"

    def service(is_changed, **options):
        return {"name": f"{options} changes something: {is_changed}", "register": "result",
                "community.docker.docker_swarm_service": {"docker_host": docker_host, "name": "web", **options},
                "failed_when": f"result is failed or result.changed != {is_changed}"}

    first = {"image": "busybox:latest", "args": ["sleep", "1d"], "replicas": 2, "env": {"COLOUR": "blue"},
             "networks": ["host"], "limits": {"memory": "32M"}, "stop_grace_period": "1s"}
    run_playbook(lab, [service(True, **first), service(False, **first)])
    lab["m1"].wait_running("web", 2)
    run_playbook(lab, [service(True, **{**first, "replicas": 3}), service(False, **{**first, "replicas": 3}),
                       {"name": "the nodes", "register": "swarm",
                        "community.docker.docker_swarm_info": {"docker_host": docker_host, "nodes": True},
                        "failed_when": "swarm.nodes | length != 2"}])
    lab["m1"].wait_running("web", 3)
    run_playbook(lab, [service(True, state="absent"), service(False, state="absent")])


def test_ansible_with_defaults(lab):
    """A network with the default driver, and a port that the cluster chooses, are no change the second time."""
    require_program("ansible-playbook")
    modules = {"docker_network": {"name": "lobby", "driver_options": {"com.docker.network.bridge.name": "lobby0"}},
               "docker_swarm_service": {"name": "any", "image": "busybox:latest", "replicas": 0, "networks": ["lobby"],
                                        "publish": [{"target_port": 80}]}}
    run_playbook(lab, [{f"community.docker.{module}": {"docker_host": f"unix://{lab['m1'].socket_path}", **options},
                        "register": "result", "failed_when": f"result is failed or result.changed != {is_first}"}
                       for is_first in (True, False) for module, options in modules.items()])
    assert "PublishedPort" not in lab["m1"].get("/services/any")["Spec"]["EndpointSpec"]["Ports"][0]
    lab["m1"].es("service", "rm", "any")


def test_terraform(lab):
    """After the first run with the ID of a loaded image, the plan is empty."""
    tofu = f"{CACHE}/tofu/bin/tofu"
    require_program(tofu)
    container = {"image": lab["m1"].get("/images/busybox/json")["Id"], "args": ["sleep", "1d"]}
    path = lab.write("tofu/main.tf.json", json.dumps({
        "terraform": {"required_providers": {"docker": {"source": "registry.terraform.io/hashicorp/docker"}}},
        "provider": {"docker": {"host": f"unix://{lab['m1'].socket_path}"}},
        "resource": {"docker_network": {"yard": {"name": "yard", "driver": "bridge"}},
                     "docker_service": {"planned": {"name": "planned", "task_spec": {"container_spec": container}}}}}))
    for step in (("init", f"-plugin-dir={CACHE}/tofu/plugins"), ("apply", "-auto-approve"), ("plan", "-detailed-exitcode")):
        subprocess.run([tofu, *step, "-no-color"], cwd=os.path.dirname(path), timeout=120 * TIMEOUT_SCALE, check=True)
    lab["m1"].wait_running("planned", 1)
    lab["m1"].es("service", "rm", "planned")


def test_bridge_spans_the_boards(lab):
    """Many projects begin with `docker network create`, which asks for a bridge."""
    board = lab["m1"]
    board.docker("network", "create", "front")
    for node in ("m1", "w1"):
        service = {"image": "busybox", "command": "httpd -f -h /etc", "hostname": node,
                   "deploy": {"placement": {"constraints": [f"node.hostname=={node}"]}}}
        file = {"services": {"web": service}, "networks": {"default": {"name": "front", "external": True}}}
        board.es("stack", "deploy", "-d", "-c", lab.write("front.yaml", json.dumps(file)), node)
    wait_for("an answer", lambda: board.es("exec", "m1_web", "wget", "-qO-", "w1_web/hostname", check=False) == "w1", 30)
    board.es("stack", "rm", "--detach=false", "m1", "w1")


def nodes_found():
    """The host names that Prometheus discovered."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{PROMETHEUS_PORT}/api/v1/targets", timeout=5) as response:
            targets = json.load(response)["data"]["activeTargets"]
    except OSError:
        return set()
    return {target["discoveredLabels"].get("__meta_dockerswarm_node_hostname") for target in targets}


def test_prometheus(lab):
    """Prometheus finds the nodes, and reads services and tasks without an error. A service or task becomes a target
    through its virtual IPs, networks or published ports. There are none yet."""
    require_program("prometheus")
    lab["m1"].es("service", "create", "-d", "--name", "metrics", "--mode", "global", "--network", "host", "busybox",
                 "sleep", "1d")
    lab["m1"].wait_running("metrics", 2)
    directory = os.path.join(lab.directory, "prometheus")
    os.makedirs(directory)
    config, log = os.path.join(directory, "prometheus.yml"), os.path.join(directory, "log")
    with open(config, "w") as file:
        json.dump({"scrape_configs": [
            {"job_name": role, "dockerswarm_sd_configs": [
                {"host": f"unix://{lab['m1'].socket_path}", "role": role, "port": 9100, "refresh_interval": "1s"}]}
            for role in ("services", "tasks", "nodes")]}, file)
    with open(log, "w") as output:
        server = subprocess.Popen(["prometheus", f"--config.file={config}", f"--storage.tsdb.path={directory}/data",
                                   f"--web.listen-address=127.0.0.1:{PROMETHEUS_PORT}"], stdout=output, stderr=output)
    try:
        wait_for("both nodes in Prometheus", lambda: nodes_found() == {"m1", "w1"}, 30)
    finally:
        server.kill()
        server.wait()
    with open(log) as output:
        errors = [line for line in output if "level=error" in line or "level=warn" in line]
    assert not errors, "expected no errors in the log of Prometheus"
