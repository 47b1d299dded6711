#!/usr/bin/env python3
"""Runs the demo. demo.sh builds the binary and starts this script."""
import json
import os
import signal
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.dirname(HERE)]
sys.dont_write_bytecode = True

from lib.lab import Lab, missing_requirement  # noqa: E402
from lib.leftovers import process_identity, owner_of, remove_lab  # noqa: E402
from lib.waiting import wait_for  # noqa: E402
from screen import Step, bold, dim, rule, say  # noqa: E402
from visitors import REQUESTS_PER_SECOND, Visitors  # noqa: E402

DIRECTORY = "/tmp/edgeswarm-demo"
STATE = os.path.join(DIRECTORY, "demo.json")
MANAGERS = ["pi-1", "pi-2", "pi-3"]
WORKERS = ["pi-4", "pi-5"]
NODE_TABLE = r"table {{.Hostname}}\t{{.Status}}\t{{.Availability}}\t{{.ManagerStatus}}"
# Process 1 ignores SIGTERM unless it has a handler. Then each stop would take the whole grace
# period.
PROGRAM = """trap exit TERM; mkdir -p /srv; echo "Hello from $HOSTNAME" | tee /srv/index.html
httpd -f -p 80 -h /srv & wait"""
SHOP_PORT, SHOP_PAGE, SHOP_TASKS = 8081, "The shop is open", 5  # as in compose.yaml
SERVICE_TABLE = r"table {{.Name}}\t{{.Mode}}\t{{.Replicas}}\t{{.Image}}\t{{.Ports}}"
TASK_TABLE = r"table {{.Name}}\t{{.Node}}\t{{.DesiredState}}\t{{.CurrentState}}"


def run_and_show(step, board, *args, hide=()):
    """Runs a command on a board and shows its output. `hide`: options for the format."""
    step.command(board, *args, *(["--format", "…"] if hide else []))
    output = board.es(*args, *hide, cwd=HERE)
    step.show(output)
    return output


def show_nodes(step, board):
    run_and_show(step, board, "node", "ls", hide=("--format", NODE_TABLE))


def show_tasks(step, board, service="web"):
    run_and_show(step, board, "service", "ps", service,
                 hide=("--filter", "desired-state=running", "--format", TASK_TABLE))


def make_boards(lab):
    with Step("Start five boards on one switch, with daemons that are in no cluster yet") as step:
        for name in MANAGERS + WORKERS:
            board = lab.board(name)
            step.note(f"{name}  {board.ip}   edgeswarm daemon   process {board.pid}")


def form(lab):
    first = lab["pi-1"]
    with Step("Create a cluster on the first board") as step:
        run_and_show(step, first, "init")
    tokens = {role: first.es("join-token", "-q", role) for role in ("manager", "worker")}
    with Step("Join the other boards: all they need is the token") as step:
        for name in MANAGERS[1:] + WORKERS:
            token = tokens["manager" if name in MANAGERS else "worker"]
            step.command(lab[name], "join", token)
            lab[name].es("join", token)
        lab.wait_ready(MANAGERS + WORKERS, len(MANAGERS))
        show_nodes(step, first)


def load_images(lab):
    archive = lab.image()
    with Step("Load an image on each board: Debian's busybox as an OCI archive") as step:
        step.command(lab["pi-1"], "image", "load", "-i", "busybox.tar", "  (and on the others)")
        lab.load_everywhere(archive)
        run_and_show(step, lab["pi-5"], "image", "ls")


def create(lab):
    manager = lab["pi-1"]
    with Step("Create a web server of six tasks, each with 64 MiB and 0.1 CPU reserved") as step:
        args = ["service", "create", "--name", "web", "--replicas", "6", "--publish", "8080:80",
                "--reserve-memory", "64m", "--reserve-cpu", "0.1"]
        program = ["busybox", "sh", "-c", PROGRAM]
        step.command(manager, *args[:8], "\\")
        step.note("          " + " ".join(args[8:]) + " \\")
        step.note("          busybox sh -c '… httpd -f -p 80 -h /srv'")
        started = time.monotonic()
        manager.es(*args, "--detach", *program)
        manager.wait_running("web", 6)
        step.note(f"six containers run after {(time.monotonic() - started) * 1000:.0f} ms")
        show_tasks(step, manager)


def show_pages(step, lab, boards, port):
    for board in boards:
        page = wait_for(f"the page of {board.name}", lambda board=board: lab.lan.page_at(board.ip, port))
        step.note(f"http://{board.ip}:{port}/  ({board.name})   {page}")


def publish(lab):
    with Step("Read the page from outside: every board responds, also for others' tasks") as step:
        show_pages(step, lab, lab.boards.values(), 8080)


def deploy(lab):
    manager = lab["pi-1"]
    with Step("Deploy a Compose file") as step:
        with open(os.path.join(HERE, "compose.yaml")) as file:
            step.show(file.read())
        run_and_show(step, manager, "stack", "deploy", "-c", "compose.yaml", "shop")
        show_pages(step, lab, [lab["pi-2"]], SHOP_PORT)


def kill_leader(lab):
    leader = lab.leader()
    with Step(f"Kill the leader's daemon on {leader.name} (kill -9)") as step:
        others = [lab[name] for name in MANAGERS if lab[name] is not leader]
        started = time.monotonic()
        leader.kill_daemon()
        found = wait_for("a new leader", lambda: accepts_write(others), 30, interval=0.02)
        step.note(f"{found.name} accepts writes {time.monotonic() - started:.2f} s later")
        show_nodes(step, found)
    with Step(f"Start the daemon on {leader.name} again: its containers kept running") as step:
        leader.start_daemon()
        wait_for("the old leader to be ready again",
                 lambda: found.nodes()[leader.name]["Status"] == "Ready", 30)
        found.wait_running("web", 6)
        show_tasks(step, found)


def accepts_write(boards):
    for board in boards:
        if board.call("service", "update", "--detach", "--label-add", "seen=yes", "web",
                      timeout=10).returncode == 0:
            return board
    return None


def show_requests(step, requests, cut):
    failed = [request for request in requests if request.error]
    step.note(f"since the cut, {len(requests) - len(failed)} of {len(requests)} requests got the page, and {len(failed)} failed")
    if failed:
        step.note(f"the last that failed began {failed[-1].began - cut:.1f} s after the cut:")
        step.show(failed[-1].error)
        step.note("(a dead board gets its share of requests until the others notice its loss)")


def cut_power(lab):
    manager = lab.leader()
    victim = next((name for name in reversed(WORKERS) if name in manager.placement("shop_page")), None)
    assert victim, "no worker runs a task of the shop"
    others = [board for board in lab.boards.values() if board.name != victim]

    def runs_elsewhere(service, count):
        placement = manager.placement(service)
        return victim not in placement and sum(placement.values()) == count

    with Step(f"Cut the power of {victim}, which runs a task of the shop, under traffic") as step:
        step.note(f"visitors ask the other boards for the page, {REQUESTS_PER_SECOND} times a second")
        with Visitors(lab.lan, others, SHOP_PORT, SHOP_PAGE) as visitors:
            visitors.wait_until_all_succeed()
            cut = time.monotonic()
            lab[victim].power_off()
            dead = time.monotonic()
            wait_for(f"all tasks without {victim}", lambda: runs_elsewhere("web", 6) and runs_elsewhere("shop_page", SHOP_TASKS), 60)
            replaced = time.monotonic()
            step.note(f"the tasks of {victim} run elsewhere {replaced - cut:.1f} s after the cut")
            visitors.wait_until_all_succeed()
        show_requests(step, visitors.requests(since=cut), cut)
        served = {request.board for request in visitors.requests(since=dead) if not request.error and request.ended < replaced}
        for board in others:
            assert board in served, f"{board.name} served no page until the tasks of {victim} were replaced"
        show_nodes(step, manager)
        show_tasks(step, manager, "shop_page")
        show_pages(step, lab, others, SHOP_PORT)
    with Step(f"Power on {victim}: it returns to the cluster"):
        lab[victim].power_on()
        wait_for(f"{victim} to be ready", lambda: manager.nodes()[victim]["Status"] == "Ready", 30)


def scale_and_drain(lab):
    manager = lab.leader()
    with Step("Scale the service to ten tasks") as step:
        step.command(manager, "service", "scale", "web=10")
        manager.es("service", "scale", "--detach", "web=10")
        manager.wait_running("web", 10)
        run_and_show(step, manager, "service", "ls", hide=("--format", SERVICE_TABLE))
    with Step("Drain pi-4, for example for maintenance: its tasks move to other boards") as step:
        run_and_show(step, manager, "node", "update", "--availability", "drain", "pi-4")
        wait_for("pi-4 to be empty", lambda: "pi-4" not in manager.placement("web"), 60)
        manager.wait_running("web", 10)
        show_tasks(step, manager)
    with Step("Show the output of the tasks") as step:
        run_and_show(step, manager, "service", "logs", "--no-task-ids", "--tail", "1", "web")


def clean_up(lab):
    with Step("Clean up") as step:
        run_and_show(step, lab.leader(), "service", "rm", "web")
        run_and_show(step, lab.leader(), "stack", "rm", "shop")
        lab.close()
        step.note("no process, namespace, mount or file is left")


def keep(lab):
    state = {"machines": [process_identity(machine.pid)
                          for machine in [lab.lan.machine,
                                          *(board.machine for board in lab.boards.values())]]}
    with open(STATE, "w") as file:
        json.dump(state, file)
    leader = lab.leader()
    say()
    rule()
    say(bold("The cluster keeps running. Try it:"))
    say(f"    {lab.binary} \\\n        --run-dir {leader.run_dir} node ls")
    say(f"    export EDGESWARM_HOST=unix://{leader.socket_path}")
    say(f"    export DOCKER_HOST=unix://{leader.socket_path}")
    say(f"Each board has its socket and its log in {DIRECTORY}/NAME.")
    say("Stop it with:  ./dev demo --stop")


def stop_kept():
    if not os.path.exists(STATE):
        say("demo: nothing to stop")
        return
    with open(STATE) as file:
        machines = json.load(file)["machines"]
    for machine in machines:
        if process_identity(machine[0]) == machine:
            os.kill(machine[0], signal.SIGKILL)
            wait_for(f"process {machine[0]} to end",
                     lambda machine=machine: process_identity(machine[0]) != machine, 10)
    remove_lab(DIRECTORY)
    say("demo: stopped the cluster; no process, namespace, mount or file is left")


def run_steps(lab):
    make_boards(lab)
    form(lab)
    load_images(lab)
    create(lab)
    publish(lab)
    kill_leader(lab)
    deploy(lab)
    cut_power(lab)
    scale_and_drain(lab)


def main():
    if "--stop" in sys.argv:
        return stop_kept()
    reason = missing_requirement()
    if reason:
        sys.exit(f"demo: {reason}")
    if os.path.exists(STATE):
        sys.exit("demo: a cluster from an earlier --keep is still running; stop it with ./dev demo --stop")
    kept = "--keep" in sys.argv
    started = time.monotonic()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    # If a shell starts this with `&`, Ctrl-C is ignored. Restore the default.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    owner = owner_of(DIRECTORY)
    if owner and process_identity(owner[0]) == owner:
        sys.exit(f"demo: another demo is running (process {owner[0]})")
    remove_lab(DIRECTORY)  # left over from a demo that was killed
    lab = Lab(DIRECTORY, persistent=kept)
    completed = False
    try:
        say(bold("edgeswarm") + dim("   five boards made of namespaces, with real daemons and containers"))
        rule()
        run_steps(lab)
        if kept:
            keep(lab)
        else:
            clean_up(lab)
        completed = True
        rule()
        say(f"The demo took {time.monotonic() - started:.0f} s.")
    except AssertionError as failure:
        say(f"\ndemo: {failure}")
        for board in lab.boards.values():
            say(dim(f"--- log of {board.name}\n{board.log_tail(6)}"))
        sys.exit(1)
    except KeyboardInterrupt:
        say("\ndemo: interrupted; removing everything")
        sys.exit(130)
    finally:
        if not (kept and completed):
            signal.signal(signal.SIGINT,
                          signal.SIG_IGN)  # a second Ctrl-C must not stop the cleanup
            lab.close()


main()
