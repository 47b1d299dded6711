"""Every command that lists or inspects objects shows them as a table, as JSON and as IDs, with both clients."""
import json
import subprocess

import pytest

from lib.programs import SLEEPER
from lib.tasks import start_everywhere

pytestmark = pytest.mark.docker(26)

LABEL = "com.docker.stack.namespace=shop"

# Command, a column of its table, a member of its JSON, and the value of that member in one row.
LISTS = (
    ("node ls", "MANAGER STATUS", "Hostname", "w2"),
    ("node ps w1", "DESIRED STATE", "Node", "w1"),
    ("service ls", "REPLICAS", "Replicas", "3/3"),
    ("service ps shop_web", "CURRENT STATE", "Node", "w2"),
    ("stack ls", "SERVICES", "Name", "shop"),
    ("stack services shop", "PORTS", "Ports", "*:8080->80/tcp"),
    ("stack ps shop", "IMAGE", "DesiredState", "Running"),
    ("network ls", "SCOPE", "Name", "front"),
    ("secret ls", "UPDATED", "Name", "key"),
    ("config ls", "UPDATED", "Name", "site"),
    ("volume ls", "VOLUME NAME", "Name", "data"),
    ("image ls", "IMAGE", "Repository", "busybox"),
    ("ps", "CONTAINER ID", "Image", "busybox:latest"),
    ("system df", "RECLAIMABLE", "Type", "Local Volumes"),
)

# Command, a filter that finds one row, and one that finds none.
FILTERS = (
    ("node ls", "role=manager", "name=w3"),
    ("service ls", "mode=global", "mode=replicated"),
    ("service ps shop_web", "node=w1", "desired-state=shutdown"),
    ("stack services shop", "name=shop_web", "label=a"),
    ("network ls", f"label={LABEL}", "name=back"),
    ("secret ls", f"label={LABEL}", "name=site"),
    ("config ls", "name=site", "label=a"),
    ("volume ls", "dangling=false", "dangling=true"),
    ("image ls", "reference=busy*", "dangling=true"),
    ("ps", "status=running", "status=exited"),
)

# Kind, name, a template, and what it prints.
OBJECTS = (
    ("node", "w1", "{{.Spec.Role}}", "worker"),
    ("service", "shop_web", "{{.Spec.Name}}", "shop_web"),
    ("network", "front", "{{.Driver}}", "overlay"),
    ("secret", "key", "{{.Spec.Name}}", "key"),
    ("config", "site", "{{.Spec.Name}}", "site"),
    ("volume", "data", "{{.Scope}}", "local"),
    ("image", "busybox", "{{.Os}}", "linux"),
)


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1", "w2"))
    manager.docker("network", "create", "-d", "overlay", "--label", LABEL, "front")
    manager.docker("secret", "create", "--label", LABEL, "key", "-", input="hush")
    manager.docker("config", "create", "--label", LABEL, "site", "-", input="shop")
    start_everywhere(lab, "shop_web", "--label", LABEL, "--network", "front", "--secret", "key", "--config", "site",
                     "--mount", "source=data,target=/data", "--publish", "8080:80", *SLEEPER)
    lab.clients = manager.docker, manager.es
    return lab


def test_lists(lab):
    """Lists as tables and as JSON have the same rows."""
    for line, column, member, value in LISTS:
        for client in lab.clients:
            header, *rows = client(*line.split()).splitlines()
            assert column in header
            objects = [json.loads(one) for one in client(*line.split(), "--format", "json").splitlines()]
            assert len(objects) == len(rows) and value in [one[member] for one in objects], \
                f"expected {value} in `{line}` of {client.__name__}"


def test_filters(lab):
    """Both clients find the same IDs with a filter."""
    def ids_of(client, line, filter_):  # the clients shorten different ones
        return [one[:12] for one in client(*line.split(), "-q", "--filter", filter_).split()]
    for line, one, none in FILTERS:
        found = [[ids_of(client, line, filter_) for filter_ in (one, none)] for client in lab.clients]
        assert [len(ids) for ids in found[0]] == [1, 0] and found[0] == found[1], (f"one row in `{line}`, then none", found)


def test_inspect(lab):
    """Inspect prints JSON, a template, and a summary."""
    for kind, name, template, value in OBJECTS:
        for client in lab.clients:
            assert len(json.loads(client(kind, "inspect", name))) == 1
            assert client(kind, "inspect", "--format", template, name) == value
        if kind in ("node", "service", "secret", "config"):
            assert name in lab["m1"].docker(kind, "inspect", "--pretty", name)


def test_stats(lab):
    """Stats goes on until its client ends."""
    for program in ("docker", lab.binary):
        with subprocess.Popen([program, "-H", f"unix://{lab['m1'].socket_path}", "stats", "--format", "{{.Name}}"],
                              stdout=subprocess.PIPE, text=True) as client:
            seen = sum("shop_web." in line for _, line in zip(range(6), client.stdout))
            client.kill()
        assert seen >= 2
