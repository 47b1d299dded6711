"""A site outlives its DHCP server, under each of the two network managers: a client writes through the floating address to a volume
with a mirror and a failover. After each event it writes again within 60 s. None causes a failover, or loses a write."""
import contextlib
import itertools
import shutil
import socket
import threading
import time

import pytest

from lib.dhcp import DhcpBoard, DhcpServer, addresses_of
from lib.lan import PREFIX
from lib.outages import placing_on, power_off_site
from lib.programs import shell
from lib.status import problems, wait_problem
from lib.volume_copies import copies_of, mount
from lib.waiting import TIMEOUT_SCALE, expect_unchanged, wait_for

FLOATING = f"{PREFIX}.50"
MANAGERS = ("m1", "m2", "m3")
MAX_OUTAGE_S = 60
DATABASE = shell("nc -ll -p 80 -e sh -c 'read row && echo $row >>/data/log && echo $row'")


class Client(threading.Thread):
    """Writes numbers from the switch, whose address is static."""

    def __init__(self, lab):
        super().__init__()
        self.lab, self.acknowledged, self.is_over = lab, [], threading.Event()

    def run(self):
        for number in itertools.takewhile(lambda _: not self.is_over.wait(0.2), itertools.count()):
            began = time.monotonic()
            try:
                with self.lab.lan.machine.in_network(lambda: socket.create_connection((FLOATING, 8080), 1)) as connection:
                    connection.sendall(b"%d\n" % number)
                    if connection.recv(20) == b"%d\n" % number:
                        self.acknowledged.append((began, str(number)))
            except OSError:
                pass

    def expect_writes(self, event, since):
        """Waits for the next write, and prints the longest time without one after `since`."""
        now = time.monotonic()
        wait_for(f"a write after {event}", lambda: self.acknowledged and self.acknowledged[-1][0] > now, MAX_OUTAGE_S)
        times = [since] + [at for at, _ in self.acknowledged if at > since]
        gap_s = max(later - at for at, later in zip(times, times[1:]))
        print(f"{event}: {gap_s:.1f} s without a write")
        assert gap_s < MAX_OUTAGE_S * TIMEOUT_SCALE


@pytest.fixture
def site(lab, request):
    """Yields the DHCP server and the client. The volume is on m2, and w1 is idle."""
    server = DhcpServer(lab).start()
    for name in (*MANAGERS, "w1"):
        DhcpBoard(lab, name, request.param)
    power_on_site(lab)
    for board in lab.boards.values():
        board.wait_for_lease()
    manager = lab.form(MANAGERS, ("w1",))
    manager.es("swarm", "update", "--floating-addr", f"{FLOATING}/24")
    with placing_on(lab, "m2"):
        manager.es("service", "create", "--name", "db", "-p", "8080:80", "--constraint", "node.role==manager", *mount("db"), *DATABASE)
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=10s", "--label-add", "edgeswarm.volume.failover=20s", "db")
    client = Client(lab)
    client.start()
    yield server, client
    client.is_over.set()
    client.join()
    server.stop()
    power_off_site(lab)
    while lab.boards:
        shutil.rmtree(lab.boards.popitem()[1].data_dir)


def power_on_site(lab):
    for board in lab.boards.values():
        board.power_on()


def expect_no_failover(lab, client):
    def armed_copies():
        copies = lab["m1"].get("/edgeswarm/v1/volumes/db/copies")
        assert any(one.get("FailoverArmed") for one in copies), copies
        return [(one["Node"], one["State"]) for one in copies]
    assert wait_for("an armed failover", armed_copies, 90, 0.5) == [("m2", "bound")]
    rows = {row for _, row in client.acknowledged}
    assert rows <= set(copies_of(lab, "db")["m2"])


@pytest.mark.parametrize("site", ["NetworkManager", "networkd"], indirect=True)
def test_site_outlives_its_dhcp_server(lab, site):
    server, client = site
    boards = list(lab.boards.values())

    @contextlib.contextmanager
    def event(name):
        began = time.monotonic()
        yield
        client.expect_writes(name, began)
        expect_no_failover(lab, client)

    client.expect_writes("the start", time.monotonic())
    expect_no_failover(lab, client)
    with event("the death of the server"):
        server.stop()

    with event("the power cut"):
        power_off_site(lab)
        power_on_site(lab)
    for board in boards:
        assert f"{board.ip} on eth0; check the router" in wait_problem(lab["m1"], "address-kept", board.name)["Cause"]
        assert addresses_of(board) == {board.ip: "permanent"}

    with event("the return of the server"):
        server.start()
        for board in boards:
            kept = board.ip
            board.wait_for_lease()
            assert board.ip == kept
    wait_for("one default route, and one to the subnet",
             lambda: len(lab["w1"].machine.run("ip", "route", "show", "match", FLOATING).stdout.splitlines()) == 2)
    wait_for("no problems", lambda: not problems(lab["m1"]), 30, 0.5)

    # The switch drops the frames, so the worker keeps its carrier.
    with event("the stall"):
        lab.lan.machine.run("ip", "link", "set", lab["w1"].port, "nomaster")
        expect_unchanged("the task", lab["m2"].task_ids, 4)
        lab.lan.machine.run("ip", "link", "set", lab["w1"].port, "master", "br0")
        expect_unchanged("the task", lab["m2"].task_ids, 3)
