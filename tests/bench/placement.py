#!/usr/bin/python3
"""How often the scheduler leaves a task pending at a drawn site, although a solver finds a placement.

The real core runs in the simulator. usage: placement.py [SITES [SEED]]
"""
import collections
import concurrent.futures
import dataclasses
import os
import random
import subprocess
import sys
import tempfile

import pulp

from report import row

# The shares of the sites, in percent, at which something may go wrong.
TARGETS = {"the first deploy": 2, "a large service is added": 10, "a database doubles its reservation": 5, "a board dies": 2,
           "the board returns": 0, "an update": 0, "a restart": 0, "no reservations: data overfills a board": 10,
           "only peaks: a board dies": 2, "only peaks: a drain": 2, "only peaks: more replicas": 2}
# What boards from a Zero 2 W to a Pi with 8 GB offer, in MiB, and how common each is.
OFFERS = {348: 1, 776: 2, 1598: 2, 3518: 2, 7538: 1}
RESERVATIONS = {16: 1, 32: 2, 64: 3, 128: 4, 256: 3, 512: 2, 768: 1, 1024: 2, 2048: 1}
CPUS_PER_BOARD = 4
LOAD = 0.7


@dataclasses.dataclass(frozen=True)
class Service:
    name: str
    memory_mib: int
    cpus: float = 0
    replicas: int = 1
    has_data: bool = False
    board: str = ""  # It may run only there.
    version: int = 1

    def slots(self):
        return [f"{self.name}.{number + 1}" for number in range(self.replicas)]

    def image(self):
        return f"{'store' if self.has_data else 'app'}{self.version}"

    def line(self):
        return (f"compose site {self.name} image={self.image()} replicas={self.replicas} reserve.memory={self.memory_mib}MiB "
                f"reserve.cpus={self.cpus}" + self.has_data * f" volume={self.name}"
                + bool(self.board) * f' constraint="node.hostname=={self.board}"')


def is_feasible(boards, services):
    problem = pulp.LpProblem()
    counts = {(one, board): pulp.LpVariable(f"{one.name}_{board}", 0, one.replicas if one.board in ("", board) else 0, "Integer")
              for one in services for board in boards}
    for one in services:
        problem += pulp.lpSum(counts[one, board] for board in boards) == one.replicas
    for board, offer in boards.items():
        problem += pulp.lpSum(one.memory_mib * counts[one, board] for one in services) <= offer
        problem += pulp.lpSum(one.cpus * counts[one, board] for one in services) <= CPUS_PER_BOARD
    problem.solve(pulp.COIN_CMD(msg=False, timeLimit=10))
    return problem.sol_status in (pulp.LpSolutionOptimal, pulp.LpSolutionIntegerFeasible)


def draw_site(prng):
    """Returns 2 to 7 unequal boards, and 10 to 40 services that fit on them."""
    def weighted(table):
        return prng.choices(list(table), list(table.values()))[0]
    while True:
        boards = {f"n{number}": weighted(OFFERS) for number in range(prng.randint(2, 7))}
        services, left_mib = [], LOAD * sum(boards.values())
        while left_mib >= 64:
            one = Service(f"s{len(services)}", weighted(RESERVATIONS), weighted({0: 3, 0.1: 1, 0.25: 1, 0.5: 1}),
                          has_data=prng.random() < 1 / 3)
            if not one.has_data and one.memory_mib <= 256 and prng.random() < 0.2:
                one = dataclasses.replace(one, replicas=prng.randint(2, 3))
            elif one.memory_mib <= 128 and prng.random() < 0.15:
                one = dataclasses.replace(one, board=prng.choice(list(boards)))
            if one.memory_mib * one.replicas <= left_mib:
                left_mib -= one.memory_mib * one.replicas
                services.append(one)
        if len(set(boards.values())) > 1 and 10 <= len(services) <= 40 and is_feasible(boards, services):
            return boards, services


def deploy(services, wait_s=7):
    return [one.line() for one in services] + ["stack deploy site", f"run {wait_s}s", "show-placement"]


def play(boards, *lines):
    """Returns what each `show-placement` has seen, as slot -> (board, image)."""
    with tempfile.NamedTemporaryFile("w", suffix=".txt") as story:
        nodes = [f"node {name} cpus={CPUS_PER_BOARD} memory={offer}MiB" for name, offer in boards.items()]
        story.write("\n".join(["runtime image=app1 stops=5s", *nodes, *lines, "expect-sound", ""]))
        story.flush()
        done = subprocess.run([os.environ["SCENARIO"], "cluster", story.name], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"bench: {done.stdout[-1000:]}")
    return [{slot: (board, image) for slot, board, image in (word.split(",") for word in line.split()[1:])}
            for line in done.stdout.splitlines() if line.startswith("placement")]


def lacks_task(seen, services):
    return any(seen.get(slot, ("", ""))[1] != one.image() for one in services for slot in one.slots())


def judge_peaks(prng, boards, services):
    """The services reserve nothing, but have run before. An event has gone wrong if it overfills a board further, although the
    solver finds room for the new tasks beside those that stay. With $NO_PEAKS, the cluster knows no peaks, as before it had them."""
    unreserved = [dataclasses.replace(one, memory_mib=0, cpus=0) for one in services]
    sizes = {one.name: one.memory_mib for one in services}
    peaks = [] if os.environ.get("NO_PEAKS") else ["peaks " + " ".join(f"{name}={mib}MiB" for name, mib in sizes.items())]
    gone = prng.choice(list(boards))
    free = [one for one in unreserved if not one.has_data and not one.board]
    scaled = [dataclasses.replace(one, replicas=one.replicas + 1) for one in prng.sample(free, min(3, len(free)))]
    wrong = {}
    for event, lines in {"a board dies": [f"down {gone}", "run 45s", "show-placement"],
                         "a drain": [f"set {gone} availability=drain", "run 45s", "show-placement"],
                         "more replicas": deploy(scaled)}.items():
        before, after = play(boards, *deploy(unreserved), *peaks, *lines)
        rooms = {name: offer for name, offer in boards.items() if name != gone or event == "more replicas"}
        new, added = [], collections.Counter()
        for slot, (board, _) in after.items():
            one = next(one for one in services if slot.startswith(f"{one.name}."))
            if board in rooms and before.get(slot, ("",))[0] == board:
                rooms[board] = max(0, rooms[board] - one.memory_mib)
            elif board in rooms:
                new.append(Service(slot.replace(".", "_"), one.memory_mib, board=one.board))
                added[board] += one.memory_mib
        if new and is_feasible(rooms, new):
            wrong[f"only peaks: {event}"] = any(added[name] > room for name, room in rooms.items())
    return wrong


def judge(seed):
    """Returns for each event that applies to the site whether it has gone wrong. Programs without data need 5 s to stop."""
    prng = random.Random(seed)
    boards, services = draw_site(prng)
    (unreserved,) = play(boards, *deploy([dataclasses.replace(one, memory_mib=0, cpus=0) for one in services]))
    used = collections.Counter()
    for one in services:
        used[unreserved[f"{one.name}.1"][0]] += one.has_data * one.memory_mib
    dead = prng.choice(list(boards))
    first, lost, returned = play(boards, *deploy(services), f"down {dead}", "run 45s", "show-placement",
                                 f"up {dead}", "run 20s", "show-placement")
    wrong = {"the first deploy": lacks_task(first, services),
             "no reservations: data overfills a board": any(used[name] > offer for name, offer in boards.items())}
    wrong |= judge_peaks(random.Random(f"{seed}/peaks"), boards, services)
    if wrong["the first deploy"]:
        return wrong
    tied = [dataclasses.replace(one, board=first[f"{one.name}.1"][0]) if one.has_data else one for one in services]
    survivors = [one for one in tied if one.board != dead]
    if is_feasible({name: offer for name, offer in boards.items() if name != dead}, survivors):
        wrong["a board dies"] = lacks_task(lost, survivors)
    wrong["the board returns"] = lacks_task(returned, services)
    updated = [dataclasses.replace(one, version=2) for one in services]
    _, restarted, after = play(boards, *deploy(services), "stack stop site", "run 8s", "stack start site", "run 5s", "show-placement",
                               *deploy(updated, 45))
    wrong["a restart"], wrong["an update"] = lacks_task(restarted, services), lacks_task(after, updated)
    spare_mib = 0.9 * sum(boards.values()) - sum(one.memory_mib * one.replicas for one in services)
    for large in (Service("large", memory_mib) for memory_mib in (2048, 1024, 512) if memory_mib <= spare_mib):
        if is_feasible(boards, [*services, large]):
            wrong["a large service is added"] = lacks_task(play(boards, *deploy(services), *deploy([large], 60))[1], [*services, large])
            break
    if database := max((one for one in tied if one.has_data), key=lambda one: one.memory_mib, default=None):
        def grown(listed):
            return [dataclasses.replace(one, memory_mib=2 * one.memory_mib, version=2) if one.name == database.name else one
                    for one in listed]
        if is_feasible(boards, grown(tied)):
            placements = play(boards, *deploy(services), *deploy(grown(services), 60))
            wrong["a database doubles its reservation"] = lacks_task(placements[1], grown(services))
    return wrong


def main(count="100", seed="1"):
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        sites = list(pool.map(judge, (f"{seed}/{number}" for number in range(int(count)))))
    print(f"placement: {count} sites from seed {seed}\n\n{'':44}{'this':>12}{'target':>12}")
    for event, target in TARGETS.items():
        if outcomes := [site[event] for site in sites if event in site]:
            row(f"{event} ({len(outcomes)})", 100 * sum(outcomes) / len(outcomes), "%", target, 1)


if __name__ == "__main__":
    main(*sys.argv[1:])
