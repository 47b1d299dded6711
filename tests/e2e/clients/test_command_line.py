"""The edgeswarm command line: exit codes, one-line errors, formats, filters, 80 columns."""
import json
import os
import pty
import re
import subprocess
import time

import pytest

from lib.programs import STAYS
from lib.waiting import Failed, wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=["m1"], workers=["w1"])
    lab["m1"].es("service", "create", "--detach", "--name", "web", "--label", "tier=front",
                 "--replicas", "3", *STAYS)
    lab["m1"].es("service", "create", "--detach", "--name", "agent", "--mode", "global", *STAYS)
    lab["m1"].wait_running("web", 3)
    lab["m1"].wait_running("agent", 2)
    return lab


def one_line(done, code, *words):
    line = done.stderr.strip()
    good = done.returncode == code and len(line.splitlines()) == 1 and not done.stdout.strip()
    assert good and all(word in line for word in words), \
        (f"exit {code}, nothing on standard output, one line with {words}",
         f"exit {done.returncode}: {done.stdout[:100]} {line[:400]}")


def test_misuse(lab):
    """An unknown command, a wrong flag, too many words: exit 2, and what to do."""
    for words in (["servce", "ls"], ["service", "lss"], ["service", "ls", "--nosuch"],
                  ["service", "scale"], ["node", "ls", "extra", "words"],
                  ["service", "create"], ["node", "update", "--availability", "asleep", "w1"],
                  ["join-token", "king"], ["service", "scale", "web=x"]):
        done = lab["m1"].call(*words)
        assert done.returncode == 2 and "help" in done.stderr and not done.stdout, \
            (f"`{' '.join(words)}`: exit 2 and a hint", f"exit {done.returncode}: {done.stdout[:80]} {done.stderr[:300]}")
    done = lab["m1"].call("service", "lss")
    assert "service ls" in done.stderr or '"ls"' in done.stderr


def test_not_found(lab):
    """Missing objects: exit 1, one line with the name."""
    for words in (["service", "inspect", "nosuch"], ["service", "ps", "nosuch"],
                  ["service", "rm", "nosuch"], ["service", "logs", "nosuch"],
                  ["node", "inspect", "nosuch"], ["node", "rm", "nosuch"],
                  ["service", "scale", "nosuch=2"], ["image", "rm", "nosuch"]):
        done = lab["m1"].call(*words)
        line = done.stderr.strip()
        assert done.returncode == 1 and len(line.splitlines()) == 1 and "nosuch" in line, \
            (f"`{' '.join(words)}`: exit 1 and one line", f"exit {done.returncode}: {line[:300]}")


def test_some(lab):
    """Several names: the command handles those that exist, reports the others, and exits with 1."""
    lab["m1"].es("service", "create", "--detach", "--name", "gone", "--replicas", "0", *STAYS)
    done = lab["m1"].call("service", "rm", "gone", "nosuch")
    assert done.returncode == 1 and done.stdout.strip() == "gone" and "nosuch" in done.stderr, \
        f"exit {done.returncode}: {done.stdout} {done.stderr}"


def test_on_worker(lab):
    """On a worker: one line that says which manager to use."""
    for words in (["service", "ls"], ["node", "ls"], ["service", "create", "--detach", *STAYS],
                  ["join-token", "worker"]):
        one_line(lab["w1"].call(*words), 1, "manager")


def test_no_daemon(lab):
    """Without a daemon: one line that says so and what to do."""
    done = subprocess.run([lab.binary, "--run-dir", os.path.join(lab.directory, "nowhere"), "service",
                           "ls"], capture_output=True, text=True)
    one_line(done, 1, "daemon", os.path.join(lab.directory, "nowhere"))


def test_daemon_flags(lab):
    """The daemon's own flags: exit 2 and a hint."""
    for words in (["--nosuch"], ["--data-dir", "relative"], ["--offer-memory", "lots"],
                  ["--listen-addr", "nonsense:x:y"], ["--config", "/nosuch"]):
        done = subprocess.run([lab.binary, "daemon", *words], capture_output=True, text=True,
                              timeout=20)
        assert done.returncode == 2 and done.stderr.strip(), \
            (f"`daemon {' '.join(words)}`: exit 2 and a line", f"{done.returncode}: {done.stderr}")


def test_socket_choice(lab):
    """The socket by -H, by EDGESWARM_HOST, by --run-dir."""
    path = f"unix://{lab['m1'].socket_path}"
    nowhere = {**os.environ, "EDGESWARM_HOST": "unix:///nowhere.sock"}
    told = [subprocess.run([lab.binary, *words], env=environment, capture_output=True,
                           text=True).stdout
            for words, environment in ((["-H", path, "node", "ls", "-q"], nowhere),
                                       (["node", "ls", "-q"],
                                        {**os.environ, "EDGESWARM_HOST": path}),
                                       (["--run-dir", lab["m1"].run_dir, "node", "ls", "-q"],
                                        nowhere))]
    assert told[0] and told[0] == told[1] == told[2], ("the same two ids", told)


def test_formats(lab):
    """--format: json, templates, tables; -q."""
    m = lab["m1"]
    rows = m.lines("service", "ls")
    assert sorted(row["Name"] for row in rows) == ["agent", "web"] and all("ID" in row for row in rows), \
        ("one object a line", rows)
    assert m.es("service", "ls", "--format", "{{.Name}}/{{.Replicas}}").split() == ["agent/2/2", "web/3/3"], \
        m.es("service", "ls")
    table = m.es("node", "ls", "--format", r"table {{.Hostname}}\t{{.Status}}").splitlines()
    assert table[0].split() == ["HOSTNAME", "STATUS"] and len(table) == 3, table
    ids = m.es("service", "ls", "-q").split()
    assert len(ids) == 2 and all(re.fullmatch("[0-9a-z]{12}|[0-9a-z]{25}", one) for one in ids), "expected two ids"
    one = m.es("service", "inspect", "--format",
               "{{.Spec.Name}} {{.Spec.Mode.Replicated.Replicas}}", "web")
    assert one == "web 3"
    whole = json.loads(m.es("service", "inspect", "web"))
    assert whole[0]["Spec"]["Labels"] == {"tier": "front"}, whole[0]["Spec"]
    bad = m.call("service", "ls", "--format", "{{.Name")
    assert bad.returncode != 0 and bad.stderr.strip(), ("a broken template refused", f"{bad.returncode} {bad.stdout}")


def test_filters(lab):
    """--filter, and names that are shortened."""
    m = lab["m1"]
    cases = {("service", "ls", "--filter", "name=w"): "web",
             ("service", "ls", "--filter", "label=tier=front"): "web",
             ("service", "ls", "--filter", "mode=global"): "agent"}
    for words, name in cases.items():
        told = m.es(*words, "--format", "{{.Name}}")
        assert told == name, f"expected {name} from {' '.join(words)}"
    assert m.es("node", "ls", "--filter", "role=worker", "--format", "{{.Hostname}}") == "w1", m.es("node", "ls")
    running = m.es("service", "ps", "--filter", "desired-state=running", "-q", "web").split()
    assert len(running) == 3
    full = m.get("/services/web")["ID"]
    assert m.es("service", "inspect", "--format", "{{.Spec.Name}}", full[:8]) == "web", full
    bad = m.call("service", "ls", "--filter", "colour=blue")
    assert bad.returncode in (1, 2) and "colour" in bad.stderr, bad.stderr


def test_columns(lab):
    """Tables have Docker's columns."""
    m = lab["m1"]
    wanted = {("node", "ls"): "ID HOSTNAME STATUS AVAILABILITY MANAGER STATUS ENGINE VERSION",
              ("service", "ls"): "ID NAME MODE REPLICAS IMAGE PORTS",
              ("image", "ls"): "REPOSITORY TAG IMAGE ID CREATED SIZE",
              ("service", "ps",
               "web"): "ID NAME IMAGE NODE DESIRED STATE CURRENT STATE ERROR PORTS",
              ("node", "ps"): "ID NAME IMAGE NODE DESIRED STATE CURRENT STATE ERROR PORTS"}
    for words, heading in wanted.items():
        told = m.es(*words).splitlines()[0]
        assert told.split() == heading.split()


def test_help_texts(lab):
    """Help of every command fits into 80 columns and has an example."""
    overview = lab["m1"].es("--help")
    commands = re.findall(r"^  ([a-z-]+(?: [a-z-]+)?)  +[A-Z]", overview, re.M)
    assert len(commands) >= 20
    wrong = []
    for command in commands:
        done = subprocess.run([lab.binary, *command.split(), "--help"], capture_output=True,
                              text=True)
        wide = [line for line in done.stdout.splitlines() if len(line) > 80]
        if done.returncode != 0 or wide or ("xample" not in done.stdout
                                            and command not in ("version",)):
            wrong.append(f"{command}: exit {done.returncode}, {len(wide)} wide lines such as "
                         f"{wide[:1]}, {done.stderr.strip()[-200:]}")
    if wrong:
        raise Failed("\n     ".join(wrong))


def test_progress(lab):
    """On a terminal of 80 columns the progress is redrawn and never wraps."""
    parent, child = pty.openpty()
    process = subprocess.Popen([lab.binary, "--run-dir", lab["m1"].run_dir, "service", "scale",
                                "web=6"], stdin=child, stdout=child, stderr=child,
                               env={**os.environ, "COLUMNS": "80", "TERM": "xterm"})
    os.close(child)
    told = b""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        try:
            piece = os.read(parent, 4096)
        except OSError:
            break
        if not piece:
            break
        told += piece
    os.close(parent)
    assert process.wait(10) == 0, str(process.returncode)
    text = told.decode()
    assert "\x1b[" in text and "6/6" in text, text[-300:]
    plain = re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", text)
    wide = [line for line in re.split(r"[\r\n]+", plain) if len(line) > 80]
    assert not wide, ("no line beyond 80 columns", wide[:2])


def test_logs(lab):
    """Logs: tail, timestamps, raw, follow."""
    m = lab["m1"]
    m.es("service", "create", "--detach", "--name", "talks", "busybox", "sh", "-c",
         "trap exit TERM; i=0; while :; do i=$((i+1)); echo n $i; sleep 0.1 & wait $!; done")
    m.wait_running("talks", 1)
    wait_for("ten lines", lambda: len(m.es("service", "logs", "--raw", "talks").splitlines()) >= 10)
    assert len(m.es("service", "logs", "--tail", "3", "talks").splitlines()) == 3
    stamped = m.es("service", "logs", "--raw", "--timestamps", "--tail", "1", "talks")
    assert re.match(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", stamped), "expected a time"
    process = subprocess.Popen([lab.binary, "--run-dir", m.run_dir, "service", "logs", "--follow",
                                "--raw", "--tail", "1", "talks"],
                               stdout=subprocess.PIPE, text=True)
    numbers = [int(process.stdout.readline().split()[1]) for _ in range(15)]
    process.kill()
    process.wait()
    assert numbers == list(range(numbers[0], numbers[0] + 15))
    m.es("service", "rm", "talks")


def test_info(lab):
    """Info and version."""
    told = lab["m1"].es("info")
    assert all(word in told.split() for word in ("Cluster:", "active", "manager", "Nodes:", "2", "Managers:", "1")), \
        ("cluster, role and nodes", told[:400])
    assert lab["m1"].es("info", "--format", "{{.Swarm.LocalNodeState}}") == "active", told[:200]
    version = lab["m1"].es("version", "--format", "{{.Server.APIVersion}}")
    assert version == "1.47"
