"""The programs that tests run in containers.

Process 1 ignores SIGTERM unless it sets a trap. Without one, each stop takes the whole grace
period.
"""

SLEEPER = ["busybox", "sh", "-c", "trap exit TERM; echo begun; sleep 1d & wait"]


# Sends each datagram to port PORT back, with whatever address the kernel chooses.
UDP_ECHO = """
import socket, sys
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("", int(sys.argv[1])))
while True:
    datagram, client = server.recvfrom(65535)
    server.sendto(datagram, client)
"""


def shell(script, image="busybox"):
    return [image, "sh", "-c", script]


# Sends each client at port 80 its host name, which is the short ID of its task.
HOSTNAME_SERVER = shell("trap exit TERM; nc -ll -p 80 -e hostname & sleep 1d & wait")

# Lists its connections for each client at port 80.
NETSTAT_SERVER = shell("trap exit TERM; nc -ll -p 80 -e netstat -tn & sleep 1d & wait")


def clients_in(response):
    """The addresses in a response of NETSTAT_SERVER."""
    return {line[4].rsplit(":", 1)[0].removeprefix("::ffff:") for line in map(str.split, response.splitlines())
            if line[-1] in ("ESTABLISHED", "CLOSE_WAIT")}
