#!/usr/bin/env python3
"""What a task keeps beside its neighbours on a board with 512 MB, under edgeswarm and under Docker Compose.

usage: neighbours.py [CASES [PART...]]; the parts are shares1, shares4, leaks and commits. With $ES_NO_PEERS, Docker is left out.
"""
import contextlib
import dataclasses
import os
import random
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from report import begin, row

from lib.archives import archive_of_layers, busybox_layer, random_layer
from lib.lab import Lab
from lib.slow_card import SlowCard
from lib.waiting import wait_for
from small_pc import LARGE_BYTES, SmallPc, make_disk

PROGRAM = "/opt/neighbour"
# Docker comes first, because edgeswarm changes the card's queue.
ENGINES = ("edgeswarm",) if os.environ.get("ES_NO_PEERS") else ("docker", "edgeswarm")
LEAD_S, SAMPLE_S = 2, 6
LEAK_GUESTS = 4  # They mostly wait.
REST_S = 60


@contextlib.contextmanager
def running(guest: SmallPc) -> Iterator[SmallPc]:
    try:
        yield guest.power_on()
    finally:
        guest.power_off()


def share_during(guest: SmallPc, script: str) -> float:
    """Returns the share of its reservation that the control task gets in the first seconds of a script, which must then end well.

    The task is stopped at all other times, because an emulated board would take minutes for each step with what it leaves.
    """
    control = guest.processes(f"{PROGRAM} spin {guest.cores}")
    sample = f"read now idle </proc/uptime; read name used <{guest.cgroup_of(control[0])}/cpu.stat; echo $now $used"
    began_s, began_us, ended_s, ended_us = map(float, guest.sh(
        f"({script}) >/dev/null & work=$!; sleep {LEAD_S}; kill -CONT {' '.join(control)}; {sample}; sleep {SAMPLE_S}; {sample}; "
        f"kill -STOP {' '.join(control)}; rm -f /card/*.go; wait $work", 300).split())
    return (ended_us - began_us) / 1e6 / (ended_s - began_s) / (0.9 * guest.cores)


def on_request(name: str, command: str) -> list[str]:
    """The command of a task that runs this one for a while when /card/NAME.go appears."""
    return ["sh", "-c", f"until [ -e /card/{name}.go ]; do sleep 1; done; timeout {LEAD_S + SAMPLE_S + 2} {command}; exec sleep 1d"]


def own_loads(guest: SmallPc) -> dict[str, str]:
    """Gives the guest a second board, and returns the scripts for the work that Docker does not have."""
    other = guest.lab.board(f"other{guest.cores}")
    other.es("join", guest.es("join-token", "-q", "worker"))
    layers = [busybox_layer(guest.lab), random_layer(LARGE_BYTES)]
    other.es("load", "-q", "-i", guest.lab.write("pulled.tar", archive_of_layers(layers, "pulled:1")))
    guest.sh("cat /opt/large.* >/var/lib/edgeswarm/volumes/site_data/_data/file; echo a long passphrase >/root/key")
    return {"a pull": "edgeswarm service create --name pulled --constraint node.role==manager --mode replicated-job pulled:1 /bin/true",
            "a pass": "edgeswarm volume update --mirror 1h site_data; until edgeswarm volume ls | grep -q ' old'; do sleep 2; done",
            "a comparison": "edgeswarm volume verify site_data",
            "a backup": "edgeswarm backup create --key-file /root/key /root/site.backup"}


def shares(lab: Lab, cores: int) -> None:
    spin = f"sh -c 'for _ in $(seq {cores + 1}); do timeout {LEAD_S + SAMPLE_S + 2} {PROGRAM} spin 0 & done; wait'"
    probe = {"test": "[ ! -e /card/probes.go ] || dd if=/dev/zero of=/dev/null count=20000", "interval": "3s", "timeout": "60s"}
    services: dict[str, dict[str, object]] = {
        "control": {"command": ["sh", "-c", f"until [ -e /card/control.go ]; do sleep 1; done; exec {PROGRAM} spin {cores}"],
                    "deploy": {"resources": {"reservations": {"cpus": str(0.9 * cores)}}}},
        "idle": {"command": "sleep 1d", "volumes": ["/opt:/opt:ro", "/card:/card", "data:/data"], "healthcheck": probe},
        "greedy": {"command": on_request("greedy", spin), "deploy": {"replicas": 4}},
        "chatty": {"command": on_request("chatty", "yes cannot reach the broker")}}

    def measure(name: str, script: str) -> None:
        row(f"{guest.engine}, {cores} cores: {name}", share_during(guest, script), "x", digits=2,
            least=None if guest.engine == "docker" else 0.95 if cores == 1 else 0.9)

    with running(SmallPc(lab, f"shares{cores}", cores)) as guest:
        for engine in ENGINES:
            guest.start(engine)
            guest.deploy(**services)
            guest.sh("touch /card/control.go")
            guest.sh(f"kill -STOP {' '.join(guest.wait_processes(f'{PROGRAM} spin {cores}', cores))}; rm /card/control.go")
            scripts = {"greedy tasks": "touch /card/greedy.go; sleep 12", "a task that prints": "touch /card/chatty.go; sleep 12",
                       "probes": "touch /card/probes.go", "programs of the host": spin,
                       "exec": f"{engine} exec {'site-idle-1' if engine == 'docker' else 'site_idle'} {spin}",
                       "an image that is loaded": "docker import /opt/large.tar.gz" if engine == "docker" else
                       "edgeswarm image load -q -i /opt/large.tar"}
            for name, script in (scripts | (own_loads(guest) if engine == "edgeswarm" else {})).items():
                measure(name, script)
            guest.remove_stack()


@dataclasses.dataclass(frozen=True)
class Outcome:
    is_right: bool
    silence_s: float
    kernel_kills: int


def heap(name: str, mib_per_s: int, noise_percent: int) -> str:
    return f"{PROGRAM} heap /opt/{name}.size {mib_per_s} {noise_percent}"


@contextlib.contextmanager
def watched(guest: SmallPc) -> Iterator[list[float]]:
    """Afterwards, the list has the daemon's longest silence and the number of the kernel's kills."""
    kills = "grep oom_kill /proc/vmstat"
    socket = "/run/docker.sock" if guest.engine == "docker" else "/run/edgeswarm/docker.sock"
    before = int(guest.sh(kills).split()[1])
    pinger = guest.sh(f"{PROGRAM} ping {socket} >/run/silences 2>&1 & echo $!")
    figures: list[float] = []
    yield figures
    figures += [float(guest.sh(f"kill {pinger}; tail -n1 /run/silences")), int(guest.sh(kills).split()[1]) - before]
    guest.remove_stack()


def leak_case(guest: SmallPc, number: int) -> Outcome:
    """A database fills its buffers some time after its start, and rests. Then a neighbour leaks. Twelve cases have each combination."""
    prng = random.Random(number)
    size_mib = prng.randint(120, 200)
    reserved_mib = (0, size_mib // prng.randint(2, 4), size_mib + 20)[number % 3]
    database, leak = heap("db", 100, 50), heap("leak", 9999 if number // 3 % 2 else prng.randint(3, 6), 100)
    guest.use_zram(number // 6 % 2 == 1)
    guest.sh("echo 20 >/opt/db.size; echo 5 >/opt/leak.size")
    guest.deploy(db={"command": database, **({"mem_reservation": f"{reserved_mib}m"} if reserved_mib else {})}, leak={"command": leak})
    time.sleep(prng.randint(0, 15))
    guest.sh(f"echo {size_mib} >/opt/db.size")
    time.sleep(REST_S)
    with watched(guest) as figures:
        guest.sh("echo 2000 >/opt/leak.size")
        wait_for("the end of a task", lambda: not (guest.processes(leak) and guest.processes(database)), 900, 2)
        time.sleep(2)
        is_right = bool(guest.processes(database))
    return Outcome(is_right, figures[0], int(figures[1]))


def fitting_case(guest: SmallPc, number: int) -> Outcome:
    """A task takes more than the board has, at full speed, but its pages shrink in zram."""
    prng = random.Random(-number)
    size_mib, task = prng.randint(400, 480), heap("db", 9999, prng.randint(10, 25))
    guest.use_zram(True)
    guest.sh("echo 5 >/opt/db.size")
    guest.deploy(db={"command": task})
    with watched(guest) as figures:
        guest.sh(f"echo {size_mib} >/opt/db.size")
        wait_for("the full heap, or the task's end", lambda: not (found := guest.processes(task)) or int(guest.run(
            f"cat /proc/{found[0]}/statm").stdout.partition(" ")[0] or 0) >> 8 >= size_mib, 300, 2)
        time.sleep(5)
        is_right = bool(guest.processes(task))
    return Outcome(is_right, figures[0], int(figures[1]))


def leaks(lab: Lab, count: int) -> None:
    """Half of the guests have four cores. Docker gets the first twelve cases, because a board may thrash for minutes in each."""
    def play(index: int) -> dict[tuple[str, str], list[Outcome]]:
        outcomes = {}
        with running(guests[index]) as guest:
            for engine in ENGINES:
                guest.start(engine)
                total = count if engine == "edgeswarm" else min(count, 12)
                # The numbers are rotated, so that each guest gets each combination.
                numbers = [number for number in range(total) if (number + number // 12) % LEAK_GUESTS == index]
                outcomes[engine, "leak"] = [leak_case(guest, number) for number in numbers]
                outcomes[engine, "fits"] = [fitting_case(guest, number) for number in range(index, total // 3, LEAK_GUESTS)]
        return outcomes
    guests = [SmallPc(lab, f"leaks{index}", 4 if index % 2 else 1) for index in range(LEAK_GUESTS)]
    with ThreadPoolExecutor(LEAK_GUESTS) as pool:
        played = list(pool.map(play, range(LEAK_GUESTS)))
    for engine in ENGINES:
        leaked, fitted = ([one for outcomes in played for one in outcomes[engine, kind]] for kind in ("leak", "fits"))
        bar = 0 if engine == "edgeswarm" else None
        row(f"{engine}: database ended, of {len(leaked)}", sum(not one.is_right for one in leaked), "", bar)
        row(f"{engine}: longest silence", max(one.silence_s for one in leaked), "s", None if bar is None else 1, 2)
        row(f"{engine}: task that fits ended, of {len(fitted)}", sum(not one.is_right for one in fitted), "", bar)
        row(f"{engine}: kills by the kernel", sum(one.kernel_kills for one in leaked + fitted), "", bar)


def commits(lab: Lab) -> None:
    waits_s = {}
    with contextlib.closing(SlowCard(lab.directory)) as card, running(SmallPc(lab, "commits", 1, card.device)) as guest:
        guest.sh("modprobe virtio_blk; sleep 1; cd /sys/block/vda/queue; echo mq-deadline >scheduler; echo 128 >nr_requests; "
                 "echo 512 >max_sectors_kb; echo 0 >rotational; echo 0 >wbt_lat_usec; mount -o noatime /dev/vda /card")
        for engine in ENGINES:
            guest.start(engine)
            guest.deploy(writer={"command": ["sh", "-c", "while :; do dd if=/dev/zero of=/card/clip bs=1M count=400; done"]},
                         db={"command": ["sh", "-c", f"sleep 10; {PROGRAM} commit /card/log 30 >/out; mv /out /card/waits; sleep 1d"]})
            time.sleep(10)
            began_s, began_bytes = time.monotonic(), card.written_bytes()
            time.sleep(25)
            rate = (card.written_bytes() - began_bytes) / (time.monotonic() - began_s)
            lines = wait_for("the commits", lambda: guest.sh("cat /card/waits && rm /card/waits").split(), 120, 2)
            waits_s[engine] = statistics.quantiles(map(float, lines), n=10)[-1]
            row(f"{engine}: ninth tenth of commits", waits_s[engine] * 1000, "ms")
            row(f"{engine}: the card meanwhile", rate / 1e6, "MB/s", digits=1, least=6 if engine == "edgeswarm" else None)
            guest.remove_stack()
    if "docker" in waits_s:
        row("ninth tenth of commits, against Docker", waits_s["edgeswarm"] / waits_s["docker"], "x", 0.4, 2)


def main(count: str = "60", *parts: str) -> None:
    begin("Neighbours")
    with Lab() as lab:
        make_disk(lab)
        for part in parts or ("shares1", "shares4", "commits", "leaks"):
            if part.startswith("shares"):
                shares(lab, int(part[-1]))
            elif part == "commits":
                commits(lab)
            else:
                leaks(lab, int(count))


main(*sys.argv[1:])
