#!/usr/bin/env python3
"""The name server of a task follows the RFCs, as dig and glibc read them, and survives abuse."""
import re
import subprocess
import sys
import time
sys.dont_write_bytecode = True

from lib.name_server import NAME_SERVER, name_servers_of
from lib.programs import STAYS
from lib.suite import Suite
from lib.tasks import inside, start_everywhere, stop
from lib.waiting import expect, wait_for

MANY = 40  # more addresses than fit into 512 bytes


def prepare(lab):
    board = lab.form(managers=("m1",), workers=())
    board.es("network", "create", "front")
    for number in range(MANY):
        board.es("service", "create", "-d", "--name", f"web{number}", "--replicas", "0", "--network",
                 "name=front,alias=many", *STAYS)
    lab.client = start_everywhere(lab, "client", "--network", "front", *STAYS)["m1"]


suite = Suite(prepare)


def run(lab, *command):
    return inside(lab["m1"], lab.client, *command)


def dig(lab, query):
    return run(lab, "dig", "+tries=1", "+time=5", "@127.0.0.11", *query.split())


@suite.test("dig gets the status, flags and records that the RFCs ask for")
def conformance(lab):
    for query, *patterns in (
            ("wEb1", "NOERROR", "ANSWER: 1,", r"\n;wEb1\.", r"\nwEb1\.\s+0\s+IN\s+A\s"),  # case is kept
            ("web1 MX", "NOERROR", "ANSWER: 0,"),  # the name exists, but has no such record
            ("web1 TYPE4711", "NOERROR", "ANSWER: 0,"),
            ("tasks.web1", "NOERROR", "ANSWER: 0,"),
            ("-x 10.0.1.200", "NXDOMAIN"),
            ("web1 A CLASS4711", "REFUSED", "QUERY: 1,"),
            ("+opcode=5 web1", "NOTIMP"),
            ("+header-only", "FORMERR"),
            ("+edns=1 +noednsneg web1", "BADVERS", "EDNS: version: 0"),
            ("+ednsopt=4711 web1", "NOERROR", "ANSWER: 1,"),
            ("+noedns +ignore many", "flags: qr aa tc"),
            ("+noedns many", "Truncated, retrying in TCP mode", f"ANSWER: {MANY},"),
            ("+ignore many", "flags: qr aa rd", f"ANSWER: {MANY},")):
        said = dig(lab, query)
        for pattern in patterns:
            expect(re.search(pattern, said), f"{pattern!r} for {query}", said)


@suite.test("without a way to other name servers, glibc and Go know it at once")
def offline(lab):
    # This is the task's server for the clients, and one that does not exist for the daemon.
    with name_servers_of(lab["m1"], "nameserver 127.0.0.11\noptions timeout:30 attempts:1\n"):
        expect(run(lab, "getent", "hosts", "web1").endswith("web1"), "a service", "none")
        asked = time.monotonic()
        expect(run(lab, "getent", "ahostsv4", "example.org.") == "", "no address", "one")
        said = run(lab, "sh", "-c", "GODEBUG=netdns=go NO_PROXY=* docker -H tcp://example.org.:1 ps 2>&1")
        expect("server misbehaving" in said, "Go's words for the refusal", said)
        expect(time.monotonic() - asked < 20, "an answer", "a timeout")


@suite.test("a name server at localhost of the node answers, and its response is used again")
def local_server(lab):
    board = lab["m1"]
    server = board.machine.start("python3", "-c", NAME_SERVER, "127.0.0.53",
                                 output=subprocess.DEVNULL)
    query = "+short +nocookie example.org"
    with name_servers_of(board, "nameserver 127.0.0.53\n"):
        wait_for("its answer", lambda: dig(lab, query) == "192.0.2.1")
        stop(server)
        expect(dig(lab, query) == "192.0.2.1", "the same answer", dig(lab, query))
    expect(board.metric("edgeswarm_dns_cached") == 1, "one cached response", "another number")


# Prints the status of each response. Then it goes beyond the limits for connections and queries.
ABUSE = r"""
import socket
SERVER = ("127.0.0.11", 53)
HEADER, TAIL = b"\0\1\1\0\0\1" + bytes(6), b"\0\1\0\1"
datagrams = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
datagrams.settimeout(5)
for message in (HEADER + b"\xc0\x0c" + TAIL,  # a name that points to itself
                HEADER + b"\1a" * 32_000 + b"\0" + TAIL,
                HEADER[:10] + b"\xff\xff\4web1\0" + TAIL + bytes(65_000),  # too few records
                HEADER + b"\7example\0" + TAIL + bytes(65_000)):  # too large to pass on
    datagrams.sendto(message, SERVER)
    with socket.create_connection(SERVER, 5) as stream:
        stream.sendall(len(message).to_bytes(2, "big") + message)
        print(datagrams.recv(512)[3] & 15, stream.recv(512)[5] & 15)
for _ in range(65):
    datagrams.sendto(HEADER + b"\6silent\0" + TAIL, SERVER)
print(datagrams.recv(512)[3] & 15)
streams = [socket.create_connection(SERVER, 5) for _ in range(9)]
print(streams[-1].recv(1))
"""


@suite.test("loops, messages of 64 KB, and too many queries or connections are refused and counted")
def abuse(lab):
    board = lab["m1"]
    server = board.machine.start("python3", "-c", NAME_SERVER, "127.0.0.53",
                                 output=subprocess.DEVNULL)
    with name_servers_of(board, "nameserver 127.0.0.53\n"):
        wait_for("its answer", lambda: dig(lab, "+short example.net") == "192.0.2.1")
        said = run(lab, "python3", "-c", ABUSE).splitlines()
    stop(server)
    expect(said == ["1 1", "1 1", "1 1", "2 2", "2", "b''"], "refusals", said)
    refused = board.metric("edgeswarm_dns_refused_total")
    expect(refused >= 4, "four in the metric", refused)
    wait_for("no waiting queries", lambda: board.metric("edgeswarm_dns_relayed") == 0)
    expect("ANSWER: 1," in dig(lab, "+tcp web1"), "an answer afterwards", dig(lab, "+tcp web1"))


suite.run()
