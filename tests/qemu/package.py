#!/usr/bin/env python3
"""The Debian package under systemd: whatever happens to the package or its unit, tasks keep running."""
import os
import subprocess
import sys
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cluster"))

from lib.lab import ROOT
from lib.suite import Suite
from lib.waiting import expect, expect_equal, expect_in, wait_for

PACKAGE = ROOT + "/build/aarch64/version-{}.deb"
SETTING = "label = room=kitchen"

suite = Suite()


def sh(script):
    done = subprocess.run(script, shell=True, capture_output=True, text=True, check=False)
    expect(done.returncode == 0, f"success of `{script}`", done.stdout + done.stderr)
    return done.stdout.strip()


def unit(name):
    return sh(f"systemctl show --value -p {name} edgeswarm")


def task_and_monitor():
    return sh("pgrep -xf 'sleep 100000'"), sh("pgrep edgeswarm-shi")


def expect_adopted(lab):
    expect_equal(unit("ActiveState"), "active")
    wait_for("exec in the task", lambda: sh(f"edgeswarm exec {lab.task} echo here"), pause=1)
    expect_equal(task_and_monitor(), lab.processes)


@suite.test("the package starts the daemon, and brings its runtime, settings, completion and manual")
def install(lab):
    # Tasks cannot have their file systems on that of this board, which is an overlay itself.
    sh("mkdir /var/lib/edgeswarm && mount -t tmpfs tmpfs /var/lib/edgeswarm")
    sh(f"dpkg -i {PACKAGE.format(1)}")
    expect_equal((unit("ActiveState"), unit("UnitFileState")), ("active", "enabled"))
    expect_equal(sh("cat /proc/sys/net/netfilter/nf_conntrack_max"), "65536")
    expect_in("complete ", sh("cat /usr/share/bash-completion/completions/edgeswarm"))
    expect_in("edgeswarm-join", sh("busybox zcat /usr/share/man/man1/edgeswarm.1.gz"))
    sh(f"edgeswarm init && edgeswarm image load -i {lab.image(compress='none')}")
    sh("edgeswarm service create -d --name kept --no-resolve-image --reserve-memory 8m busybox sleep 100000")
    lab.processes = wait_for("the task", task_and_monitor, 60, pause=1)
    lab.task = os.path.basename(sh(f"cat /proc/{lab.processes[0]}/cgroup"))
    expect_in("with /usr/lib/edgeswarm/crun", sh("journalctl -u edgeswarm -o cat"))


@suite.test("an upgrade restarts the daemon and no task, and keeps the settings")
def upgrade(lab):
    sh(f"echo '{SETTING}' >>/etc/edgeswarm.conf")
    before = unit("MainPID")
    sh(f"dpkg -i {PACKAGE.format(2)}")
    expect(unit("MainPID") != before, "another daemon", before)
    expect_equal(os.readlink(f"/proc/{unit('MainPID')}/exe"), "/usr/bin/edgeswarm")  # not "(deleted)"
    expect_in("room=kitchen", sh("edgeswarm info --format '{{json .Labels}}'"))
    expect_adopted(lab)


@suite.test("the guarantees of the daemon and its task survive a reload of systemd")
def reload(lab):
    sh("systemctl daemon-reload")
    guarantees = sh(f"cd /sys/fs/cgroup && cat .{unit('ControlGroup')}/memory.min edgeswarm/{lab.task}/memory.min")
    expect_equal(guarantees.split(), [str(16 << 20), str(8 << 20)])
    expect_equal(sh(f"cat /sys/fs/cgroup/edgeswarm/{lab.task}/cpu.weight"), "1")


@suite.test("the task survives a stop of the unit, and a crash of the daemon")
def stop(lab):
    sh("systemctl stop edgeswarm")
    expect_equal((unit("Result"), task_and_monitor()), ("success", lab.processes))
    sh("systemctl start edgeswarm")
    before = unit("MainPID")
    sh(f"kill -9 {before}")
    wait_for("another daemon", lambda: unit("MainPID") not in ("0", before) and unit("ActiveState") == "active", pause=1)
    expect_adopted(lab)


def apply_program(sequence, program):
    with open("/run/program", "wb") as file:
        file.write(program)
    sh(f"edgeswarm bundle create -k /run/key --sequence {sequence} -p /run/program /run/a.bundle")
    return subprocess.run(["edgeswarm", "bundle", "apply", "/run/a.bundle"], capture_output=True, text=True, check=False)


@suite.test("a bundle replaces the program and restarts the daemon; if that fails, the old program is back")
def bundle(lab):
    sh("edgeswarm bundle key /run/key >>/etc/edgeswarm.conf")
    with open("/usr/bin/edgeswarm", "rb") as file:
        newer = file.read() + b"newer"
    expect_in("restarted the daemon", apply_program(1, newer).stdout)
    expect_in("the old one is back", apply_program(2, newer.replace(b"/var/lib/edgeswarm", b"/proc/no/edgeswarm")).stderr)
    expect_equal(sh(f"tail -c 5 /proc/{unit('MainPID')}/exe; ls /usr/bin/edgeswarm*"), "newer/usr/bin/edgeswarm")
    expect_adopted(lab)


@suite.test("a purge stops the daemon, and keeps the data")
def purge(lab):
    sh("dpkg --purge edgeswarm")
    expect_equal((unit("LoadState"), unit("MainPID")), ("not-found", "0"))
    left = [path for path in ("/etc/edgeswarm.conf", "/usr/lib/edgeswarm",
                              "/etc/systemd/system/multi-user.target.wants/edgeswarm.service") if os.path.lexists(path)]
    expect_equal(left, [])
    expect(os.listdir("/var/lib/edgeswarm"), "the data", "none")


suite.run()
