"""The name server of a task follows the RFCs, as dig and glibc read them, and survives abuse."""
import re
import subprocess
import time

import pytest

from lib.name_server import NAME_SERVER, replaced_resolv_conf
from lib.programs import SLEEPER
from lib.tasks import run_in_netns, start_everywhere, stop
from lib.waiting import wait_for

ALIAS_ADDRESSES = 40  # more addresses than fit into 512 bytes


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.form(managers=("m1",), workers=())
    board.es("network", "create", "front")
    for number in range(ALIAS_ADDRESSES):
        board.es("service", "create", "-d", "--name", f"web{number}", "--replicas", "0", "--network",
                 "name=front,alias=many", *SLEEPER)
    lab.client = start_everywhere(lab, "client", "--network", "front", *SLEEPER)["m1"]
    return lab


def run(lab, *command):
    return run_in_netns(lab["m1"], lab.client, *command)


def dig(lab, query):
    return run(lab, "dig", "+tries=1", "+time=5", "@127.0.0.11", *query.split())


def test_conformance(lab):
    """dig gets the status, flags and records that the RFCs ask for."""
    for query, *patterns in (
            ("wEb1", "NOERROR", "ANSWER: 1,", r"\n;wEb1\.", r"\nwEb1\.\s+0\s+IN\s+A\s"),  # case is kept
            ("web1 MX", "NOERROR", "ANSWER: 0,"),  # the name exists, but has no such record
            ("web1 TYPE4711", "NOERROR", "ANSWER: 0,"),
            ("tasks.web1", "NOERROR", "ANSWER: 0,"),
            ("-x 10.213.0.200", "NXDOMAIN"),
            ("web1 A CLASS4711", "REFUSED", "QUERY: 1,"),
            ("+opcode=5 web1", "NOTIMP"),
            ("+header-only", "FORMERR"),
            ("+edns=1 +noednsneg web1", "BADVERS", "EDNS: version: 0"),
            ("+ednsopt=4711 web1", "NOERROR", "ANSWER: 1,"),
            ("+noedns +ignore many", "flags: qr aa tc"),
            ("+noedns many", "Truncated, retrying in TCP mode", f"ANSWER: {ALIAS_ADDRESSES},"),
            ("+ignore many", "flags: qr aa rd", f"ANSWER: {ALIAS_ADDRESSES},")):
        output = dig(lab, query)
        for pattern in patterns:
            assert re.search(pattern, output), f"expected {pattern!r} for {query}"


def test_offline(lab):
    """Without a way to other name servers, glibc and Go know it at once."""
    # This is the task's server for the clients, and one that does not exist for the daemon.
    with replaced_resolv_conf(lab["m1"], "nameserver 127.0.0.11\noptions timeout:30 attempts:1\n"):
        assert run(lab, "getent", "hosts", "web1").endswith("web1"), "expected a service"
        asked = time.monotonic()
        assert run(lab, "getent", "ahostsv4", "example.org.") == "", "expected no address"
        output = run(lab, "sh", "-c", "GODEBUG=netdns=go NO_PROXY=* docker -H tcp://example.org.:1 ps 2>&1")
        assert "server misbehaving" in output
        assert time.monotonic() - asked < 20, "expected a response"


def test_local_server(lab):
    """A name server at localhost of the node responds, and its response is used again."""
    board = lab["m1"]
    server = board.machine.start("python3", "-c", NAME_SERVER, "127.0.0.53",
                                 output=subprocess.DEVNULL)
    query = "+short +nocookie example.org"
    with replaced_resolv_conf(board, "nameserver 127.0.0.53\n"):
        wait_for("its response", lambda: dig(lab, query) == "192.0.2.1")
        stop(server)
        assert dig(lab, query) == "192.0.2.1"
    assert board.metric("edgeswarm_dns_cached") == 1, "expected one cached response"


# Prints the status of each response. Then it goes beyond the limits for connections and queries.
ABUSE = r"""
import socket, time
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
for _ in range(257):
    datagrams.sendto(HEADER + b"\6silent\0" + TAIL, SERVER)
    time.sleep(0.001)  # The buffer of the server's socket has no room for all.
print(datagrams.recv(512)[3] & 15)
streams = [socket.create_connection(SERVER, 5) for _ in range(9)]
print(streams[-1].recv(1))
"""


def test_abuse(lab):
    """Loops, messages of 64 KB, and too many queries or connections are refused and counted."""
    board = lab["m1"]
    server = board.machine.start("python3", "-c", NAME_SERVER, "127.0.0.53",
                                 output=subprocess.DEVNULL)
    with replaced_resolv_conf(board, "nameserver 127.0.0.53\n"):
        wait_for("its response", lambda: dig(lab, "+short example.net") == "192.0.2.1")
        output = run(lab, "python3", "-c", ABUSE).splitlines()
    stop(server)
    assert output == ["1 1", "1 1", "1 1", "2 2", "2", "b''"]
    refused = board.metric("edgeswarm_dns_refused_total")
    assert refused >= 4
    wait_for("no waiting queries", lambda: board.metric("edgeswarm_dns_relayed") == 0)
    assert "ANSWER: 1," in dig(lab, "+tcp web1")
