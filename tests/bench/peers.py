"""Clusters of other programs in a lab, to compare with. `stack` is an ExitStack that stops them."""
import json
import os
import subprocess

from lib.lan import PREFIX
from lib.namespaces import Machine, children_of
from lib.waiting import wait_for


def machines(stack, lab, name, numbers):
    """Returns them by their address."""
    found = {}
    for number in numbers:
        machine = found[f"{PREFIX}.{number}"] = Machine(f"{name}{number}")
        stack.callback(machine.power_off)
        lab.lan.plug_in(machine, number)
    return found


def etcd_leader(stack, lab, nodes):
    """Returns the machine, process and address of the leader."""
    members = machines(stack, lab, "etcd", range(211, 211 + nodes))
    peers = ",".join(f"{machine.name}=http://{ip}:2380" for ip, machine in members.items())
    processes = {ip: machine.start(
        os.environ["ES_ETCD"], "--name", machine.name, "--data-dir", f"{lab.directory}/{machine.name}",
        "--initial-cluster", peers, "--listen-peer-urls", f"http://{ip}:2380",
        "--initial-advertise-peer-urls", f"http://{ip}:2380", "--listen-client-urls", f"http://{ip}:2379",
        "--advertise-client-urls", f"http://{ip}:2379", output=subprocess.DEVNULL) for ip, machine in members.items()}

    def leader():
        for ip, machine in members.items():
            result = machine.run("busybox", "wget", "-qO-", "-Y", "off", "--post-data", "{}",
                                 f"http://{ip}:2379/v3/maintenance/status", check=False)
            status = json.loads(result.stdout or "{}")
            if "leader" in status and status["leader"] == status["header"]["member_id"]:
                return machine, children_of(processes[ip].pid)[0], ip
        return None
    return wait_for("a leader of etcd", leader, 30)


def serf_member(stack, lab, nodes):
    """Returns the process of the first member."""
    serf = os.environ["ES_SERF"]
    members = machines(stack, lab, "serf", range(221, 221 + nodes))
    first = next(iter(members))
    processes = [machine.start(serf, "agent", "-bind", ip, "-retry-join", first, "-retry-interval", "1s",
                               output=subprocess.DEVNULL) for ip, machine in members.items()]
    wait_for("all members of serf", lambda: members[first].run(serf, "members", check=False).stdout.count("alive") == nodes)
    return children_of(processes[0].pid)[0]
