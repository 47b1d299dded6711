"""The edgeswarm command line: exit codes, one-line errors, formats, filters, 80 columns."""
import json
import os
import pty
import re
import subprocess
import time

import pytest

from lib.programs import SLEEPER
from lib.waiting import TIMEOUT_SCALE, Failed, wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=["m1"], workers=["w1"])
    lab["m1"].es("service", "create", "--detach", "--name", "web", "--label", "tier=front",
                 "--replicas", "3", *SLEEPER)
    lab["m1"].es("service", "create", "--detach", "--name", "agent", "--mode", "global", *SLEEPER)
    lab["m1"].wait_running("web", 3)
    lab["m1"].wait_running("agent", 2)
    return lab


def expect_one_line_error(result, code, *args):
    line = result.stderr.strip()
    good = result.returncode == code and len(line.splitlines()) == 1 and not result.stdout.strip()
    assert good and all(word in line for word in args), \
        (f"exit {code}, nothing on standard output, one line with {args}",
         f"exit {result.returncode}: {result.stdout[:100]} {line[:400]}")


def test_usage_errors(lab):
    """An unknown command, a wrong flag, too many words: exit 2, and what to do."""
    for args in (["servce", "ls"], ["service", "lss"], ["service", "ls", "--nosuch"],
                 ["service", "scale"], ["node", "ls", "extra", "words"],
                 ["service", "create"], ["node", "update", "--availability", "asleep", "w1"],
                 ["join-token", "king"], ["service", "scale", "web=x"]):
        result = lab["m1"].call(*args)
        assert result.returncode == 2 and "help" in result.stderr and not result.stdout, \
            (f"`{' '.join(args)}`: exit 2 and a hint", f"exit {result.returncode}: {result.stdout[:80]} {result.stderr[:300]}")
    result = lab["m1"].call("service", "lss")
    assert "service ls" in result.stderr or '"ls"' in result.stderr


def test_not_found(lab):
    """Missing objects: exit 1, one line with the name."""
    for args in (["service", "inspect", "nosuch"], ["service", "ps", "nosuch"],
                 ["service", "rm", "nosuch"], ["service", "logs", "nosuch"],
                 ["node", "inspect", "nosuch"], ["node", "rm", "nosuch"],
                 ["service", "scale", "nosuch=2"], ["image", "rm", "nosuch"]):
        result = lab["m1"].call(*args)
        line = result.stderr.strip()
        assert result.returncode == 1 and len(line.splitlines()) == 1 and "nosuch" in line, \
            (f"`{' '.join(args)}`: exit 1 and one line", f"exit {result.returncode}: {line[:300]}")


def test_partial_failure(lab):
    """Several names: the command handles those that exist, reports the others, and exits with 1."""
    lab["m1"].es("service", "create", "--detach", "--name", "gone", "--replicas", "0", *SLEEPER)
    result = lab["m1"].call("service", "rm", "gone", "nosuch")
    assert result.returncode == 1 and result.stdout.strip() == "gone" and "nosuch" in result.stderr, \
        f"exit {result.returncode}: {result.stdout} {result.stderr}"


def test_on_worker(lab):
    """On a worker: one line that says which manager to use."""
    for args in (["service", "ls"], ["node", "ls"], ["service", "create", "--detach", *SLEEPER],
                 ["join-token", "worker"]):
        expect_one_line_error(lab["w1"].call(*args), 1, "manager")


def test_no_daemon(lab):
    """Without a daemon: one line that says so and what to do."""
    result = subprocess.run([lab.binary, "--run-dir", os.path.join(lab.directory, "nowhere"), "service",
                             "ls"], capture_output=True, text=True)
    expect_one_line_error(result, 1, "daemon", os.path.join(lab.directory, "nowhere"))


def test_daemon_flags(lab):
    """The daemon's own flags: exit 2 and a hint."""
    for args in (["--nosuch"], ["--data-dir", "relative"], ["--offer-memory", "lots"],
                 ["--listen-addr", "nonsense:x:y"], ["--config", "/nosuch"]):
        result = subprocess.run([lab.binary, "daemon", *args], capture_output=True, text=True,
                                timeout=20)
        assert result.returncode == 2 and result.stderr.strip(), \
            (f"`daemon {' '.join(args)}`: exit 2 and a line", f"{result.returncode}: {result.stderr}")


def test_socket_choice(lab):
    """The socket by -H, by EDGESWARM_HOST, by --run-dir."""
    path = f"unix://{lab['m1'].socket_path}"
    nowhere = {**os.environ, "EDGESWARM_HOST": "unix:///nowhere.sock"}
    outputs = [subprocess.run([lab.binary, *args], env=environment, capture_output=True,
                              text=True).stdout
               for args, environment in ((["-H", path, "node", "ls", "-q"], nowhere),
                                         (["node", "ls", "-q"],
                                          {**os.environ, "EDGESWARM_HOST": path}),
                                         (["--run-dir", lab["m1"].run_dir, "node", "ls", "-q"],
                                          nowhere))]
    assert outputs[0] and outputs[0] == outputs[1] == outputs[2], ("the same two ids", outputs)


def test_formats(lab):
    """--format: json, templates, tables; -q."""
    m = lab["m1"]
    rows = m.json_lines("service", "ls")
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
    for args, name in cases.items():
        output = m.es(*args, "--format", "{{.Name}}")
        assert output == name, f"expected {name} from {' '.join(args)}"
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
    for args, heading in wanted.items():
        output = m.es(*args).splitlines()[0]
        assert output.split() == heading.split()


def test_help_texts(lab):
    """Help of every command fits into 80 columns and has an example."""
    overview = lab["m1"].es("--help")
    commands = []
    for word in ", ".join(re.findall(r"^  ([a-z][a-z, -]*?)  +[A-Z]", overview, re.M)).split(", "):
        text = subprocess.check_output([lab.binary, *word.split(), "--help"], text=True)
        commands += re.findall(rf"^  ({word} [a-z-]+)  +[A-Z]", text, re.M) or [word]
    assert len(commands) >= 80
    wrong = []
    for command in commands:
        result = subprocess.run([lab.binary, *command.split(), "--help"], capture_output=True,
                                text=True)
        wide = [line for line in result.stdout.splitlines() if len(line) > 80]
        if result.returncode != 0 or wide or ("xample" not in result.stdout
                                              and command not in ("version",)):
            wrong.append(f"{command}: exit {result.returncode}, {len(wide)} wide lines such as "
                         f"{wide[:1]}, {result.stderr.strip()[-200:]}")
    if wrong:
        raise Failed("\n     ".join(wrong))


def test_progress(lab):
    """On a terminal of 80 columns the progress is redrawn and never wraps."""
    parent, child = pty.openpty()
    process = subprocess.Popen([lab.binary, "--run-dir", lab["m1"].run_dir, "service", "scale",
                                "web=6"], stdin=child, stdout=child, stderr=child,
                               env={**os.environ, "COLUMNS": "80", "TERM": "xterm"})
    os.close(child)
    output = b""
    deadline = time.monotonic() + 60 * TIMEOUT_SCALE
    while time.monotonic() < deadline:
        try:
            chunk = os.read(parent, 4096)
        except OSError:
            break
        if not chunk:
            break
        output += chunk
    os.close(parent)
    assert process.wait(10 * TIMEOUT_SCALE) == 0, str(process.returncode)
    text = output.decode()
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
    output = lab["m1"].es("info")
    assert all(word in output.split() for word in ("Cluster:", "active", "manager", "Nodes:", "2", "Managers:", "1")), \
        ("cluster, role and nodes", output[:400])
    assert lab["m1"].es("info", "--format", "{{.Swarm.LocalNodeState}}") == "active", output[:200]
    version = lab["m1"].es("version", "--format", "{{.Server.APIVersion}}")
    assert version == "1.47"
