"""Logs that explain a failure: saved ends of failed tasks, logs on disk, and their order."""
import os
import socket

import pytest

from lib.programs import shell
from lib.waiting import wait_for

pytestmark = [pytest.mark.usefixtures("empty_cluster"), pytest.mark.docker(28)]


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    return lab


def create(lab, name, script, *flags, board="w1"):
    """Starts a task that is not replaced, and returns its ID."""
    lab["m1"].es("service", "create", "-d", "--name", name, "--restart-condition", "none",
                 "--constraint", f"node.hostname=={board}", *flags, *shell(script))
    return wait_for("a task", lambda: lab["m1"].tasks(name))[0]["ID"]


def logs(lab, name):
    return lab["m1"].call("service", "logs", "--raw", name)


def power_on(lab, name):
    lab[name].power_on()
    wait_for(f"{name} to be ready", lambda: lab["m1"].nodes()[name]["Status"] == "Ready", 30)


def test_failed_task(lab):
    """The end of a failed task's output outlasts its board and a reboot, encrypted."""
    m1, w1 = lab["m1"], lab["w1"]
    task = create(lab, "fails", "seq 1000001 1010000; exit 3")
    files = [os.path.join(board.data_dir, "saved-logs", task) for board in (m1, w1)]
    wait_for("both copies", lambda: all(map(os.path.exists, files)))
    expected = [str(number) for number in range(1010001 - 2048, 1010001)]
    for board in (m1, w1):
        assert board.files_with("1009999") == []
        assert "1009999" not in board.log_tail(1000)
    assert "1009999" not in str(m1.tasks("fails"))

    w1.power_off()
    m1.kill_daemon()
    m1.start_daemon()
    wait_for("w1 to be down", lambda: m1.nodes()["w1"]["Status"] == "Down", 60)
    assert logs(lab, "fails").stdout.split() == expected
    shown = m1.docker("service", "logs", "fails", check=False)
    assert "1010000" in shown.stdout and "output was lost" in shown.stderr

    power_on(lab, "w1")
    wait_for("the log from w1", lambda: "cannot reach" not in logs(lab, "fails").stderr)
    assert logs(lab, "fails").stdout.split() == expected
    m1.es("service", "rm", "fails")
    wait_for("no copies", lambda: not any(map(os.path.exists, files)))


def test_logs_on_disk(lab):
    """A log on disk is shown after a power cut that has torn its end; one in memory is reported lost."""
    w1 = lab["w1"]
    task = create(lab, "disk", "seq 100000; sleep 1d", "--log-driver", "local",
                  "--log-opt", "max-size=50k", "--log-opt", "max-file=3")
    create(lab, "memory", "echo gone; sleep 1d")
    wait_for("all lines", lambda: logs(lab, "disk").stdout.endswith("100000\n") and logs(lab, "memory").stdout)
    directory = os.path.join(w1.data_dir, "logs", task)
    files = sorted(os.path.join(directory, name) for name in os.listdir(directory))
    assert len(files) == 3 and all(os.path.getsize(path) <= 50 << 10 for path in files)
    w1.power_off()
    with open(files[-1], "ab") as file:
        file.write(b"0000000001.000000000 oF torn" + bytes(100_000))
    power_on(lab, "w1")
    wait_for("the log", lambda: logs(lab, "disk").stdout.endswith("100000\n"))
    assert "output was lost" in logs(lab, "memory").stderr
    lab["m1"].es("service", "rm", "disk")
    wait_for("the removal of the log", lambda: not os.path.exists(directory))


def test_merged_by_time(lab):
    """Both clients show the lines of all tasks in the order of their times."""
    m1 = lab["m1"]
    m1.es("service", "create", "-d", "--name", "talks", "--replicas", "6",
          *shell("for i in $(seq 20); do seq 100; sleep 0.05; done; sleep 1d"))
    wait_for("all lines", lambda: len(logs(lab, "talks").stdout.splitlines()) == 12000, 40)
    for client in (m1.es, m1.docker):
        times = [line.split()[0] for line in client("service", "logs", "-t", "talks").splitlines()]
        assert len(times) == 12000 and times == sorted(times)


def test_prefix_after_partial_line(lab):
    """A last line without a newline does not take the prefix from the next task's line."""
    m1 = lab["m1"]
    m1.es("service", "create", "-d", "--name", "half", "--mode", "replicated-job", "--replicas", "2",
          *shell("printf half"))
    wait_for("both tasks", lambda: logs(lab, "half").stdout == "halfhalf")
    lines = m1.es("service", "logs", "half").splitlines()
    assert len(lines) == 2 and all(line.startswith("half.") for line in lines), lines


@pytest.mark.skipif(not os.path.isdir("/run/systemd"), reason="needs the directory /run/systemd")
def test_journald(lab):
    """Lines go to the journal's socket with Docker's fields, and `service logs` shows them, too."""
    w1 = lab["w1"]
    w1.machine.run("mount", "-t", "tmpfs", "tmpfs", "/run/systemd")
    create(lab, "without", "true", "--log-driver", "journald")
    wait_for("the refusal", lambda: "journald" in lab["m1"].tasks("without")[0]["Status"].get("Err", ""))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.settimeout(20)
        directory = f"/proc/{w1.pid}/root/run/systemd/journal"
        os.mkdir(directory)
        journal.bind(f"{directory}/socket")
        task = create(lab, "with", "echo oh >&2", "--log-driver", "journald")
        fields = dict(line.split("=", 1) for line in journal.recv(8192).decode().splitlines())
    assert (fields["MESSAGE"], fields["PRIORITY"], fields["CONTAINER_NAME"]) == ("oh", "3", f"with.1.{task}")
    wait_for("the line", lambda: logs(lab, "with").stderr == "oh\n")
