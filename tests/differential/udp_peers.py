"""What a device sees at the published UDP port of a container (datagrams.c). It uses the container's own board."""
import contextlib
import socket
import time

from lib.waiting import TIMEOUT_SCALE

from .projects import INTERNET_CLIENT, SERVICES

DEVICE_PORT = 7500  # The number of the service is added, as in program.sh.
FULL_DATAGRAM_BYTES = 1472
IP_MTU_DISCOVER, IP_PMTUDISC_PROBE = 10, 3  # The datagram is never fragmented, whatever an earlier one has met.
IP_RECVFRAGSIZE = 25  # A datagram that came in fragments gets a control message.
FLOW_TIMEOUT = "net.netfilter.nf_conntrack_udp_timeout"


def open_socket(board, port):
    one = board.lab.lan.machine.in_network(lambda: socket.socket(type=socket.SOCK_DGRAM))
    one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # Both sides have a device at once.
    one.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE)
    one.bind((INTERNET_CLIENT, port))
    one.settimeout(0.5 * TIMEOUT_SCALE)
    return one


def arrives(peer, size):
    with contextlib.suppress(OSError):
        peer.send(bytes(size))
        while peer.recv(99) != b"%d" % size:
            pass
        return "arrives"
    return "is lost"


def full_answer(peer):
    peer.setsockopt(socket.IPPROTO_IP, IP_RECVFRAGSIZE, 1)
    with contextlib.suppress(OSError):
        peer.send(b"full")
        while len((received := peer.recvmsg(2000, 99))[0]) != FULL_DATAGRAM_BYTES:
            pass
        return "comes in fragments" if received[1] else "comes whole"
    return "is lost"


def source_of_news(side, container, target):
    """The board forgets the client's flow after a second, and not after thirty."""
    machine = container.board.machine
    with open_socket(container.board, 0) as observer:
        machine.run("sysctl", f"{FLOW_TIMEOUT}=1")
        observer.sendto(b"later", target)
        machine.run("sysctl", f"{FLOW_TIMEOUT}=30")
        time.sleep(1.1)
        side.ask(container, "kill -USR2 $PROBE_DATAGRAMS")
        with contextlib.suppress(OSError):
            source = observer.recvfrom(99)[1]
            return "where it was asked" if source == target else "another port" if source[0] == target[0] else "another address"
    return "nowhere"


def seen_by_udp_peers(side, name, container, service):
    published = [int(one.partition(":")[0]) for one in service.get("ports", ()) if str(one).endswith("/udp")]
    if not published or "network_mode" in service:
        return
    target = container.board.ip, published[0]
    with open_socket(container.board, DEVICE_PORT + SERVICES.index(name)) as device:
        device.connect(target)
        side.ask(container, "kill -USR1 $PROBE_DATAGRAMS")
        yield "datagram of a greeted device", arrives(device, 5)
    with open_socket(container.board, 0) as client:
        client.connect(target)
        yield "datagram that fills a frame", arrives(client, FULL_DATAGRAM_BYTES)
        yield "answer that fills a frame", full_answer(client)
    yield "source of a late datagram", source_of_news(side, container, target)
