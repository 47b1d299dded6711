"""A board boots without a disk of its /etc/fstab. No task writes to the card below the mount point, and all go on when the disk is there.

A bind mount stands for the disk. tests/qemu/test_lost_disk.py has disks that drop off the bus.
"""
import json
import os
import pathlib

import pytest

from lib.advice import follow_advice
from lib.namespaces import Machine
from lib.status import problems, wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.story

ON_M1 = {"placement": {"constraints": ["node.hostname==m1"]}}


def mount(board):
    board.machine.run("mount", "--bind", board.lab.disk, board.lab.mount_point)


def list_disk(board, mount_point):
    fstab = board.lab.write(f"{board.name}/fstab", f"LABEL=USB {mount_point} auto nofail 0 0\n")
    board.machine.run("mount", "--bind", fstab, "/etc/fstab")


def boot_without_disk(board):
    board.power_off()
    board.machine = Machine(board.name)
    list_disk(board, board.lab.mount_point)
    board.port = board.lab.lan.plug_in(board.machine, board.number)
    board.start_daemon()


def deploy(lab, stack, services, *flags, **more):
    common = {"image": "busybox", "command": "sleep 1d", "init": True}
    path = lab.write(f"project/{stack}.json", json.dumps({"services": {name: {**common, **one} for name, one in services.items()}, **more}))
    lab["m1"].es("stack", "deploy", *flags, "-c", path, stack)


def wait_pending(board, service):
    """Returns the reason of a task whose bound volume is missing."""
    return wait_for(f"{service} to be pending", lambda: [
        reason for task in board.tasks(service) if task["Status"]["State"] == "pending" and task["DesiredState"] != "shutdown"
        and "until its disk is back" in (reason := task["Status"].get("Err", ""))])[0]


def wait_waiting(board, service):
    """Returns the task. Its state shows that it has not used up a restart attempt."""
    return wait_for(f"{service} to wait", lambda: [
        task for task in board.tasks(service) if "is its disk connected" in task["Status"]["Message"]])[0]


def wait_marker(board, service):
    wait_for(f"the data in {service}", lambda: board.es("exec", service, "cat", "/data/marker", check=False) == "kept", 60, 0.5)


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists("/etc/fstab"):
        pytest.skip("needs a file /etc/fstab to mount another one on")
    lab.form(("m1",), ("w1",))
    lab.mount_point, lab.disk = (pathlib.Path(lab.directory, name) for name in ("usb", "disk"))
    os.makedirs(lab.mount_point / "films")
    for name in ("", "global", "bound", "films"):
        lab.write(f"disk/{name}/marker", "kept")
    os.symlink("usb", f"{lab.directory}/link")
    return lab


def test_boot(lab):
    board, usb = lab["m1"], lab.mount_point
    writers = {"mount-point": {"volumes": [f"{usb}:/data"], "deploy": ON_M1},
               "link": {"volumes": [f"{lab.directory}/link:/data"], "deploy": ON_M1},
               "below-link": {"volumes": [f"{lab.directory}/link/global:/data"], "deploy": {"mode": "global", **ON_M1}},
               "global": {"volumes": [f"{usb}/global:/data"], "deploy": {"mode": "global", **ON_M1}},
               "shared": {"volumes": [f"{usb}/global:/data"], "labels": {"edgeswarm.binds": "shared"}, "deploy": ON_M1},
               "bound": {"volumes": ["bound:/data"], "deploy": ON_M1}}
    mount(board)
    deploy(lab, "site", {**writers, "reader": {"volumes": [f"{usb}/films:/data:ro"], "deploy": ON_M1}},
           volumes={"bound": {"driver_opts": {"type": "none", "o": "bind", "device": f"{usb}/bound"}}})
    before = {name: board.running(f"site_{name}")[0]["ID"] for name in writers}
    boot_without_disk(board)
    assert {name: wait_waiting(board, f"site_{name}")["ID"] for name in writers} == before
    assert f"task site_reader.1 runs without the disk of {usb}" in wait_problem(board, "disk-missing", "m1")["Cause"]
    for name in (str(usb), "site_bound"):
        wait_problem(board, "volume-missing", name)
    assert "site_global" in {name for _, name in problems(board)}
    assert os.listdir(usb) == ["films"]
    mount(board)
    for name in (*writers, "reader"):
        wait_marker(board, f"site_{name}")
    wait_for("only the note about the reader", lambda: problems(board).keys() == {("task-evicted", "m1")}, 60)
    follow_advice(board, "task-evicted", "m1", shows="site_reader")
    board.es("stack", "rm", "site")


def test_first_deploy(lab):
    """A new task waits on the board that lists the disk. The other one would create the directory on its card."""
    board = lab["w1"]
    list_disk(board, lab.mount_point)
    lab["m1"].machine.run("umount", "/etc/fstab")
    source = f"{lab.mount_point}/new"
    deploy(lab, "new", {"app": {"volumes": [f"{source}:/data"], "labels": {"edgeswarm.create-host-paths": source}}}, "--detach")
    assert lab["m1"].node_names()[wait_waiting(lab["m1"], "new_app")["NodeID"]] == "w1"
    assert not (lab.mount_point / "new").exists()
    mount(board)
    lab["m1"].wait_running("new_app", 1)
    assert (lab.disk / "new").is_dir()


def test_disk_of_the_volumes(lab):
    """An anonymous volume is waited for, also without a line in /etc/fstab. With one, no volume is created where the disk would hide it."""
    board = lab["m1"]
    volumes, disk = f"{board.data_dir}/volumes", f"{lab.directory}/memory"
    os.makedirs(disk)
    board.machine.run("mount", "-t", "tmpfs", "disk", disk)
    board.machine.run("mount", "--bind", disk, volumes)
    deploy(lab, "kept", {"app": {"volumes": ["/data"], "deploy": ON_M1}})
    board.es("exec", "kept_app", "sh", "-c", "echo kept >/data/marker")
    board.machine.run("umount", volumes)
    board.es("service", "update", "--detach", "--force", "kept_app")
    wait_pending(board, "kept_app")
    assert [task["Status"]["State"] for task in board.tasks("kept_app")].count("failed") <= 1  # a start may be first to notice the loss
    assert "kept_app" in {name for _, name in problems(board)}
    list_disk(board, volumes)
    board.expect_refusal(f"the disk of {volumes} is missing", "volume", "create", "hidden")
    board.machine.run("mount", "--bind", disk, volumes)
    wait_marker(board, "kept_app")


def test_lost_anonymous_volume(lab):
    """The command in the task's message lets it start without its data."""
    board = lab["m1"]
    board.machine.run("umount", "/etc/fstab", f"{board.data_dir}/volumes")
    board.es("service", "update", "--detach", "--force", "kept_app")
    board.es(*wait_pending(board, "kept_app").split("`")[1].split()[1:])
    board.wait_running("kept_app", 1)
    assert board.es("exec", "kept_app", "ls", "/data") == ""


def test_volume_that_is_created_without_its_disk(lab):
    """Its service goes to its board, and does not get an empty volume on another one."""
    board = lab["w1"]
    board.machine.run("umount", lab.mount_point)
    board.es("volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={lab.mount_point}/bound", "early")
    wait_for("the report", lambda: lab["m1"].get("/edgeswarm/v1/volumes/early/copies"))
    lab["m1"].es("service", "create", "--detach", "--name", "early", "--init", "--mount", "src=early,dst=/data", "busybox", "sleep", "1d")
    assert "volume early is missing on w1" in wait_problem(lab["m1"], "task-pending", "early")["Cause"]
    mount(board)
    wait_marker(lab["m1"], "early")
