"""Traefik 3.0, which speaks version 1.24 of the API, and Prometheus run as tasks, and find servers through a read-only socket."""
import io
import json
import os
import shutil
import tarfile

import pytest

from lib.archives import archive_of_layers, busybox_layer, gzip_layer
from lib.debian_images import libraries_of
from lib.lab import CACHE
from lib.waiting import wait_for

TRAEFIK = f"{CACHE}/traefik-3.0/traefik"
SOCKET = "/var/run/docker.sock"
SERVER = "sh -c 'echo hello >/tmp/index.html && exec httpd -f -h /tmp'"
DISCOVERIES = {"containers": ("docker", {}), **{role: ("dockerswarm", {"role": role}) for role in ("nodes", "services", "tasks")}}


def route(name):
    return ["traefik.enable=true", f"traefik.http.routers.{name}.rule=Host(`{name}`)"]


def load_image(lab, programs):
    """The image has the libraries of the programs, which are large, and are therefore bound. It exposes port 80."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for path in set(libraries_of(programs)):
            tar.add(os.path.realpath(path), path)
    archive = archive_of_layers([busybox_layer(lab), gzip_layer(out.getvalue())], "tools:1", {"ExposedPorts": {"80/tcp": {}}})
    lab["m1"].es("image", "load", "-q", "-i", lab.write("tools.tar", archive))


@pytest.fixture(scope="module")
def manager(lab):
    prometheus = shutil.which("prometheus")
    if not prometheus or not os.path.exists(TRAEFIK):
        pytest.skip("no Prometheus or Traefik 3.0 here (./dev tools e2e; it needs micromamba and x86-64)")
    manager = lab.form(("m1",), ())
    load_image(lab, [prometheus])
    jobs = [{"job_name": name, f"{kind}_sd_configs": [{"host": f"unix://{SOCKET}", "refresh_interval": "1s", **more}]}
            for name, (kind, more) in DISCOVERIES.items()]
    config = lab.write("prometheus.yml", json.dumps({"scrape_configs": jobs}))
    services = {
        "traefik": {"image": "tools:1", "volumes": [f"{TRAEFIK}:/traefik:ro", f"{SOCKET}:{SOCKET}:ro"],
                    "command": "/traefik --global.checknewversion=false --providers.docker.exposedbydefault=false "
                               "--providers.swarm.exposedbydefault=false --providers.swarm.refreshseconds=1"},
        "prometheus": {"image": "tools:1", "user": "nobody", "command": "/prometheus --config.file=/config --storage.tsdb.path=/dev/shm",
                       "volumes": [f"{prometheus}:/prometheus:ro", f"{config}:/config:ro",
                                   {"type": "bind", "source": SOCKET, "target": SOCKET, "read_only": True}]},
        "exposed": {"image": "tools:1", "command": SERVER, "labels": route("exposed")},
        "published": {"image": "busybox", "command": SERVER, "labels": route("published"), "ports": ["8080:80"]},
        "swarm": {"image": "busybox", "command": SERVER,
                  "deploy": {"replicas": 1, "labels": [*route("swarm"), "traefik.http.services.swarm.loadbalancer.server.port=80"]}},
    }
    manager.es("stack", "deploy", "-d", "-c", lab.write("project/compose.yaml", json.dumps({"services": services})), "site", timeout=120)
    return manager


def fetch(manager, url, host="any"):
    return manager.es("exec", "site_swarm", "timeout", "5", "wget", "-q", "-O-", "--header", f"Host: {host}", url)


def test_traefik(manager):
    """Both providers find their servers, and the one for Docker learns of a later container from the events."""
    for host in ("exposed", "published", "swarm"):
        wait_for(f"the route to {host}", lambda host=host: fetch(manager, "http://traefik/", host) == "hello", 60, 0.5)
    manager.es("service", "create", "-d", "--name", "later", "--network", "site_default",
               *(f"--container-label={label}" for label in route("later")), "tools:1", "sh", "-c", SERVER)
    wait_for("the later route", lambda: fetch(manager, "http://traefik/", "later") == "hello", 60, 0.5)
    # Traefik takes any network of a container, so the one of published ports, in which it reaches nothing, must not be listed.
    (task,) = manager.running("site_published")
    assert list(manager.request("GET", f"/containers/{task['ID']}/json")[1]["NetworkSettings"]["Networks"]) == ["site_default"]


def test_prometheus(manager):
    def jobs_with_targets():
        return {one["scrapePool"] for one in json.loads(fetch(manager, "http://prometheus:9090/api/v1/targets"))["data"]["activeTargets"]}
    wait_for("targets of each kind", lambda: jobs_with_targets() == set(DISCOVERIES), 60, 0.5)
