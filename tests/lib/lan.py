"""A Lan: one switch in its own namespace, without a connection to the outside."""
import contextlib
import http.client
import re
import subprocess

from .namespaces import Machine
from .waiting import Failed

PREFIX = "10.88.0"
SWITCH_ADDRESS = f"{PREFIX}.254"  # the address of tests that talk to the boards from outside


class Lan:
    def __init__(self, name, persistent=False):
        self.machine = Machine(name, persistent)
        self._cables = 0
        # Without an address of its own, a bridge uses that of a port, which may lose its power.
        self._ip("link add br0 address 02:00:0a:58:00:fe type bridge\nlink set br0 up\n"
                 f"addr add {SWITCH_ADDRESS}/24 dev br0\n")
        # The switch refuses queries to this machine's name servers, so that lookups fail at once.
        with open("/etc/resolv.conf") as file:
            servers = re.findall(r"^nameserver\s+(?!127)([\d.]+)$", file.read(), re.M)
        self._ip("".join(f"route replace local {one} dev lo\n" for one in servers))

    def _ip(self, batch, machine=None, check=True):
        # Only the network: `ip` 6.15 of Debian 13 looks up the process of `netns PID` in /proc, and the machine has its own.
        command = ["nsenter", f"--net=/proc/{(machine or self.machine).pid}/ns/net", "ip", "-batch", "-"]
        subprocess.run(command, input=batch, text=True, check=check, stderr=None if check else subprocess.DEVNULL)

    def plug_in(self, machine, number):
        """Connects a machine to the switch, with the address 10.88.0.<number>."""
        self._cables += 1
        port = f"p{self._cables}"
        # The kernel takes a moment to remove a dead machine's cable, so each cable has its own
        # name.
        address = f"02:00:0a:58:00:{number:02x}"
        self._ip(f"link add {port} type veth peer name eth0 address {address} netns {machine.pid}\n"
                 f"link set {port} master br0 up\n")
        self._ip(f"addr add {PREFIX}.{number}/24 dev eth0\nlink set eth0 up\n"
                 f"route add default via {SWITCH_ADDRESS}\n", machine)
        return port

    def add_link(self, machine, device):
        """Connects a machine once more, without an address."""
        self._cables += 1
        port = f"p{self._cables}"
        self._ip(f"link add {port} type veth peer name {device} netns {machine.pid}\nlink set {port} master br0 up\n")
        self._ip(f"link set {device} up\n", machine)

    def add_tap(self):
        """Adds a port for a virtual machine that runs in the switch's namespace."""
        self._cables += 1
        port = f"p{self._cables}"
        self._ip(f"tuntap add {port} mode tap\nlink set {port} master br0 up\n")
        return port

    def unplug(self, port):
        self._ip(f"link set {port} down\n")

    def unplug_dead_machine(self, port):
        """Until the kernel has removed a dead machine's namespace, it refuses the connections to its successor."""
        self._ip(f"link set {port} down\n", check=False)  # the port may be gone

    def replug(self, port):
        self._ip(f"link set {port} up\n")

    def page_at(self, address, port):
        """What a browser on the switch gets. Raises Failed after an error, or two seconds of silence."""
        with contextlib.closing(http.client.HTTPConnection(address, port, timeout=2)) as connection:
            try:
                self.machine.in_network(connection.connect)
                connection.request("GET", "/")
                response = connection.getresponse()
                if response.status != 200:
                    raise http.client.HTTPException(f"status {response.status}")
                return response.read().decode().strip()
            except (OSError, http.client.HTTPException) as error:
                raise Failed(f"http://{address}:{port}/: {error}") from None

    def stop(self):
        self.machine.power_off()
