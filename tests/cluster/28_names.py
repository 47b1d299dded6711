#!/usr/bin/env python3
"""Tasks find services by name, and names outside the cluster as their node does."""
import subprocess
import sys
sys.dont_write_bytecode = True

from lib.lan import SWITCH_ADDRESS
from lib.name_server import NAME_SERVER, name_servers_of
from lib.programs import LISTENS, STAYS, shell
from lib.suite import Suite
from lib.tasks import address_of, enter, inside, start_everywhere, virtual_addresses
from lib.tidy import tidy
from lib.waiting import expect, wait_for

NODES = ("m1", "w1", "w2")


def prepare(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab["m1"].es("network", "create", "front")
    lab["m1"].es("network", "create", "back")
    lab.lan.machine.start("python3", "-c", NAME_SERVER, SWITCH_ADDRESS, output=subprocess.DEVNULL)


suite = Suite(prepare, before_each=tidy)


def run_everywhere(lab, name, *flags, program=LISTENS):
    return start_everywhere(lab, name, *flags, *program)


def addresses_of(tasks):
    return sorted(map(address_of, tasks.values()))


def dig(board, task, *query):
    """What dig finds out in the network of a task, a line for each record."""
    return sorted(inside(board, task, "dig", "+short", "+tries=1", "+time=3", "@127.0.0.11",
                         *query).splitlines())


@suite.test("a program in a task connects to a service by its name, on whichever node it is")
def by_name(lab):
    tasks = run_everywhere(lab, "web", "--network", "front")
    script = "trap exit TERM; while :; do nc -w 2 web 80; sleep 0.1; done"
    lab["m1"].es("service", "create", "-d", "--name", "client", "--network", "front",
                 "--constraint", "node.hostname==w1", *shell(script))
    expected = {task["ID"][:12] for task in tasks.values()}

    def greeted_by():
        return set(lab["m1"].es("service", "logs", "--raw", "client").split())
    wait_for("an answer from each task", lambda: greeted_by() == expected)


@suite.test("dig finds services, aliases, tasks and addresses, over UDP and TCP")
def records(lab):
    tasks = run_everywhere(lab, "web", "--network", "name=front,alias=www")
    client = run_everywhere(lab, "client", "--network", "front", program=STAYS)["w2"]
    board = lab["w2"]
    virtual = virtual_addresses(lab["m1"], "web")[0]
    everyone = addresses_of(tasks)
    wait_for("all addresses", lambda: dig(board, client, "tasks.web") == everyone)
    for query, expected in ((["web"], [virtual]), (["www"], [virtual]), (["WEB"], [virtual]),
                            (["+tcp", "web"], [virtual]), (["tasks.www"], everyone),
                            (["+tcp", "tasks.web"], everyone), (["+noedns", "tasks.web"], everyone)):
        expect(dig(board, client, *query) == expected, f"the answer to {query}",
               dig(board, client, *query))
    one = tasks["w1"]
    name = f"web.{one['NodeID']}.{one['ID']}"
    for query in (name, one["ID"], one["ID"][:12]):
        expect(dig(board, client, query) == [addresses_of({"w1": one})[0]], "one task",
               dig(board, client, query))
    expect(dig(board, client, "-x", addresses_of({"w1": one})[0]) == [name + "."], "its name",
           dig(board, client, "-x", addresses_of({"w1": one})[0]))
    expect(dig(board, client, "web", "AAAA") == [], "no IPv6", dig(board, client, "web", "AAAA"))


@suite.test("a task does not find services of other networks")
def other_networks(lab):
    run_everywhere(lab, "db", "--network", "back", program=STAYS)
    client = run_everywhere(lab, "client", "--network", "front", program=STAYS)["w1"]
    alone = run_everywhere(lab, "alone", program=STAYS)["w1"]
    for task in (client, alone):
        for name in ("db", "tasks.db"):
            found = [line for line in dig(lab["w1"], task, name) if line.startswith("10.")]
            expect(found == [], "nothing", found)


@suite.test("names follow the tasks, also after the daemon was killed")
def follow(lab):
    lab["m1"].es("service", "create", "-d", "--name", "web", "--replicas", "4", "--network",
                 "front", *STAYS)
    client = run_everywhere(lab, "client", "--network", "front", program=STAYS)["w1"]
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


@suite.test("other names are answered by the name servers of the node")
def outside(lab):
    client = run_everywhere(lab, "client", program=STAYS)["w1"]
    board = lab["w1"]
    servers = f"# nameserver 192.0.2.66\nnameserver 192.0.2.77\nnameserver {SWITCH_ADDRESS}\n"
    with name_servers_of(board, servers):
        for query in (["example.org"], ["+tcp", "example.org"]):
            found = dig(board, client, *query)
            expect(found == ["192.0.2.1"], f"the answer to {query}", found)


@suite.test("a service can name its own name servers and search domains")
def own_servers(lab):
    client = run_everywhere(lab, "client", "--dns", SWITCH_ADDRESS, "--dns-search", "example.org",
                            "--dns-option", "timeout:1",
                            program=shell("trap exit TERM; cat /etc/resolv.conf; sleep 1d & wait"))
    found = dig(lab["w1"], client["w1"], "example.org")
    expect(found == ["192.0.2.1"], "its answer", found)
    text = lab["m1"].es("service", "logs", "--raw", "--tail", "5", "client")
    for line in ("nameserver 127.0.0.11", "search example.org", "options timeout:1",
                 "options ndots:0"):
        expect(line in text.splitlines(), line, text)


@suite.test("its name server can be another service, also in an internal network, or a part of the task")
def servers_in_tasks(lab):
    def serve(name, task, address):
        lab[name].machine.start(*enter(lab[name], task), "python3", "-c", NAME_SERVER, address,
                                output=subprocess.DEVNULL)
    lab["m1"].es("network", "create", "--internal", "inner")
    for name, task in run_everywhere(lab, "dns", "--network", "inner", program=STAYS).items():
        serve(name, task, address_of(task))
    far = run_everywhere(lab, "far", "--network", "inner", "--dns",
                         virtual_addresses(lab["m1"], "dns")[0], program=STAYS)["w1"]
    near = run_everywhere(lab, "near", "--dns", "127.0.0.11", "--dns", "127.0.0.1", program=STAYS)
    serve("w1", near["w1"], "127.0.0.1")
    for client in (far, near["w1"]):
        for query in (["example.org"], ["+tcp", "example.org"]):
            wait_for(f"the answer to {query}", lambda: dig(lab["w1"], client, *query) == ["192.0.2.1"])
    found = dig(lab["w2"], near["w2"], "example.org")
    expect(not found, "no answer for a task without a server", found)


@suite.test("prune removes the networks that no service uses")
def prune(lab):
    run_everywhere(lab, "client", "--network", "front", program=STAYS)
    lab["m1"].es("network", "create", "unused")
    removed = lab["m1"].es("network", "prune", "-f").split()
    expect(sorted(removed[-3:]) == ["back", "inner", "unused"], "three networks", removed)
    lab["m1"].es("network", "create", "back")


suite.run()
