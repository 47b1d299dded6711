"""Clients outside the cluster, which ask for a page at a steady rate."""
import itertools
import threading
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

from lib.waiting import wait_for

REQUESTS_PER_SECOND = 20
# This is more than the number of tasks, which a board uses in turn. One that still uses a dead task does not get that far.
PAGES_IN_A_ROW = 10

Request = namedtuple("Request", "board began ended error")


class Visitors:
    """Use it in a `with` statement. It asks the boards in turn, and repeats no request.

    No request waits for the one before it: an outage would then lower the rate, and look smaller than it is.
    """

    def __init__(self, lan, boards, port, page):
        self._lan, self._boards, self._port, self._page = lan, boards, port, page
        self._futures = []
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._send)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        self._thread.join()

    def _send(self):
        boards = itertools.cycle(self._boards)
        with ThreadPoolExecutor(100) as pool:
            while not self._stopped.wait(1 / REQUESTS_PER_SECOND):
                self._futures.append(pool.submit(self._ask, next(boards)))

    def _ask(self, board):
        began, error = time.monotonic(), None
        try:
            page = self._lan.page_at(board.ip, self._port)
            assert page == self._page, f"{board.name} sent {page!r}"
        except AssertionError as failure:
            error = str(failure)
        return Request(board, began, time.monotonic(), error)

    def requests(self, since):
        """Those that began after this time, in order, up to the first that has not ended."""
        ended = itertools.takewhile(lambda future: future.done(), list(self._futures))
        return [future.result() for future in ended if future.result().began >= since]

    def wait_until_all_succeed(self):
        since, count = time.monotonic(), PAGES_IN_A_ROW * len(self._boards)

        def succeed():
            latest = self.requests(since)[-count:]
            for request in latest:
                assert not request.error, request.error
            return len(latest) == count
        wait_for(f"{PAGES_IN_A_ROW} pages in a row from each board", succeed)
