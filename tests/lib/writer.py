"""A Writer creates and updates services all the time, and remembers which writes were
acknowledged."""
import threading
import time

from .waiting import TIMEOUT_SCALE, Failed, regardless_of_load

REQUEST_TIMEOUT_S = regardless_of_load(20)  # must exceed the 15 s of a forwarded request, so that its error arrives


def spec(name, value):
    return {"Name": name, "Labels": {"value": value}, "Mode": {"Replicated": {"Replicas": 0}},
            "TaskTemplate": {"ContainerSpec": {"Image": "busybox:latest"}}}


def create(board, name, value):
    status, _ = board.request("POST", "/services/create", spec(name, value), timeout=REQUEST_TIMEOUT_S)
    return status


def update(board, name, value):
    status, service = board.request("GET", f"/services/{name}", timeout=REQUEST_TIMEOUT_S)
    if status != 200:
        return status
    path = f"/services/{service['ID']}/update?version={service['Version']['Index']}"
    status, _ = board.request("POST", path, spec(name, value), timeout=REQUEST_TIMEOUT_S)
    return status


class Writer(threading.Thread):
    """Each service has a label `value` and no replicas, because the test only measures writes."""
    def __init__(self, boards, prefix="w"):
        super().__init__(daemon=True)
        self._boards = boards
        self._prefix = prefix
        self._stopping = threading.Event()
        self.acknowledged = {}  # name -> value; the cluster must not lose any of them
        self.uncertain = {}  # name -> values without a response: both outcomes are right
        self.accepted_at = []  # (sent, acknowledged) times of each acknowledged write
        self.refused = 0

    def run(self):
        number = 0
        while not self._stopping.is_set():
            number += 1
            name = f"{self._prefix}-{number // 2}"
            if number % 2 == 0:
                self._write(name, str(number), create)
            elif name in self.acknowledged:
                self._write(name, str(number), update)

    def stop(self):
        self._stopping.set()
        self.join(30)

    def seconds_until_write_after(self, moment, timeout=20):
        """Seconds from `moment` until the first response to a write that began after it."""
        timeout *= TIMEOUT_SCALE
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            times = [end for begin, end in list(self.accepted_at) if begin >= moment]
            if times:
                return min(times) - moment
            time.sleep(0.005)
        raise Failed(f"expected an accepted write within {timeout} s, saw none")

    def _write(self, name, value, send):
        """Sends the write to one manager after the other, until one accepts it."""
        sent_at = time.monotonic()
        for board in self._boards:
            if not board.is_running:
                continue
            try:
                status = send(board, name, value)
            except AssertionError:
                self.uncertain.setdefault(name, set()).add(value)
                continue
            if status in (200, 201):
                self.acknowledged[name] = value
                self.accepted_at.append((sent_at, time.monotonic()))
                return
            if status == 409 and value in self.uncertain.get(name, ()):
                return  # the first attempt had worked after all
            if status >= 500:  # "The cluster lost its leader before …": the write may still succeed
                self.uncertain.setdefault(name, set()).add(value)
            self.refused += 1
        time.sleep(0.01)

    def lost(self, board):
        """Acknowledged writes that the cluster does not have."""
        held = {service["Spec"]["Name"]: service["Spec"]["Labels"].get("value")
                for service in board.get("/services")}
        return {name: (value, held.get(name)) for name, value in self.acknowledged.items()
                if held.get(name) != value and held.get(name) not in self.uncertain.get(name, ())}
