"""The steps that change a board outside of the cluster, and the one that undoes them."""
import time

from .board import script_text
from .outcomes import Failed, NotTested, wait_for
from .terminal import say, uninterrupted


def install(_, board):
    with uninterrupted():
        # The directory is also a lock: mkdir fails if another run has taken the board since the survey.
        undo = script_text("environment.sh") + script_text("undo.sh")
        board.run("mkdir", "mkdir -m 700 $work; cat >$work/undo.sh", data=undo.encode())
        board.is_changed = True
        board.run("the record of the settings", script_text("record.sh"))
        board.upload("workload.pl", script_text("workload.pl").encode())
    if not board.package:
        raise NotTested("the board has edgeswarm already")
    board.upload("edgeswarm.deb", board.package.read_bytes())
    began_s = time.monotonic()
    with uninterrupted():
        board.run("`dpkg -i`", "dpkg -i $work/edgeswarm.deb", timeout_s=600)
    board.facts["version"] = board.edgeswarm("--version")
    board.run("the first request to the daemon", "edgeswarm info || { journalctl -n 10 -u edgeswarm; exit 1; }")
    return f"{time.monotonic() - began_s:.0f} s"


def fix(_, board):
    with uninterrupted():
        needs_reboot = board.run("`edgeswarm doctor --fix`", script_text("fix.sh"))
    if not needs_reboot:
        return "no reboot was needed"
    began_s = time.monotonic()
    board.reboot()
    board.wait_for_boot()
    board.wait_for_daemon()
    return f"it changed cmdline.txt, and the reboot took {time.monotonic() - began_s:.0f} s"


def form_cluster(cluster):
    def enter(board, *command, **options):
        with uninterrupted():
            board.upload("node-id", b"")
            board.edgeswarm(*command, **options)
            board.node_id, board.address = board.edgeswarm("info", "--format", "{{.Swarm.NodeID}} {{.Swarm.NodeAddr}}").split()
            board.upload("node-id", board.node_id.encode())

    began_s = time.monotonic()
    enter(cluster.first, "init", *(() if len(cluster.managers) == 3 else ("--managers", "0")))
    for board in cluster.boards[1:]:
        token = cluster.first.edgeswarm("join-token", "-q", "manager" if board in cluster.managers else "worker")
        enter(board, "join", "-", data=token.encode())
    cluster.wait_complete()
    return f"{time.monotonic() - began_s:.0f} s"


def clean_up(board):
    try:
        if board.is_rebooting or not board.succeeds("true"):
            say(f"Waiting for {board.login}; it needs power and its network.")
            if board.is_rebooting:
                board.wait_for_boot()
            wait_for(board.label, lambda: board.succeeds("true"), 120)
        # With its output in a variable, the script outlasts a lost connection.
        board.run("undo.sh", 'output=$(sh $work/undo.sh 2>&1) || { echo "$output"; exit 1; }', timeout_s=600)
    except Failed as failure:
        raise Failed(f"{failure}; run `sudo sh {board.facts['work_dir']}/undo.sh` there", failure.output) from None
    return "removed what the test has made"
