"""A task gets exactly the devices and privileges that its service names, with crun and runc.

The loop control device (10:237) stands for any other: it is harmless to open, and no task may open it by default.
"""
import json
import os
import shutil

import pytest

from lib.programs import shell
from lib.tasks import output_of
from lib.waiting import wait_for

CONTROL = "/dev/loop-control"
OPENS = 'opens() { (eval "true $1") 2>/dev/null && echo yes || echo no; }; '
OWN_NODE = OPENS + "mknod /dev/own c 10 237; opens '</dev/own'"

pytestmark = pytest.mark.skipif(not os.path.exists(CONTROL), reason=f"there is no {CONTROL} on this machine")


@pytest.fixture(scope="module", params=("crun", "runc"))
def board(lab, request):
    flags = ()
    if request.param == "runc":
        flags = ("--runtime", shutil.which("runc") or pytest.skip("there is no runc on this machine"))
    board = lab.board(f"with-{request.param}", *flags)
    board.es("init")
    lab.load_everywhere(lab.image(), [board.name])
    return board


@pytest.mark.parametrize("flags, script, expected", (
    (("--device", "/dev/zero:/dev/x"), "head -c 3 /dev/x | wc -c; " + OWN_NODE, ["3", "no"]),
    (("--device", f"{CONTROL}:/dev/x:r"), OPENS + "opens '</dev/x'; opens '>/dev/x'", ["yes", "no"]),
    (("--device", f"{CONTROL}:/stick", "--read-only"), OPENS + "opens '<>/stick'", ["yes"]),
    (("--device-cgroup-rule", "c 10:* rw"), OWN_NODE, ["yes"]),
    (("--privileged",), OPENS + f"opens '<{CONTROL}'; grep Seccomp: /proc/self/status", ["yes", "Seccomp:\t0"]),
    (("--security-opt", "no-new-privileges"), "grep NoNewPrivs /proc/self/status", ["NoNewPrivs:\t1"]),
    (("--shm-size", "8m"), "grep /dev/shm /proc/mounts | grep -o 'size=[0-9]*k'", ["size=8192k"]),
    (("--container-label", "edgeswarm.network-mode=none"), "ip -o link | grep -c eth0; true", ["0"]),
))
def test_setting_has_its_effect(board, flags, script, expected):
    assert output_of(board.es, *flags, *shell(script)) == expected


def test_other_users_need_the_group_of_a_device_behind_a_link(board):
    links = os.path.join(board.directory, "by-id")
    board.machine.run("sh", "-ec", f"mkdir {links}; cd {links}; mknod -m 660 ../stick c 10 237; chgrp dialout ../stick;"
                      "ln -s ../stick usb-F4:12-if00")
    flags = ("--device", f"{links}/usb-F4:12-if00:/dev/ttyACM0", "--user", "1000")
    script = shell(OPENS + "opens '<>/dev/ttyACM0'")
    assert output_of(board.es, *flags, *script) == ["no"]
    assert output_of(board.es, *flags, "--host-group", "dialout", *script) == ["yes"]


def test_pseudoterminal_stands_for_a_serial_port(board):
    far_end, port = os.openpty()
    with open(far_end, "wb", 0) as line, open(port, "rb", 0):
        line.write(b"4711\n")
        assert output_of(board.es, "--device", f"{os.ttyname(port)}:/dev/ttyACM0",
                         *shell("head -n 1 /dev/ttyACM0")) == ["4711"]


def test_cdi_name_gives_its_device_or_the_reason(board):
    devices = [{"name": "0", "containerEdits": {"env": ["RADIO=0"], "deviceNodes": [{"path": "/dev/x", "hostPath": CONTROL}]}},
               {"name": "net", "containerEdits": {"netDevices": [{"hostInterfaceName": "eth0", "name": "eth1"}]}}]
    board.machine.run("sh", "-ec", "mount -t tmpfs tmpfs /run; mkdir /run/cdi; cat >/run/cdi/radio.json",
                      input=json.dumps({"cdiVersion": "1.1.0", "kind": "example.com/radio", "devices": devices}))
    script = shell(OPENS + "echo $RADIO; opens '</dev/x'")
    assert output_of(board.es, "--device", "example.com/radio=0", *script) == ["0", "yes"]
    assert output_of(board.es, "--device", "example.com/radio=net", *script)[-1].endswith("netDevices is not supported")


@pytest.mark.docker(28)
def test_no_process_outlives_a_task_in_the_pid_namespace_of_its_node(board):
    def sleeps():
        return board.machine.run("pgrep", "-f", "^sleep 35001", check=False).stdout

    board.es("service", "create", "-d", "--name", "watcher", "--pid", "host", "--device", CONTROL,
             *shell("sleep 35001 & exec sleep 35002"))
    (task,) = board.wait_running("watcher", 1)
    wait_for("the second process", sleeps)
    config = json.loads(board.docker("container", "inspect", task["ID"]))[0]["HostConfig"]
    assert (config["PidMode"], config["Devices"][0]["PathOnHost"]) == ("host", CONTROL)
    assert CONTROL in board.es("service", "inspect", "--pretty", "watcher")
    board.kill_daemon()
    board.start_daemon()
    board.wait_running("watcher", 1)
    board.es("service", "rm", "watcher")
    wait_for("the end of the second process", lambda: not sleeps())
