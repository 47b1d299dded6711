"""Every node responds at published ports, and VIPs spread connections."""
import re
import subprocess
import tempfile

import pytest

from lib.connections import build_connections
from lib.lan import SWITCH_ADDRESS
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER, NETSTAT_SERVER, SLEEPER, UDP_ECHO, clients_in, shell
from lib.tasks import fetch_from, enter_netns, run_in_netns, stop, vips_of
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

NODES = ("m1", "w1", "w2", "w3")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=NODES[:1], workers=NODES[1:])
    lab["m1"].es("network", "create", "front")
    lab.outside = Outside(lab)
    return lab


def start(lab, name, replicas, *flags, program=None):
    lab["m1"].es("service", "create", "-d", "--name", name, "--replicas", str(replicas), *flags,
                 *(program or HOSTNAME_SERVER))
    return {task["ID"][:12]: task for task in lab["m1"].wait_running(name, replicas)}


def fetch_on_board(board, address, port):
    """A program on the board connects."""
    return board.machine.run("busybox", "nc", "-w", "2", address, str(port), check=False).stdout.strip()


def wait_for_all(tasks, connect):
    """Waits until connections reach each task; then each task gets the same number of them."""
    wait_for("each task", lambda: {connect() for _ in tasks} == set(tasks))
    responses = [connect() for _ in range(3 * len(tasks))]
    assert sorted(responses) == sorted(3 * list(tasks))


def test_routing_mesh(lab):
    """Every node passes connections from outside on to all tasks."""
    tasks = start(lab, "web", 2, "--publish", "8080:80")
    for name in NODES:
        wait_for_all(tasks, lambda name=name: lab.outside.fetch(lab[name].ip, 8080))


def test_from_the_node(lab):
    """Programs of a node reach the port at localhost and at its own address."""
    tasks = start(lab, "web", 3, "--publish", "8080:80")
    for name in NODES:
        for address in ("127.0.0.1", lab[name].ip):
            wait_for_all(tasks, lambda name=name, address=address: fetch_on_board(lab[name], address, 8080))


def test_from_tasks(lab):
    """Tasks reach the port of any node, also if it leads back to them."""
    tasks = start(lab, "web", 2, "--publish", "8080:80")
    names = lab["m1"].node_names()
    for task in tasks.values():
        board = lab[names[task["NodeID"]]]
        for name in NODES:
            wait_for_all(tasks, lambda board=board, task=task, name=name: fetch_from(
                board, task, lab[name].ip, 8080))


def test_vip(lab):
    """A VIP spreads connections over the tasks, also back to the client."""
    tasks = start(lab, "web", 4, "--network", "front")
    address = vips_of(lab["m1"], "web")[0]
    names = lab["m1"].node_names()
    for task in tasks.values():
        board = lab[names[task["NodeID"]]]
        wait_for_all(tasks, lambda board=board, task=task: fetch_from(board, task, address))
        for _ in tasks:
            output = run_in_netns(board, task, "busybox", "ping", "-c", "1", "-W", "5", address)
            assert f"bytes from {address}" in output


# Ends at the first connection that has to repeat its first packet.
REFUSAL_COUNTER = """
import socket, sys
refused = 0
for _ in range(100):
    try:
        socket.create_connection((sys.argv[1], 80), 0.9)
    except ConnectionRefusedError:
        refused += 1
print(refused)
"""


def test_vip_denied(lab):
    """Nobody else connects to a VIP, and without a task it refuses at once."""
    start(lab, "web", 1, "--network", "front")
    alone = list(start(lab, "alone", 1, program=SLEEPER).values())[0]
    client = list(start(lab, "client", 1, "--network", "front", program=SLEEPER).values())[0]
    address = vips_of(lab["m1"], "web")[0]
    names = lab["m1"].node_names()
    board = lab[names[client["NodeID"]]]
    wait_for("a response", lambda: fetch_from(board, client, address))
    assert fetch_from(lab[names[alone["NodeID"]]], alone, address) == "", "expected no connection"
    lab.outside.run("ip", "route", "replace", address, "via", lab["w1"].ip)
    assert lab.outside.fetch(address, 80) == "", "expected no route from outside"
    lab.outside.run("ip", "route", "del", address)
    lab["m1"].es("service", "scale", "-d", "web=0")
    wait_for("100 refusals in a row", lambda: run_in_netns(board, client, "python3", "-c", REFUSAL_COUNTER, address) == "100")


# Resets its connections, because closed ones would occupy the port for a minute.
OTHER_PROGRAM = """
import socket, struct
server = socket.create_server(("", 8080))
while True:
    client, _ = server.accept()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.sendall(b"mine\\n")
    client.close()
"""


def test_port_in_use(lab):
    """A port that a program of the node uses stays with this program."""
    board = lab["w1"]
    listener = board.machine.start("python3", "-c", OTHER_PROGRAM, output=subprocess.DEVNULL)
    wait_for("the program to listen", lambda: fetch_on_board(board, "127.0.0.1", 8080) == "mine")
    tasks = start(lab, "web", 1, "--publish", "8080:80")
    wait_for("the other nodes", lambda: lab.outside.fetch(lab["w2"].ip, 8080) in tasks)
    assert lab.outside.fetch(board.ip, 8080) == "mine"
    wait_for("the log to say so", lambda: "another program uses port=8080/tcp" in board.log_tail(200))
    warning = "another program on node w1 uses port 8080/tcp, so it is not published there"
    for name in ("m1", "w1"):
        wait_for(f"{name} to say so", lambda name=name: warning in lab[name].get("/info")["Warnings"])
    stop(listener)
    wait_for("this node, too", lambda: lab.outside.fetch(board.ip, 8080) in tasks)


def test_rules_restored(lab):
    """The rules return within a second after somebody has removed them."""
    tasks = start(lab, "web", 4, "--publish", "8080:80")
    board = lab["w1"]
    wait_for("a response", lambda: lab.outside.fetch(board.ip, 8080) in tasks)

    def rules():
        text = board.machine.run("nft", "-s", "list", "ruleset").stdout
        return sorted(re.sub(r"map \{.*\}", "", line) for line in text.splitlines())
    before = rules()
    for command in (["flush", "ruleset"], ["flush", "chain", "ip", "edgeswarm", "forward"]):
        with board.frozen():
            board.machine.run("nft", *command)
            assert rules() != before, "expected a change"
        wait_for("the rules", lambda: rules() == before, 1)
    assert "WARN network: restoring firewall rules" in board.log_tail(200)


HTTP_CLIENT = """
import sys, urllib.error, urllib.request
try:
    print(urllib.request.urlopen(sys.argv[1], timeout=2).read().decode())
except urllib.error.HTTPError as error:
    print(error)
"""


def fetch_page(machine, address, path=""):
    """What a web server at port 8080 says to a program on a machine, in words."""
    return machine.run("python3", "-c", HTTP_CLIENT, f"http://{address}:8080/{path}",
                       check=False).stdout.replace("[::ffff:", "").replace("]", "").split()


def test_no_failures_while_draining(lab):
    """None of 10,000 new connections fails while tasks move and are taken away."""
    program = build_connections(lab)
    start(lab, "web", 6, "--publish", "8080:80", "--mount",
          f"type=bind,source={program},target=/connections,readonly",
          "--stop-signal", "SIGKILL", "--restart-delay", "0s",
          program=["busybox", "/connections", "serve", "80"])
    wait_for("the servers", lambda: all(
        lab.outside.run(program, "open", lab[name].ip, "8080", "0.1").split()[1:2] == ["0"]
        for name in NODES))
    logs = [tempfile.TemporaryFile("w+") for _ in NODES]
    clients = [lab.lan.machine.start(program, "open", lab[name].ip, "8080", "7", "400", output=log)
               for name, log in zip(NODES, logs)]
    lab["m1"].es("node", "update", "--availability", "drain", "w1")
    wait_for("the tasks to move", lambda: "w1" not in (now := lab["m1"].placement("web"))
             and sum(now.values()) == 6)
    for replicas in (4, 2, 1):
        lab["m1"].es("service", "scale", "-d", f"web={replicas}")
        wait_for("the others to end", lambda replicas=replicas: sum(
            len(lab[name].tasks_with_shims()) for name in NODES) == replicas)
    count = 0
    for client, log in zip(clients, logs):
        client.wait()
        log.seek(0)
        lines = log.read().splitlines()
        opened, failed, _ = map(int, lines[-1].split())
        assert failed == 0, lines
        count += opened
    assert count >= 10_000
    print(f"{count:,} connections")


def test_open_connections_survive(lab):
    """10,000 open connections survive changes of their service and the end of all daemons."""
    tasks = start(lab, "web", 2, "--publish", "8080:80", program=SLEEPER)
    program = build_connections(lab)
    names = lab["m1"].node_names()
    servers = [lab[names[task["NodeID"]]].machine.start(
        "nsenter", f"--net={lab[names[task['NodeID']]].run_dir}/networks/{task['ID']}", program, "echo",
        "80", output=subprocess.DEVNULL) for task in tasks.values()]
    wait_for("the servers", lambda: all(lab.outside.run(program, "open", lab["w1"].ip, "8080", "0.1")
                                        .split()[1] == "0" for _ in range(3)))
    client = subprocess.Popen(lab.lan.machine.inside(program, "hold", lab["w1"].ip, "8080", "10000"),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert client.stdout.readline() == "open\n", client.poll()

    def working():
        client.stdin.write("\n")
        client.stdin.flush()
        return int(client.stdout.readline())
    assert working() == 10_000, "expected all of them"
    lab["m1"].es("service", "scale", "web=4")
    for name in NODES:
        lab[name].kill_daemon()
        lab[name].start_daemon()
    lab["m1"].wait_running("web", 4)
    still = working()
    client.stdin.close()
    client.wait()
    for server in servers:
        stop(server)
    assert still == 10_000


def test_grace_period(lab):
    """A task that stops keeps its connections until its grace period ends, but gets no new ones."""
    echoes_lines = shell("trap 'echo stopping' TERM; nc -ll -p 80 -e sh -c 'hostname; cat' & "
                         "while :; do wait; done")
    (old,) = start(lab, "web", 1, "--publish", "8080:80", "--stop-grace-period", "5s",
                   "--update-order", "start-first", program=echoes_lines)
    wait_for("a response", lambda: lab.outside.fetch(lab["w1"].ip, 8080) == old)
    with subprocess.Popen(lab.lan.machine.inside("timeout", "30", "busybox", "nc", lab["w1"].ip, "8080"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        assert client.stdout.readline().strip() == old, "expected the task"
        lab["m1"].es("service", "update", "-d", "--force", "--stop-grace-period", "1ms", "web")
        wait_for("the signal", lambda: "stopping" in lab["m1"].es("service", "logs", "web"))
        responses = {lab.outside.fetch(lab[name].ip, 8080) for name in 2 * NODES}
        assert len(responses) == 1 and not responses & {old, ""}, "expected only the new task"
        print("still there", file=client.stdin, flush=True)
        assert client.stdout.readline() == "still there\n", "expected the echo"
        assert client.stdout.read() == "", "expected the end of the connection"


CLIENT_ADDRESS_CGI = """trap exit TERM; mkdir -p /tmp/cgi-bin
printf '#!/bin/sh\\necho; echo $REMOTE_ADDR $HOSTNAME' > /tmp/cgi-bin/who
chmod +x /tmp/cgi-bin/who; httpd -f -p 80 -h /tmp & wait"""


def test_host_mode(lab):
    """A port in host mode leads to the task of its node, which sees the client's address."""
    tasks = start(lab, "web", 4, "--publish", "published=8080,target=80,mode=host",
                  program=shell(CLIENT_ADDRESS_CGI))
    names = lab["m1"].node_names()

    def who(machine, address):
        """The address of the client and the name of the task."""
        return fetch_page(machine, address, "cgi-bin/who")
    for short, task in tasks.items():
        board = lab[names[task["NodeID"]]]
        wait_for("the page", lambda board=board: who(lab.lan.machine, board.ip))
        assert who(lab.lan.machine, board.ip) == [SWITCH_ADDRESS, short]
        assert who(board.machine, "127.0.0.1")[1:] == [short], who(board.machine, "127.0.0.1")
        shown = board.docker("ps", "--format", "{{.ID}} {{.Names}} {{.State}} {{.Ports}}").split()
        assert shown == [short, f"web.{task['Slot']}.{task['ID']}", "running", "0.0.0.0:8080->80/tcp"]
        assert board.docker("port", short).strip() == "80/tcp -> 0.0.0.0:8080"
        state = board.docker("inspect", "-f", "{{.State.Status}}", short).strip()
        assert state == "running"
    lab["m1"].es("service", "scale", "-d", "web=5")
    wait_for("a reason", lambda: "host-mode port already in use on 4 nodes" in
             lab["m1"].es("service", "ps", "--no-trunc", "web"))
    assert "*:8080->80/tcp" in lab["m1"].es("service", "ps", "web"), "expected the ports"


def test_chosen_host_ports(lab):
    """Without a number, each task in host mode gets a port of its own."""
    tasks = start(lab, "web", 6, "--publish", "target=80,mode=host")
    names = lab["m1"].node_names()
    for short, task in tasks.items():
        board = lab[names[task["NodeID"]]]
        port = board.docker("port", short, "80").rsplit(":", 1)[1]
        wait_for(f"a response at port {port}", lambda board=board, port=port, short=short:
                 lab.outside.fetch(board.ip, port) == short)


UDP_CLIENT = """
import socket, sys
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.settimeout(2)
client.connect((sys.argv[1], int(sys.argv[2])))
client.send(b"x" * int(sys.argv[3]))
print(len(client.recv(65535)))
"""


def echoes(machine, address, port, netns=None, size=5):
    """Whether a datagram comes back whole."""
    command = ["python3", "-c", UDP_CLIENT, address, str(port), str(size)]
    return machine.run(*(["nsenter", f"--net={netns}"] if netns else []), *command,
                       check=False).stdout.strip() == str(size)


def test_udp(lab):
    """UDP works in the same ways, also for tasks in several networks."""
    lab["m1"].es("network", "create", "other")
    tasks = start(lab, "dns", 1, "--publish", "5353:53/udp", "--network", "front", "--network",
                  "other", program=SLEEPER)
    task = list(tasks.values())[0]
    board = lab[lab["m1"].node_names()[task["NodeID"]]]
    netns = f"{board.run_dir}/networks/{task['ID']}"
    server = board.machine.start("nsenter", f"--net={netns}", "python3", "-c", UDP_ECHO, "53",
                                 output=subprocess.DEVNULL)
    for name in NODES:
        wait_for(f"a response of {name}",
                 lambda name=name: echoes(lab.lan.machine, lab[name].ip, 5353))
        assert echoes(lab[name].machine, "127.0.0.1", 5353), ("a response at localhost", name)
        # The largest datagrams that fit into a packet of the tunnel, or of the LAN, and one in many
        # fragments. The first one that is too large for the tunnel only tells the client so.
        assert echoes(lab.lan.machine, lab[name].ip, 5353, size=1422), ("1,422 bytes", name)
        for size in (1472, 30_000):
            wait_for(f"{size:,} bytes through {name}", lambda name=name, size=size: echoes(
                lab.lan.machine, lab[name].ip, 5353, size=size), 8)
    for address in vips_of(lab["m1"], "dns"):
        assert echoes(board.machine, address, 53, netns), "expected a response to itself"
    stop(server)
    lab["m1"].es("service", "rm", "dns")
    lab["m1"].es("network", "rm", "other")


def test_host_mode_udp(lab):
    """Host mode works with UDP, and leaves a port that another program uses to this program."""
    board = lab["w1"]
    listener = board.machine.start("python3", "-c", OTHER_PROGRAM, output=subprocess.DEVNULL)
    wait_for("the program to listen", lambda: fetch_on_board(board, "127.0.0.1", 8080) == "mine")
    (task,) = start(lab, "dns", 1, "--constraint", "node.hostname==w1", "--publish",
                    "published=5353,target=53,protocol=udp,mode=host", "--publish",
                    "published=8080,target=80,mode=host").values()
    server = board.machine.start(*enter_netns(board, task), "python3", "-c", UDP_ECHO, "53",
                                 output=subprocess.DEVNULL)
    wait_for("a response", lambda: echoes(lab.lan.machine, board.ip, 5353))
    assert not echoes(lab.lan.machine, lab["w2"].ip, 5353), "expected none from another node"
    assert lab.outside.fetch(board.ip, 8080) == "mine"
    wait_for("a warning", lambda: "node w1 uses port 8080/tcp" in str(lab["m1"].get("/info")["Warnings"]))
    stop(server)
    stop(listener)


def test_at_localhost(lab):
    """A program that listens at localhost only keeps its port there."""
    board = lab["w1"]
    resolver = board.machine.start("python3", "-c", OTHER_PROGRAM.replace(
        '("", 8080)', '("127.0.0.53", 8080)'), output=subprocess.DEVNULL)
    wait_for("the program to listen", lambda: fetch_on_board(board, "127.0.0.53", 8080) == "mine")
    tasks = start(lab, "web", 2, "--publish", "8080:80")
    wait_for("the tasks", lambda: lab.outside.fetch(board.ip, 8080) in tasks)
    assert fetch_on_board(board, "127.0.0.53", 8080) == "mine"
    stop(resolver)


def test_keep_source(lab):
    """With source=keep, tasks on all nodes see the address of a client outside."""
    tasks = start(lab, "web", 8, "--publish", "published=8080,target=80,source=keep",
                  "--publish", "8081:80", program=NETSTAT_SERVER)
    nodes = {task["NodeID"] for task in tasks.values()}
    assert len(nodes) == len(NODES)

    def clients(connect):
        """The clients that the tasks see, one after the other."""
        return {client for _ in tasks for client in clients_in(connect())}
    for name in NODES:
        ip = lab[name].ip
        wait_for("each task", lambda ip=ip: all(lab.outside.fetch(ip, 8080) for _ in tasks))
        seen = clients(lambda ip=ip: lab.outside.fetch(ip, 8080))
        assert seen == {SWITCH_ADDRESS}
        seen = clients(lambda ip=ip: lab.outside.fetch(ip, 8081))
        assert len(seen) == 2
        # Clients in the cluster reach all tasks, too.
        client = next(iter(tasks.values()))
        board = lab[lab["m1"].node_names()[client["NodeID"]]]
        for other in NODES:
            for address in (ip, "127.0.0.1"):
                responses = [fetch_on_board(lab[other], address, 8080) for _ in tasks]
                assert all(responses), f"expected responses for {other} at {address}"
        responses = [fetch_from(board, client, ip, 8080) for _ in tasks]
        assert all(responses), "expected responses for a task"
    lab["m1"].es("service", "rm", "web")
    for name in NODES:
        wait_for(f"no rules on {name}", lambda name=name: "0x" not in lab[name].machine.run(
            "ip", "rule").stdout)


def test_at_an_address(lab):
    """A port can be published only at some addresses of the nodes."""
    start(lab, "web", 1, "--publish", "127.0.0.1:8080:80", "--publish", "10.88.0.0/24:8081:80")
    wait_for("a response at localhost", lambda: fetch_on_board(lab["w1"], "127.0.0.1", 8080))
    wait_for("a response on the LAN", lambda: lab.outside.fetch(lab["w1"].ip, 8081))
    assert lab.outside.fetch(lab["w1"].ip, 8080) == "", "expected none from the LAN"
    assert fetch_on_board(lab["w1"], "127.0.0.1", 8081) == "", "expected none at localhost"
    # Docker's client knows nothing of these addresses, and sends the specification without them.
    lab["m1"].docker("service", "update", "-d", "--label-add", "a=b", "web")
    ports = lab["m1"].es("service", "ls", "--format", "{{.Ports}}").strip()
    assert ports == "10.88.0.0/24:8081->80/tcp, 127.0.0.1/32:8080->80/tcp"


def test_conflict(lab):
    """Two services cannot publish the same port."""
    start(lab, "web", 1, "--publish", "8080:80")
    result = lab["m1"].docker("service", "create", "-d", "-p", "8080:81", "busybox", check=False)
    assert "port '8080' is already in use by service 'web'" in result.stderr
    lab["m1"].es("service", "update", "-d", "--publish-rm", "80", "--publish-add", "8081:80", "web")
    wait_for("the new port", lambda: lab.outside.fetch(lab["w2"].ip, 8081))
    assert lab.outside.fetch(lab["w2"].ip, 8080) == "", "expected the old port to be closed"
