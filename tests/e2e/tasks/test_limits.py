"""Reservations hold, limits are enforced, and images for another architecture are refused."""
import pytest

from lib.programs import SLEEPER, shell
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

NODES = ("m1", "w1", "w2", "w3")
# Fills a shell variable with 64 MiB, so that the pages are really written.
ALLOCATES_64_MIB = shell("x=$(head -c 67108864 /dev/zero | tr '\\0' x); sleep 1d")


@pytest.fixture(scope="module")
def lab(lab):
    for name in NODES:
        lab.board(name, "--offer-memory", "1g", "--offer-cpus", "2")
    lab.form(managers=NODES[:1], workers=NODES[1:])
    return lab


def first(board, service, condition):
    return next((task for task in board.tasks(service) if condition(task)), None)


def needs_memory_controller(lab):
    if not lab["m1"].get("/info")["MemoryLimit"]:
        pytest.skip("the memory controller is off on this machine")


def test_reservations_exhausted(lab):
    """The 17th task of 256 MiB on four nodes of 1 GiB stays pending, with the reason."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "big", "--replicas", "17",
               "--reserve-memory", "256m", *SLEEPER)
    manager.wait_running("big", 16)
    assert manager.placement("big") == dict.fromkeys(NODES, 4)
    task = wait_for("the pending one",
                    lambda: first(manager, "big",
                                  lambda t: t["Status"]["State"] == "pending"
                                  and t["Status"].get("Err")))
    assert task["Status"]["Err"] == "no suitable node (insufficient resources on 4 nodes)"
    output = manager.es("service", "ps", "--no-trunc", "big")
    assert "insufficient resources on 4 nodes" in output


def test_reservation_freed(lab):
    """The pending task runs as soon as another one is removed."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "big", "--replicas", "4",
               "--reserve-memory", "1g", *SLEEPER)
    manager.wait_running("big", 4)
    manager.es("service", "create", "--detach", "--name", "late", "--reserve-memory", "512m",
               *SLEEPER)
    wait_for("a reason", lambda: first(manager, "late", lambda t: t["Status"].get("Err")))
    manager.es("service", "scale", "--detach", "big=3")
    manager.wait_running("late", 1)


def test_cpu_reservations(lab):
    """CPUs are counted in the same way."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "busy", "--replicas", "9",
               "--reserve-cpu", "1", *SLEEPER)
    manager.wait_running("busy", 8)
    wait_for("the ninth to say why",
             lambda: first(manager, "busy",
                           lambda t: "insufficient resources" in t["Status"].get("Err", "")))


def test_out_of_memory(lab):
    """The kernel kills a task that exceeds its memory limit, and service ps says so."""
    needs_memory_controller(lab)
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "eats", "--limit-memory", "16m",
               "--restart-condition", "none", *ALLOCATES_64_MIB)
    task = wait_for("the end of the task",
                    lambda: first(manager, "eats",
                                  lambda t: t["Status"]["State"] in ("failed", "complete")))
    assert task["Status"]["State"] == "failed", task["Status"]
    assert task["Status"]["ContainerStatus"]["ExitCode"] == 137, task["Status"]
    output = manager.es("service", "ps", "--no-trunc", "eats")
    assert "OOM" in output or "memory" in output


def test_enough_memory(lab):
    """The same task runs within its limit."""
    needs_memory_controller(lab)
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "eats", "--limit-memory", "256m",
               "--restart-condition", "none",
               *shell("x=$(head -c 16777216 /dev/zero | tr '\\0' x); echo full; "
                      "trap exit TERM; sleep 1d & wait"))
    wait_for("it to be full",
             lambda: manager.call("service", "logs", "--raw", "eats").stdout.strip() == "full")
    assert len(manager.running("eats")) == 1, manager.tasks("eats")


def test_kernel_limits(lab):
    """The kernel has the limits for memory, CPU and processes."""
    needs_memory_controller(lab)
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "bound", "--constraint",
               "node.hostname==m1", "--limit-memory", "64m",
               "--limit-cpu", "0.5", "--limit-pids", "20", *SLEEPER)
    task = manager.wait_running("bound", 1)[0]["ID"]
    groups = {path.split("/")[4]: path for path in lab["m1"].cgroups() if path.endswith(task)}
    wanted = {"memory/memory.limit_in_bytes": "67108864", "memory.max": "67108864",
              "cpu/cpu.cfs_quota_us": "50000",
              "cpu.max": "50000 100000", "pids/pids.max": "20", "pids.max": "20"}
    seen = {}
    for path in groups.values():
        for name, value in wanted.items():
            tree, _, file = name.rpartition("/")
            if (tree and f"/{tree}/" in path) or not tree:
                try:
                    with open(f"{path}/{file}") as content:
                        seen[name] = (content.read().strip(), value)
                except OSError:
                    pass
    assert len(seen) >= 3 and all(have == want for have, want in seen.values()), "expected all three limits"


def test_fork_bomb(lab):
    """A fork bomb stops at its process limit and affects no other task."""
    manager = lab["m1"]
    manager.es("service", "create", "--detach", "--name", "bomb", "--limit-pids", "20",
               "--restart-condition", "none",
               *shell("trap '' TERM; i=0; "
                      "while [ $i -lt 100 ]; do sleep 1d & i=$((i + 1)); done; echo never"))
    wait_for("an end or a refused fork", lambda: "fork" in "".join(
        (lambda result: (result.stdout, result.stderr))(manager.call("service", "logs", "--raw",
                                                                     "bomb"))) or
        first(manager, "bomb", lambda t: t["Status"]["State"] == "failed"))
    assert all(board.is_responding() for board in lab.boards.values()), "expected every daemon to respond"


def test_wrong_architecture(lab):
    """The node that has an image for another architecture refuses it with a clear message."""
    manager = lab["m1"]
    output = manager.es("image", "load", "-i", lab.image("armbox:latest", "arm64"))
    assert "armbox:latest is for linux/arm64; this node is linux/" in output
    manager.es("service", "create", "--detach", "--name", "arm", "--restart-condition", "none",
               "--constraint", "node.hostname==m1", "armbox", *SLEEPER[1:])
    task = wait_for("a reason", lambda: first(
        manager, "arm", lambda t: t["Status"].get("Err") and t["Status"]["State"] in ("pending", "rejected")))
    assert "platform" in task["Status"]["Err"] or "arm64" in task["Status"]["Err"], task["Status"]
    assert not manager.running("arm"), ("nothing running", manager.placement("arm"))


def test_invalid_resources(lab):
    """A specification with impossible values is refused at once."""
    for flags in (["--reserve-memory", "1m"], ["--reserve-cpu", "0.0001"],
                  ["--limit-memory", "8m", "--reserve-memory", "16m"],
                  ["--replicas", "-1"], ["--reserve-memory", "lots"]):
        refused = lab["m1"].call("service", "create", "--detach", "--name", "odd", *flags, *SLEEPER)
        assert refused.returncode in (1, 2) and refused.stderr.strip(), \
            (f"{' '.join(flags)} refused", f"exit {refused.returncode}")
    assert lab["m1"].es("service", "ls", "-q") == "", lab["m1"].es("service", "ls")
