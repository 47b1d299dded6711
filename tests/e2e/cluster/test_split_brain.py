"""The network is partitioned, and one half has a clone. Both halves have a majority and write.
After the partition heals, there is one cluster again."""
import itertools
import shutil
import time

import pytest

from lib.copied_card import FENCED_ON_MANAGER, FENCED_ON_CLONE, copy_card
from lib.programs import SLEEPER
from lib.waiting import Failed, wait_for

RESYNC_MESSAGE = "discards its state and copies the leader's"
MEMBERS = ("m1", "m2", "m3", "w1", "w2")


@pytest.fixture(autouse=True)
def fresh_swarm(lab):
    """Each test starts with a new cluster, because the last one had a clone."""
    for board in lab.boards.values():
        board.power_off()
        shutil.rmtree(board.directory)
    lab.boards.clear()
    lab.form()


def move_cables(lab, boards, switch):
    for board in boards:
        lab.lan.machine.run("ip", "link", "set", board.port, "master", switch)


def move_leadership_to(lab, names):
    while (leader := lab.leader()).name not in names:
        leader.kill_daemon()
        lab.leader()
        leader.start_daemon()
        lab.wait_ready(MEMBERS, 3)


def write(board, prefix, timeout=30):
    """Creates a service and returns its name. Each attempt has a new name, because a failed one may
    still succeed later, in either half."""
    tries = itertools.count(1)

    def acknowledged():
        name = f"{prefix}-{next(tries)}"
        result = board.call("service", "create", "--detach", "--name", name, "--replicas", "0", *SLEEPER)
        if result.returncode != 0:
            raise Failed(result.stderr.strip())
        return name
    return wait_for(f"a write through {board.name}", acknowledged, timeout)


def services(board):
    return {service["Name"] for service in board.json_lines("service", "ls")}


def wait_for_agreement(boards):
    """Returns the services when all boards list the same ones."""
    def same():
        lists = {board.name: services(board) for board in boards}
        first = next(iter(lists.values()))
        if any(names != first for names in lists.values()):
            raise Failed(str({name: sorted(names) for name, names in lists.items()}))
        return first
    return wait_for("the same services on " + ", ".join(board.name for board in boards), same, 60)


def wait_for_fenced(pair, log_of):
    """Returns the one of two boards with the same identity that is fenced."""
    def found():
        return [board for board in pair if FENCED_ON_CLONE in log_of(board)]
    wait_for("one of the two boards to be fenced", found, 60)
    assert len(found()) == 1, [board.name for board in found()]
    return found()[0]


def split_and_heal(lab, where, leading):
    move_leadership_to(lab, leading)
    old_leader = lab.leader()
    before = {write(lab[name], f"{where}-before-{name}") for name in ("m1", "m2", "m3")}
    clone = copy_card(lab, lab["m2"], "m2copy")
    halves = [lab["m1"], lab["m2"]], [lab["m3"], clone]
    sizes = {board: board.log_size() for board in lab.boards.values()}

    def log_of(board):
        return board.log_tail(1_000, since=sizes[board])

    lab.lan.machine.run("sh", "-c", "ip link add br1 type bridge && ip link set br1 up")
    try:
        move_cables(lab, [*halves[1], lab["w2"]], "br1")
        clone.start_daemon()
        for board in (*halves[0], *halves[1]):
            # Only a leader of this half serves a read. Without this, the write could go to the
            # other half's leader and arrive there later.
            wait_for(f"a leader of {board.name}'s half", lambda board=board: services(board), 30)
        written = [{write(board, f"{where}-{half}-{board.name}") for board in boards}
                   for half, boards in zip(("original", "clone"), halves)]
        for own, others, boards in zip(written, written[::-1], halves):
            listed = wait_for_agreement(boards)
            assert before | own <= listed and not others & listed, ("each half to go on alone", sorted(listed))
    finally:
        move_cables(lab, [*halves[1], lab["w2"]], "br0")
        lab.lan.machine.run("ip", "link", "del", "br1")
    healed = time.monotonic()

    fenced = wait_for_fenced((lab["m2"], clone), log_of)
    fenced_after = time.monotonic() - healed
    assert fenced is clone, log_of(fenced)
    admitted = [board for half in halves for board in half if board is not fenced]
    wait_for("a manager to log the conflict", lambda: any(FENCED_ON_MANAGER in log_of(board) for board in admitted), 10)
    listed = wait_for_agreement(admitted)
    merged_after = time.monotonic() - healed
    assert before <= listed, sorted(listed)
    kept = [half for half, own, others in zip(halves, written, written[::-1]) if own <= listed and not others & listed]
    assert kept, ("all that one half wrote, and nothing of the other's", sorted(listed))
    # The cluster works: each manager writes, and the healed ones vote.
    for board in admitted:
        write(board, f"{where}-healed-{board.name}")
    result = fenced.call("service", "ls")
    assert result.returncode != 0 and "is fenced" in result.stderr + result.stdout
    killed = wait_for("a leader", lambda: next((board for board in admitted if board is lab.leader()), None))
    killed.kill_daemon()
    began = time.monotonic()
    write(next(board for board in admitted if board is not killed), f"{where}-without-{killed.name}", 30)
    voted_after = time.monotonic() - began
    killed.start_daemon()
    lab.wait_ready([board.name for board in (*admitted, lab["w1"], lab["w2"])], 3)
    after = wait_for_agreement(admitted)
    assert listed <= after, sorted(listed - after)
    assert wait_for_fenced((lab["m2"], clone), log_of) is fenced, log_of(fenced)

    resynced = [board.name for board in admitted if RESYNC_MESSAGE in log_of(board)]
    return (f"{old_leader.name} led, {'+'.join(board.name for board in kept[0])} kept, {'+'.join(resynced) or 'nobody'} resynced, "
            f"{fenced.name} fenced after {fenced_after:.1f} s, merged after {merged_after:.1f} s, a vote {voted_after:.1f} s")


def test_leader_beside_original(lab):
    """The half without the clone keeps the leader: one cluster again, with the services of one half."""
    print(split_and_heal(lab, "first", ("m1", "m2")))


def test_leader_beside_clone(lab):
    """The half with the clone keeps the leader: one cluster again, with the services of one half."""
    print(split_and_heal(lab, "second", ("m3",)))
