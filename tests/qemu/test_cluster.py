"""Two boards with aarch64 and one with armv7 form a cluster, lose their leader, and change addresses.

Processes, responses from the network and accepted writes are the evidence, not `node ls` or `service ps`.
"""
import itertools
import json
import time

import pytest

from guests.virt import VirtGuest, busybox_of, image_for
from lib.lan import SWITCH_ADDRESS
from lib.outages import firewall
from lib.outside import Outside
from lib.waiting import wait_for

pytestmark = pytest.mark.story

BOARDS = {"n1": "aarch64", "n2": "aarch64", "n3": "armv7"}
IDLE_PERIOD_S = 20
# Sends each client the name of its board and its processor.
SERVER = "nc -ll -p 80 -e uname -nm"
RESPONSES = {"n1": "n1 aarch64", "n2": "n2 aarch64", "n3": "n3 armv7l"}
TASK = "sleep 100000"
QUICK = ("--restart-delay", "0s", "--stop-grace-period", "0s")
numbers = itertools.count(100)


@pytest.fixture(scope="module")
def lab(lab):
    files = {"busybox.tar": image_for(lab, "aarch64", "armv7"),
             "armv7.tar": lab.image("armv7:latest", f"arm/v7={busybox_of('armv7')}")}
    lab.outside = Outside(lab)
    power_on([VirtGuest(lab, name, preset, files) for name, preset in BOARDS.items()])
    return lab


def power_on(boards):
    for board in boards:
        board.power_on(wait=False)
    for board in boards:
        board.wait_booted()


def write(board, *args):
    """Repeats a command until it is accepted: on a busy machine, emulated managers elect often."""
    def accepted():
        result = board.call(*args)
        assert result.returncode == 0 or "already" in result.stderr or "conflicts" in result.stderr, result.stderr
        return True
    wait_for(f"`{' '.join(args[:2])}` on {board.name}", accepted, 60, interval=1)


def set_heartbeat(board, period):
    """An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced."""
    write(board, "swarm", "update", "--dispatcher-heartbeat", period)


def expect_writes_through(boards):
    """Each board accepts a write, which the one before it reads."""
    for at, board in enumerate(boards):
        value = str(next(numbers))
        write(board, "node", "update", "--label-add", f"written={value}", "n1")
        wait_for(f"the write on {boards[at - 1].name}", lambda: value == boards[at - 1].es(
            "node", "inspect", "--format", "{{.Spec.Labels.written}}", "n1"), 60, interval=1)


def expect_responses(what, fetch, boards):
    """Calls `fetch` until the server of each board has responded."""
    received, wanted = set(), {RESPONSES[board.name] for board in boards}

    def received_all():
        received.add(fetch())
        assert wanted <= received
        return True
    wait_for(what, received_all, 60, interval=0.1)


def expect_published(lab, boards):
    for board in boards:
        expect_responses(f"all servers at the port of {board.name}", lambda: lab.outside.fetch(board.ip, 8080), boards)


def count_tasks(boards):
    return sum(len(board.processes(TASK)) for board in boards)


def test_join(lab):
    """Boards join with only a token, whose address is out of date."""
    first = lab["n1"]
    first.es("init", "--managers", "0")
    set_heartbeat(first, "60s")
    token = first.es("join-token", "-q", "worker")
    first.move_to(next(numbers))  # as DHCP does it: the daemon keeps running
    first.sh(f"ip -4 address flush dev eth0; ip address add {first.ip}/24 dev eth0; ip route add default via {SWITCH_ADDRESS}")
    for name in ("n2", "n3"):
        write(lab[name], "join", token)
    clusters = {board.es("info", "--format", "{{.Swarm.LocalNodeState}}") for board in lab.boards.values()}
    assert clusters == {"active"}


def test_idle_disks(lab):
    """Idle nodes write nothing to their disks."""
    def is_quiet():
        before = [board.written_sectors() for board in lab.boards.values()]
        time.sleep(IDLE_PERIOD_S)  # the measurement itself, not a wait for something
        assert [board.written_sectors() for board in lab.boards.values()] == before
        return True
    wait_for(f"{IDLE_PERIOD_S} s without a write", is_quiet, IDLE_PERIOD_S)  # the joins may not be over yet


def test_idle_memory(lab):
    """An idle manager has at most 8 MiB, and an idle worker at most 5 MiB."""
    def small_sizes():
        found = {name: round(board.pss_mib(), 2) for name, board in lab.boards.items()}
        assert found["n1"] <= 8 and found["n2"] <= 5 and found["n3"] <= 5, found
        return found
    sizes = wait_for("little memory", small_sizes, 10, interval=2)  # a daemon gives it back every ten seconds
    print(f"manager {sizes['n1']} MiB; workers {sizes['n2']} MiB with aarch64, {sizes['n3']} MiB with armv7")


def test_two_platforms(lab):
    """One service runs on both processors, and each board responds at its published port."""
    first, boards = lab["n1"], list(lab.boards.values())
    for name in ("n1", "n3"):  # n2 copies its image
        lab[name].es("image", "load", "-i", "/files/busybox.tar")
    write(first, "network", "create", "--ipv6", "--opt", "encrypted=false", "plain")
    write(first, "network", "create", "--opt", "encrypted", "secret")
    write(first, "service", "create", "-d", "--name", "web", "--mode", "global", *QUICK, "--hostname", "{{.Node.Hostname}}",
          "--network", "name=plain,alias=in-plain", "--network", "name=secret,alias=in-secret", "--publish", "8080:80",
          "busybox", *SERVER.split())
    for board in boards:
        board.wait_processes(SERVER, 1)
    expect_published(lab, boards)


def test_32_bit_image(lab):
    """An image that is only for ARMv7 also runs on the 64-bit boards."""
    lab["n1"].es("image", "load", "-i", "/files/armv7.tar")
    write(lab["n1"], "service", "create", "-d", "--name", "old", "--mode", "global", *QUICK, "armv7", "sleep", "32000")
    for board in lab.boards.values():
        (pid,) = board.wait_processes("sleep 32000", 1)
        assert board.sh(f"busybox od -An -tu1 -j4 -N1 /proc/{pid}/exe").strip() == "1"  # ELFCLASS32
    lab["n1"].es("service", "rm", "old")


def test_networks(lab):
    """Tasks reach each other by name across the boards, also in an encrypted network."""
    for board in (lab["n2"], lab["n3"]):
        (pid,) = board.wait_processes(SERVER, 1)
        for name in ("in-plain", "in-secret"):
            command = f"nsenter -t {pid} -n chroot /proc/{pid}/root /bin/nc -w 5 {name} 80"
            expect_responses(f"all servers at {name} from {board.name}", lambda: board.run(command).stdout.strip(),
                             lab.boards.values())


def test_blocked_encryption(lab):
    """The switch drops WireGuard, and no board is told. Traffic reveals the dead paths, which work again after the repair."""
    client = lab["n2"]
    (pid,) = client.wait_processes(SERVER, 1)
    command = f"nsenter -t {pid} -n chroot /proc/{pid}/root /bin/nc -w 1 in-secret 80"

    def causes():
        client.run(command)
        problems = json.loads(lab["n1"].call("status", "--format", "json").stdout)["Problems"]
        return [one["Cause"] for one in problems if one["Kind"] == "data-path-failed"]
    assert not causes()
    with firewall(lab.lan.machine, "forward", "udp dport 4790 drop", "bridge"):
        began = time.monotonic()
        assert "4790/udp" in wait_for("a dead path", causes, 30, interval=1)[0]
        print(f"reported after {time.monotonic() - began:.0f} s")
    wait_for("no dead path", lambda: not causes(), 30, interval=1)
    expect_responses("all servers", lambda: client.run(command).stdout.strip(), lab.boards.values())


def test_leader_power_cut(lab):
    """After a power cut of the leader, the others accept writes and run its tasks."""
    boards = list(lab.boards.values())
    for name in ("n2", "n3"):
        write(lab["n1"], "node", "promote", name)
    expect_writes_through(boards)
    lab.wait_ready(BOARDS, len(BOARDS))
    write(lab["n1"], "service", "create", "-d", "--name", "spread", "--replicas", "3", *QUICK, "busybox", *TASK.split())
    for board in boards:
        board.wait_processes(TASK, 1)
    set_heartbeat(lab["n1"], "5s")
    leader = lab.leader()
    others = [board for board in boards if board is not leader]
    leader.power_off()
    began = time.monotonic()
    expect_writes_through(others)
    written_s = time.monotonic() - began
    wait_for("3 tasks on the others", lambda: count_tasks(others) == 3, 60, interval=0.5)
    moved_s = time.monotonic() - began
    set_heartbeat(others[0], "60s")
    expect_published(lab, others)
    print(f"writes after {written_s:.0f} s, tasks after {moved_s:.0f} s")


def expect_recovered(lab):
    boards = list(lab.boards.values())
    expect_writes_through(boards)
    expect_published(lab, boards)
    wait_for("3 tasks, and none twice", lambda: count_tasks(boards) == 3, 60, interval=0.5)


def test_one_address_changes(lab):
    """The board returns at another address and in 1970, and is a manager again."""
    (board,) = [board for board in lab.boards.values() if not board.is_running]
    board.move_to(next(numbers))
    board.clock = "1970-01-01T00:00:10"
    board.power_on()
    expect_recovered(lab)


def test_all_addresses_change(lab):
    """All boards lose their power, and return at other addresses."""
    for board in lab.boards.values():
        board.power_off()
        board.move_to(next(numbers))
    power_on(lab.boards.values())
    expect_recovered(lab)
