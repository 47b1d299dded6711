"""A Cluster: the boards under test, and the questions that several checks ask of them."""
import collections
import json

from lib.waiting import TIMEOUT_SCALE

from .image import PERL
from .outcomes import Failed, wait_for

PORT = 18080
STACK = "acceptance"  # on_board/undo.sh knows our containers and volumes by this name
MAX_GAP_S = 30  # for which a port may give no page during an update or a failover

Page = collections.namedtuple("Page", "version task")


def service_of(board):
    """The name of the service that stays on this board, and of its volume."""
    return f"{STACK}_board{board.number}"


def status_of(board):
    return json.loads(board.edgeswarm("status", "--format", "json", codes=(0, 1)) or "{}")


def pages_at(address, client, count=1):
    """What the board `client` gets from the published port."""
    script = f"for i in $(seq {count}); do perl $work/workload.pl fetch {address} {PORT} {5 * TIMEOUT_SCALE:.0f}; done"
    return [Page(*line.split()) for line in client.run("a request to the published port", script).splitlines()]


class Traffic:
    """The board `client` asks for the page five times a second, during a `with` block. `summary` is then a text for the report."""

    def __init__(self, address, client):
        self._command = client.start("the series of requests", f"perl $work/workload.pl watch {address} {PORT}")
        self.summary = None

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        if error:
            return self._command.cancel()
        requests, failures, gap_s = map(float, self._command.finish().split())
        self.summary = f"{failures:.0f} of {requests:.0f} requests failed, and the longest gap was {gap_s:.1f} s"
        if failures == requests or gap_s > MAX_GAP_S * TIMEOUT_SCALE:
            raise Failed(self.summary)


class Cluster:
    def __init__(self, boards, options):
        self.boards = boards
        self.options = options
        self.first = boards[0]
        self.managers = boards[:3] if len(boards) >= 3 else boards[:1]
        self.replicas = max(2, len(boards))
        self.sensors = {}  # by board: the values of on_board/sensors.sh under load, and the node in `status` at that time
        self.counters = {}  # by board: the values of on_board/idle.sh

    def neighbour_of(self, board):
        """The next board. A single board is its own neighbour."""
        return self.boards[board.number % len(self.boards)]

    def node_of(self, board):
        for node in status_of(self.first).get("Nodes", ()):
            if node["ID"] == board.node_id:
                return node
        raise Failed(f"`edgeswarm status` does not show {board.label}")

    def leader(self, manager):
        """The board that leads according to `manager`, or None."""
        leaders = [node["ID"] for node in status_of(manager).get("Nodes", ()) if node["Role"] == "leader"]
        return next((board for board in self.boards if board.node_id in leaders), None)

    def in_task(self, board, *words):
        """Runs a function of workload.pl in the board's own service, through the first board."""
        return self.first.edgeswarm("exec", service_of(board), PERL, "/workload.pl", *map(str, words))

    def wait_complete(self):
        def is_complete():
            status = status_of(self.first)
            ready = [node for node in status.get("Nodes", ()) if node["State"] == "ready" and node.get("Reachable")]
            managers = [node for node in ready if node["Role"] in ("leader", "manager")]
            lacking = [one for one in status.get("Services", ()) if one.get("Running") != one.get("Desired")]
            if len(ready) != len(self.boards) or len(managers) != len(self.managers) or lacking:
                causes = "\n".join(problem["Cause"] for problem in status.get("Problems", ()))
                raise Failed(f"{len(ready)} nodes and {len(managers)} managers are ready, and {len(lacking)} services lack tasks", causes)
            return True

        wait_for("all nodes and tasks", is_complete, 180)
