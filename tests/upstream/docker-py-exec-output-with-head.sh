#!/bin/bash
# docker-py 7.1.0 returns empty output from `exec_start`, without an error, if the first frame of the stream is already in the socket
# when it reads the head of the response. It reads the head through a buffer, and the stream from the socket beneath that buffer. The
# bytes are the same in both cases below; only their timing differs. So a fast engine, or a busy client, loses output.
# Debian 12's 5.0.3 does the same. Reported as https://github.com/docker/docker-py/issues/3332.
# services/daemon/container_api/exec_relay.cpp waits until the client has read the head.
#
# Seen:  frame after the head was read: b'hello\n'
#        frame together with the head: b''
#
# It needs micromamba, and fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
micromamba create -qy -p "$work/env" -c conda-forge python=3.12 docker-py=7.1.0 >/dev/null
"$work/env/bin/python" - "$work/engine.sock" <<'PYTHON'
import fcntl, socket, sys, termios, threading, time
import docker

HEAD = b"HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Type: application/vnd.docker.multiplexed-stream\r\n\r\n"
FRAME = b"\1\0\0\0\0\0\0\6hello\n"
listener = socket.create_server(sys.argv[1], family=socket.AF_UNIX)


def answer(parts):
    """Sends each part once the client has read the one before."""
    with listener.accept()[0] as connection:
        request = b""
        while not request.endswith(b"}"):
            request += connection.recv(4096)
        for part in parts:
            connection.sendall(part)
            while any(fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4))):
                time.sleep(0.01)


def output(*parts):
    threading.Thread(target=answer, args=(parts,)).start()
    return docker.APIClient(f"unix://{sys.argv[1]}", version="1.44").exec_start("any")


apart, together = output(HEAD, FRAME), output(HEAD + FRAME)
print("frame after the head was read:", apart)
print("frame together with the head:", together)
sys.exit((apart, together) != (b"hello\n", b""))
PYTHON
