"""Traefik 3.7.1 from conda-forge runs as a task, and loses no request.

The stack is config/examples/traefik. It has the layout of Traefik's guide "Setup Traefik Proxy in Docker Swarm"
(https://doc.traefik.io/traefik/setup/swarm/), without its certificate files and its dashboard.
"""
import collections
import contextlib
import http.client
import io
import os
import ssl
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.archives import archive_of_layers, gzip_layer
from lib.lab import CACHE, ROOT
from lib.lan import PREFIX
from lib.waiting import wait_for

TRAEFIK = f"{CACHE}/traefik/traefik"
LOADER = "/lib64/ld-linux-x86-64.so.2"
REQUESTS = 500
FLOATING_ADDRESS = f"{PREFIX}.50"
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


def traefik_image(lab):
    """The program has 250 MB, so the image has only its loader, and the task binds the program itself."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        tar.add(os.path.realpath(LOADER), LOADER)
    return lab.write("traefik.tar", archive_of_layers([gzip_layer(out.getvalue())], "traefik:v3.7", {"Entrypoint": ["/traefik"]}))


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists(TRAEFIK):
        pytest.skip("no Traefik here (./dev tools e2e; it needs micromamba and x86-64)")
    manager = lab.form(("m1",), ("w1",))
    manager.es("swarm", "update", "--floating-addr", f"{FLOATING_ADDRESS}/24")
    manager.es("image", "load", "-q", "-i", traefik_image(lab))
    program = lab.write("program.yaml", f"services: {{traefik: {{volumes: ['{TRAEFIK}:/traefik:ro']}}}}")
    manager.es("stack", "deploy", "--detach=false", "-c", f"{ROOT}/config/examples/traefik/compose.yaml", "-c", program,
               "traefik", timeout=120)
    wait_for_route(lab, "app.example")
    return lab


def fetch(host):
    """The page, or what went wrong. Call it in the network of the LAN."""
    try:
        with contextlib.closing(http.client.HTTPSConnection(FLOATING_ADDRESS, timeout=10, context=TLS)) as connection:
            connection.request("GET", "/", headers={"Host": host})
            response = connection.getresponse()
            return response.read().decode().strip() if response.status == 200 else f"status {response.status}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)


def wait_for_route(lab, host):
    def has_both_tasks():
        assert lab.lan.machine.in_network(lambda: {fetch(host) for _ in range(4)}) == {"app-1", "app-2"}
        return True
    wait_for(f"both tasks at {host}", has_both_tasks, 60, 0.5)


def add_route(lab, name, *flags):
    """When Traefik has the new route, it has also seen what `flags` change."""
    lab["m1"].es("service", "update", "-d", "--label-add", f"traefik.http.routers.{name}.rule=Host(`{name}.example`)", *flags,
                 "traefik_app")
    wait_for_route(lab, f"{name}.example")


@contextlib.contextmanager
def no_failed_request(lab):
    """Sends requests as long as the block runs, and at least REQUESTS."""
    responses, is_over = collections.Counter(), threading.Event()

    def send():
        while not is_over.wait(0.02) or responses.total() < REQUESTS:
            responses[fetch("app.example")] += 1
    with ThreadPoolExecutor(1) as thread:
        sent = thread.submit(lab.lan.machine.in_network, send)
        try:
            wait_for("the first response", lambda: bool(responses))
            yield
        finally:
            is_over.set()
        sent.result()
    assert set(responses) == {"app-1", "app-2"}, responses


def test_rolling_update(lab):
    """With traefik.swarm.lbswarm=true, no request fails while all tasks are replaced."""
    manager = lab["m1"]
    before = {task["ID"] for task in manager.running("traefik_app")}
    with no_failed_request(lab):
        manager.es("service", "update", "--force", "traefik_app", timeout=120)
    assert not before & {task["ID"] for task in manager.running("traefik_app")}


def test_daemon_restart(lab):
    """No request fails while the daemon restarts or is killed, and the same Traefik goes on to learn of new routes."""
    manager = lab["m1"]
    add_route(lab, "direct", "--label-rm", "traefik.swarm.lbswarm")
    (traefik,) = manager.running("traefik_traefik")
    with no_failed_request(lab):
        for name, end in (("stopped", manager.stop_daemon), ("killed", manager.kill_daemon)):
            end()
            manager.start_daemon()
            add_route(lab, name)
    assert [task["ID"] for task in manager.tasks("traefik_traefik")] == [traefik["ID"]]
