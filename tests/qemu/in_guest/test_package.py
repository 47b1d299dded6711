"""The Debian package under systemd: whatever happens to the package or its unit, tasks keep running."""
import os
import subprocess

import pytest

from lib.lab import ROOT
from lib.waiting import wait_for

pytestmark = pytest.mark.story

PACKAGE = ROOT + "/build/aarch64/version-{}.deb"
SETTING = "engine-label = room=kitchen"


def sh(script):
    result = subprocess.run(script, shell=True, capture_output=True, text=True, check=False)
    assert result.returncode == 0, (f"success of `{script}`", result.stdout + result.stderr)
    return result.stdout.strip()


def unit(name):
    return sh(f"systemctl show --value -p {name} edgeswarm")


def task_and_shim():
    return sh("pgrep -xf 'sleep 100000'"), sh("pgrep edgeswarm-shi")


def expect_adopted(lab):
    assert unit("ActiveState") == "active"
    wait_for("exec in the task", lambda: sh(f"edgeswarm exec {lab.task} echo here"), interval=1)
    assert task_and_shim() == lab.processes


def test_install(lab):
    """The package starts the daemon, and brings its runtime, settings, completion and manual."""
    # Tasks cannot have their file systems on that of this board, which is an overlay itself.
    sh("mkdir /var/lib/edgeswarm && mount -t tmpfs tmpfs /var/lib/edgeswarm")
    sh(f"dpkg -i {PACKAGE.format(1)}")
    assert (unit("ActiveState"), unit("UnitFileState")) == ("active", "enabled")
    wait_for("the unit that stops tasks at a reboot", lambda: sh("systemctl is-active edgeswarm-shutdown"), interval=1)
    assert sh("systemctl is-active edgeswarm-update.timer") == "active"
    assert sh("cat /proc/sys/net/netfilter/nf_conntrack_max") == "65536"
    assert "unmanaged-devices" in sh("cat /usr/lib/NetworkManager/conf.d/edgeswarm.conf")
    assert "complete " in sh("cat /usr/share/bash-completion/completions/edgeswarm")
    assert "edgeswarm-join" in sh("busybox zcat /usr/share/man/man1/edgeswarm.1.gz")
    sh(f"edgeswarm init && edgeswarm image load -i {lab.image(compress='none')}")
    sh("edgeswarm service create -d --name kept --no-resolve-image --reserve-memory 8m busybox sleep 100000")
    lab.processes = wait_for("the task", task_and_shim, 60, interval=1)
    lab.task = os.path.basename(sh(f"cat /proc/{lab.processes[0]}/cgroup"))
    assert "path=/usr/lib/edgeswarm/crun" in sh("journalctl -u edgeswarm -o cat")


def test_upgrade(lab):
    """An upgrade restarts the daemon and no task, and keeps the settings."""
    sh(f"echo '{SETTING}' >>/etc/edgeswarm.conf")
    before = unit("MainPID")
    sh(f"dpkg -i {PACKAGE.format(2)}")
    assert unit("MainPID") != before
    assert os.readlink(f"/proc/{unit('MainPID')}/exe") == "/usr/bin/edgeswarm"  # not "(deleted)"
    assert "room=kitchen" in sh("edgeswarm info --format '{{json .Labels}}'")
    expect_adopted(lab)


def test_reload(lab):
    """The guarantees of the daemon and its task survive a reload of systemd."""
    sh("systemctl daemon-reload")
    task = f"/sys/fs/cgroup/edgeswarm/{lab.task}"
    guarantees = sh(f"cat /sys/fs/cgroup{unit('ControlGroup')}/memory.min {task}/memory.min {task}/../memory.min")
    assert guarantees.split() == [str(16 << 20), str(8 << 20), str(8 << 20)]
    assert sh(f"cat {task}/cpu.weight {task}/../cpu.weight").split() == ["100", str(100 * int(sh("nproc")))]


def test_stop(lab):
    """The task survives a stop of the unit, and a crash of the daemon."""
    sh("systemctl stop edgeswarm")
    assert (unit("Result"), task_and_shim()) == ("success", lab.processes)
    sh("systemctl start edgeswarm")
    before = unit("MainPID")
    sh(f"kill -9 {before}")
    wait_for("another daemon", lambda: unit("MainPID") not in ("0", before) and unit("ActiveState") == "active", interval=1)
    expect_adopted(lab)


def apply_program(sequence, program):
    with open("/run/program", "wb") as file:
        file.write(program)
    sh(f"edgeswarm bundle create -k /run/key --sequence {sequence} -p /run/program /run/a.bundle")
    return subprocess.run(["edgeswarm", "bundle", "apply", "--local", "/run/a.bundle"], capture_output=True, text=True, check=False)


def test_bundle(lab):
    """A bundle replaces the program and restarts the daemon; if that fails, the old program is back."""
    sh("edgeswarm bundle key /run/key >>/etc/edgeswarm.conf")
    with open("/usr/bin/edgeswarm", "rb") as file:
        newer = file.read() + b"newer"
    assert "restarted the daemon" in apply_program(1, newer).stdout
    assert "the old one was restored" in apply_program(2, newer.replace(b"/var/lib/edgeswarm", b"/proc/no/edgeswarm")).stderr
    assert sh(f"tail -c 5 /proc/{unit('MainPID')}/exe; echo /usr/bin/edgeswarm*") == "newer/usr/bin/edgeswarm /usr/bin/edgeswarm.previous"
    expect_adopted(lab)


def test_purge(lab):
    """A purge stops the daemon, and keeps the data."""
    sh("dpkg --purge edgeswarm")
    assert (unit("LoadState"), unit("MainPID")) == ("not-found", "0")
    left = [path for path in ("/etc/edgeswarm.conf", "/usr/lib/edgeswarm",
                              "/etc/systemd/system/multi-user.target.wants/edgeswarm.service") if os.path.lexists(path)]
    assert left == []
    assert os.listdir("/var/lib/edgeswarm"), "expected the data"
