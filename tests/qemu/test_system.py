"""The card image updates its system: an emulated Pi 3 is one of three managers, and the others run on this machine."""
import contextlib
import os
import pathlib
import threading

import pytest

from guests import systems
from guests.raspberry import RaspberryPi
from guests.virt import busybox_of
from lib.lan import PREFIX
from lib.outside import Outside
from lib.upgrades import Builds, upgrade_state
from lib.waiting import wait_for

SERVER = "nc -ll -p 80 -e uname -r"
WRITER = "sleep 1000d"
STARTS = "/var/lib/edgeswarm/volumes/*/*/starts"
UPDATE_S = 240  # before the scale: an emulated board receives, verifies, writes and reads some 60 MB


@pytest.fixture(scope="module")
def lab(lab):
    # With this period, a new system waits 3 minutes for its network. It needs more than one if the emulated device is plugged in again.
    lab.builds = Builds(lab, trial="1m")
    lab.files = pathlib.Path(lab.directory)
    manager = lab.form(("m1", "m2"), (), lab.builds.daemon_flags, with_image=False)
    lab.load_everywhere(lab.image(arch=f"amd64=/bin/busybox,arm64={busybox_of('aarch64')}"))
    # An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced.
    manager.es("swarm", "update", "--dispatcher-heartbeat", "120s")
    lab.outside = Outside(lab)
    pi = RaspberryPi(lab, "pi", has_eth0=True)
    settings = f"hostname = pi\naddress = {PREFIX}.{pi.number}/24\njoin-token = {manager.es('join-token', '-q', 'manager')}\n"
    pi.card.write_boot_file("edgeswarm.conf", (settings + lab.builds.settings).encode())
    pi.power_on()
    wait_for("three managers", lambda: len(reachable_managers(lab)) == 3, 60, interval=1)
    service = "service", "create", "-d", "--no-resolve-image", "--name"
    manager.es(*service, "web", "--mode", "global", "--publish", "8080:80", "--health-cmd", "nc 127.0.0.1 80", "--health-interval", "20s",
               "--health-timeout", "120s", "--init", "busybox", *SERVER.split())
    manager.es(*service, "db", "--constraint", "node.hostname==pi", "--mount", "source=db,target=/data", "--init", "busybox",
               "sh", "-c", f"uname -r >>/data/starts; exec {WRITER}")
    pi.sh("echo 'disk /media/usb tmpfs nofail,x-mount.mkdir 0 0' >/etc/fstab")
    wait_serving(lab)
    lab.identity = identity_of(pi)
    lab.modules = pi.sh("cut -d' ' -f1 /proc/modules").split()
    return lab


def reachable_managers(lab):
    return [node for node in lab["m1"].get("/nodes") if node.get("ManagerStatus", {}).get("Reachability") == "reachable"]


def identity_of(pi):
    return pi.sh("cat /etc/machine-id; sha256sum /data/ssh_host_ed25519_key /etc/edgeswarm.conf; "
                 "edgeswarm info --format '{{.Swarm.NodeID}}'")


def wait_serving(lab):
    """Returns the release of the Pi's kernel, when both of its tasks run on it."""
    release = lab["pi"].sh("uname -r")
    wait_for("an answer from the Pi's task", lambda: lab.outside.fetch(lab["m1"].ip, 8080, 10) == release, 60, interval=0.3)
    lab["pi"].wait_processes(WRITER, 1)
    return release


@contextlib.contextmanager
def expect_answers(lab):
    """Meanwhile, a client connects to the published port all the time, and the managers keep their quorum."""
    answers, stop = [], threading.Event()

    def ask():
        while not stop.wait(0.5):
            answers.append(lab.outside.fetch(lab["m1"].ip, 8080, 60) if lab["m2"].request("GET", "/nodes")[0] == 200 else "")
    client = threading.Thread(target=ask)
    client.start()
    try:
        yield
    finally:
        stop.set()
        client.join()
    print(f"{answers.count('')} of {len(answers)} requests have failed; the answers came from {sorted(set(answers))}")
    assert "" not in answers


def upgrade_to(lab, system):
    """Returns when the Pi has the system in its idle slot, and has shut down for the trial."""
    lab["m1"].es("upgrade", "--detach", lab.builds.bundle(None, "--system", system), timeout=120)
    os.remove(system)
    wait_for("the reboot", lambda: not lab["pi"].is_running or upgrade_state(lab["m1"])["State"] == "failed", UPDATE_S, interval=2)
    assert not lab["pi"].is_running, upgrade_state(lab["m1"])


def fail_attempts(pi, count):
    for _ in range(count):
        pi.run_until_reboot()


def outcome(lab):
    """Switches the Pi on, and returns the error of the roll-out and the Pi's kernel, when it works as before."""
    pi = lab["pi"].power_on()
    # Any manager with the bundle may send it to the next one, so it may cross the emulated link again.
    wait_for("the end of the roll-out", lambda: upgrade_state(lab["m1"])["State"] != "running", UPDATE_S, interval=2)
    release = wait_serving(lab)
    card = pi.card_description()
    assert pi.card.state()[1:] == (int(card["slot"]), 0, 0)
    assert f"pi={card['version']}" in lab["m1"].es("node", "ls", "--format", "{{.Hostname}}={{.System}}")
    assert identity_of(pi) == lab.identity and len(reachable_managers(lab)) == 3
    starts = pi.sh(f"cat {STARTS}").split()
    assert (starts[0], starts[-1]) == (systems.release_of(systems.debian_of("arm64")), release)
    pi.sh("mountpoint /media/usb")
    return upgrade_state(lab["m1"])["Error"], release


def test_another_kernel(lab):
    debian = systems.older_debian()
    if debian is None:
        pytest.skip("Debian's mirror has only one kernel")
    system = systems.with_kernel(lab.files / "other", lab.modules, debian)
    with expect_answers(lab):
        upgrade_to(lab, system)
        assert outcome(lab) == ("", systems.release_of(debian))


def test_root_without_init(lab):
    """The kernel panics in both attempts."""
    before, debian = lab["pi"].sh("uname -r"), systems.debian_of("arm64")
    for name in ("dev", "proc", f"usr/lib/modules/{systems.release_of(debian)}"):
        (lab.files / "empty" / name).mkdir(parents=True)
    with expect_answers(lab):
        upgrade_to(lab, systems.pack("arm64", debian, lab.files / "empty", lab.files / "panics"))
        fail_attempts(lab["pi"], 2)
        error, release = outcome(lab)
    assert "the new system did not start" in error and release == before
    assert "has stopped" in lab["m2"].call("status").stdout


def test_no_network(lab):
    before = lab["pi"].sh("uname -r")
    with expect_answers(lab):
        upgrade_to(lab, systems.without_network(lab.files / "offline", lab.modules))
        fail_attempts(lab["pi"], 1)
        error, release = outcome(lab)
    assert "the new system had no network link" in error and release == before


def test_daemon_crashes(lab):
    """The guard of the initramfs ends each attempt, here after 2 minutes."""
    before, pi = lab["pi"].sh("uname -r"), lab["pi"]
    with expect_answers(lab):
        upgrade_to(lab, systems.with_crashing_daemon(lab.files / "crashes", lab.modules))
        pi.card.write_boot_file("cmdline.txt", pi.card.read_boot_file("cmdline.txt").strip() + b" trial_timeout=120")
        fail_attempts(pi, 2)
        error, release = outcome(lab)
    assert "did not keep its daemon running" in error and release == before
