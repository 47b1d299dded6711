"""MembershipTracker: maps boards to nodes, rejoins boards that left or were removed, and restores
the original membership at the end of a chaos test."""
import random
import threading
import time

from .api_requests import NoResponse, send_request
from .history import node_digest
from .waiting import Failed, wait_for

POLL_INTERVAL_S = 0.3  # well below the 1.5 s that clients wait at most between membership changes
POLL_TIMEOUT_S = 3  # short, because the board may be frozen


class MembershipTracker(threading.Thread):
    def __init__(self, recorder, managers, boards, seed):
        super().__init__(daemon=True)
        self._recorder = recorder
        self._managers = managers
        self._boards = list(boards)
        self._rng = random.Random(seed)
        self._stopping = threading.Event()
        self._lock = threading.Lock()
        self._node_of = {}  # name of a board -> its node id
        self._nodes = []  # node ids that may be in the cluster
        self._all = []
        self._pending_joins = {}  # name of a board -> (when it first asked to join, its role)
        self._rejoins = 0
        for row in managers.first.get("/nodes"):
            self._add_node(row["Description"]["Hostname"], row["ID"], time.monotonic_ns(), row["Spec"])

    # --- for the clients

    def nodes(self):
        with self._lock:
            return list(self._nodes)

    def all_nodes(self):
        """Includes removed nodes."""
        with self._lock:
            return list(self._all)

    def forget_node(self, node):
        with self._lock:
            if node in self._nodes and len(self._nodes) > 1:
                self._nodes.remove(node)

    def board_of(self, node):
        with self._lock:
            return next((board for board in self._boards if self._node_of.get(board.name) == node),
                        None)

    def list_nodes(self, board):
        """The nodes in this board's list that clients know; empty if it does not respond."""
        status, rows = self._managers.request(board, "GET", "/nodes", timeout=POLL_TIMEOUT_S)
        return [row for row in rows if row["ID"] in self.nodes()] if status == 200 else []

    def summary(self):
        return f"{self._rejoins} boards rejoined"

    # --- rejoining

    def run(self):
        while not self._stopping.wait(POLL_INTERVAL_S):
            for board in self._boards:
                self._reconcile_board(board)

    def stop(self):
        self._stopping.set()
        self.join(60)

    def _add_node(self, name, node, begun, spec):
        self._recorder.record_existing(begun, f"node/{node}", spec, node_digest)
        with self._lock:
            self._node_of[name] = node
            self._nodes.append(node)
            self._all.append(node)

    def _reconcile_board(self, board):
        """Returns why the board is not in the cluster, or None. Makes an inactive board join."""
        try:
            _, info = send_request(board, "GET", "/info", timeout=POLL_TIMEOUT_S)
            state, node = info["Swarm"]["LocalNodeState"], info["Swarm"]["NodeID"]
            if state == "active":
                if self._node_of.get(board.name) != node:
                    begun, role = self._pending_joins.pop(board.name)
                    self._add_node(board.name, node, begun, {"Role": role, "Availability": "active"})
                    self._rejoins += 1
                return None
            if state == "error":  # it was removed; leaving confirms this
                return f"error, leave: {send_request(board, 'POST', '/swarm/leave?force=true')}"
            return f"{state}, join: {self._request_join(board)}" if state == "inactive" else state
        except NoResponse:
            return "no response"

    def _request_join(self, board):
        # An attempt without a response may have worked. So all attempts use the same role, and the
        # node was created after the first of them.
        role = self._rng.choice(("worker",) * 5 + ("manager",))
        _, role = self._pending_joins.setdefault(board.name, (time.monotonic_ns(), role))
        status, swarm = self._managers.request(self._managers.pick(self._rng), "GET", "/swarm")
        if status != 200:
            return "no token"
        token = swarm["JoinTokens"][role.capitalize()]
        return send_request(board, "POST", "/swarm/join", {"JoinToken": token})  # its old node may still have its name

    # --- restoring

    def restore(self, managers):
        """Waits until all boards are in the cluster, exactly `managers` are managers, all nodes are
        active, and no node is without a board."""
        # Longer than the minute for which a board with old tokens is refused.
        wait_for("every board to be in the cluster", self._all_joined, 90, interval=0.2)
        wait_for("the original roles and availability", lambda: self._reconcile_nodes(managers), 60, interval=0.5)

    def _list_nodes_anywhere(self):
        """Returns a manager and its list of nodes. Their names may have suffixes."""
        for board in self._boards:
            try:
                status, rows = self._managers.request(board, "GET", "/nodes")
            except NoResponse:
                continue
            if status == 200:
                return board, rows
        raise Failed("no board responds as a manager")

    def _all_joined(self):
        out = {board.name: self._reconcile_board(board) for board in self._boards}
        rows = {row["ID"] for row in self._list_nodes_anywhere()[1]}
        for name, node in self._node_of.items():
            if node not in rows and not out[name]:
                out[name] = "it does not know that it was removed"
        out = {name: why for name, why in out.items() if why}
        if out:
            raise Failed(f"outside: {out}")
        return True

    def _reconcile_nodes(self, managers):
        """Takes the next steps: first promotions, then demotions, then removals."""
        manager, rows = self._list_nodes_anywhere()
        names = {node: name for name, node in self._node_of.items()}
        steps = []
        for row in rows:
            spec, name = row["Spec"], names.get(row["ID"])
            role = "manager" if name in managers else "worker"
            if name is None and spec["Role"] == "worker":
                steps.append((2, row, None))
            elif spec["Role"] != role or (name and spec["Availability"] != "active"):
                steps.append((0 if role == "manager" else 1, row,
                              {**spec, "Role": role, "Availability": "active"}))
        if not steps:
            return True
        first = min(step[0] for step in steps)
        for _, row, spec in (step for step in steps if step[0] == first):
            self._update_or_remove(manager, row, spec)
        raise Failed([(names.get(row["ID"], row["ID"]), row["Spec"]["Role"],
                       row["Spec"]["Availability"]) for _, row, _ in steps])

    def _update_or_remove(self, manager, row, spec):
        if row["ID"] not in self._all:  # a board asked to join, but never got the response
            self._update_or_remove_unrecorded(manager, row, spec)
        elif spec is None:
            self._recorder.remove_node(manager, "order", row["ID"], force=True)
        else:
            self._recorder.update_node(manager, "order", row, spec)

    @staticmethod
    def _update_or_remove_unrecorded(manager, row, spec):
        path = f"/nodes/{row['ID']}"
        if spec is None:
            manager.request("DELETE", path + "?force=true")
        else:
            manager.request("POST", f"{path}/update?version={row['Version']['Index']}", spec)
