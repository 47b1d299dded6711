"""The clients' history of requests and responses, in the format of tests/linearizability/history.h."""
import collections
import hashlib
import json
import threading
import time

from .api_requests import NoResponse, is_not_a_manager, message_of

ABSENT = "absent"
CLUSTER = "cluster"


class History:
    def __init__(self):
        self._lock = threading.Lock()
        self._lines = []
        self.counts = collections.Counter()

    def add(self, begun, client, name, kind, outcome, made="", version=0, value=""):
        ended = "-" if outcome == "unknown" else time.monotonic_ns()
        fields = [begun, ended, client, name, kind]
        fields += [f"made={made}"] if made else []
        fields += [f"version={version}"] if version else []
        fields += [f"value={value}"] if value else []
        line = " ".join(str(word) for word in (*fields, outcome))
        with self._lock:
            self._lines.append((begun, line))
            self.counts["reads" if kind == "read" else outcome] += 1

    def summary(self):
        return ", ".join(f"{count} {what}" for what, count in sorted(self.counts.items()))

    def write(self, path):
        with open(path, "w") as file:
            file.writelines(line + "\n" for _, line in sorted(self._lines))


def outcome_of(kind, status, response):
    """The outcome that a response claims: see core/base/result.h and the API's table of errors."""
    if status in (200, 201):
        return "ok"
    if status == 409:
        return "exists" if kind == "create" else "failed"
    if status == 404:
        return "missing"
    if status in (400, 403, 413, 429, 501) or is_not_a_manager(status, response):
        return "failed"
    return "failed" if "out of sequence" in message_of(response) else "unknown"


def digest(*parts):
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


def service_digest(spec):
    return digest(spec.get("Labels"), spec["TaskTemplate"]["ContainerSpec"].get("Env"),
                  spec["Mode"])


def node_digest(spec):
    return digest(spec.get("Labels") or {}, spec["Availability"], spec["Role"])


def cluster_digest(spec):
    return digest(spec.get("Labels") or {}, spec["Orchestration"]["TaskHistoryRetentionLimit"],
                  spec["CAConfig"]["NodeCertExpiry"])


class HistoryRecorder:
    """Sends requests, and records them and their responses in the history.

    Each write has a number, which is in the labels of its object. The recorder keeps a digest of
    what was sent with it. A later read that shows the number with other content fails the
    linearizability check.
    """

    def __init__(self, managers):
        self._managers = managers
        self._lock = threading.Lock()
        self._numbers = 0
        self._digests = {}  # number of a write -> digest of what it sent
        self._modes = {}  # number of a write -> the mode that it sent, if it wrote a service
        self.history = History()

    def _value(self, labels, seen):
        number = (labels or {}).get("w", "")
        if not number:
            return "first-" + seen[:8]
        return number if self._digests.get(number) == seen else f"{number}-changed-{seen[:8]}"

    def record_existing(self, begun, name, spec, digest_of):
        """Records an object with this specification that no client's write created."""
        self.history.add(begun, "first", name, "create", "ok",
                         value=self._value(spec.get("Labels"), digest_of(spec)))

    def _read(self, board, client, name, path, digest_of):
        """Returns the object, ABSENT, or None if there was no clear response."""
        begun = time.monotonic_ns()
        try:
            status, seen = self._managers.request(board, "GET", path)
        except NoResponse:
            return None
        if status == 404:
            self.history.add(begun, client, name, "read", "absent")
            return ABSENT
        if status != 200:
            return None
        labels = seen["Spec"].get("Labels") or {}
        self.history.add(begun, client, name, "read", "ok", labels.get("made", ""),
                         seen["Version"]["Index"], self._value(labels, digest_of(seen["Spec"])))
        return seen

    def read_service(self, board, client, name):
        return self._read(board, client, f"service/{name}", f"/services/{name}", service_digest)

    def read_node(self, board, client, node):
        return self._read(board, client, f"node/{node}", f"/nodes/{node}", node_digest)

    def read_cluster(self, board, client):
        return self._read(board, client, CLUSTER, "/swarm", cluster_digest)

    def tag_write(self, spec, digest_of, creates=False):
        """Puts the next write number into the labels, stores the digest, and returns the number.

        `creates`: the number also distinguishes the object from others with the same name.
        """
        with self._lock:
            self._numbers += 1
            number = f"w{self._numbers}"
        spec["Labels"] = {**(spec.get("Labels") or {}), "w": number}
        if creates:
            spec["Labels"]["made"] = number
        self._digests[number] = digest_of(spec)
        self._modes[number] = spec.get("Mode")
        return number

    def write(self, board, client, name, kind, path, body=None, method="POST", **seen):
        """Returns an outcome of tests/linearizability/history.h, or None if the request was never sent."""
        begun = time.monotonic_ns()
        try:
            status, response = self._managers.request(board, method, path, body)
            outcome = outcome_of(kind, status, response)
        except NoResponse as error:
            if not error.sent:
                return None
            outcome = "unknown"
        self.history.add(begun, client, name, kind, outcome, **seen)
        return outcome

    def roll_back_service(self, board, client, seen):
        """Pre: `seen` is the service as last read.

        The target is its `PreviousSpec`. That is not always the write before the last, which may never have worked, and it may have the
        mode of a later write (docs/internals/design/releases.md#going-back). If it differs from its write in more than the mode, the
        history names the write, so that the next read fails the check.
        """
        spec, previous, version = seen["Spec"], seen.get("PreviousSpec"), seen["Version"]["Index"]
        target = previous["Labels"]["w"] if previous else ""
        if previous and service_digest({**previous, "Mode": self._modes[target]}) == self._digests[target]:
            target = self._value(previous["Labels"], service_digest(previous))
        return self.write(board, client, f"service/{spec['Name']}", "rollback",
                          f"/services/{seen['ID']}/update?version={version}&rollback=previous", spec,
                          made=spec["Labels"]["made"], version=version, value=target)

    def update_node(self, board, client, seen, spec):
        """Pre: `seen` is the node as last read."""
        number = self.tag_write(spec, node_digest)
        version = seen["Version"]["Index"]
        return self.write(board, client, f"node/{seen['ID']}", "update",
                          f"/nodes/{seen['ID']}/update?version={version}", spec,
                          version=version, value=number)

    def remove_node(self, board, client, node, force):
        return self.write(board, client, f"node/{node}", "remove",
                          f"/nodes/{node}?force={'true' if force else 'false'}", method="DELETE")
