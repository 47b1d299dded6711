"""A name server outside the cluster."""
import contextlib
import os
import tempfile

# Resolves each query to ADDRESS as 192.0.2.1, over UDP and TCP. The name "silent" gets no response.
NAME_SERVER = """
import socket, sys, threading
ADDRESS = sys.argv[1]
def response(query):
    return query[:2] + b"\\x81\\x80\\0\\1\\0\\1\\0\\0\\0\\0" + query[12:].split(b"\\0\\0\\x29")[0] + \\
        b"\\xc0\\x0c\\0\\1\\0\\1\\0\\0\\0\\x3c\\0\\4\\xc0\\0\\2\\1"
def streams():
    server = socket.create_server((ADDRESS, 53))
    while True:
        client, _ = server.accept()
        message = response(client.recv(600)[2:])
        client.sendall(len(message).to_bytes(2, "big") + message)
        client.close()
threading.Thread(target=streams, daemon=True).start()
datagrams = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
datagrams.bind((ADDRESS, 53))
while True:
    query, client = datagrams.recvfrom(600)
    if b"silent" not in query:
        datagrams.sendto(response(query), client)
"""


@contextlib.contextmanager
def replaced_resolv_conf(board, text):
    """Replaces the resolv.conf(5) of a board for a while."""
    path = os.path.realpath("/etc/resolv.conf")
    with tempfile.NamedTemporaryFile("w") as file:
        print(text, end="", file=file, flush=True)
        board.machine.run("mount", "--bind", file.name, path)
        try:
            yield
        finally:
            board.machine.run("umount", path)
