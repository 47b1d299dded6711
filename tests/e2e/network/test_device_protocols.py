"""Servers that send first, send late, or look at their own interface. The test uses sockets in the networks of the tasks."""
import ipaddress
import json
import os
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.namespaces import LIBC
from lib.programs import SLEEPER, shell
from lib.status import wait_problem
from lib.tasks import ingress_address_of, run_in_netns
from lib.waiting import TIMEOUT_SCALE, wait_for

ADDRESS = f"{PREFIX}.50"
FOLLOW = "edgeswarm.floating-addr.follow"
IP_RECVFRAGSIZE = 25
TIMESTAMPS_BYTES = 12
IPV6_FORWARDING = "net.ipv6.conf.all.forwarding"


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",)).es("network", "create", "back")
    return lab


@pytest.fixture(autouse=True)
def no_service_afterwards(lab):
    yield
    for service in lab["m1"].get("/services"):
        lab["m1"].es("service", "rm", service["ID"])
    wait_for("the end of all tasks", lambda: not any(board.tasks_with_shims() for board in lab.boards.values()))


def create(lab, *args, on="w1", program=SLEEPER):
    lab["m1"].es("service", "create", "-d", "--name", "server", "--network", "back", "--constraint", f"node.hostname=={on}",
                 "--update-monitor", "100ms", *args, *program)
    return lab["m1"].wait_running("server", 1)[0]


def bound(one, port):
    one.bind(("", port))
    one.settimeout(0.5 * TIMEOUT_SCALE)
    return one


def device_socket(lab, port=0):
    return bound(lab.lan.machine.in_network(lambda: socket.socket(type=socket.SOCK_DGRAM)), port)


def socket_in(board, task, kind=socket.SOCK_DGRAM):
    def make():
        with open(f"/proc/{board.pid}/root{board.run_dir}/networks/{task['ID']}") as namespace:
            assert LIBC.setns(namespace.fileno(), 0) == 0
        return socket.socket(type=kind)
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(make).result()


def task_socket(board, task, port):
    return bound(socket_in(board, task), port)


def source_seen(sender, target, receiver):
    """Sends one datagram, and returns its source as the receiver sees it; None if it is lost."""
    text = os.urandom(8)
    sender.sendto(text, target)
    try:
        while (received := receiver.recvfrom(99))[0] != text:
            pass
    except TimeoutError:
        return None
    return received[1]


def setting(board, name):
    return board.machine.run("sysctl", "-n", name).stdout.strip()


def test_a_device_that_was_greeted_reaches_the_next_task(lab):
    board, task = lab["w1"], create(lab, "-p", "14550:14550/udp")
    with device_socket(lab, 14555) as device:
        for _ in range(2):
            with task_socket(board, task, 14550) as server:
                assert source_seen(server, (SWITCH_ADDRESS, 14555), device)
                wait_for("a datagram", lambda server=server: source_seen(device, (board.ip, 14550), server), 5)
            lab["m1"].es("service", "update", "--force", "server")
            (task,) = lab["m1"].running("server")


@pytest.mark.parametrize("port", ["8080:80", "published=8080,target=80,source=keep"])
def test_a_server_that_binds_its_host_name_answers_on_each_board(lab, port):
    task = create(lab, "-p", port, program=shell("echo page >/tmp/index.html; trap exit TERM; httpd -h /tmp -p $(hostname -i):80; "
                                                 "sleep 1d & wait"))
    for board in lab.boards.values():
        fetch = ("busybox", "wget", "-qO-")
        wait_for("the page", lambda board=board: lab.lan.machine.run(*fetch, f"http://{board.ip}:8080/", check=False).stdout == "page\n")
        assert board.machine.run(*fetch, "http://127.0.0.1:8080/").stdout == "page\n"
        assert run_in_netns(lab["w1"], task, *fetch, f"http://{board.ip}:8080/") == "page"


def test_each_address_has_a_broadcast_address(lab):
    """libcoap 4.3.4 otherwise takes each request for a broadcast. Without a published port, the second address has no subnet."""
    (link,) = json.loads(run_in_netns(lab["w1"], create(lab), "ip", "-j", "-4", "address", "show", "eth0"))
    first, second = link["addr_info"]
    assert first["broadcast"] == str(ipaddress.ip_interface(f"{first['local']}/{first['prefixlen']}").network.broadcast_address)
    assert second["broadcast"] != second["local"]


def test_a_full_datagram_arrives_and_tcp_fits_the_tunnel(lab):
    task = create(lab, "-p", "162:162/udp", "-p", "8080:80")
    with device_socket(lab) as device, task_socket(lab["w1"], task, 162) as server:
        for board in lab.boards.values():
            wait_for("a short datagram", lambda board=board: source_seen(device, (board.ip, 162), server))
            device.sendto(bytes(1472), (board.ip, 162))
            assert len(server.recv(9999)) == 1472
    with socket_in(lab["w1"], task, socket.SOCK_STREAM) as listener:
        listener.bind(("", 80))
        listener.listen()
        for client, board, fits in ((lab.lan, "w1", 1460), (lab.lan, "m1", 1410), (lab["m1"], "m1", 1410)):
            with client.machine.in_network(socket.socket) as near:
                near.connect((lab[board].ip, 8080))
                with listener.accept()[0] as far:
                    sizes = [one.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) for one in (near, far)]
                    assert sizes == [fits - TIMESTAMPS_BYTES] * 2, board


@pytest.mark.parametrize("source", ["", ",source=keep"])
def test_a_full_answer_arrives_whole_through_each_board(lab, source):
    """A boot loader cannot join fragments. The first answer through another board counts, because nobody repeats it."""
    task = create(lab, "-p", f"published=69,target=69,protocol=udp{source}")
    for board in lab.boards.values():
        with device_socket(lab) as device, task_socket(lab["w1"], task, 69) as server:
            device.setsockopt(socket.IPPROTO_IP, IP_RECVFRAGSIZE, 1)
            server.sendto(bytes(1472), wait_for("a request", lambda board=board: source_seen(device, (board.ip, 69), server)))
            answer, fragment_sizes, _, sender = device.recvmsg(2000, 99)
            assert (len(answer), fragment_sizes, sender) == (1472, [], (board.ip, 69))


def test_the_host_name_the_default_source_and_the_ports_have_one_address(lab):
    """The first network is internal, and a neighbour in the second one uses the published port."""
    manager, board = lab["m1"], lab["w1"]
    manager.es("network", "create", "--internal", "inner")
    manager.es("service", "create", "-d", "--name", "pbx", "--network", "inner", "--network", "back", "-p", "5060:5060/udp",
               "--constraint", "node.hostname==w1", *SLEEPER)
    (task,), neighbour = manager.wait_running("pbx", 1), create(lab)
    named = manager.es("exec", "pbx", "hostname", "-i").split()[0]
    with socket_in(board, task) as probe:
        probe.connect((SWITCH_ADDRESS, 9))
        assert probe.getsockname()[0] == named
    for address in (named, ""):
        with socket_in(board, task) as server:
            server.bind((address, 5060))
            server.settimeout(0.5 * TIMEOUT_SCALE)
            for client, asked in ((device_socket(lab), board), (device_socket(lab), manager), (task_socket(board, neighbour, 0), board)):
                with client:
                    peer = wait_for("a request", lambda client=client, asked=asked: source_seen(client, (asked.ip, 5060), server))
                    assert source_seen(server, peer, client) == (asked.ip, 5060)


def test_an_adopted_task_that_sends_from_its_ingress_address_keeps_its_udp_port(lab):
    """A daemon of feature level 12 has given its tasks such a route, and an upgrade restarts none."""
    board, task = lab["w1"], create(lab, "-p", "53:53/udp")
    run_in_netns(board, task, "ip", "route", "replace", "default", "via", "169.254.0.1", "src", ingress_address_of(board, task))
    board.stop_daemon()
    board.start_daemon()
    with task_socket(board, task, 53) as server:
        def is_answered(asked):
            with device_socket(lab) as device:
                peer = source_seen(device, (asked.ip, 53), server)
                return peer and source_seen(server, peer, device) == (asked.ip, 53)
        for asked in lab.boards.values():
            wait_for("an answer", lambda asked=asked: is_answered(asked), 30)


def test_ipv6_is_forwarded_only_while_a_task_needs_it(lab):
    """Linux turns from a dead router to another one only while it does not forward. What another program has enabled stays."""
    manager, worker = lab["m1"], lab["w1"]
    create(lab, "-p", "8080:80")
    assert [setting(board, IPV6_FORWARDING) for board in (manager, worker)] == ["0", "0"]
    manager.machine.run("sysctl", f"{IPV6_FORWARDING}=1")
    manager.es("network", "create", "--ipv6", "six")
    manager.es("service", "update", "--network-add", "six", "server")
    worker.stop_daemon()
    worker.start_daemon()
    lab.wait_ready(["m1", "w1"], 1)
    assert setting(worker, IPV6_FORWARDING) == "1"
    manager.es("service", "update", "--network-rm", "six", "server")
    wait_for("the end of forwarding", lambda: setting(worker, IPV6_FORWARDING) == "0")
    assert setting(manager, IPV6_FORWARDING) == "1"


def test_a_followed_service_sends_from_the_floating_address(lab):
    manager, worker = lab["m1"], lab["w1"]
    task = create(lab, "-p", "published=5683,target=6000,protocol=udp,source=keep")
    added = manager.call("service", "update", "--label-add", f"{FOLLOW}=true", "server")
    assert "has no floating address" in added.stdout + added.stderr
    manager.expect_refusal("only one service", "service", "create", "-d", "--label", f"{FOLLOW}=true", *SLEEPER)
    with device_socket(lab, 20000) as camera, device_socket(lab, 20001) as client, task_socket(worker, task, 6000) as server, \
            task_socket(worker, task, 6001) as unpublished:
        def source_of_probe():
            return source_seen(server, (SWITCH_ADDRESS, 20000), camera)
        assert source_of_probe() == (worker.ip, 6000)
        manager.es("swarm", "update", "--floating-addr", f"{ADDRESS}/24")
        wait_for("the floating address as the source of the same flow", lambda: source_of_probe() == (ADDRESS, 5683), 30)
        assert source_seen(camera, (ADDRESS, 5683), server) == (SWITCH_ADDRESS, 20000)
        assert source_seen(unpublished, (SWITCH_ADDRESS, 20000), camera) == (worker.ip, 6001)
        for board in (worker, manager):  # An answer comes from the address that was asked.
            assert source_seen(server, source_seen(client, (board.ip, 5683), server), client) == (board.ip, 5683)
        manager.es("service", "update", "--label-rm", FOLLOW, "server")
        wait_for("the board's own address again", lambda: source_of_probe() == (worker.ip, 6000))


def test_status_says_when_the_address_cannot_follow(lab):
    """Another program on the task's board has a published port, so that board is not healthy."""
    manager, worker = lab["m1"], lab["w1"]
    manager.es("swarm", "update", "--floating-addr", f"{ADDRESS}/24")
    with worker.machine.in_network(lambda: socket.create_server(("", 9000))):
        create(lab, "-p", "9000:80", "--label", f"{FOLLOW}=true")
        assert "service server runs on w1" in wait_problem(manager, "floating-address-failed")["Cause"]
