"""Sends requests to a board's API, and chooses boards when any of them may be a manager."""
import json
import time

from .board import Connection
from .waiting import regardless_of_load

REQUEST_TIMEOUT_S = 20  # must exceed the 15 s of a forwarded request, so that its error arrives
WORKER_RETRY_DELAY_S = 1  # how long a worker is skipped; short, because it may be promoted


class NoResponse(Exception):
    """There was no response. `sent`: the request may still have worked."""

    def __init__(self, sent):
        super().__init__()
        self.sent = sent


def send_request(board, method, path, body=None, timeout=REQUEST_TIMEOUT_S):
    """Returns the status and the parsed body. Raises NoResponse. `timeout` is in seconds."""
    connection = Connection(board.socket_path, regardless_of_load(timeout))  # It expires when the board is frozen.
    try:
        connection.connect()
    except OSError:
        raise NoResponse(sent=False) from None
    try:
        connection.request(method, path, None if body is None else json.dumps(body).encode(),
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        raw = response.read()
        return response.status, json.loads(raw) if raw else None
    except Exception:  # half a response, a reset, a timeout: the result is unknown
        raise NoResponse(sent=True) from None
    finally:
        connection.close()


def message_of(response_body):
    return response_body.get("message", "") if isinstance(response_body, dict) else ""


def is_not_a_manager(status, response_body):
    """Whether a worker has rejected the request. It does so before the request has any effect."""
    return status == 503 and message_of(response_body).startswith("This node is not a swarm manager")


class ManagerPool:
    """Any board may be a manager now. One that reports that it is not is skipped for a while."""

    def __init__(self, boards, first):
        self.first = first
        self._boards = list(boards)
        self._skipped_until = {}

    def pick(self, rng):
        now = time.monotonic()
        candidates = [board for board in self._boards
                      if self._skipped_until.get(board.name, 0) <= now]
        return rng.choice(candidates or self._boards)

    def request(self, board, method, path, body=None, timeout=REQUEST_TIMEOUT_S):
        status, response_body = send_request(board, method, path, body, timeout)
        if is_not_a_manager(status, response_body):
            self._skipped_until[board.name] = time.monotonic() + WORKER_RETRY_DELAY_S
        return status, response_body
