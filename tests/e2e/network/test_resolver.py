"""How the daemon finds hosts outside the cluster, with dnsmasq as the site's name server and after its loss."""
import contextlib
import os
import pathlib
import socket
import threading

import pytest

from lib.dhcp import start_dnsmasq
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.name_server import replaced_resolv_conf
from lib.outages import on
from lib.tasks import output_of, stop
from lib.waiting import wait_for
from lib.webhooks import PORT, Webhooks

RESOLV_CONF = f"search lan\nnameserver {SWITCH_ADDRESS}\n"


@pytest.fixture(scope="module")
def hooks(lab):
    with contextlib.closing(Webhooks(lab)) as started:
        lab.form(("m1", "m2"), (), ("--insecure-registry", "chat.example"))
        yield started


@contextlib.contextmanager
def name_server(lab, *names, options=()):
    """Gives the names the address of the switch, and denies all others."""
    switch = lab.lan.machine
    server = start_dnsmasq(switch, f"{lab.directory}/dnsmasq.log", "--no-resolv", "--no-hosts", "--local=/#/",
                           *(f"--host-record={name},{SWITCH_ADDRESS}" for name in names), *options)
    try:
        wait_for("the name server", lambda: switch.run("ss", "-Htln", "sport = 53").stdout)
        yield
    finally:
        stop(server)


def reaches(board, host):
    """Whether a pull gets as far as the server, which is no registry."""
    error = board.call("pull", f"{host}:{PORT}/image").stderr
    assert "cannot connect" not in error
    return "cannot find the address" not in error


def test_alert_after_a_power_cut(lab, hooks):
    """A manager that has never sent anything reports the loss of the leader, after a boot without a name server."""
    board = lab["m2"]
    with name_server(lab, "chat.example"), replaced_resolv_conf(board, RESOLV_CONF):
        lab["m1"].es("alert", "add", "team", "--after", "5s", "--url", f"https://chat.example:{PORT}/team")
        wait_for("the saved address", lambda: os.path.exists(f"{board.data_dir}/host-addresses"))
    lab["m1"].power_off()
    board.power_off()
    board.power_on()
    hooks.wait_for("/team", "m1")
    lab["m1"].power_on()
    lab.wait_ready(("m1", "m2"), 2)
    board.es("alert", "rm", "team")


def test_names(lab, hooks):
    """Search domains, aliases, answers that need TCP, and NAME.local of a unicast server, behind a server that is off."""
    board = lab["m1"]
    large = [f"--host-record=large.example,127.0.0.{number}" for number in range(1, 50)]
    with name_server(lab, "nas.lan", "office.local", options=("--cname=alias.example,nas.lan", *large)):
        with replaced_resolv_conf(board, RESOLV_CONF):
            assert all(reaches(board, host) for host in ("nas", "office.local"))
            board.expect_refusal("cannot connect to large.example", "pull", "large.example/image")
            assert not reaches(board, "unknown.example")
        with replaced_resolv_conf(board, f"nameserver {PREFIX}.99\n{RESOLV_CONF}"):
            assert reaches(board, "alias.example")


def test_multicast(lab, hooks):
    """NAME.local needs no name server."""
    def respond():
        query, client = responder.recvfrom(512)
        record = b"\xc0\x0c\0\1\0\1\0\0\0\x0a\0\4" + socket.inet_aton(SWITCH_ADDRESS)
        responder.sendto(query[:2] + b"\x84\0\0\1\0\1\0\0\0\0" + query[12:] + record, client)

    with lab.lan.machine.in_network(lambda: socket.socket(type=socket.SOCK_DGRAM)) as responder:
        responder.bind(("", 5353))
        group = socket.inet_aton("224.0.0.251") + socket.inet_aton(SWITCH_ADDRESS)
        responder.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, group)
        threading.Thread(target=respond, daemon=True).start()
        assert reaches(lab["m1"], "laptop.local")


def test_last_answer(lab, hooks):
    """The daemon and tasks use the last answer, until a server denies the name. The same answer is written once."""
    board = lab["m1"]

    def known():
        lines = output_of(board.es, *on("m1"), "busybox", "nslookup", "-type=a", "hub.example")
        return reaches(board, "hub.example"), f"Address: {SWITCH_ADDRESS}" in lines

    with replaced_resolv_conf(board, RESOLV_CONF):
        with name_server(lab, "hub.example"):
            assert known() == (True, True)
            written_at = os.path.getmtime(f"{board.data_dir}/host-addresses")
            assert reaches(board, "hub.example")
        assert known() == (True, True)
        assert os.path.getmtime(f"{board.data_dir}/host-addresses") == written_at
        with name_server(lab):
            assert known() == (False, False)
        assert known() == (False, False)


def test_partial_outage(lab, hooks):
    """The last answer outlasts one for IPv6 alone, and a denial under one of two domains. No denial reaches the card."""
    board = lab["m1"]
    with replaced_resolv_conf(board, f"search other lan\nnameserver {SWITCH_ADDRESS}\n"):
        with name_server(lab, "store.lan"):
            assert reaches(board, "store")
        refuse_lan = "--server=/lan/#"
        for options in ((refuse_lan,), (refuse_lan, "--address=/store.lan/fd00::1", "--server=/store.lan/#")):
            with name_server(lab, options=options):
                assert reaches(board, "store")
        with name_server(lab, "new.lan"):
            assert not reaches(board, "store")
            assert reaches(board, "new")
        board.machine.run("rm", f"{board.run_dir}/host-addresses")
        assert reaches(board, "store")


def test_alert_with_a_hung_card(lab, hooks):
    """The sender of alerts keeps its answer without the file on the card. A FIFO in its place would block it."""
    board = lab["m1"]
    paths = [pathlib.Path(lab[name].data_dir, "host-addresses") for name in ("m1", "m2")]
    for path in paths:
        path.unlink(missing_ok=True)
    with name_server(lab, "chat.example"), replaced_resolv_conf(board, RESOLV_CONF), replaced_resolv_conf(lab["m2"], RESOLV_CONF):
        board.es("alert", "add", "pager", "--url", f"https://chat.example:{PORT}/pager")
        for path in paths:
            wait_for("the saved address", path.exists)
            path.unlink()
            os.mkfifo(path)
        for name in ("m1", "m2"):
            lab[name].machine.run("rm", f"{lab[name].run_dir}/host-addresses")
        board.es("alert", "test", "pager")
    board.es("alert", "test", "pager")
    for path in paths:
        path.unlink()
    board.es("alert", "rm", "pager")
