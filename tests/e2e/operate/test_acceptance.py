"""`./dev acceptance` on one board with systemd and sshd: refusals, Ctrl-C and a failure. test_acceptance_runs.py has whole runs."""
import pytest

from lib.acceptance import AcceptanceRun, state_of
from lib.laptop import PASSWORD, FreshBoard, laptop_or_skip


@pytest.fixture(scope="module")
def laptop(lab):
    with laptop_or_skip(lab) as laptop:
        laptop.build_package()
        FreshBoard(lab, "pi-1", laptop).power_on()
        yield laptop


@pytest.fixture
def board(lab, laptop):
    """Each test must leave it as it was."""
    before = state_of(lab["pi-1"])
    yield lab["pi-1"]
    assert state_of(lab["pi-1"]) == before


def expect_refusal(run, reason):
    assert run.finish() == 1 and reason in run.words and "Nothing was changed" in run.words
    assert run.report is None


@pytest.mark.parametrize("directory, file, reason", (
    ("/var/lib/edgeswarm", "node.pem", "is in a cluster"),
    ("/var/lib/edgeswarm", "volumes/photos/_data/1.jpg", "has volumes"),
    ("/var/lib/docker", "swarm/state.json", "is in a cluster"),
    ("/var/lib/docker", "volumes/photos/_data/1.jpg", "has volumes"),
    ("/root/edgeswarm-acceptance", "undo.sh", "has another run"),
))
def test_board_with_data_is_refused(laptop, board, directory, file, reason):
    board.sh(f"install -D /dev/null {directory}/{file}")
    expect_refusal(AcceptanceRun(laptop, "--yes pi@pi-1"), f"pi@pi-1 {reason}")
    board.sh(f"rm {directory}/{file}; rm -r {directory}")


def test_board_with_a_container_is_refused(laptop, board):
    shim = board.sh("cp /bin/sleep /tmp/containerd-shim-runc-v2; /tmp/containerd-shim-runc-v2 1d >/dev/null 2>&1 & echo $!")
    expect_refusal(AcceptanceRun(laptop, "--yes pi@pi-1"), "pi@pi-1 runs containers")
    board.sh(f"kill {shim}")


@pytest.mark.parametrize("arguments, reason", (
    ("pi@pi-1 root@pi-1", "is the same board"),
    ("pi@pi-1 nobody@pi-1", "cannot log in to nobody@pi-1"),
    ("pi@pi-1 --package bin", "there is no package"),
    ("pi@pi-1 --report missing/report.md", "cannot write"),
    ("pi@pi-1 --floating-addr 10.88.0.100/24", "is in use"),
    ("pi@pi-1 --floating-addr 10.99.0.1/24", "is not in the subnet"),
))
def test_wrong_arguments_are_refused(laptop, board, arguments, reason):
    expect_refusal(AcceptanceRun(laptop, f"--yes {arguments}"), reason)


def test_it_asks_first(laptop, board):
    run = AcceptanceRun(laptop, "pi@pi-1")
    run.expect(r"gets \S+\.deb .*REBOOT.*\[y/N\]")
    run.type("\n")
    expect_refusal(run, "cancelled")


def test_ctrl_c_while_tasks_run(laptop, board):
    """The user needs a password for sudo, and is impatient."""
    run = AcceptanceRun(laptop, "careful@pi-1")
    for question, answer in (("sudo password", f"{PASSWORD}\n"), (r"\[y/N\]", "y\n"), ("passed published port", "\3"), ("Cleaning", "\3")):
        run.expect(question)
        run.type(answer)
    assert run.finish() == 130
    assert {"first deploy", "clean-up"} <= run.checks("passed") and {"hardware watchdog", "reboot"} <= run.checks("not tested")
    run.expect_anonymous_report()


def test_board_whose_daemon_cannot_start_fails(laptop, board):
    board.sh("touch /var/lib/edgeswarm")
    run = AcceptanceRun(laptop, "--yes pi@pi-1")
    assert run.finish() == 1
    assert (run.checks("FAILED"), run.checks("passed")) == ({"installation"}, {"clean-up"})
    run.expect_anonymous_report()
    board.sh("rm /var/lib/edgeswarm")
