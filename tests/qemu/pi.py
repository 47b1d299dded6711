#!/usr/bin/env python3
"""Flash and go: a Raspberry Pi 3 boots the card image, and joins a manager on this machine."""
import select
import socket
import struct
import subprocess
import time

from guests.raspberry import CARD_BYTES, RaspberryPi
from guests.virt import image_for
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.outside import Outside
from lib.suite import Suite
from lib.waiting import expect, expect_equal, expect_in, wait_for

SERVER = "nc -ll -p 80 -e uname -m"
# QEMU's network device has another MAC after each boot, so the board gets another address.
DHCP = """interface br0
start {prefix}.100
end {prefix}.199
option subnet 255.255.255.0
lease_file {folder}/leases
pidfile {folder}/udhcpd.pid
"""
LATER = int(time.time()) + 86_400


def prepare(lab):
    manager = lab.form(("m1",), (), with_image=False)
    manager.es("image", "load", "-i", image_for(lab, "aarch64"))
    # An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced.
    manager.es("swarm", "update", "--dispatcher-heartbeat", "120s")
    lab.token = manager.es("join-token", "-q", "worker")
    lab.outside = Outside(lab)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{lab.folder}/key"], check=True)
    pi = RaspberryPi(lab, "pi")
    with open(f"{lab.folder}/key.pub") as key:  # as an editor on Windows writes it
        settings = f"hostname = pi\r\njoin-token = {lab.token}\r\nssh-key = {key.read().strip()}\r\n"
    pi.write_boot_file("edgeswarm.conf", pi.read_boot_file("edgeswarm.conf") + settings.encode())
    dhcp = lab.write("udhcpd.conf", DHCP.format(prefix=PREFIX, folder=lab.folder))
    lab.lan.machine.start("busybox", "udhcpd", "-f", dhcp, output=subprocess.DEVNULL)
    lab.lan.unplug(pi.port)
    pi.power_on()


suite = Suite(prepare)


def address_of(pi):
    return pi.sh(f"ip -color=never -4 -brief address show to {PREFIX}.0/24 | grep -o '{PREFIX}.[0-9]*'")


def ssh(lab, command):
    """The first call remembers the host's key; later ones fail if it has changed."""
    done = lab.lan.machine.run(
        "ssh", "-F", "none", "-i", f"{lab.folder}/key", "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=accept-new",
        "-o", f"UserKnownHostsFile={lab.folder}/known_hosts", "-o", "HostKeyAlias=pi", f"root@{address_of(lab['pi'])}",
        command, check=False, timeout=600)
    expect(done.returncode == 0, "a login", done.stderr)
    return done.stdout.strip()


def expect_started(pi):
    pi.run("systemctl is-system-running --wait", 120)
    expect_equal(pi.sh("systemctl --failed --plain --no-legend"), "")


def expect_answer(lab):
    wait_for("the task's answer at the manager's port", lambda: lab.outside.ask(lab["m1"].ip, 8080) == "aarch64", 60, pause=1)


@suite.test("without a network, the first boot waits and keeps its token")
def waits(lab):
    pi = lab["pi"]
    expect_started(pi)
    expect_equal((pi.unit("ActiveState"), pi.sh("uname -n")), ("active", "pi"))
    expect_equal(len(lab["m1"].get("/nodes")), 1)
    expect(pi.card_contains(lab.token), "the token on the card", "none")


@suite.test("the data partition has grown, the root is read-only, and the journal is in memory")
def card(lab):
    pi = lab["pi"]
    start, sectors = map(int, pi.sh("cd /sys/class/block/mmcblk?p3 && cat start size").split())
    expect_equal((start + sectors) * 512, CARD_BYTES)
    size = int(pi.sh("df -B1 --output=size /var/lib/edgeswarm").split()[1])
    expect(size > 0.9 * sectors * 512, "a file system as large as its partition", size)
    expect_in("Read-only file system", pi.run("touch /etc/new").stderr)
    expect_equal(pi.sh("ls -d /*/log/journal"), "/run/log/journal")
    expect_equal(pi.sh("cat /sys/class/watchdog/watchdog0/identity; systemctl show --value -p RuntimeWatchdogUSec"),
                 "Broadcom BCM2835 Watchdog timer\n15s")
    pi.sh("modprobe --dry-run --all vfat exfat ext4 usb-storage uas")  # for USB sticks
    expect(int(pi.sh("date +%Y")) >= 2026, "the time of the image", pi.sh("date"))


@suite.test("with a network, the board joins and runs a task with a memory limit")
def joins(lab):
    pi = lab["pi"]
    lab.lan.replug(pi.port)
    wait_for("the new node", lambda: len(lab["m1"].get("/nodes")) == 2, 120, pause=1)
    lab["m1"].es("service", "create", "-d", "--name", "web", "--no-resolve-image", "--constraint", "node.hostname==pi",
                 "--limit-memory", "32m", "--publish", "8080:80", "--restart-delay", "0s", "busybox", *SERVER.split())
    (pid,) = pi.wait_processes(SERVER, 1)
    expect_equal(pi.sh(f"cat {pi.cgroup_of(pid)}/memory.max"), str(32 << 20))
    expect_answer(lab)


@suite.test("the token is gone from the card, also from its raw bytes")
def token_gone(lab):
    pi = lab["pi"]
    wait_for("the file without the token", lambda: lab.token.encode() not in pi.read_boot_file("edgeswarm.conf"))
    expect_in(b"hostname = pi", pi.read_boot_file("edgeswarm.conf"))
    for at in range(len("ESWTKN-1-"), len(lab.token) - 20, 40):
        expect(not pi.card_contains(lab.token[at:at + 20]), "no part of the token", f"the part at {at}")


@suite.test("root logs in with the key of edgeswarm.conf")
def login(lab):
    lab.machine_id = wait_for("SSH", lambda: ssh(lab, "cat /etc/machine-id"), pause=1)
    expect_equal(len(lab.machine_id), 32)


@suite.test("the board answers at pi.local")
def multicast_dns(lab):
    address = socket.inet_aton(address_of(lab["pi"]))
    question = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + b"\2pi\5local\0" + struct.pack(">2H", 1, 1)
    with lab.lan.machine.in_network(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as asker:
        asker.bind((SWITCH_ADDRESS, 0))

        def is_answered():
            asker.sendto(question, ("224.0.0.251", 5353))
            return select.select([asker], [], [], 1)[0] and address in asker.recv(1500)
        wait_for("the address of the board", is_answered)


@suite.test("the doctor finds nothing wrong")
def doctor(lab):
    done = lab["pi"].call("doctor")
    expect_in("/usr/lib/edgeswarm/crun", done.stdout)
    # On a busy machine, the emulated card is slow.
    wrong = [line for line in done.stdout.splitlines() if line.startswith("WRONG")]
    expect(all("time to sync" in line for line in wrong), "nothing wrong", done.stdout)
    expect_equal(done.returncode, 1 if wrong else 0)


@suite.test("the watchdog restarts a daemon that hangs, and its task stays")
def watchdog(lab):
    pi = lab["pi"]
    task, daemon = pi.wait_processes(SERVER, 1), pi.unit("MainPID")
    pi.sh(f"kill -STOP {daemon}")
    wait_for("another daemon", lambda: pi.unit("MainPID") not in ("0", daemon), 60, pause=5)
    pi.wait_for_api()
    expect_in("Watchdog timeout", pi.sh("journalctl -u edgeswarm -o cat"))
    expect_answer(lab)
    expect_equal(pi.wait_processes(SERVER, 1), task)


@suite.test("a faulty line of edgeswarm.conf is reported in a file on the card")
def faulty_line(lab):
    pi = lab["pi"]
    pi.sh("cp /etc/edgeswarm.conf /run/good; echo 'colour = blue' >>/etc/edgeswarm.conf")
    pi.run("systemctl restart edgeswarm-provision")
    report = pi.read_boot_file("edgeswarm-error.txt")
    pi.sh("cat /run/good >/etc/edgeswarm.conf; systemctl restart edgeswarm-provision")
    expect_in(b"colour", report or b"")
    expect_equal(pi.read_boot_file("edgeswarm-error.txt"), None)


@suite.test("a bundle installs a newer program beside the read-only root")
def bundle(lab):
    pi = lab["pi"]
    task = pi.wait_processes(SERVER, 1)
    pi.sh("cd /run && edgeswarm bundle key key >trusted.conf && { cat /usr/bin/edgeswarm; echo; } >program && "
          "edgeswarm bundle create -k key -p program a.bundle")
    expect_in("Installed /usr/local/bin/edgeswarm, and restarted",
              pi.sh("edgeswarm bundle apply --config /run/trusted.conf /run/a.bundle"))
    expect_equal(pi.wait_processes(SERVER, 1), task)


@suite.test("after a power cut, the board is back with its task, its keys, its saved time and its newer program")
def power_cut(lab):
    pi = lab["pi"]
    pi.sh(f"touch -d @{LATER} /data/clock && sync -f /data")
    pi.power_off()
    pi.power_on()
    pi.wait_processes(SERVER, 1)
    expect_started(pi)
    expect_answer(lab)
    expect_equal(wait_for("SSH", lambda: ssh(lab, "cat /etc/machine-id"), pause=1), lab.machine_id)
    expect_equal(pi.sh(f"readlink /proc/{pi.unit('MainPID')}/exe"), "/usr/local/bin/edgeswarm")
    expect(int(pi.sh("date +%s")) >= LATER, "the saved time", pi.sh("date"))


suite.run()
