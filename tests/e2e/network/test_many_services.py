"""200 services with five tasks each, in one network on four nodes."""
import collections
import json

import pytest

from lib.programs import SLEEPER
from lib.tasks import run_in_netns, start_everywhere
from lib.waiting import wait_for

NODES = ("m1", "w1", "w2", "w3")
SERVICES, REPLICAS = 200, 5

# Prints who responds at each VIP, with one connection for each task.
CLIENT = f"""
import json, socket, sys


def ask(address):
    with socket.create_connection((address, 80), 5) as connection:
        return connection.recv(100).decode().strip()
print(json.dumps([sorted(ask(address) for _ in range({REPLICAS})) for address in sys.argv[1:]]))
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    return lab


def test_many(lab):
    """On every node, each name leads to exactly the five tasks of its service."""
    manager = lab["m1"]
    manager.es("network", "create", "--subnet", "10.64.0.0/16", "large")
    clients = start_everywhere(lab, "client", "--network", "large", *SLEEPER)
    names = [f"web{number}" for number in range(SERVICES)]
    services = []
    for name in names:
        services.append(manager.es("service", "create", "-d", "--name", name, "--replicas",
                                   str(REPLICAS), "--network", "large", "busybox", "nc", "-ll", "-p",
                                   "80", "-e", "hostname"))
        manager.wait_running(name, REPLICAS)  # all at once would slow down other tests
    tasks = collections.defaultdict(list)
    for task in manager.get("/tasks"):
        tasks[task["ServiceID"]].append(task["ID"][:12])
    expected = json.dumps([sorted(tasks[service]) for service in services])
    for node, client in clients.items():
        board = lab[node]
        addresses = run_in_netns(board, client, "dig", "+short", "@127.0.0.11", *names).split()
        assert len(set(addresses)) == SERVICES
        wait_for(f"all tasks to respond on {node}",
                 lambda: run_in_netns(board, client, "python3", "-c", CLIENT, *addresses) == expected)
        known = board.metric("edgeswarm_network_endpoints")
        assert known == SERVICES * REPLICAS + len(NODES)
