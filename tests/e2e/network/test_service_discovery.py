"""Tasks find services by name, and names outside the cluster as their node does."""
import subprocess

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.name_server import NAME_SERVER, replaced_resolv_conf
from lib.programs import HOSTNAME_SERVER, SLEEPER, shell
from lib.tasks import address_of, enter_netns, run_in_netns, start_everywhere, vips_of
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

NODES = ("m1", "w1", "w2")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab["m1"].es("network", "create", "front")
    lab["m1"].es("network", "create", "back")
    lab["m1"].es("network", "create", "--internal", "inner")
    lab.lan.machine.start("python3", "-c", NAME_SERVER, SWITCH_ADDRESS, output=subprocess.DEVNULL)
    wait_for("the name server", lambda: lab.lan.machine.run("ss", "-Huln", "sport = 53").stdout)
    return lab


def run_everywhere(lab, name, *flags, program=HOSTNAME_SERVER):
    return start_everywhere(lab, name, *flags, *program)


def addresses_of(tasks):
    return sorted(map(address_of, tasks.values()))


def dig(board, task, *query):
    """What dig finds out in the network of a task, a line for each record."""
    return sorted(run_in_netns(board, task, "dig", "+short", "+tries=1", "+time=3", "@127.0.0.11",
                               *query).splitlines())


def test_by_name(lab):
    """A program in a task connects to a service by its name, on whichever node it is."""
    tasks = run_everywhere(lab, "web", "--network", "front")
    script = "trap exit TERM; while :; do nc -w 2 web 80; sleep 0.1; done"
    lab["m1"].es("service", "create", "-d", "--name", "client", "--network", "front",
                 "--constraint", "node.hostname==w1", *shell(script))
    expected = {task["ID"][:12] for task in tasks.values()}

    def responders():
        return set(lab["m1"].es("service", "logs", "--raw", "client").split())
    wait_for("a response from each task", lambda: responders() == expected)


def test_records(lab):
    """dig finds services, aliases, tasks and addresses, over UDP and TCP."""
    tasks = run_everywhere(lab, "web", "--network", "name=front,alias=www")
    client = run_everywhere(lab, "client", "--network", "front", program=SLEEPER)["w2"]
    board = lab["w2"]
    vip = vips_of(lab["m1"], "web")[0]
    everyone = addresses_of(tasks)
    wait_for("all addresses", lambda: dig(board, client, "tasks.web") == everyone)
    for query, expected in ((["web"], [vip]), (["www"], [vip]), (["WEB"], [vip]),
                            (["+tcp", "web"], [vip]), (["tasks.www"], everyone),
                            (["+tcp", "tasks.web"], everyone), (["+noedns", "tasks.web"], everyone)):
        assert dig(board, client, *query) == expected
    one = tasks["w1"]
    name = f"web.{one['NodeID']}.{one['ID']}"
    for query in (name, one["ID"], one["ID"][:12]):
        assert dig(board, client, query) == [addresses_of({"w1": one})[0]]
    assert dig(board, client, "-x", addresses_of({"w1": one})[0]) == [name + "."]
    assert dig(board, client, "web", "AAAA") == []


def test_other_networks(lab):
    """A task does not find services of other networks."""
    run_everywhere(lab, "db", "--network", "back", program=SLEEPER)
    client = run_everywhere(lab, "client", "--network", "front", program=SLEEPER)["w1"]
    alone = run_everywhere(lab, "alone", program=SLEEPER)["w1"]
    for task in (client, alone):
        for name in ("db", "tasks.db"):
            found = [line for line in dig(lab["w1"], task, name) if line.startswith("10.")]
            assert found == []


def test_names_follow_tasks(lab):
    """Names follow the tasks, also after the daemon was killed."""
    lab["m1"].es("service", "create", "-d", "--name", "web", "--replicas", "4", "--network",
                 "front", *SLEEPER)
    client = run_everywhere(lab, "client", "--network", "front", program=SLEEPER)["w1"]
    board = lab["w1"]

    def count():
        return len(dig(board, client, "tasks.web"))
    wait_for("four addresses", lambda: count() == 4)
    board.kill_daemon()
    board.start_daemon()
    wait_for("four addresses again", lambda: count() == 4)
    lab["m1"].es("service", "scale", "-d", "web=1")
    wait_for("one address", lambda: count() == 1)
    lab["m1"].es("service", "update", "-d", "--endpoint-mode", "dnsrr", "web")
    wait_for("the task's address", lambda: dig(board, client, "web") == dig(
        board, client, "tasks.web"))
    lab["m1"].es("service", "rm", "web")
    wait_for("no address", lambda: not [line for line in dig(board, client, "web")
                                        if line.startswith("10.")])


def test_upstream_servers(lab):
    """Other names are resolved by the name servers of the node."""
    client = run_everywhere(lab, "client", program=SLEEPER)["w1"]
    board = lab["w1"]
    servers = f"# nameserver 192.0.2.66\nnameserver 192.0.2.77\nnameserver {SWITCH_ADDRESS}\n"
    with replaced_resolv_conf(board, servers):
        for query in (["example.org"], ["+tcp", "example.org"]):
            found = dig(board, client, *query)
            assert found == ["192.0.2.1"], f"expected the response to {query}"


def test_own_servers(lab):
    """A service can name its own name servers and search domains."""
    client = run_everywhere(lab, "client", "--dns", SWITCH_ADDRESS, "--dns-search", "example.org",
                            "--dns-option", "timeout:1",
                            program=shell("trap exit TERM; cat /etc/resolv.conf; sleep 1d & wait"))
    found = dig(lab["w1"], client["w1"], "example.org")
    assert found == ["192.0.2.1"]
    text = wait_for("its output", lambda: lab["m1"].es("service", "logs", "--raw", "--tail", "5", "client"))
    for line in ("nameserver 127.0.0.11", "search example.org", "options timeout:1",
                 "options ndots:0"):
        assert line in text.splitlines()


def test_servers_in_tasks(lab):
    """Its name server can be another service, also in an internal network, or a part of the task."""
    def serve(name, task, address):
        lab[name].machine.start(*enter_netns(lab[name], task), "python3", "-c", NAME_SERVER, address,
                                output=subprocess.DEVNULL)
    for name, task in run_everywhere(lab, "dns", "--network", "inner", program=SLEEPER).items():
        serve(name, task, address_of(task))
    far = run_everywhere(lab, "far", "--network", "inner", "--dns",
                         vips_of(lab["m1"], "dns")[0], program=SLEEPER)["w1"]
    near = run_everywhere(lab, "near", "--dns", "127.0.0.11", "--dns", "127.0.0.1", program=SLEEPER)
    serve("w1", near["w1"], "127.0.0.1")
    for client in (far, near["w1"]):
        for query in (["example.org"], ["+tcp", "example.org"]):
            wait_for(f"the response to {query}", lambda: dig(lab["w1"], client, *query) == ["192.0.2.1"])
    found = dig(lab["w2"], near["w2"], "example.org")
    assert not found, "expected no response for a task without a server"


def test_prune(lab):
    """Prune removes the networks that no service uses."""
    run_everywhere(lab, "client", "--network", "front", program=SLEEPER)
    lab["m1"].es("network", "create", "unused")
    removed = lab["m1"].es("network", "prune", "-f").split()
    assert sorted(removed[-3:]) == ["back", "inner", "unused"], removed
    lab["m1"].es("network", "create", "back")
