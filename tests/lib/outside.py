"""The world outside the cluster: a machine on the same LAN that is no board."""
import subprocess

from .lan import SWITCH_ADDRESS
from .waiting import wait_for

PORT = 4000

# Tells each client its address.
GREETER = f"""
import socket
server = socket.create_server(("", {PORT}))
while True:
    client, address = server.accept()
    client.sendall(address[0].encode() + b"\\n")
    client.close()
"""


class Outside:
    def __init__(self, lab):
        self.machine = lab.lan.machine
        self.machine.start("python3", "-c", GREETER, output=subprocess.DEVNULL)
        wait_for("the greeter", lambda: self.ask(SWITCH_ADDRESS, PORT) == SWITCH_ADDRESS)

    def run(self, *command, timeout=10):
        """Runs a program outside, and returns what it prints; "" if it fails."""
        done = subprocess.run(self.machine.inside(*command, new_process_tree=False),
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=timeout, check=False)
        return done.stdout.strip() if done.returncode == 0 else ""

    def ask(self, address, port):
        """Connects and returns what the server says; "" without a connection."""
        return self.run("busybox", "nc", "-w", "2", address, str(port))
