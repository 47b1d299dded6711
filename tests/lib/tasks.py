"""Finds tasks and their addresses, and runs programs in their networks."""
import json
import os
import signal

from .namespaces import children_of
from .waiting import wait_for


def start_everywhere(lab, name, *words):
    """Starts a global service, and returns its tasks by the name of their board."""
    lab["m1"].es("service", "create", "-d", "--name", name, "--mode", "global", *words)
    names = lab["m1"].node_names()
    return {names[task["NodeID"]]: task for task in lab["m1"].wait_running(name, len(names))}


def addresses_of(task):
    """In the order of its networks; in each of them, IPv4 first."""
    return [text.split("/")[0] for one in task["NetworksAttachments"] for text in one["Addresses"]]


def address_of(task):
    return addresses_of(task)[0]


def virtual_addresses(manager, service):
    return [one["Addr"].split("/")[0]
            for one in manager.get(f"/services/{service}")["Endpoint"]["VirtualIPs"]]


def tunnel_end(board):
    """The number of the virtual network, and the MAC of the board in it."""
    (device,) = json.loads(board.machine.run("ip", "-j", "-d", "link", "show", "edgeswarm").stdout)
    return device["linkinfo"]["info_data"]["id"], device["address"]


def enter(board, task):
    """The start of a command line that runs in the network of the task."""
    return ["nsenter", f"--net={board.run_dir}/networks/{task['ID']}"]


def inside(board, task, *command):
    """What a program prints in the network of the task, also if it fails."""
    return board.machine.run(*enter(board, task), *command, check=False).stdout.strip()


def ask_from(board, task, address, port=80):
    """What the server says to the task; "" without a connection."""
    return inside(board, task, "busybox", "nc", "-w", "2", address, str(port))


def stop(program, how=signal.SIGKILL):
    """Ends a program that Machine.start() has started."""
    for pid in children_of(program.pid):
        os.kill(pid, how)
    program.wait()


def output_of(client, *words):
    """Runs a job with `board.es` or `board.docker`, and returns its lines. `words` follow `service create`."""
    board = client.__self__
    job = client("service", "create", "-d", "--mode", "replicated-job", "--restart-condition", "none", *words)
    (status,) = wait_for("the end of the job", lambda: [
        task["Status"] for task in board.tasks(job)
        if task["Status"]["State"] in ("complete", "failed", "rejected")])
    lines = board.call("service", "logs", "--raw", job).stdout.splitlines()
    board.es("service", "rm", job)
    return lines + ([status["Err"]] if "Err" in status else [])
