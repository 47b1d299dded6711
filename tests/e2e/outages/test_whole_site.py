"""A site that uses all features at once, under overlapping random faults. Only its clients and its disks judge it.

Three managers and a worker on slow cards run PostgreSQL on a mirrored volume, a web service, a stack, a global service and a scheduled job,
behind a floating address. ES_SITE_SEED sets the seed (random by default, and printed), and ES_SITE_ROUNDS the number of
rounds. The seed fixes the events and their times, but not how the boards interleave.
"""
import collections
import contextlib
import heapq
import itertools
import json
import os
import random
import subprocess
import threading
import time
import types

import pytest

from lib.backups import inspect, key_flags
from lib.lan import PREFIX
from lib.outages import RESPONDER, power_off_site, responders_at, start_web, tasks_by_board
from lib.outside import Outside
from lib.postgresql import VOLUME, RowWriter, check_integrity, query, start_database
from lib.programs import shell
from lib.slow_card import boards_on_cards, missing_requirement
from lib.status import problems, status
from lib.unauthenticated_peer import CONTROL, GOSSIP
from lib.waiting import Failed, regardless_of_load, wait_for

SEED = int(os.environ.get("ES_SITE_SEED") or random.SystemRandom().randrange(1 << 32))
ROUNDS = int(os.environ.get("ES_SITE_ROUNDS", "6"))
ROUND_S = 30  # faults begin within this time
FAULT_DURATIONS_S = (1, 4, 10, 20)
RECOVERY_TIMEOUT_S = 120
MANAGERS, WORKERS = ("m1", "m2", "m3"), ("w1",)
REPLICAS = 3
FLOATING_ADDRESS = f"{PREFIX}.50"
# `status` keeps these until a person acts. Each is the honest result of a command that a fault has interrupted.
LASTING_PROBLEMS = ("move-failed", "update-paused")


class SecondWriter(Exception):
    """Two copies of a volume are in use."""


@pytest.fixture(scope="module")
def lab(lab):
    if reason := missing_requirement():
        pytest.skip(reason)
    with boards_on_cards(lab, *MANAGERS, *WORKERS):
        yield start_site(lab)


def release_args(lab, version, step="true"):
    common = {"image": "busybox", "environment": {"V": version}, "stop_grace_period": "0s"}
    services = {"step": {**common, "command": [step]},
                "app": {**common, "command": "nc -ll -p 80 -e echo app", "ports": ["8084:80"],
                        "depends_on": {"step": {"condition": "service_completed_successfully"}}}}
    return "stack", "deploy", "-c", lab.write("shop.yaml", json.dumps({"services": services})), "shop"


def start_site(lab):
    manager = lab.form(MANAGERS, WORKERS)
    lab.outside = Outside(lab)
    lab.floating = types.SimpleNamespace(lab=lab, name="the floating address", ip=FLOATING_ADDRESS)  # clients take it for a board
    manager.es("swarm", "update", "--floating-addr", f"{FLOATING_ADDRESS}/24")
    start_database(lab)
    for board in lab.boards.values():
        board.sync()  # the image's start script syncs nothing, and a card may fail in the first seconds
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=10s", VOLUME)
    start_web(lab, REPLICAS, "--update-order", "start-first", "--update-monitor", "1s")
    manager.es("service", "create", "-d", "--name", "agent", "--mode", "global", "--publish", "mode=host,published=8083,target=80",
               *RESPONDER)
    manager.es("service", "create", "-d", "--name", "tick", "--mode", "replicated-job", "--schedule", "* * * * *", *shell("true"))
    manager.es(*release_args(lab, 0), timeout=120)
    return lab


def command(lab, rng, *words):
    """Gives the command to a random board that runs. It may fail while faults last."""
    boards = [board for board in lab.boards.values() if board.is_running]
    with contextlib.suppress(Failed):
        return bool(boards) and rng.choice(boards).call(*words, timeout=regardless_of_load(15)).returncode == 0
    return False


@contextlib.contextmanager
def dropping(board, rule):
    """The board drops the incoming packets that match the rule of nftables."""
    chain = f"chain in {{ type filter hook input priority -400; {rule} drop; }}"
    board.machine.run("nft", "-f", "-", input=f"table inet fault {{ {chain}; }}\n")
    try:
        yield
    finally:
        board.machine.run("nft", "delete", "table", "inet", "fault")


def addresses_besides(board):
    return [other.ip for other in board.lab.boards.values() if other is not board]


# Each fault is a generator that yields once, between its begin and its end. A board has one fault at a time.

def power_cut(board, _):
    board.power_off()
    yield
    board.power_on()


def crash(board, _):
    board.kill_daemon()
    yield
    board.start_daemon()


def hang(board, _):
    board.freeze_daemon()
    yield
    board.thaw_daemon()


def pulled_cable(board, _):
    board.lab.lan.unplug(board.port)
    yield
    board.lab.lan.replug(board.port)


def deaf_to_one(board, rng):
    with dropping(board, f"ip saddr {rng.choice(addresses_besides(board))}"):
        yield


def lossy_link(board, _):
    with dropping(board, f"ip saddr {{ {', '.join(addresses_besides(board))} }} numgen random mod 3 0"):
        yield


def drain(board, rng):
    command(board.lab, rng, "node", "update", "--availability", "drain", board.name)
    yield  # heal() makes the node active again


def move(board, rng):
    command(board.lab, rng, "volume", "move", "-d", VOLUME, board.name)
    yield


def update(board, rng):
    command(board.lab, rng, "service", "update", "-d", "--force", rng.choice(("web", "agent", "db")))
    yield


def backup(board, rng):
    path = f"{board.lab.directory}/site.backup"
    if command(board.lab, rng, "backup", "create", "--no-images", "--no-volumes", *key_flags(board.lab), path):
        assert any(line.startswith("Services: agent, db, shop_app, shop_step, tick, web") for line in inspect(board.lab, path))
    yield


def slow_backup(board, _):
    """Its reader takes nothing while the fault lasts."""
    program = subprocess.Popen([board.lab.binary, "--run-dir", board.run_dir, "backup", "create", *key_flags(board.lab), "-"],
                               stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    yield
    threading.Thread(target=program.communicate, daemon=True).start()


def release(board, rng):
    command(board.lab, rng, *release_args(board.lab, rng.randrange(1000), rng.choice(("true", "false"))), "-d")
    yield


def hung_card(board, _):
    board.card.fail("hang")
    yield
    board.card.fail("none")


def read_only_card(board, _):
    board.card.fail("read-only")
    yield
    board.replace_card_by_copy()


FAULTS = (power_cut, power_cut, crash, hang, pulled_cable, deaf_to_one, lossy_link, drain, move, update, backup, slow_backup, release,
          hung_card, read_only_card)


def draw_round(rng):
    """Returns (begin_s, end_s, fault, board) for each fault of a round."""
    free_at_s, planned, begin_s = collections.Counter(), [], 0
    while begin_s < ROUND_S:
        name = rng.choice(MANAGERS + WORKERS)
        if free_at_s[name] <= begin_s:
            free_at_s[name] = begin_s + rng.choice(FAULT_DURATIONS_S)
            planned.append((begin_s, free_at_s[name], rng.choice(FAULTS), name))
        begin_s += rng.choice((0.5, 1, 2, 4))
    return planned


def play(lab, planned, rng):
    steps, order = [], itertools.count()
    for begin_s, end_s, fault, name in planned:
        print(f"    {begin_s:4} s to {end_s:4} s: {fault.__name__} {name}", flush=True)
        running = fault(lab[name], random.Random(rng.random()))
        for at_s in (begin_s, end_s):
            heapq.heappush(steps, (at_s, next(order), running))
    began = time.monotonic()
    while steps:
        at_s, _, running = heapq.heappop(steps)
        time.sleep(max(0, began + at_s - time.monotonic()))  # the duration of the faults
        next(running, None)


def heal(lab):
    assert [name for name, board in lab.boards.items() if not board.is_running] == [], "expected no daemon to end by itself"
    for name in lab.boards:
        wait_for(f"{name} to be active", lambda: lab.manager().es("node", "update", "--availability", "active", name),
                 RECOVERY_TIMEOUT_S, 1)


def holders(lab):
    return [name for name, board in lab.boards.items() if f" {FLOATING_ADDRESS}/" in board.machine.run("ip", "-o", "addr").stdout]


def database_boards(lab):
    """The board of each container of the database."""
    tasks = {task["ID"] for task in lab.manager().tasks("db")}
    return [name for name, running in tasks_by_board(lab).items() for _ in running & tasks]


def serves(lab):
    assert len(holders(lab)) == 1, f"holders of the floating address: {holders(lab)}"
    web = responders_at(lab.floating, REPLICAS)
    assert len(web) == REPLICAS, web
    for board in lab.boards.values():
        assert responders_at(board, REPLICAS) == web, f"expected the same web tasks through {board.name}"
        assert lab.outside.fetch(board.ip, 8083).startswith(board.name), f"expected the global task of {board.name}"
    assert lab.outside.fetch(FLOATING_ADDRESS, 8084) == "app"
    assert len(database_boards(lab)) == 1, f"containers of the database: {database_boards(lab)}"
    assert sum(map(len, tasks_by_board(lab).values())) == REPLICAS + len(lab.boards) + 2, tasks_by_board(lab)
    return True


def is_quiet(lab):
    found = {key: one for board in lab.boards.values() for key, one in problems(board).items() if key[0] not in LASTING_PROBLEMS}
    assert not found, found
    return True


def test_random_faults(lab):
    """After each round, every service answers through every board, every committed row is there, and `status` is clean."""
    print(f"    ES_SITE_SEED={SEED}", flush=True)
    rng = random.Random(SEED)
    wait_for("the site", lambda: serves(lab), RECOVERY_TIMEOUT_S, 1)
    with RowWriter([lab.floating, lab["w1"]]) as writer:
        for number in range(1, ROUNDS + 1):
            print(f"round {number}", flush=True)
            play(lab, draw_round(rng), rng)
            heal(lab)
            healed = time.monotonic()
            wait_for("all services to answer", lambda: serves(lab), RECOVERY_TIMEOUT_S, 1)
            writer.wait_for_commits(RECOVERY_TIMEOUT_S)
            print(f"    all services answer after {time.monotonic() - healed:.0f} s", flush=True)
            assert writer.lost(lab.floating) == []
            wait_for("a clean status", lambda: is_quiet(lab), RECOVERY_TIMEOUT_S, 1)
    check_integrity(lab.floating)
    assert any(task["Status"]["State"] == "complete" for task in lab.manager().tasks("tick")), "expected a run of the job"
    print(f"0 of {sum(map(len, writer.committed.values())):,} committed rows lost")


def test_database_without_managers(lab):
    """The only task of a service keeps its traffic while its board has lost nothing but the control plane."""
    (name,) = wait_for("one database", lambda: database_boards(lab), RECOVERY_TIMEOUT_S)
    client = next(board for board in lab.boards.values() if board.name != name)
    ports = f"{CONTROL} . 0-65535, 0-65535 . {CONTROL}, {GOSSIP} . 0-65535"
    with dropping(lab[name], f"meta l4proto {{ tcp, udp }} th dport . th sport {{ {ports} }}"):
        end = time.monotonic() + 25  # twice the time after which the leader gives a node up
        while time.monotonic() < end:
            query(client, "SELECT 1")


def test_old_owner_boots_first(lab):
    """After a promotion and a power cut of the site, the old owner does not serve its old database while it is alone."""
    def mirrored_owner():
        (volume,) = [one for one in status(lab.manager())["Volumes"] if one["Name"] == VOLUME]
        return volume.get("MirrorComplete") and "MovingTo" not in volume and serves(lab) and lab[volume["Node"]]
    owner = wait_for("a complete mirror", mirrored_owner, RECOVERY_TIMEOUT_S, 1)
    owner.power_off()
    wait_for("the promotion", lambda: lab.manager().call("volume", "promote", VOLUME).returncode == 0, RECOVERY_TIMEOUT_S, 1)
    wait_for("the database on its new board", lambda: query(lab.manager(), "SELECT 1"), RECOVERY_TIMEOUT_S, 1)
    power_off_site(lab)
    owner.power_on()
    end = time.monotonic() + 40  # below the minute after which a board that is alone may start
    while time.monotonic() < end:
        with contextlib.suppress(Failed):
            query(owner, "SELECT 1")
            raise SecondWriter(f"{owner.name} serves the old database")
