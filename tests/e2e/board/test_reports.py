"""When a site sends its report, what that has, and what `site ls` makes of it (docs/internals/formats/report.md)."""
import base64
import http.server
import json
import os
import resource
import socketserver
import subprocess
import threading

import pytest

from lib.guide import run_in_terminal
from lib.lan import SWITCH_ADDRESS
from lib.status import problems, wait_problem
from lib.waiting import TIMEOUT_SCALE, wait_for

TARGET = "/a//shop.json?Signature=hush%2B%3D"


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        self.server.puts.append((self.path, self.headers["Authorization"], self.rfile.read(int(self.headers["Content-Length"]))))
        self.wfile.write(b"HTTP/1.0 %d X\r\nLocation: /login\r\nContent-Length: 0\r\n\r\n" % self.server.status)


def bundle(lab, *arguments):
    return subprocess.check_output([lab.binary, "bundle", *arguments], text=True)


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1", "m2"), ("w1",))
    lab.key = f"{lab.directory}/key"
    lab.settings = f"{bundle(lab, 'key', lab.key)}\nsite-name = shop\nreport-url = http://me:hush@{SWITCH_ADDRESS}{TARGET}\n"
    with lab.lan.machine.in_network(lambda: socketserver.TCPServer((SWITCH_ADDRESS, 80), Receiver)) as lab.server:
        threading.Thread(target=lab.server.serve_forever, daemon=True).start()
        yield lab
        lab.server.shutdown()


def tick(lab, on="m1", more="", status=204, code=0):
    """Returns the report that one run of the timer has sent, or None."""
    lab.server.puts, lab.server.status = [], status
    result = lab[on].on_board("bundle", "apply", "--scheduled", "--config", lab.write("conf", lab.settings + more))
    assert result.returncode == code and "hush" not in result.stdout + result.stderr, result
    if not lab.server.puts:
        return None
    ((target, login, body),) = lab.server.puts
    assert (target, login) == (TARGET, "Basic " + base64.b64encode(b"me:hush").decode()) and b"hush" not in body
    return json.loads(body)


def printed(lab, on="m1", more=""):
    return json.loads(lab[on].es("site", "report", "--config", lab.write("conf", lab.settings + more)))


def test_only_news_are_sent_at_once(lab):
    assert tick(lab, "w1") is None and lab["w1"].call("site", "report").returncode == 1
    report = tick(lab)
    assert {node["ID"] for node in report["Nodes"]} == {node["ID"] for node in lab["m1"].get("/nodes")}
    wait_for("one report in four runs", lambda: sum(tick(lab) is not None for _ in range(4)) == 1)
    key = lab["m1"].es("site", "key", "--rotate").strip()
    assert tick(lab, more=f"bundle-url = http://me:hush@{SWITCH_ADDRESS}:9/hush\n", code=1)["SiteKey"] == key


def test_a_server_that_refuses(lab):
    for status, code in ((302, 1), (500, 1), (403, 1), (403, 1), (403, 0)):
        assert tick(lab, "m2", status=status, code=code)
    assert "403" in wait_problem(lab["m1"], "report-failing", "m2")["Cause"]
    assert "report-failing" not in str(tick(lab, "m2"))
    wait_for("the end of the problem", lambda: ("report-failing", "m2") not in problems(lab["m1"]))


def test_output_outlives_its_service(lab):
    """The other manager has it, too. Neither that of the task nor that of its health check is reported by default."""
    good = {"image": "busybox", "command": ["sh", "-c", "echo private log; sleep 1d"], "stop_grace_period": "0s"}
    bad = {**good, "labels": {"edgeswarm.unhealthy": "restart"},
           "healthcheck": {"test": "echo private check; false", "interval": "200ms", "retries": 2}}
    for code, services in enumerate(({"a": good}, {"a": good, "b": bad})):
        stack, file = lab.write("stack/compose.yaml", json.dumps({"services": services})), f"{lab.directory}/a.bundle"
        bundle(lab, "create", "-k", lab.key, "--sequence", str(code + 1), "-s", f"shop={stack}", file)
        result = lab["m1"].on_board("bundle", "apply", "--config", lab.write("conf", lab.settings + "report-logs = yes"), file)
        assert result.returncode == code, result
    wait_for("the removal of the service", lambda: len(lab["m2"].get("/services")) == 1)
    report = printed(lab, "m2", "report-logs = yes")
    assert report["FailedTasks"] == [{"Object": "bundle", "Name": "default", "Output": "private log\n"}]
    assert "private check" in report["Channels"][0]["Cause"] and "private" not in str(printed(lab))
    lab["m1"].es("bundle", "dismiss", "default")
    assert printed(lab, more="report-logs = yes")["FailedTasks"] == []


def test_output_of_a_crash_loop(lab):
    lab["m1"].es("service", "create", "-d", "--name", "loop", "--restart-delay", "100ms", "busybox", "sh", "-c", "echo oops; false")
    wait_for("the output", lambda: "oops" in str(printed(lab, more="report-logs = yes")["FailedTasks"]), 60, 0.5)
    lab["m1"].es("service", "rm", "loop")


def test_table(lab, tmp_path):
    """Among 1,000 reports are files of any kind. No report can put another site behind by itself."""
    sample = {**printed(lab), "Problems": []}

    def write(name, sequence=5, **changes):
        channel = {"Name": "default", "Sequence": sequence, "Digest": str(sequence), "Outcome": "applied"}
        (tmp_path / f"{name}.json").write_text(json.dumps({**sample, "Site": name, "Channels": [channel], **changes}))

    for number in range(1000):
        write(f"s{number}", Time="1970-01-01T00:00:09Z", Later={"a": 1})
    write("boaster", 2**64 - 1)
    write("late", 4)
    listed = subprocess.run([lab.binary, "site", "ls", tmp_path], capture_output=True, text=True, check=True)
    assert listed.stdout.count(" behind ") == 1 and "--bundles" in listed.stderr
    write("boaster", Nodes=[{"Name": "漢 " * 99, "State": "down"}])
    write("impostor", Site="s1")
    write("newer", Format=2)
    write("escapes", Problems=[{"Severity": "error", "Cause": "\x1b]0;a\x07\n\u202e" + "x" * 9999}], Nodes=[{"Version": "\x1b" * 99}])
    for name, modified in (("old", 1), ("future", 2**33)):
        write(name, Time="2200-01-01T00:00:00Z")
        os.utime(tmp_path / f"{name}.json", (modified, modified))
    for name, text in (("deep", "[" * 99999), ("empty", "{}"), ("huge", ""), ("a\nb", "")):
        (tmp_path / f"{name}.json").write_text(text)
    os.truncate(tmp_path / "huge.json", 2**36)
    os.mkfifo(tmp_path / "fifo.json")
    os.mkfifo(tmp_path / "s2.bundle")
    os.symlink("s1.json", tmp_path / "link.json")
    bundle(lab, "create", "-k", lab.key, "--site", "unheard", "--window", "any", f"{tmp_path}/unheard.bundle")

    before_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    code, table = run_in_terminal([lab.binary, "site", "ls", tmp_path], "", os.environ)
    assert sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before_s < TIMEOUT_SCALE
    assert code == 1 and all(len(line) <= 80 and line.isprintable() and "漢" not in line for line in table.splitlines()), table[:3000]
    table, _, warning = table.partition("WARNING: ")
    assert "cannot tell whether 1000 sites are behind" in warning
    states = {}
    for name, state, *_ in (line.split() for line in table.splitlines()[1:] if line[0] != " "):
        states.setdefault(state, set()).add(name)
    assert list(states) == ["invalid", "silent", "broken", "behind", "warning", "ok"] and len(states.pop("ok")) == 999
    assert states == {"invalid": {"impostor", "newer", "deep", "empty", "huge", "a?b", "fifo", "link"},
                      "silent": {"old", "future", "unheard"}, "broken": {"escapes"}, "behind": {"late", "s2"}, "warning": {"boaster"}}


def test_without_a_quorum(lab):
    """After a restart, the manager cannot know that its very last change was committed. Here, that is a label."""
    before = printed(lab)
    lab["m1"].es("node", "update", "--label-add", "a=b", "w1")
    lab["m2"].power_off()
    expect_last_known_report(lab, before)
    lab["m1"].power_off()
    lab["m1"].power_on()
    expect_last_known_report(lab, before)
    assert all("w1" in lab["m1"].call(*words).stdout for words in (["status"], ["node", "ls"]))


def expect_last_known_report(lab, before):
    wait_problem(lab["m1"], "no-quorum")
    report = tick(lab)
    assert "no-quorum" in [one["Kind"] for one in report["Problems"]]
    assert all(report[member] == before[member] for member in ("Site", "SiteKey", "ClusterID", "Channels"))
    assert {node["ID"] for node in report["Nodes"]} == {node["ID"] for node in before["Nodes"]}
