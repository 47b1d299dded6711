"""The checks in which a board goes away and returns."""
import contextlib
import secrets
import time

from .board import BOOT_MARK
from .cluster import Traffic, pages_at
from .outcomes import Failed, NotTested, wait_for
from .terminal import say

USER_TIMEOUT_S = 600  # for pulling a plug, and for putting it back


@contextlib.contextmanager
def expect_recovery(cluster, board):
    """After the block, in which the board must boot, its tasks run and serve again, and its volume has what was written last."""
    cluster.wait_complete()
    note = secrets.token_hex(8)
    cluster.in_task(board, "save", note)
    yield
    board.wait_for_daemon()
    if wait_for(f"the task of {board.label} and its file", lambda: cluster.in_task(board, "show", "/data/note"), 180) != note:
        raise Failed(f"the volume on {board.label} has lost a write that was flushed")
    cluster.wait_complete()
    board.address = board.edgeswarm("info", "--format", "{{.Swarm.NodeAddr}}")  # it may have another lease
    wait_for(f"the port of {board.label}", lambda: pages_at(board.address, cluster.neighbour_of(board), 2 * cluster.replicas))


def leader_and_other_manager(cluster):
    """The second is None if there is only one manager."""
    leader = wait_for("a leader", lambda: cluster.leader(cluster.first))
    return leader, next((board for board in cluster.managers if board is not leader), None)


def wait_for_successor(cluster, leader, survivor):
    wait_for("another leader", lambda: cluster.leader(survivor) not in (None, leader))
    wait_for("a change of the cluster",
             lambda: survivor.edgeswarm("node update", "--label-add", f"acceptance={secrets.token_hex(4)}", survivor.node_id))


def reboot(cluster):
    board = cluster.boards[-1]
    with expect_recovery(cluster, board):
        began_s = time.monotonic()
        board.reboot()
        board.wait_for_boot()
    return f"{board.label} serves again after {time.monotonic() - began_s:.0f} s, with the data of its volume"


def failover(cluster):
    if len(cluster.managers) < 3:
        raise NotTested("it needs three boards")
    leader, survivor = leader_and_other_manager(cluster)
    with Traffic(survivor.address, survivor) as traffic, expect_recovery(cluster, leader):
        began_s = time.monotonic()
        leader.reboot()
        wait_for_successor(cluster, leader, survivor)
        duration_s = time.monotonic() - began_s
        leader.wait_for_boot()
    return f"{leader.label} rebooted, and a new leader took a change after {duration_s:.1f} s; {traffic.summary}"


def floating_address(cluster):
    if not cluster.options.floating_addr:
        raise NotTested("it needs --floating-addr")
    address = cluster.options.floating_addr.ip

    def only_holder():
        holders = [board for board in cluster.boards if board.run("ip", f"ip -o address show to {address}")]
        return holders[0] if len(holders) == 1 else None

    cluster.first.edgeswarm("swarm update", "--floating-addr", str(cluster.options.floating_addr))
    holder = wait_for("one holder of the address", only_holder)
    client = cluster.neighbour_of(holder)
    wait_for("a page at the address", lambda: pages_at(address, client))
    if client is holder:
        raise NotTested("the board serves at the address, but a move needs two boards")
    with Traffic(address, client) as traffic, expect_recovery(cluster, holder):
        holder.reboot()
        holder.wait_for_boot()
    successor = wait_for("one holder of the address", only_holder)
    if successor is holder:
        raise Failed(f"the address did not move when {holder.label} rebooted")
    wait_for("a page at the moved address", lambda: pages_at(address, holder))
    return f"it moved from {holder.label} to {successor.label} at a reboot; {traffic.summary}"


def pulled_plug(cluster):
    if not cluster.options.pull_plug:
        raise NotTested("it needs --pull-plug")
    leader, survivor = leader_and_other_manager(cluster)
    traffic = Traffic(survivor.address, survivor) if survivor else contextlib.nullcontext()
    with traffic, expect_recovery(cluster, leader):
        leader.mark_boot()
        say(f"\nPull the power plug of {leader.login} now.")
        try:
            wait_for("the power cut", lambda: not leader.succeeds(f"[ -e {BOOT_MARK} ]"), USER_TIMEOUT_S)
        except Failed:
            raise NotTested("nobody has pulled the plug") from None
        try:
            if survivor:
                wait_for_successor(cluster, leader, survivor)
                wait_for("pages without that board", lambda: pages_at(survivor.address, survivor, 2 * cluster.replicas))
        finally:
            say(f"Plug {leader.login} in again.\n")
        leader.wait_for_boot(USER_TIMEOUT_S)
    text = f"{leader.label} returned with the data of its volume"
    return f"{text}, and another board led meanwhile; {traffic.summary}" if survivor else text
