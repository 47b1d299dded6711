"""Outages of boards and links, and a service that shows which of its containers have survived them."""
import collections
import contextlib

from .programs import shell
from .tasks import output_of
from .waiting import wait_for

STARTUP_GRACE_S = 30  # the default of edgeswarm.reschedule.startup-grace

# `container` differs after each start, also for the same task.
Responder = collections.namedtuple("Responder", "board task container")
# The last arguments of `service create` for tasks that send their Responder to each client at port 80.
RESPONDER = ("--env", "WHO={{.Node.Hostname}} {{.Task.ID}}", *shell(
    "trap exit TERM; echo $WHO $(cat /proc/sys/kernel/random/uuid) >/tmp/who; nc -ll -p 80 -e cat /tmp/who & sleep 1d & wait"))


def set_failover(manager, **seconds):
    """Sets the failover times of the cluster, for example startup_grace=5. The others get their defaults."""
    swarm = manager.get("/swarm")
    labels = {f"edgeswarm.reschedule.{name.replace('_', '-')}": f"{round(value * 1000)}ms" for name, value in seconds.items()}
    status, response = manager.request("POST", f"/swarm/update?version={swarm['Version']['Index']}", {**swarm["Spec"], "Labels": labels})
    assert status == 200, response


def on(name):
    return "--constraint", f"node.hostname=={name}"


@contextlib.contextmanager
def placing_on(lab, name):
    """New tasks go to this board meanwhile, without a constraint that would keep them there."""
    manager, others = lab.manager(), [other for other in lab.boards if other != name]
    for other in others:
        manager.es("node", "update", "--availability", "pause", other)
    yield
    for other in others:
        manager.es("node", "update", "--availability", "active", other)


@contextlib.contextmanager
def unplugged(board):
    board.lab.lan.unplug(board.port)
    try:
        yield
    finally:
        board.lab.lan.replug(board.port)


@contextlib.contextmanager
def firewall(machine, hook, rule, family="inet"):
    """`rule` may be several rules, separated by semicolons."""
    machine.run("nft", f"add table {family} wall {{ chain c {{ type filter hook {hook} priority 0; {rule}; }}; }}")
    try:
        yield
    finally:
        machine.run("nft", f"delete table {family} wall")


def power_off_site(lab):
    for board in lab.boards.values():
        board.power_off()


def flush(lab, name):
    """Returns when the board has saved its records and sent its reports: the end of a job is reported after these."""
    output_of(lab.manager().es, *on(name), "busybox", "true")


def tasks_by_board(lab):
    """The IDs of the tasks that have processes, for each board that has power."""
    return {name: set(board.tasks_with_shims()) for name, board in lab.boards.items() if board.machine.is_on}


def shares(responders):
    """How many of them each board has."""
    return dict(collections.Counter(one.board for one in responders))


def responders_at(board, count, port=8080):
    """Connects to a published port often enough to reach `count` tasks twice. Each connection must succeed. Needs lab.outside."""
    found = set()
    for _ in range(2 * count):
        words = board.lab.outside.fetch(board.ip, port).split()
        assert len(words) == len(Responder._fields), f"expected a response at port {port} of {board.name}"
        found.add(Responder(*words))
    return found


def wait_for_responders(board, count, condition=lambda _: True, timeout=30, port=8080):
    """Returns the responders behind a published port, as soon as there are `count` and the condition holds for their set."""
    def reached():
        found = responders_at(board, count, port)
        assert len(found) == count and condition(found), sorted(found)
        return found
    return wait_for(f"the right {count} responders at {board.name}", reached, timeout, 0.2)


def start_web(lab, replicas, *flags):
    """Starts the service `web` with RESPONDER at port 8080 on m1, and returns its responders."""
    lab["m1"].es("service", "create", "-d", "--name", "web", "--replicas", str(replicas), "--publish", "8080:80", *flags, *RESPONDER)
    lab["m1"].wait_running("web", replicas)
    return wait_for_responders(lab["m1"], replicas)


def wait_for_only(lab, responders):
    """Waits until no other task has a process."""
    wanted = {(one.board, one.task) for one in responders}

    def reached():
        assert {(name, task) for name, tasks in tasks_by_board(lab).items() for task in tasks} == wanted
        return True
    wait_for("the end of all other tasks", reached)
