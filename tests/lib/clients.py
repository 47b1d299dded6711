"""Clients: threads that send all kinds of writes through all managers, read the results, and keep a
history of the answers (history.py)."""
import collections
import random
import threading
import time

from .asking import PATIENCE_S, Unanswered, ask
from .history import ABSENT, CLUSTER, cluster_digest, outcome_of, service_digest

COUNT = 8
# The first letter gives the mode: s replicated, g global, j replicated job, k global job.
SERVICES = ("s0", "s1", "s2", "s3", "s4", "s5", "s6", "g0", "g1", "j0", "j1", "k0")
SMALL, BIG, TOO_BIG = 2_000, 450_000, 600_000
FEWEST_MANAGERS = 2
STAYS = "trap exit TERM; sleep 1d & wait"
ENDS = "sleep 0.2; [ $((RANDOM % 3)) != 0 ]"
HOUR_NS = 3_600 * 10**9


def draw_mode(name, dice):
    if name[0] == "s":
        return {"Replicated": {"Replicas": dice.randint(0, 2)}}
    if name[0] == "g":
        return {"Global": {}}
    if name[0] == "j":
        return {"ReplicatedJob": {"MaxConcurrent": dice.randint(1, 2),
                                  "TotalCompletions": dice.randint(1, 3)}}
    return {"GlobalJob": {}}


def draw_payload(dice):
    size = dice.choice((0,) * 6 + (SMALL,) * 3 + (BIG,))
    if size == BIG and dice.random() < 0.1:
        size = TOO_BIG
    return "b" * dice.randint(size // 2, size)


def draw_service(name, dice):
    script = STAYS if name[0] in "sg" else ENDS
    return {"Name": name, "Mode": draw_mode(name, dice), "Labels": {"payload": draw_payload(dice)},
            "TaskTemplate": {
                "ContainerSpec": {"Image": "busybox:latest", "Env": ["ONE=1"],
                                  "Args": ["sh", "-c", script]},
                "RestartPolicy": {"Condition": "any", "Delay": 500_000_000, "MaxAttempts": 0},
                "Resources": {"Reservations": {"MemoryBytes": 8 << 20}}}}


class Clients:
    """`doorman`: knows the nodes, and lets boards in again after the clients removed them."""

    def __init__(self, ledger, managers, doorman, seed):
        self._ledger = ledger
        self._managers = managers
        self._doorman = doorman
        self._seed = seed
        self._enough = threading.Event()
        self._threads = []
        self._moves = collections.Counter()
        spec = managers.first.get("/swarm")["Spec"]
        ledger.note_made(time.monotonic_ns(), CLUSTER, spec, cluster_digest)

    def start(self):
        uses = (self._use_service,) * 7 + (self._use_node,) * 2 + (self._use_cluster,)
        self._threads = [threading.Thread(target=self._run, args=(number, uses, 0.1), daemon=True)
                         for number in range(COUNT)]
        # Only one thread moves nodes: two at once could together leave too few managers.
        self._threads.append(threading.Thread(target=self._run, args=(COUNT, (self._move,), 1.5),
                                              daemon=True))
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._enough.set()
        for thread in self._threads:
            thread.join(2 * PATIENCE_S)

    def summary(self):
        return ", ".join(f"{count} {what}" for what, count in sorted(self._moves.items()))

    def read_all(self, board):
        ledger = self._ledger
        reads = [ledger.read_service(board, "last", name) for name in SERVICES]
        reads += [ledger.read_node(board, "last", node) for node in self._doorman.all_nodes()]
        return all((*reads, ledger.read_cluster(board, "last")))

    def _run(self, number, uses, pause_s):
        dice = random.Random(self._seed * 1_000 + number)
        client = f"c{number}"
        while not self._enough.is_set():
            try:
                dice.choice(uses)(client, dice)
            except Unanswered:
                pass
            self._enough.wait(dice.uniform(0, pause_s))

    def _use_service(self, client, dice):
        name = dice.choice(SERVICES)
        seen = self._ledger.read_service(self._managers.draw(dice), client, name)
        if not seen:
            return
        board = self._managers.draw(dice)
        if seen == ABSENT:
            spec = draw_service(name, dice)
            number = self._ledger.sign(spec, service_digest, makes=True)
            self._ledger.write(board, client, f"service/{name}", "create", "/services/create", spec,
                               made=number, value=number)
        else:
            self._change_service(board, client, dice, seen)

    def _change_service(self, board, client, dice, seen):
        spec = seen["Spec"]
        name = f"service/{spec['Name']}"
        made = spec["Labels"]["made"]
        version = seen["Version"]["Index"]
        what = dice.random()
        if what < 0.2:
            self._ledger.write(board, client, name, "remove", f"/services/{seen['ID']}",
                               method="DELETE", made=made)
            return
        path = f"/services/{seen['ID']}/update?version={version}"
        if what < 0.3:
            self._ledger.write(board, client, name, "rollback", path + "&rollback=previous", spec,
                               made=made, version=version)
            return
        spec["Mode"] = draw_mode(spec["Name"], dice)
        if what < 0.6:
            spec["Labels"]["payload"] = draw_payload(dice)
            spec["TaskTemplate"]["ContainerSpec"]["Env"] = [f"ONE={dice.randint(1, 9)}"]
        number = self._ledger.sign(spec, service_digest)
        self._ledger.write(board, client, name, "update", path, spec,
                           made=made, version=version, value=number)

    def _read_node(self, client, dice, node):
        seen = self._ledger.read_node(self._managers.draw(dice), client, node)
        if seen == ABSENT:
            self._doorman.is_gone(node)
        return None if seen == ABSENT else seen

    def _use_node(self, client, dice):
        seen = self._read_node(client, dice, dice.choice(self._doorman.nodes()))
        if not seen:
            return
        spec = seen["Spec"]
        if dice.random() < 0.5:
            spec["Availability"] = dice.choice(("active", "active", "pause", "drain"))
        else:
            spec["Labels"] = {"zone": f"z{dice.randint(0, 3)}"}
        if dice.random() < 0.05:
            spec["Labels"]["huge"] = "h" * 3_000_000
        self._ledger.update_node(self._managers.draw(dice), client, seen, spec)

    def _use_cluster(self, client, dice):
        seen = self._ledger.read_cluster(self._managers.draw(dice), client)
        if not seen:
            return
        spec = seen["Spec"]
        spec["Orchestration"]["TaskHistoryRetentionLimit"] = dice.randint(1, 5)
        spec["CAConfig"]["NodeCertExpiry"] = dice.choice((1, 24, 2_160)) * HOUR_NS
        number = self._ledger.sign(spec, cluster_digest)
        version = seen["Version"]["Index"]
        # Rarely, because a board with a token that was just rotated is refused, and after five such
        # attempts for a minute.
        rotate = dice.choice(("",) * 6 + ("&rotateWorkerToken=true", "&rotateManagerToken=true"))
        self._ledger.write(self._managers.draw(dice), client, CLUSTER, "update",
                           f"/swarm/update?version={version}{rotate}", spec,
                           version=version, value=number)

    # --- nodes that change their role, leave, or are removed

    def _move(self, client, dice):
        rows = self._doorman.rows(self._managers.draw(dice))
        if rows:
            moves = (self._change_role,) * 6 + (self._remove_node,) * 3 + (self._leave,)
            dice.choice(moves)(client, dice, rows)

    def _change_role(self, client, dice, rows):
        managers = [row["ID"] for row in rows if row["Spec"]["Role"] == "manager"]
        node = dice.choice(rows)["ID"]
        if node in managers and len(managers) <= FEWEST_MANAGERS:
            return
        seen = self._read_node(client, dice, node)
        if not seen:
            return
        spec = seen["Spec"]
        spec["Role"] = "worker" if node in managers else "manager"
        outcome = self._ledger.update_node(self._managers.draw(dice), client, seen, spec)
        self._count("demotions" if node in managers else "promotions", outcome)

    def _remove_node(self, client, dice, rows):
        """Refused for managers, and without force for workers that are ready."""
        workers = [row for row in rows if row["Spec"]["Role"] == "worker"]
        row = dice.choice(rows if dice.random() < 0.2 or not workers else workers)
        force = dice.random() < 0.5
        outcome = self._ledger.remove_node(self._managers.draw(dice), client, row["ID"], force)
        self._count("removals", outcome)

    def _leave(self, _, dice, rows):
        """The node stays in the list, as down."""
        workers = {row["ID"] for row in rows if row["Spec"]["Role"] == "worker"}
        board = self._doorman.board_of(dice.choice(sorted(workers))) if workers else None
        if board is not None:
            status, answer = ask(board, "POST", "/swarm/leave")
            self._count("leaves", outcome_of("leave", status, answer))

    def _count(self, what, outcome):
        self._moves[what + ("" if outcome == "ok" else " refused")] += 1
