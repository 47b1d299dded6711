"""The world outside the cluster: a machine on the same LAN that is no board."""
import subprocess

from .lan import SWITCH_ADDRESS
from .waiting import TIMEOUT_SCALE, wait_for

PORT = 4000

# Sends each client its source address.
ADDRESS_SERVER = f"""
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
        self.machine.start("python3", "-c", ADDRESS_SERVER, output=subprocess.DEVNULL)
        wait_for("the address server", lambda: self.fetch(SWITCH_ADDRESS, PORT) == SWITCH_ADDRESS)

    def run(self, *command, timeout=10):
        """Runs a program outside, and returns what it prints; "" if it fails."""
        result = subprocess.run(self.machine.inside(*command, new_process_tree=False),
                                stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                timeout=timeout * TIMEOUT_SCALE, check=False)
        return result.stdout.strip() if result.returncode == 0 else ""

    def fetch(self, address, port, timeout_s=2):
        """Connects by TCP, and returns what the server sends; "" without a connection."""
        return self.run("busybox", "nc", "-w", str(timeout_s), address, str(port), timeout=timeout_s + 8)
