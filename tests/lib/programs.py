"""The programs that tests run in containers.

Process 1 ignores SIGTERM unless it sets a trap. Without one, each stop takes the whole grace
period.
"""

STAYS = ["busybox", "sh", "-c", "trap exit TERM; echo begun; sleep 1d & wait"]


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


# Tells each client at port 80 which task this is.
LISTENS = shell("trap exit TERM; nc -ll -p 80 -e hostname & sleep 1d & wait")

# Lists its connections for each client at port 80.
SHOWS_CLIENTS = shell("trap exit TERM; nc -ll -p 80 -e netstat -tn & sleep 1d & wait")


def clients_in(answer):
    """The addresses in an answer of SHOWS_CLIENTS."""
    return {line[4].rsplit(":", 1)[0].removeprefix("::ffff:") for line in map(str.split, answer.splitlines())
            if line[-1] in ("ESTABLISHED", "CLOSE_WAIT")}
