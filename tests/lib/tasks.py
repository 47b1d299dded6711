"""Finds tasks and their addresses, and runs programs in their networks."""
import json
import os
import signal

from .namespaces import children_of
from .waiting import wait_for


def start_everywhere(lab, name, *args):
    """Starts a global service, and returns its tasks by the name of their board."""
    lab["m1"].es("service", "create", "-d", "--name", name, "--mode", "global", *args)
    names = lab["m1"].node_names()
    return {names[task["NodeID"]]: task for task in lab["m1"].wait_running(name, len(names))}


def addresses_of(task):
    """In the order of its networks; in each of them, IPv4 first."""
    return [text.split("/")[0] for one in task["NetworksAttachments"] for text in one["Addresses"]]


def address_of(task):
    return addresses_of(task)[0]


def ingress_address_of(board, task):
    """From the task's device, because the API lists it only for a service that publishes a port."""
    return run_in_netns(board, task, "ip", "route", "show", "default").split(" src ")[1].split()[0]


def vips_of(manager, service):
    """Without the one in the ingress network, to which nothing leads."""
    ingress = manager.get("/networks/ingress")["Id"]
    return [one["Addr"].split("/")[0] for one in manager.get(f"/services/{service}")["Endpoint"]["VirtualIPs"]
            if one["NetworkID"] != ingress]


def vtep_of(board):
    """The VNI and the MAC of the board's VXLAN tunnel endpoint (VTEP, RFC 7348)."""
    (device,) = json.loads(board.machine.run("ip", "-j", "-d", "link", "show", "edgeswarm").stdout)
    return device["linkinfo"]["info_data"]["id"], device["address"]


def enter_netns(board, task):
    """The start of a command line that runs in the network of the task."""
    return ["nsenter", f"--net={board.run_dir}/networks/{task['ID']}"]


def run_in_netns(board, task, *command):
    """What a program prints in the network of the task, also if it fails."""
    return board.machine.run(*enter_netns(board, task), *command, check=False).stdout.strip()


def fetch_from(board, task, address, port=80):
    """Connects by TCP from the task's network, and returns what the server sends; "" without a connection."""
    return run_in_netns(board, task, "busybox", "nc", "-w", "2", address, str(port))


def stop(program, sig=signal.SIGKILL):
    """Ends a program that Machine.start() has started."""
    for pid in children_of(program.pid):
        os.kill(pid, sig)
    program.wait()


def output_of(client, *args, timeout=20):
    """Runs a job with `board.es` or `board.docker`, and returns its lines. `args` follow `service create`."""
    board = client.__self__
    job = client("service", "create", "-d", "--mode", "replicated-job", "--restart-condition", "none", *args)
    (status,) = wait_for("the end of the job", lambda: [
        task["Status"] for task in board.tasks(job)
        if task["Status"]["State"] in ("complete", "failed", "rejected")], timeout)
    lines = board.call("service", "logs", "--raw", job).stdout.splitlines()
    board.es("service", "rm", job)
    return lines + ([status["Err"]] if "Err" in status else [])
