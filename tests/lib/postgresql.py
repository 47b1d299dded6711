"""PostgreSQL as a service, and a client outside the cluster that inserts rows all the time."""
import itertools
import os
import subprocess
import threading

from .debian_images import POSTGRES, library_path, make_image
from .lab import CACHE
from .waiting import TIMEOUT_SCALE, Failed, regardless_of_load, wait_for

PASSWORD = "hush"
VOLUME = "db"
INSERT_INTERVAL_S = 0.2


def start_database(lab, volume=VOLUME, *flags):
    """Starts the service `db` at port 5432 of each board, with an empty table. Only its volume ties it to a board."""
    manager = lab.manager()
    lab.load_everywhere(make_image(lab, "library/postgres:15-alpine"))
    manager.es("secret", "create", "password", "-", input=PASSWORD)
    manager.es("service", "create", "-d", "--name", "db", "--no-resolve-image", "--publish", "5432:5432",
               "--secret", "password", "--env", "POSTGRES_PASSWORD_FILE=/run/secrets/password",
               "--mount", f"src={volume},dst=/var/lib/postgresql/data", "--health-cmd", "pg_isready -h 127.0.0.1 -U postgres",
               "--health-interval", "5s", "--health-start-period", "2m", "--health-start-interval", "1s", *flags, "postgres:15-alpine")
    manager.wait_running("db", 1, 120)
    wait_for("the table", lambda: query(manager, "CREATE TABLE IF NOT EXISTS readings (number integer PRIMARY KEY)") == [], 30, 0.5)


def query(board, statement, timeout=10, machine=None):
    """Runs a statement through the published port of a board, and returns the words of its result. Raises Failed.

    `machine`: where the client runs; by default, outside the cluster.
    """
    return _run_client(board, "psql", "-XAtq", "-c", statement, timeout=timeout, machine=machine)


def check_integrity(board):
    """Raises Failed if pg_amcheck finds a damaged table or index, or a row that its index lacks."""
    assert _run_client(board, "pg_amcheck", "--all", "--install-missing", "--heapallindexed", "--parent-check", timeout=120) == []


def _run_client(board, program, *args, timeout=10, machine=None):
    command = (machine or board.lab.lan.machine).inside(
        f"{CACHE}/examples{POSTGRES}/bin/{program}", "-h", board.ip, "-U", "postgres", *args, new_process_tree=False)
    environment = {"PATH": os.environ["PATH"], "LD_LIBRARY_PATH": library_path(), "PGPASSWORD": PASSWORD, "PGCONNECT_TIMEOUT": "3"}
    try:
        result = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                timeout=timeout * TIMEOUT_SCALE, check=False)
    except subprocess.TimeoutExpired:
        raise Failed(f"no response from the database through {board.name}") from None
    if result.returncode != 0:
        raise Failed(f"through {board.name}: {(result.stderr or result.stdout).strip()}")
    return result.stdout.split()


class RowWriter:
    """Use it in a `with` statement. Inserts rows through each board, each with a new number."""

    def __init__(self, boards, first_number=0):
        self.committed = {board.name: [] for board in boards}  # the numbers whose commit the database has confirmed
        self._last_errors = {}  # by board
        self._numbers = itertools.count(first_number)
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._write, args=(board,)) for board in boards]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def _write(self, board):
        while not self._stopping.wait(INSERT_INTERVAL_S * len(self._threads)):
            number = next(self._numbers)
            try:
                query(board, f"INSERT INTO readings VALUES ({number})", regardless_of_load(10))
                self.committed[board.name].append(number)
            except Failed as error:  # the row may exist or not
                self._last_errors[board.name] = str(error)

    def wait_for_commits(self, timeout):
        """Waits for another commit through each board."""
        before = {name: len(numbers) for name, numbers in self.committed.items()}

        def reached():
            for name, count in before.items():
                if len(self.committed[name]) == count:
                    raise Failed(self._last_errors.get(name, f"no error through {name}"))
            return True
        wait_for("a commit through each board", reached, timeout)

    def lost(self, board):
        """The committed rows that the database lacks, as seen through this board."""
        committed = {number for numbers in self.committed.values() for number in list(numbers)}
        (rows,) = wait_for(f"the rows through {board.name}", lambda: [query(board, "SELECT number FROM readings")], 30, 0.5)
        return sorted(committed - set(map(int, rows)))
