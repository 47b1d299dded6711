"""`node reboot` from a laptop, of three managers with the Debian package and a real systemd."""
import pytest

from lib.laptop import FreshBoard, laptop_or_skip
from lib.programs import shell
from lib.waiting import wait_for

NAMES = ("pi-1", "pi-2", "pi-3")
DATABASE = shell("trap 'echo saved >>/data/log; exit' TERM; echo started >>/data/log; sleep 1d & wait")


@pytest.fixture(scope="module")
def laptop(lab):
    with laptop_or_skip(lab) as laptop:
        laptop.build_package()
        for name in NAMES:
            FreshBoard(lab, name, laptop).power_on()
            laptop.sh(f"edgeswarm node add --package . pi@{name}")
        lab.wait_ready(NAMES, 3)
        yield laptop


def armed_owner(lab):
    (copy,) = lab.manager().get("/edgeswarm/v1/volumes/data/copies")
    return copy["FailoverArmed"] and lab[copy["Node"]]


def test_board_that_cannot_reboot(lab, laptop):
    lab["pi-2"].sh("systemctl mask reboot.target")
    assert "pi-2 cannot reboot" in laptop.error_of("edgeswarm node reboot pi-2 pi-3")
    lab["pi-2"].sh("systemctl unmask reboot.target")
    assert "edgeswarm node reboot pi-2 pi-3" in laptop.call("edgeswarm status").stdout
    assert all(board.is_running for board in lab.boards.values())


def test_all_boards(lab, laptop):
    """The command outlasts the manager that it talks to. The task of the volume stops once, in order, and on the same board."""
    lab.load_everywhere(lab.image())
    lab["pi-1"].es("service", "create", "--name", "db", "--mount", "source=data,target=/data", "--failover", "30s", *DATABASE)
    owner = wait_for("an armed failover", lambda: armed_owner(lab), 90)
    command = laptop.start(f"edgeswarm node reboot {' '.join(NAMES)}")
    for name in NAMES:
        ended = wait_for(f"the shutdown of {name}", lambda: [one for one in NAMES if not lab[one].is_running], 90)
        assert ended == [name]
        lab[name].power_off()
        lab.leader()
        lab[name].power_on()
    wait_for("the end of the command", lambda: command.poll() is not None, 90)
    output, errors = command.communicate()
    assert command.returncode == 0 and all(f"{name}: back" in output for name in NAMES), output + errors
    assert wait_for("an armed failover", lambda: armed_owner(lab), 60) is owner
    assert laptop.sh("edgeswarm exec db cat /data/log").split() == ["started", "saved", "started"]
    assert "reboot-" not in laptop.call("edgeswarm status --format json").stdout
