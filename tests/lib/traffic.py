"""Traffic: clients that fetch a page from port 8080 all the time."""
import signal
import tempfile

from .tasks import enter_netns, stop
from .waiting import wait_for

# Prints a line for each connection: "ok", or what went wrong.
CLIENT = """
import signal, socket, sys, time
stops = []
signal.signal(signal.SIGTERM, lambda *_: stops.append(1))
while not stops:
    try:
        with socket.create_connection((sys.argv[1], 8080), 5) as connection:
            connection.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
            print("ok" if connection.recv(100) else "no response", flush=True)
    except OSError as error:
        print(f"{error} at {time.strftime('%X')}", flush=True)
"""


class Traffic:
    """Use it in a `with` statement. One client outside the cluster connects to each of the boards
    `names`, and one in the task `inner`, a (board, task, address), to this address."""

    def __init__(self, lab, names, inner):
        self._logs = [tempfile.NamedTemporaryFile("a") for _ in (*names, inner)]
        self._programs = [lab.lan.machine.start("python3", "-c", CLIENT, lab[name].ip, output=log)
                          for name, log in zip(names, self._logs)]
        board, task, address = inner
        self._programs.append(board.machine.start(*enter_netns(board, task), "python3", "-c", CLIENT, address,
                                                  output=self._logs[-1]))

    def __enter__(self):
        self.wait_for_successes(10)
        return self

    def __exit__(self, *_):
        for program in self._programs:
            stop(program, signal.SIGTERM)

    def _lines(self):
        for log in self._logs:
            with open(log.name) as file:
                yield file.read().split("\n")[:-1]

    def wait_for_successes(self, count):
        """Waits until each client has opened this many new connections in a row."""
        starts = [len(lines) for lines in self._lines()]
        wait_for(f"{count} connections in a row through each node", lambda: all(
            lines[start:][-count:] == count * ["ok"]
            for start, lines in zip(starts, self._lines())), 30)

    def failures(self):
        return [line for lines in self._lines() for line in lines if line != "ok"]

    def summary(self):
        return f"{len(self.failures())} of {sum(map(len, self._lines())):,} connections failed"
