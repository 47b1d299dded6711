"""Sends requests to a board's API, and chooses boards when any of them may be a manager."""
import json
import time

from .board import Connection

PATIENCE_S = 20  # more than the manager's own timeout, so that its answer arrives
WORKER_PAUSE_S = 1


class Unanswered(Exception):
    """There was no answer. `sent`: the request may still have worked."""

    def __init__(self, sent):
        super().__init__()
        self.sent = sent


def ask(board, method, path, body=None, patience=PATIENCE_S):
    connection = Connection(board.socket_path, patience)
    try:
        connection.connect()
    except OSError:
        raise Unanswered(sent=False) from None
    try:
        connection.request(method, path, None if body is None else json.dumps(body).encode(),
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        raw = response.read()
        return response.status, json.loads(raw) if raw else None
    except Exception:  # half an answer, a reset, a timeout: the result is unknown
        raise Unanswered(sent=True) from None
    finally:
        connection.close()


def message_of(answer):
    return answer.get("message", "") if isinstance(answer, dict) else ""


def is_no_manager(status, answer):
    """A board says this before it does anything with the request."""
    return status == 503 and message_of(answer).startswith("This node is not a swarm manager")


class Managers:
    """Any board may be a manager now. One that says that it is not is skipped for a while."""

    def __init__(self, boards, first):
        self.first = first
        self._boards = list(boards)
        self._left_alone_until = {}

    def draw(self, dice):
        now = time.monotonic()
        asked = [board for board in self._boards
                 if self._left_alone_until.get(board.name, 0) <= now]
        return dice.choice(asked or self._boards)

    def ask(self, board, method, path, body=None, patience=PATIENCE_S):
        status, answer = ask(board, method, path, body, patience)
        if is_no_manager(status, answer):
            self._left_alone_until[board.name] = time.monotonic() + WORKER_PAUSE_S
        return status, answer
