"""Under cgroup v2, a user other than root reads a hot-plugged USB serial stick and a camera, and opens no other device.
The task follows the stick to a second board.
"""
import pytest

from guests.usb import PORT, UsbGuest
from guests.virt import image_for
from lib.devices import listed_devices
from lib.programs import shell
from lib.waiting import wait_for

SERIAL_NUMBER = "A50285BI"
STICK = f"/dev/serial/by-id/usb-QEMU_QEMU_USB_SERIAL_{SERIAL_NUMBER}-if00-port0"
GROUP = "20"
USER = ("--user", "1000", "--host-group", GROUP)
# The task sees all nodes of the board in /board, so that only the cgroup can keep it from opening them.
CAMERA_SCRIPT = """
echo "user $(id -u), $(head -c 4096 /dev/video0 | wc -c) bytes"
ls /dev/video*
for device in video0 video1 ttyAMA0; do (true </board/$device) 2>/dev/null && echo yes || echo no; done
"""


@pytest.fixture(scope="module")
def lab(lab):
    files = {"busybox.tar": image_for(lab, "aarch64")}
    first, second = boards = [UsbGuest(lab, name, "aarch64", files) for name in ("n1", "n2")]
    for board in boards:
        board.power_on(wait=False)
    for board in boards:
        board.wait_booted()
    first.es("init")
    first.es("swarm", "update", "--dispatcher-heartbeat", "60s")  # an emulated node is sometimes silent for long
    second.es("join", first.es("join-token", "-q", "worker"))
    for board in boards:
        board.es("image", "load", "-i", "/files/busybox.tar")
    return lab


def log_of(lab, service):
    return lab["n1"].es("service", "logs", "--raw", service).splitlines()


def give_to_group(board, path):
    """As udev does."""
    board.sh(f"chgrp {GROUP} {path}; chmod 660 {path}")


def plug_in_and_read(lab, name):
    with lab[name].plug_in_stick(SERIAL_NUMBER) as line:
        give_to_group(lab[name], PORT)

        def has_read():
            line.sendall(f"through {name}\n".encode())
            return f"1000 read through {name}" in log_of(lab, "reader")
        wait_for(f"a line from the stick in {name}", has_read, 30, interval=1)
    assert [(row["Node"], row["Path"], row["Class"], row["USB"], row["Tasks"]) for row in listed_devices(lab["n1"], STICK)] \
        == [(name, PORT, "serial", f"0403:6001 {SERIAL_NUMBER}", "reader.1")]


def test_camera(lab):
    """A task reads a camera, and cannot open another device, even one that is open to all users."""
    first = lab["n1"]
    give_to_group(first, "/dev/video0")
    first.sh("chmod 666 /dev/video1 /dev/ttyAMA0")
    first.es("service", "create", "-d", "--name", "camera", "--mode", "replicated-job", "--restart-condition", "none",
             "--constraint", "node.hostname==n1", "--device", "/dev/video0", *USER,
             "--mount", "type=bind,source=/dev,target=/board", *shell("; ".join(CAMERA_SCRIPT.strip().splitlines())))
    wait_for("the output of the job", lambda: len(log_of(lab, "camera")) >= 5, 30, interval=1)
    assert log_of(lab, "camera") == ["user 1000, 4096 bytes", "/dev/video0", "yes", "no", "no"]


@pytest.mark.story
def test_stick_is_plugged_in(lab):
    """A task waits for a USB serial stick, and reads it when it is plugged in."""
    first = lab["n1"]
    # It does not end if it cannot read, so only the daemon can give it the device again.
    script = "while read -r line; do echo $(id -u) read $line; done </dev/stick & exec sleep 1d"
    first.es("service", "create", "-d", "--name", "reader", "--device", f"{STICK}:/dev/stick", *USER, *shell(script))
    errors = ("service", "ps", "--no-trunc", "--format", "{{.Error}}", "reader")  # a table is wrapped on the console
    wait_for("the reason", lambda: f"no node has device {STICK}" in first.es(*errors), interval=1)
    plug_in_and_read(lab, "n1")


@pytest.mark.story
def test_stick_is_moved(lab):
    """The task follows the stick to the second board."""
    lab["n1"].pull_out_stick()
    plug_in_and_read(lab, "n2")
    lab["n1"].wait_processes("sleep 1d", 0)
