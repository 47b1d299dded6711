"""PostgreSQL and a stateless web service on three boards survive random outages under writes, with the default settings.

ES_OUTAGE_EVENTS sets the number of events (20), and ES_OUTAGE_SEED the seed (random by default, and printed). Fewer
events with the same seed are the first ones of the longer run. Each sleep is the duration of an outage.
"""
import itertools
import os
import random
import signal
import time

import pytest

from lib.outages import power_off_site, responders_at, shares, start_web, tasks_by_board, unplugged
from lib.outside import Outside
from lib.postgresql import VOLUME, RowWriter, start_database
from lib.volume_copies import copies_of
from lib.waiting import wait_for

EVENTS = int(os.environ.get("ES_OUTAGE_EVENTS", "20"))
SEED = int(os.environ.get("ES_OUTAGE_SEED") or random.SystemRandom().randrange(1 << 32))
BOARDS = ("m1", "m2", "m3")
REPLICAS = 9  # with fewer, two boards could run all tasks and stay within the limit
MAX_TASKS_PER_BOARD = REPLICAS // len(BOARDS) + 1
RECOVERY_TIMEOUT_S = 60
SETTLING_TIMEOUT_S = 180  # a board that flaps gets its tasks back after two minutes


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(BOARDS, ())
    lab.outside = Outside(lab)
    start_database(lab)
    start_web(lab, REPLICAS)
    return lab


def cut_site_power(lab, rng):
    boots = [(name, rng.choice((0, rng.randint(1, 10), rng.randint(10, 45)))) for name in rng.sample(BOARDS, len(BOARDS))]
    print("power cut of the site; boots: " + ", ".join(f"{name} after {delay_s} s" for name, delay_s in boots), flush=True)
    power_off_site(lab)
    for name, delay_s in boots:
        time.sleep(delay_s)
        lab[name].power_on()


def pull_cable(lab, rng):
    name, duration_s = rng.choice(BOARDS), rng.choice((rng.randint(2, 10), rng.randint(10, 60)))
    print(f"cable of {name} out for {duration_s} s", flush=True)
    with unplugged(lab[name]):
        time.sleep(duration_s)


def reboot(lab, rng):
    name, duration_s = rng.choice(BOARDS), rng.randint(0, 30)
    print(f"orderly reboot of {name}, which takes {duration_s} s", flush=True)
    lab[name].shut_down()
    time.sleep(duration_s)
    lab[name].power_on()


def restart_daemon(lab, rng):
    name, sig, duration_s = rng.choice(BOARDS), rng.choice((signal.SIGTERM, signal.SIGKILL)), rng.choice((0, rng.randint(1, 10)))
    print(f"{sig.name} for the daemon of {name}, which starts again after {duration_s} s", flush=True)
    lab[name].kill_daemon(sig)
    time.sleep(duration_s)
    lab[name].start_daemon()


def random_events(rng):
    """Each kind occurs once in four events."""
    kinds = (cut_site_power, pull_cable, reboot, restart_daemon)
    while True:
        yield from rng.sample(kinds, len(kinds))


def expect_recovered(lab, writer, database_board):
    writer.wait_for_commits(RECOVERY_TIMEOUT_S)
    for name in BOARDS:
        assert writer.lost(lab[name]) == [], f"expected every committed row through {name}"
        wait_for(f"the web service through {name}", lambda: responders_at(lab[name], REPLICAS), RECOVERY_TIMEOUT_S, 0.5)
    assert list(copies_of(lab, VOLUME)) == [database_board], "expected no other copy of the database"


def settled_shares(lab, database_board):
    """Each board leads to the same web tasks and has at most its share of them plus one. Nothing else runs but the database."""
    web = responders_at(lab[BOARDS[0]], REPLICAS)
    assert len(web) == REPLICAS and max(shares(web).values()) <= MAX_TASKS_PER_BOARD, shares(web)
    assert all(responders_at(lab[name], REPLICAS) == web for name in BOARDS[1:]), "expected the same tasks through each board"
    others = [name for name, tasks in tasks_by_board(lab).items() for task in tasks - {one.task for one in web}]
    assert others == [database_board]
    return shares(web)


def test_outages(lab):
    """After each event, every committed row is there, every service answers, and the web tasks are spread."""
    print(f"    ES_OUTAGE_SEED={SEED}", flush=True)
    rng = random.Random(SEED)
    (database_board,) = copies_of(lab, VOLUME)
    with RowWriter([lab[name] for name in BOARDS]) as writer:
        expect_recovered(lab, writer, database_board)
        for number, event in enumerate(itertools.islice(random_events(rng), EVENTS), 1):
            print(f"{number:4}. ", end="")
            event(lab, rng)
            ended = time.monotonic()
            expect_recovered(lab, writer, database_board)
            recovered = time.monotonic()
            lab.wait_ready(BOARDS, len(BOARDS))
            found = wait_for("the cluster to settle", lambda: settled_shares(lab, database_board), SETTLING_TIMEOUT_S, 1)
            print(f"      checked after {recovered - ended:.0f} s, settled after {time.monotonic() - ended:.0f} s: {found}", flush=True)
        expect_recovered(lab, writer, database_board)
    print(f"{EVENTS} events, 0 of {sum(map(len, writer.committed.values())):,} committed rows lost")
