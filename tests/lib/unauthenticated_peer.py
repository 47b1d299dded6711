#!/usr/bin/env python3
"""An unauthenticated peer on the LAN. Runs in the switch's namespaces; imports nothing from lib.

    unauthenticated_peer.py garbage IP | idle IP COUNT | certificate IP NODE.PEM
"""
import random
import socket
import ssl
import sys
import time

CONTROL, GOSSIP = 2377, 7946


def send_tcp(ip, port, data, timeout=0.3):
    """Sends and closes. The peer may, and should, refuse in between."""
    try:
        with socket.create_connection((ip, port), timeout=5) as connection:
            connection.settimeout(timeout)
            connection.sendall(data)
            connection.recv(4096)
    except OSError:
        pass


def connect_tls(ip, certificate=None, timeout=5):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(certificate)
    connection = context.wrap_socket(socket.create_connection((ip, CONTROL), timeout=5))
    connection.settimeout(timeout)
    return connection


def send_garbage(ip):
    rng = random.Random(7)
    inputs = [rng.randbytes(size) for size in (1, 5, 100, 5_000, 1_000_000)]
    inputs += [b"GET / HTTP/1.1\r\nHost: x\r\n\r\n", b"\x16\x03\x01\xff\xff" + bytes(70_000),
               b"\x16\x03\x01\x02\x00\x01", bytes(100_000)]
    for data in inputs:
        send_tcp(ip, CONTROL, data)
        send_tcp(ip, GOSSIP, data)
    # After a proper handshake: frames that are too long, of an unknown kind, or empty.
    for frame in (b"\xff\xff\xff\xff\x01", b"\x00\x00\x00\x05\x63hello",
                  b"\x00\x00\x00\x00\x01" * 1_000, rng.randbytes(200_000)):
        try:
            with connect_tls(ip) as connection:
                connection.sendall(frame)
                connection.recv(4096)
        except OSError:
            pass
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        for number in range(3_000):
            data = rng.randbytes(rng.randrange(0, 1_400))
            for target in ((ip, GOSSIP), (ip, CONTROL)):
                try:
                    connection.sendto(data, target)
                except OSError:
                    pass
            if number % 100 == 0:
                connection.sendto(data, ("10.88.0.255", CONTROL))
                connection.sendto(data, ("10.88.0.255", GOSSIP))


def hold_idle_connections(ip, count):
    held = []
    for number in range(count):
        try:
            held.append(socket.create_connection((ip, CONTROL if number % 2 else GOSSIP),
                                                 timeout=2))
        except OSError:
            break
    deadline = time.monotonic() + 2
    while True:
        # The server may refuse more connections for a while, but not for ever.
        try:
            connect_tls(ip).close()
            return
        except OSError:
            if time.monotonic() > deadline:
                break
            held = held[: len(held) // 2]
    for connection in held:
        connection.close()


def certificate(ip, path):
    """Fails if the port replies to a foreign certificate with any message of the protocol."""
    try:
        with connect_tls(ip, path) as connection:
            connection.sendall(b"\x00\x00\x00\x04\x01\x08\x01\x10\x00")
            reply = connection.recv(4096)
    except OSError as refusal:
        print("refused:", refusal)
        return
    if reply:
        sys.exit(f"the port replied {reply[:60]!r}")
    print("closed")


if __name__ == "__main__":
    {"garbage": lambda: send_garbage(sys.argv[2]),
     "idle": lambda: hold_idle_connections(sys.argv[2], int(sys.argv[3])),
     "certificate": lambda: certificate(sys.argv[2], sys.argv[3])}[sys.argv[1]]()
