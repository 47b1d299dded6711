"""Clients: threads that send all kinds of writes through all managers, read the results, and keep a
history of the responses (history.py)."""
import collections
import random
import threading
import time

from .api_requests import REQUEST_TIMEOUT_S, NoResponse, send_request
from .history import ABSENT, CLUSTER, cluster_digest, outcome_of, service_digest

CLIENT_COUNT = 8
# The first letter gives the mode: s replicated, g global, j replicated job, k global job.
SERVICES = ("s0", "s1", "s2", "s3", "s4", "s5", "s6", "g0", "g1", "j0", "j1", "k0")
# Sizes of a label. A service may have 512 KiB, so only the last can exceed the limit.
SMALL_BYTES, BIG_BYTES, TOO_BIG_BYTES = 2_000, 450_000, 600_000
MIN_MANAGERS = 2
SERVICE_SCRIPT = "trap exit TERM; sleep 1d & wait"
JOB_SCRIPT = "sleep 0.2; [ $((RANDOM % 3)) != 0 ]"
HOUR_NS = 3_600 * 10**9


def random_mode(name, rng):
    if name[0] == "s":
        return {"Replicated": {"Replicas": rng.randint(0, 2)}}
    if name[0] == "g":
        return {"Global": {}}
    if name[0] == "j":
        return {"ReplicatedJob": {"MaxConcurrent": rng.randint(1, 2),
                                  "TotalCompletions": rng.randint(1, 3)}}
    return {"GlobalJob": {}}


def random_payload(rng):
    size = rng.choice((0,) * 6 + (SMALL_BYTES,) * 3 + (BIG_BYTES,))
    if size == BIG_BYTES and rng.random() < 0.1:
        size = TOO_BIG_BYTES
    return "b" * rng.randint(size // 2, size)


def random_service(name, rng):
    script = SERVICE_SCRIPT if name[0] in "sg" else JOB_SCRIPT
    return {"Name": name, "Mode": random_mode(name, rng), "Labels": {"payload": random_payload(rng)},
            "TaskTemplate": {
                "ContainerSpec": {"Image": "busybox:latest", "Env": ["ONE=1"],
                                  "Args": ["sh", "-c", script]},
                "RestartPolicy": {"Condition": "any", "Delay": 500_000_000, "MaxAttempts": 0},
                "Resources": {"Reservations": {"MemoryBytes": 8 << 20}}}}


class Clients:
    """`membership`: the MembershipTracker, which rejoins the boards that the clients remove."""

    def __init__(self, recorder, managers, membership, seed):
        self._recorder = recorder
        self._managers = managers
        self._membership = membership
        self._seed = seed
        self._stopping = threading.Event()
        self._threads = []
        self._membership_changes = collections.Counter()
        spec = managers.first.get("/swarm")["Spec"]
        recorder.record_existing(time.monotonic_ns(), CLUSTER, spec, cluster_digest)

    def start(self):
        operations = (self._use_service,) * 7 + (self._use_node,) * 2 + (self._use_cluster,)
        self._threads = [threading.Thread(target=self._run, args=(number, operations, 0.1), daemon=True)
                         for number in range(CLIENT_COUNT)]
        # Only one thread changes the membership: two at once could together leave too few managers.
        self._threads.append(threading.Thread(target=self._run, args=(CLIENT_COUNT, (self._change_membership,), 1.5),
                                              daemon=True))
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join(2 * REQUEST_TIMEOUT_S)

    def summary(self):
        return ", ".join(f"{count} {what}" for what, count in sorted(self._membership_changes.items()))

    def read_all(self, board):
        recorder = self._recorder
        reads = [recorder.read_service(board, "last", name) for name in SERVICES]
        reads += [recorder.read_node(board, "last", node) for node in self._membership.all_nodes()]
        return all((*reads, recorder.read_cluster(board, "last")))

    def _run(self, number, operations, max_delay_s):
        rng = random.Random(self._seed * 1_000 + number)
        client = f"c{number}"
        while not self._stopping.is_set():
            try:
                rng.choice(operations)(client, rng)
            except NoResponse:
                pass
            self._stopping.wait(rng.uniform(0, max_delay_s))

    def _use_service(self, client, rng):
        name = rng.choice(SERVICES)
        seen = self._recorder.read_service(self._managers.pick(rng), client, name)
        if not seen:
            return
        board = self._managers.pick(rng)
        if seen == ABSENT:
            spec = random_service(name, rng)
            number = self._recorder.tag_write(spec, service_digest, creates=True)
            self._recorder.write(board, client, f"service/{name}", "create", "/services/create", spec,
                                 made=number, value=number)
        else:
            self._change_service(board, client, rng, seen)

    def _change_service(self, board, client, rng, seen):
        spec = seen["Spec"]
        name = f"service/{spec['Name']}"
        made = spec["Labels"]["made"]
        version = seen["Version"]["Index"]
        roll = rng.random()
        if roll < 0.2:
            self._recorder.write(board, client, name, "remove", f"/services/{seen['ID']}",
                                 method="DELETE", made=made)
            return
        if roll < 0.3:
            self._recorder.roll_back_service(board, client, seen)
            return
        spec["Mode"] = random_mode(spec["Name"], rng)
        if roll < 0.6:
            spec["Labels"]["payload"] = random_payload(rng)
            spec["TaskTemplate"]["ContainerSpec"]["Env"] = [f"ONE={rng.randint(1, 9)}"]
        number = self._recorder.tag_write(spec, service_digest)
        self._recorder.write(board, client, name, "update", f"/services/{seen['ID']}/update?version={version}", spec,
                             made=made, version=version, value=number)

    def _read_node(self, client, rng, node):
        seen = self._recorder.read_node(self._managers.pick(rng), client, node)
        if seen == ABSENT:
            self._membership.forget_node(node)
        return None if seen == ABSENT else seen

    def _use_node(self, client, rng):
        seen = self._read_node(client, rng, rng.choice(self._membership.nodes()))
        if not seen:
            return
        spec = seen["Spec"]
        if rng.random() < 0.5:
            spec["Availability"] = rng.choice(("active", "active", "pause", "drain"))
        else:
            spec["Labels"] = {"zone": f"z{rng.randint(0, 3)}"}
        if rng.random() < 0.05:
            spec["Labels"]["huge"] = "h" * 3_000_000
        self._recorder.update_node(self._managers.pick(rng), client, seen, spec)

    def _use_cluster(self, client, rng):
        seen = self._recorder.read_cluster(self._managers.pick(rng), client)
        if not seen:
            return
        spec = seen["Spec"]
        spec["Orchestration"]["TaskHistoryRetentionLimit"] = rng.randint(1, 5)
        spec["CAConfig"]["NodeCertExpiry"] = rng.choice((1, 24, 2_160)) * HOUR_NS
        number = self._recorder.tag_write(spec, cluster_digest)
        version = seen["Version"]["Index"]
        # Rarely, because a board with a token that was just rotated is refused, and after five such
        # attempts for a minute.
        rotate = rng.choice(("",) * 6 + ("&rotateWorkerToken=true", "&rotateManagerToken=true"))
        self._recorder.write(self._managers.pick(rng), client, CLUSTER, "update",
                             f"/swarm/update?version={version}{rotate}", spec,
                             version=version, value=number)

    # --- nodes that change their role, leave, or are removed

    def _change_membership(self, client, rng):
        rows = self._membership.list_nodes(self._managers.pick(rng))
        if rows:
            changes = (self._change_role,) * 6 + (self._remove_node,) * 3 + (self._leave,)
            rng.choice(changes)(client, rng, rows)

    def _change_role(self, client, rng, rows):
        managers = [row["ID"] for row in rows if row["Spec"]["Role"] == "manager"]
        node = rng.choice(rows)["ID"]
        if node in managers and len(managers) <= MIN_MANAGERS:
            return
        seen = self._read_node(client, rng, node)
        if not seen:
            return
        spec = seen["Spec"]
        spec["Role"] = "worker" if node in managers else "manager"
        outcome = self._recorder.update_node(self._managers.pick(rng), client, seen, spec)
        self._count("demotions" if node in managers else "promotions", outcome)

    def _remove_node(self, client, rng, rows):
        """Refused for managers, and without force for workers that are ready."""
        workers = [row for row in rows if row["Spec"]["Role"] == "worker"]
        row = rng.choice(rows if rng.random() < 0.2 or not workers else workers)
        force = rng.random() < 0.5
        outcome = self._recorder.remove_node(self._managers.pick(rng), client, row["ID"], force)
        self._count("removals", outcome)

    def _leave(self, _, rng, rows):
        """The node stays in the list, as down."""
        workers = {row["ID"] for row in rows if row["Spec"]["Role"] == "worker"}
        board = self._membership.board_of(rng.choice(sorted(workers))) if workers else None
        if board is not None:
            status, response = send_request(board, "POST", "/swarm/leave")
            self._count("leaves", outcome_of("leave", status, response))

    def _count(self, what, outcome):
        self._membership_changes[what + ("" if outcome == "ok" else " refused")] += 1
