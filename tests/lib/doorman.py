"""The Doorman: knows which board is which node, lets boards that left or were removed in again, and
puts the cluster in order at the end."""
import random
import threading
import time

from .asking import Unanswered, ask
from .history import node_digest
from .waiting import Failed, wait_for

ROUND_S = 0.3
PATIENCE_S = 3  # short, because the board may be frozen


class Doorman(threading.Thread):
    def __init__(self, ledger, managers, boards, seed):
        super().__init__(daemon=True)
        self._ledger = ledger
        self._managers = managers
        self._boards = list(boards)
        self._dice = random.Random(seed)
        self._enough = threading.Event()
        self._lock = threading.Lock()
        self._node_of = {}  # name of a board -> its node id
        self._nodes = []  # node ids that may be in the cluster
        self._all = []
        self._asked = {}  # name of a board -> (when it first asked to join, its role)
        self._let_in_again = 0
        for row in managers.first.get("/nodes"):
            self._note(row["Description"]["Hostname"], row["ID"], time.monotonic_ns(), row["Spec"])

    # --- for the clients

    def nodes(self):
        with self._lock:
            return list(self._nodes)

    def all_nodes(self):
        """Includes removed nodes."""
        with self._lock:
            return list(self._all)

    def is_gone(self, node):
        with self._lock:
            if node in self._nodes and len(self._nodes) > 1:
                self._nodes.remove(node)

    def board_of(self, node):
        with self._lock:
            return next((board for board in self._boards if self._node_of.get(board.name) == node),
                        None)

    def rows(self, board):
        """The nodes in this board's list that clients know; empty if it does not answer."""
        status, rows = self._managers.ask(board, "GET", "/nodes", patience=PATIENCE_S)
        return [row for row in rows if row["ID"] in self.nodes()] if status == 200 else []

    def summary(self):
        return f"{self._let_in_again} boards let in again"

    # --- letting in

    def run(self):
        while not self._enough.wait(ROUND_S):
            for board in self._boards:
                self._look(board)

    def stop(self):
        self._enough.set()
        self.join(60)

    def _note(self, name, node, begun, spec):
        self._ledger.note_made(begun, f"node/{node}", spec, node_digest)
        with self._lock:
            self._node_of[name] = node
            self._nodes.append(node)
            self._all.append(node)

    def _look(self, board):
        """Returns why the board is not in the cluster, or None. Tells a board outside to join."""
        try:
            _, info = ask(board, "GET", "/info", patience=PATIENCE_S)
            state, node = info["Swarm"]["LocalNodeState"], info["Swarm"]["NodeID"]
            if state == "active":
                if self._node_of.get(board.name) != node:
                    begun, role = self._asked.pop(board.name)
                    self._note(board.name, node, begun, {"Role": role, "Availability": "active"})
                    self._let_in_again += 1
                return None
            if state == "error":  # it was removed; leaving confirms this
                return f"error, leave: {ask(board, 'POST', '/swarm/leave?force=true')}"
            return f"{state}, join: {self._let_in(board)}" if state == "inactive" else state
        except Unanswered:
            return "no answer"

    def _let_in(self, board):
        # An attempt without an answer may have worked. So all attempts use the same role, and the
        # node was created after the first of them.
        role = self._dice.choice(("worker",) * 5 + ("manager",))
        _, role = self._asked.setdefault(board.name, (time.monotonic_ns(), role))
        status, swarm = self._managers.ask(self._managers.draw(self._dice), "GET", "/swarm")
        if status != 200:
            return "no token"
        token = swarm["JoinTokens"][role.capitalize()]
        return ask(board, "POST", "/edgeswarm/v1/join", {"token": token, "addresses": []})

    # --- order

    def put_in_order(self, managers):
        """All boards are in the cluster, exactly these managers are managers, all nodes are active,
        and no node is without a board."""
        # Longer than the minute for which a board with old tokens is refused.
        wait_for("every board to be in the cluster", self._all_in, 90, pause=0.2)
        wait_for("the cluster to be in order", lambda: self._in_order(managers), 60, pause=0.5)

    def _ask_any(self):
        """Returns a manager and its list of nodes. Their names may not be unique."""
        for board in self._boards:
            try:
                status, rows = self._managers.ask(board, "GET", "/nodes")
            except Unanswered:
                continue
            if status == 200:
                return board, rows
        raise Failed("no board answers as a manager")

    def _all_in(self):
        out = {board.name: self._look(board) for board in self._boards}
        rows = {row["ID"] for row in self._ask_any()[1]}
        for name, node in self._node_of.items():
            if node not in rows and not out[name]:
                out[name] = "it does not know that it was removed"
        out = {name: why for name, why in out.items() if why}
        if out:
            raise Failed(f"outside: {out}")
        return True

    def _in_order(self, managers):
        """Takes the next steps: first promotions, then demotions, then removals."""
        manager, rows = self._ask_any()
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
            self._take_step(manager, row, spec)
        raise Failed([(names.get(row["ID"], row["ID"]), row["Spec"]["Role"],
                       row["Spec"]["Availability"]) for _, row, _ in steps])

    def _take_step(self, manager, row, spec):
        if row["ID"] not in self._all:  # a board asked to join, but never got the answer
            self._take_step_unjudged(manager, row, spec)
        elif spec is None:
            self._ledger.remove_node(manager, "order", row["ID"], force=True)
        else:
            self._ledger.update_node(manager, "order", row, spec)

    @staticmethod
    def _take_step_unjudged(manager, row, spec):
        path = f"/nodes/{row['ID']}"
        if spec is None:
            manager.request("DELETE", path + "?force=true")
        else:
            manager.request("POST", f"{path}/update?version={row['Version']['Index']}", spec)
