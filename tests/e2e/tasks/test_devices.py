"""A task waits for its device, and follows it to another number and to another board.

Nodes for /dev/zero, /dev/full and /dev/urandom stand for one stick under three numbers.
"""
import pytest

from lib.advice import follow_advice
from lib.devices import listed_devices, mount_device_directory
from lib.programs import SLEEPER, shell
from lib.status import problems, wait_problem
from lib.waiting import wait_for

FOLLOW_S = 5


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    lab.devices = mount_device_directory(lab)
    lab.stick = f"{lab.devices}/by-id/usb-Zigbee-if00"
    return lab


def plug_in(lab, name, minor):
    lab[name].machine.run("sh", "-ec", f"mknod {lab.devices}/stick{minor} c 1 {minor}; ln -s ../stick{minor} {lab.stick}")


def pull_out(lab, name):
    lab[name].machine.run("sh", "-ec", f"rm {lab.stick} {lab.devices}/stick*")


def expect_stick(lab, name, minor):
    manager = lab["m1"]
    wait_for(f"a task on {name} with the device 1:{minor}", lambda: manager.placement("zigbee") == {name: 1}
             and f"1:{minor}" in manager.es("service", "logs", "--raw", "zigbee").split(), FOLLOW_S)
    wait_for("the device and its task in the list", lambda: [
        (row["Node"], row["Path"], row["Tasks"]) for row in listed_devices(manager, lab.stick)
    ] == [(name, f"{lab.devices}/stick{minor}", "zigbee.1")])


@pytest.mark.story
def test_task_waits_for_its_device(lab):
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "zigbee", "--device", f"{lab.stick}:/dev/stick",
               *shell("trap exit TERM; stat -c %t:%T /dev/stick; sleep 1d & wait"))
    wait_for("the reason", lambda: f"no node has device {lab.stick}" in manager.es("service", "ps", "--no-trunc", "zigbee"))
    plug_in(lab, "w1", 5)
    expect_stick(lab, "w1", 5)
    assert lab.stick in manager.es("node", "inspect", "--pretty", "w1")
    assert lab.stick not in manager.es("device", "ls", "m1")


@pytest.mark.story
def test_task_follows_to_another_number(lab):
    """Meanwhile, `status` says that the task runs without its device."""
    pull_out(lab, "w1")
    assert f"{lab.stick} on w1" in wait_problem(lab["m1"], "device-missing", "zigbee")["Cause"]
    follow_advice(lab["m1"], "device-missing", "zigbee", shows="^NODE(?!.*stick5)")
    plug_in(lab, "w1", 7)
    expect_stick(lab, "w1", 7)
    wait_for("the end of the problem", lambda: ("device-missing", "zigbee") not in problems(lab["m1"]))


@pytest.mark.story
def test_task_follows_to_another_board(lab):
    pull_out(lab, "w1")
    plug_in(lab, "m1", 9)
    expect_stick(lab, "m1", 9)
    wait_for("the end of the old container", lambda: not lab["w1"].shims())


def test_plain_path_stays_on_its_board(lab):
    """Both boards have /dev/zero, as both would have /dev/i2c-1."""
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "pins", "--device", "/dev/zero", *SLEEPER)
    manager.wait_running("pins", 1)
    (first,) = manager.placement("pins")
    manager.es("node", "update", "--availability", "drain", first)
    wait_for("the reason", lambda: f"binds the task to {first}" in manager.es("service", "ps", "--no-trunc", "pins"))
    manager.es("service", "update", "-d", "--constraint-add", f"node.hostname!={first}", "pins")
    wait_for("a task on the other board", lambda: set(manager.placement("pins")) == set(lab.boards) - {first})
