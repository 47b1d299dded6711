"""Flash and go: a Raspberry Pi 3 boots the card image through U-Boot, and joins a manager on this machine."""
import select
import socket
import struct
import subprocess
import time

import pytest

from guests import systems
from guests.card import CARD_BYTES
from guests.raspberry import RaspberryPi
from guests.virt import image_for
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.outside import Outside
from lib.waiting import wait_for

pytestmark = pytest.mark.story

SERVER = "nc -ll -p 80 -e uname -m"
# QEMU's network device has another MAC after each boot, so the board gets another address.
DHCP = """interface br0
start {prefix}.100
end {prefix}.199
option subnet 255.255.255.0
lease_file {directory}/leases
pidfile {directory}/udhcpd.pid
"""
# What Raspberry Pi Imager 1.x appends to cmdline.txt if the user has entered any settings.
IMAGER_OPTIONS = (b" cfg80211.ieee80211_regdom=GB systemd.run=/boot/firstrun.sh systemd.run_success_action=reboot"
                  b" systemd.unit=kernel-command-line.target")
LATER = int(time.time()) + 86_400


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), (), with_image=False)
    manager.es("image", "load", "-i", image_for(lab, "aarch64"))
    # An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced.
    manager.es("swarm", "update", "--dispatcher-heartbeat", "120s")
    lab.token = manager.es("join-token", "-q", "worker")
    lab.outside = Outside(lab)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{lab.directory}/key"], check=True)
    pi = RaspberryPi(lab, "pi")
    with open(f"{lab.directory}/key.pub") as key:  # as an editor on Windows writes it
        settings = f"hostname = pi\r\njoin-token = {lab.token}\r\nssh-key = {key.read().strip()}\r\n"
    settings += "dt-overlay = spi\r\ndt-overlay = 1-wire\r\ndt-overlay = pwm\r\ndt-overlay = poe-fan\r\n"
    pi.card.write_boot_file("edgeswarm.conf", pi.card.read_boot_file("edgeswarm.conf") + settings.encode())
    pi.card.write_boot_file("cmdline.txt", pi.card.read_boot_file("cmdline.txt").strip() + IMAGER_OPTIONS)
    dhcp = lab.write("udhcpd.conf", DHCP.format(prefix=PREFIX, directory=lab.directory))
    lab.lan.machine.start("busybox", "udhcpd", "-f", dhcp, output=subprocess.DEVNULL)
    lab.lan.unplug(pi.port)
    pi.run_until_reboot()  # which applies the overlays
    pi.power_on()
    return lab


def address_of(pi):
    return pi.sh(f"ip -color=never -4 -brief address show to {PREFIX}.0/24 | grep -o '{PREFIX}.[0-9]*'")


def ssh(lab, command):
    """The first call remembers the host's key; later ones fail if it has changed."""
    result = lab.lan.machine.run(
        "ssh", "-F", "none", "-i", f"{lab.directory}/key", "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=accept-new",
        "-o", f"UserKnownHostsFile={lab.directory}/known_hosts", "-o", "HostKeyAlias=pi", f"root@{address_of(lab['pi'])}",
        command, check=False, timeout=600)
    assert result.returncode == 0, result.stderr
    return result.stdout.strip()


def expect_started(pi):
    pi.run("systemctl is-system-running --wait", 120)
    assert pi.sh("systemctl --failed --plain --no-legend") == "", pi.run("systemctl status --failed --full --no-pager").stdout


def expect_response(lab):
    wait_for("the task's response at the manager's port", lambda: lab.outside.fetch(lab["m1"].ip, 8080) == "aarch64", 60, interval=1)


def test_waits_for_network(lab):
    """Without a network, the first boot waits and keeps its token."""
    pi = lab["pi"]
    expect_started(pi)
    assert (pi.unit("ActiveState"), pi.sh("uname -n")) == ("active", "pi")
    assert len(lab["m1"].get("/nodes")) == 1
    assert pi.card.contains(lab.token), "expected the token on the card"


def test_card(lab):
    """The data partition has grown, the root is read-only, and the journal is in memory."""
    pi = lab["pi"]
    start, sectors = map(int, pi.sh("cd /sys/class/block/mmcblk?p4 && cat start size").split())
    assert (start + sectors) * 512 == CARD_BYTES
    size = int(pi.sh("df -B1 --output=size /var/lib/edgeswarm").split()[1])
    assert size > 0.9 * sectors * 512
    assert int(pi.sh("stat -f -c %c /data")) >= size // 8192
    assert "Read-only file system" in pi.run("touch /etc/new").stderr
    assert pi.sh("ls -d /*/log/journal") == "/run/log/journal"
    assert (pi.sh("cat /sys/class/watchdog/watchdog0/identity; systemctl show --value -p RuntimeWatchdogUSec")
            == "Broadcom BCM2835 Watchdog timer\n15s")
    pi.sh("modprobe --dry-run --all vfat exfat ext4 usb-storage uas")  # for USB sticks
    assert int(pi.sh("date +%Y")) >= 2026, pi.sh("date")


def test_trim(lab):
    """The content of a removed file leaves the card. QEMU erases slowly, so another file takes most of the free space."""
    pi, text = lab["pi"], "the middle of a removed file"
    assert pi.sh("systemctl is-active edgeswarm-trim.timer") == "active"
    pi.sh(f"cd /data && fallocate -l 16M removed && echo {text} | dd of=removed bs=1M seek=8 conv=notrunc,fsync && "
          "fallocate -l $(($(stat -f -c %a .) * 4 - 8192))K filler && rm removed && sync -f .")
    try:
        assert pi.card.contains(text)
        pi.sh("systemctl start edgeswarm-trim.service")
        assert not pi.card.contains(text)
    finally:
        pi.sh("rm /data/filler && sync -f /data")


def test_describes_the_card(lab):
    """The daemon learns its slot, and the boots have written no state."""
    pi = lab["pi"]
    device = "/dev/" + pi.sh("ls /sys/block | grep mmcblk")
    assert pi.card_description() == {
        "device": device, "slot2": f"{device}p2", "slot3": f"{device}p3", "slot": "2", "trial": "0",
        "version": systems.version_of(systems.FLASHED), "card-layout": "1", "loader": "u-boot"}
    assert pi.card.states() == [None, None]


def test_overlays(lab):
    """The kernel has drivers for the devices of the overlays in edgeswarm.conf, and for those that need none."""
    lab["pi"].sh("ls /dev/spidev0.0 /dev/spidev0.1 /sys/bus/w1/devices/w1_bus_master1 /dev/i2c-1 /dev/gpiochip0")
    lab["pi"].sh("ls -d /sys/devices/platform/soc/*20c000.pwm/pwm/pwmchip?")
    assert lab["pi"].sh("cat /sys/class/thermal/thermal_zone0/cdev0/type") == "pwm-fan"
    assert lab["pi"].sh("readlink /sys/bus/i2c/devices/i2c-1/of_node").endswith("/i2c@7e804000")


def test_module_options(lab):
    """The kernel knows the options of the image, and accepts their values."""
    pi = lab["pi"]
    pi.sh("modprobe --all brcmfmac usb-storage")
    assert "unknown parameter" not in pi.sh("dmesg")
    assert pi.sh("cat /sys/module/brcmfmac/parameters/roamoff") == "1"
    assert "152d:0578:u" in pi.sh("cat /sys/module/usb_storage/parameters/quirks")


def test_saves_a_step_back(lab):
    """chronyd runs, and the saved time follows each step of the clock, also while a slow card still writes the last one."""
    pi = lab["pi"]
    pi.sh("chronyc tracking")
    now = int(pi.sh("date +%s"))

    def step_to(time_s):
        pi.sh(f"date -s @{time_s}")
        wait_for("the saved time", lambda: 0 <= int(pi.sh("stat -c %Y /data/clock")) - time_s < 600, interval=1)

    pi.sh("(echo '#!/bin/sh'; echo exec sleep 1d) >/tmp/sync && chmod +x /tmp/sync && mount --bind /tmp/sync /usr/bin/sync")
    try:
        step_to(now + 2 * 10**8)
        wait_for("the write", lambda: "sleep 1d" in pi.sh("busybox ps"), interval=1)
        step_to(now + 10**8)
    finally:
        pi.sh("umount --lazy /usr/bin/sync")
    step_to(now)


def test_joins(lab):
    """With a network, the board joins and runs a task with a memory limit."""
    pi = lab["pi"]
    lab.lan.replug(pi.port)
    wait_for("the new node", lambda: len(lab["m1"].get("/nodes")) == 2, 120, interval=1)
    lab["m1"].es("service", "create", "-d", "--name", "web", "--no-resolve-image", "--constraint", "node.hostname==pi",
                 "--limit-memory", "32m", "--publish", "8080:80", "--restart-delay", "0s", "busybox", *SERVER.split())
    (pid,) = pi.wait_processes(SERVER, 1)
    assert pi.sh(f"cat {pi.cgroup_of(pid)}/memory.max") == str(32 << 20)
    expect_response(lab)


def test_token_gone(lab):
    """The token is gone from the card, also from its raw bytes."""
    pi = lab["pi"]
    wait_for("the file without the token", lambda: lab.token.encode() not in pi.card.read_boot_file("edgeswarm.conf"))
    assert b"hostname = pi" in pi.card.read_boot_file("edgeswarm.conf")
    for at in range(len("ESWTKN-1-"), len(lab.token) - 20, 40):
        assert not pi.card.contains(lab.token[at:at + 20]), ("no part of the token", f"the part at {at}")


def test_login(lab):
    """Root logs in with the key of edgeswarm.conf."""
    lab.machine_id = wait_for("SSH", lambda: ssh(lab, "cat /etc/machine-id"), interval=1)
    assert len(lab.machine_id) == 32


def test_docker_name(lab):
    """What Docker's client runs over ssh reaches the daemon, whose socket belongs to the group."""
    assert "200 OK" in ssh(lab, r"(printf 'GET /_ping HTTP/1.0\r\n\r\n'; sleep 5) | docker system dial-stdio")
    assert ssh(lab, "stat -c %G /run/edgeswarm/docker.sock") == "edgeswarm"


def test_multicast_dns(lab):
    """The board responds at pi.local."""
    address = socket.inet_aton(address_of(lab["pi"]))
    question = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + b"\2pi\5local\0" + struct.pack(">2H", 1, 1)
    with lab.lan.machine.in_network(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as client:
        client.bind((SWITCH_ADDRESS, 0))

        def has_response():
            client.sendto(question, ("224.0.0.251", 5353))
            return select.select([client], [], [], 1)[0] and address in client.recv(1500)
        wait_for("the address of the board", has_response)


def test_doctor(lab):
    """The doctor finds nothing wrong."""
    result = lab["pi"].call("doctor")
    assert "/usr/lib/edgeswarm/crun" in result.stdout
    # On a busy machine, the emulated card is slow.
    wrong = [line for line in result.stdout.splitlines() if line.startswith("WRONG")]
    assert all("sync latency" in line for line in wrong), ("nothing wrong", result.stdout)
    assert result.returncode == (1 if wrong else 0)


def test_watchdog(lab):
    """The watchdog restarts a daemon that hangs, and its task stays."""
    pi = lab["pi"]
    task, daemon = pi.wait_processes(SERVER, 1), pi.unit("MainPID")
    pi.sh(f"kill -STOP {daemon}")
    wait_for("another daemon", lambda: pi.unit("MainPID") not in ("0", daemon), 60, interval=5)
    pi.wait_for_api()
    assert "Watchdog timeout" in pi.sh("journalctl -u edgeswarm -o cat")
    expect_response(lab)
    assert pi.wait_processes(SERVER, 1) == task


def test_faulty_line(lab):
    """A faulty line of edgeswarm.conf is reported in a file on the card."""
    pi = lab["pi"]
    pi.sh("cp /etc/edgeswarm.conf /run/good; printf 'colour = blue\\ndt-overlay = spy\\n' >>/etc/edgeswarm.conf")
    pi.run("systemctl restart edgeswarm-provision")
    report = pi.card.read_boot_file("edgeswarm-error.txt")
    pi.sh("cat /run/good >/etc/edgeswarm.conf; systemctl restart edgeswarm-provision")
    assert b"colour" in (report or b"")
    assert b'unknown overlay "spy"; the card has: 1-wire poe-fan pwm spi' in report
    assert pi.card.read_boot_file("edgeswarm-error.txt") is None


def test_bundle(lab):
    """A bundle installs a newer program beside the read-only root."""
    pi = lab["pi"]
    task = pi.wait_processes(SERVER, 1)
    pi.sh("cd /run && edgeswarm bundle key key >trusted.conf && { cat /usr/bin/edgeswarm; echo; } >program && "
          "edgeswarm bundle create -k key -p program a.bundle")
    assert "Installed /usr/local/bin/edgeswarm, and restarted" in pi.sh(
        "edgeswarm bundle apply --local --config /run/trusted.conf /run/a.bundle", timeout=240)
    assert pi.wait_processes(SERVER, 1) == task


def test_power_cut(lab):
    """After a power cut, the board is back with its task, its keys, its saved time and its newer program. It has them also in
    the other slot."""
    pi = lab["pi"]
    pi.sh(f"touch -d @{LATER} /data/clock && sync -f /data")
    pi.power_off()
    pi.card.write_slot(3, systems.FLASHED)
    pi.card.write_state(good=3)
    pi.power_on()
    assert pi.card_description()["slot"] == "3"
    pi.wait_processes(SERVER, 1)
    expect_started(pi)
    expect_response(lab)
    assert wait_for("SSH", lambda: ssh(lab, "cat /etc/machine-id"), interval=1) == lab.machine_id
    assert pi.sh(f"readlink /proc/{pi.unit('MainPID')}/exe") == "/usr/local/bin/edgeswarm"
    assert int(pi.sh("date +%s")) >= LATER, pi.sh("date")


def test_static_address(lab):
    """Of three Ethernet devices, only eth0 gets it."""
    pi = lab["pi"]
    pi.sh("echo address = 198.51.100.7/24 >>/etc/edgeswarm.conf && systemctl restart edgeswarm-provision && networkctl reload")
    pi.sh("ip link add eth0 type veth peer name eth1")

    def holders():
        return pi.sh("ip -color=never -4 -brief address show to 198.51.100.7 | cut -d@ -f1").split()
    wait_for("the settings of eth1", lambda: "50-edgeswarm-wired.network" in pi.sh("networkctl status --lines=0 eth1"), interval=1)
    assert wait_for("the address", holders, interval=1) == ["eth0"]
    assert pi.sh("resolvectl mdns eth0").endswith("yes")
