"""Alerts, heartbeats and the history of problems, judged by what receivers with HTTPS get."""
import contextlib
import json
import os
import pathlib
import shutil
import time

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.outages import firewall, on, power_off_site
from lib.programs import SLEEPER
from lib.status import problems, wait_problem
from lib.waiting import TIMEOUT_SCALE, expect_unchanged, wait_for
from lib.webhooks import PORT, Webhooks

DELAY_S = 10
MAX_LATENESS_S = 15
MANAGERS = ("m1", "m2", "m3")
TEAM, TOKEN = "/team/s3cr3t-path", "s3cr3t-token"


@pytest.fixture(scope="module")
def hooks(lab):
    with contextlib.closing(Webhooks(lab)) as started:
        lab.form(MANAGERS, ("w1",), started.daemon_flags)
        yield started


def wait_quiet(lab, hooks):
    """Waits until each problem of an earlier test has ended, and the team has heard so. Returns the time."""
    def unfinished():
        heard = {(one["Name"], one["BeganAt"]): one for request in hooks.at(TEAM) for one in json.loads(request.body)["entries"]}
        return [one for one in lab.leader().get("/edgeswarm/v1/history")
                if one["Kind"] not in ("kernel-incomplete", "disk-low", "disk-saturated", "memory-pressure")
                and not ("EndedAt" in one and heard.get((one["Name"], one["BeganAt"]), one)["EndedAt"])]

    lab.wait_ready((*MANAGERS, "w1"), 3)
    wait_for("the end of all problems", lambda: not unfinished(), 240, 0.5)
    return time.monotonic()


def test_bad_input(lab, hooks):
    add = ("alert", "add", "a", "--url")
    for reason, *args in (("must have the form", *add, "ftp://example.com"),
                          ("Name: value", *add, hooks.url, "--header", "Token"),
                          ("unknown template field .Txt", *add, hooks.url, "--template", "{{.Txt}}"),
                          ("from 5s to 24h", *add, hooks.url, "--heartbeat", "0"),
                          ("no template", *add, hooks.url, "--heartbeat", "1m", "--template", "x"),
                          ("letters, digits", "alert", "add", "a b", "--url", hooks.url),
                          ("--url is missing", "alert", "add", "a"),
                          ("0s to 168h", "alert", "silence", "200h"),
                          ("not found", "alert", "rm", "a"), ("no alerts", "alert", "test")):
        lab["m2"].expect_refusal(reason, *args)
    assert lab["m1"].json_lines("alert", "ls") == []


@pytest.fixture(scope="module")
def team(lab, hooks):
    """The alert `team` sends to the path TEAM."""
    lab["m2"].es("alert", "add", "team", "--site", "farm", "--after", f"{DELAY_S}s",
                 "--url", "@" + lab.write("url", hooks.url + TEAM + "\n"),
                 "--header", f"Authorization: Bearer {TOKEN}")


def test_add_and_test(lab, hooks, team):
    """The URL and the headers reach the receiver, and nobody else."""
    lab["m3"].es("alert", "test")
    request = hooks.wait_for(TEAM, "this is a test")
    assert request.headers["Authorization"] == f"Bearer {TOKEN}" and request.headers["Content-Type"] == "application/json"
    assert hooks.texts(TEAM)[0].startswith("farm: 1 event\n")
    lab["m1"].es("alert", "add", "moved", "--url", hooks.url + "/moved/s3cr3t")
    lab["m1"].expect_refusal("a redirect", "alert", "test", "moved")
    assert not hooks.at("/elsewhere")
    for board in lab.boards.values():
        shown = [board.call(*args) for args in (("alert", "ls"), ("status", "--format", "json"), ("info", "--format", "json"))]
        assert "s3cr3t" not in str([(one.stdout, one.stderr) for one in shown]) + board.log_tail(1000) + str(board.request("GET", "/swarm"))
        assert not board.files_with("s3cr3t")
    lab["m1"].es("alert", "rm", "moved")


@pytest.mark.parametrize("role", ("worker", "leader"))
@pytest.mark.story
def test_power_cut(lab, hooks, role, team):
    """One message comes within the set time and 15 s, and one when the board is back."""
    wait_quiet(lab, hooks)
    board = lab.leader() if role == "leader" else lab["w1"]
    cut_at = time.monotonic()
    lab.lan.unplug(board.port)  # so that the kernel closes none of its connections
    board.power_off()
    lateness_s = hooks.wait_for(TEAM, f"ERROR node {board.name}: ", cut_at).at - cut_at - DELAY_S
    print(f"the {role}'s alert came {lateness_s:.1f} s after the set time")
    assert 0 < lateness_s <= MAX_LATENESS_S * TIMEOUT_SCALE
    board.power_on()
    hooks.wait_for(TEAM, f"RESOLVED node {board.name}: ", cut_at)
    assert sum(f"node {board.name}: " in text for text in hooks.texts(TEAM, cut_at)) == 2


@pytest.mark.story
def test_history(lab, hooks, team):
    """Each manager knows what came and went, and asks any board for its readings."""
    wait_quiet(lab, hooks)
    for name in MANAGERS:
        wait_for("the outage in the history", lambda: "node w1: " in lab[name].es("status", "--since", "24h"))
    assert "node w1: " not in lab["m1"].es("status", "--since", "1s")
    for node in lab["m2"].get("/nodes"):
        assert 0 < lab["m2"].get(f"/edgeswarm/v1/readings/{node['ID']}/history")["MemoryPermille"][-1] < 1000


def history_files(board):
    return [path for name in ("problem-history", "problem-history.2") if (path := pathlib.Path(board.data_dir, name)).exists()]


def test_alert_outlasts_leader_and_site(lab, hooks, team):
    """Neither a new leader nor a power cut of the site repeats an alert, or loses its end."""
    since = wait_quiet(lab, hooks)
    lab["m1"].es("service", "create", "-d", "--name", "nowhere", *on("nobody"), *SLEEPER)
    posted_at = time.time() - (time.monotonic() - hooks.wait_for(TEAM, "ERROR service nowhere: ", since).at)
    wait_for("the saved alert",
             lambda: all(any(os.path.getmtime(one) > posted_at - 0.01 for one in history_files(lab[name])) for name in MANAGERS))
    assert not any(b"nowhere" in one.read_bytes() for one in history_files(lab["m1"]))
    leader = lab.leader()
    leader.stop_daemon()
    lab.leader(30)
    leader.start_daemon()
    power_off_site(lab)
    for board in lab.boards.values():
        board.power_on()
    lab.wait_ready(MANAGERS, 3)
    expect_unchanged("the alerts of the service", lambda: sum("nowhere: " in text for text in hooks.texts(TEAM, since)), DELAY_S + 12)
    lab["m1"].es("service", "rm", "nowhere")
    hooks.wait_for(TEAM, "RESOLVED service nowhere: ", since)
    assert sum("nowhere: " in text for text in hooks.texts(TEAM, since)) == 2


def test_without_quorum(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    last = next(lab[name] for name in reversed(MANAGERS) if lab[name] is not lab.leader())
    lost = [lab[name] for name in MANAGERS if lab[name] is not last]
    for board in lost:
        board.power_off()
    assert f"as {last.name} sees it" in hooks.wait_for(TEAM, "no quorum", since).body
    assert "no quorum" in last.es("status", "--since", "1h")
    for board in lost:
        board.power_on()
    hooks.wait_for(TEAM, f"RESOLVED as {last.name} sees it, no quorum", since, 120)


def test_only_one_manager_returns(lab, hooks, team):
    """After a power cut of the site, it knows its receivers without a quorum."""
    since = wait_quiet(lab, hooks)
    power_off_site(lab)
    lab["m2"].power_on()
    hooks.wait_for(TEAM, "ERROR as m2 sees it, no quorum", since)
    for name in ("m1", "m3", "w1"):
        lab[name].power_on()
    hooks.wait_for(TEAM, "RESOLVED as m2 sees it, no quorum", since, 120)


def test_failed_test_is_repeated(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    with firewall(lab.lan.machine, "input", f"ip daddr {SWITCH_ADDRESS} tcp dport {PORT} reject with tcp reset"):
        lab.leader().expect_refusal("has got nothing", "alert", "test", "team")
        assert "alert team gets nothing" in lab.leader().on_board("doctor", "--site").stdout
    hooks.wait_for(TEAM, "this is a test", since, 90)
    wait_for("the end of the problem", lambda: ("alert-failed", "team") not in problems(lab["m1"]))


def test_update_that_goes_back(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    lab["m1"].es("service", "create", "--name", "web", "--update-failure-action", "rollback", "--update-monitor", "1s", *SLEEPER)
    lab["m1"].call("service", "update", "--args", "false", "web")
    hooks.wait_for(TEAM, "EVENT service web: update rolled back", since)
    lab["m1"].es("service", "rm", "web")


def test_output_of_a_task_is_redacted(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    lab.leader().es("service", "create", "-d", "--name", "talker", "--health-cmd", "echo password tulip-7; exit 1",
                    "--health-interval", "1s", "--health-retries", "1", "--restart-delay", "1s", "--stop-grace-period", "0s", "busybox",
                    "sleep", "1d")
    wait_for("the alert", lambda: any("talker" in text and "«redacted»" in text for text in hooks.texts(TEAM, since)), 90, 0.5)
    assert "tulip-7" in lab.leader().es("service", "ps", "--no-trunc", "talker")
    lab.leader().es("service", "rm", "talker")
    assert not any("tulip-7" in request.body for request in hooks.requests)


def test_receiver_that_hangs(lab, hooks, team):
    """It delays no other receiver, which is told of it, and each manager reports it."""
    since = wait_quiet(lab, hooks)
    lab["m1"].es("alert", "add", "dead", "--after", "0s", "--url", hooks.url + "/hang")
    lab["m1"].es("service", "create", "-d", "--name", "second", *on("nobody"), *SLEEPER)
    hung = hooks.wait_for("/hang", "service second: ", since)
    assert hooks.wait_for(TEAM, "service second: ", since).at < hung.at + DELAY_S + 7
    for name in MANAGERS:
        assert "does not answer" in wait_problem(lab[name], "alert-failed", "dead")["Cause"]
    hooks.wait_for(TEAM, "ERROR alert dead: ", since)
    lab["m1"].es("alert", "rm", "dead")
    lab["m1"].es("service", "rm", "second")
    assert ("alert-failed", "dead") not in problems(lab["m1"])


def test_summary_after_uplink_outage(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    with firewall(lab.lan.machine, "input", f"ip daddr {SWITCH_ADDRESS} tcp dport {PORT} reject with tcp reset"):
        lab["m1"].es("service", "create", "-d", "--name", "brief", *on("nobody"), *SLEEPER)
        wait_for("its begin", lambda: any(one["Name"] == "brief" for one in lab["m1"].get("/edgeswarm/v1/history")), 60)
        wait_problem(lab["m1"], "alert-failed", "team")
        # A problem that ends before the receiver's delay is never posted.
        due = time.monotonic() + DELAY_S + MAX_LATENESS_S
        wait_for("a problem that is due", lambda: time.monotonic() > due and lab["m1"].get("/edgeswarm/v1/history"), 60, 0.5)
        lab["m1"].es("service", "rm", "brief")
        wait_for("its end", lambda: any(one["Name"] == "brief" and "EndedAt" in one for one in lab["m1"].get("/edgeswarm/v1/history")), 60)
    assert "This is a summary" in hooks.wait_for(TEAM, "RESOLVED service brief: ", since, 90).body


def test_heartbeats_and_silence(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    for name, path in (("checks", "/ping/a"), ("kuma", "/api/push/a?status=up&msg=OK&ping=")):
        lab["m1"].es("alert", "add", name, "--heartbeat", "5s", "--after", "5s", "--url", hooks.url + path)
    assert hooks.wait_for("/ping/a", "edgeswarm ", since).path == "/ping/a"
    assert hooks.wait_for("/api/push/a", "status=up&msg=farm", since).method == "GET"
    lab["m1"].es("alert", "silence", "1h")
    lab["m1"].es("service", "create", "-d", "--name", "third", *on("nobody"), *SLEEPER)
    seen_at = hooks.wait_for("/ping/a", "service third: ", since).at
    hooks.wait_for("/ping/a", "silenced", seen_at + DELAY_S)
    assert not hooks.at("/ping/a/fail", since) and not any("third" in text for text in hooks.texts(TEAM, since))
    lab["m1"].es("alert", "silence", "0")
    for path, text in ((TEAM, "service third: "), ("/ping/a/fail", "service third: "), ("/api/push/a", "status=down")):
        hooks.wait_for(path, text, since)
    lab["m1"].es("service", "rm", "third")
    lab["m1"].es("alert", "rm", "checks", "kuma")


def test_ntfy(lab, hooks, team):
    """The real server shows the message of the guide's template."""
    if shutil.which("ntfy") is None:
        pytest.skip("no ntfy here (./dev tools e2e)")
    hooks.start_ntfy()
    lab["m1"].es("alert", "add", "phone", "--url", hooks.ntfy_url + "/farm", "--template", "{{.Text}}", "--header", "Priority: high")
    lab["m1"].es("alert", "test", "phone")
    (message,) = hooks.ntfy_messages("farm")
    assert message["message"].startswith("farm: 1 event\nEVENT this is a test") and message["priority"] == 4
    lab["m1"].es("alert", "rm", "phone")


@pytest.mark.story
def test_manager_is_replaced(lab, hooks, team):
    since = wait_quiet(lab, hooks)
    lab["m1"].es("node", "update", "--label-add", "edgeswarm.manager-candidate=true", "w1")
    lab["m1"].es("swarm", "update", "--managers", "3", "--manager-replace-delay", "10s")
    lab["m3"].power_off()
    hooks.wait_for(TEAM, "EVENT node m3: it was down for too long", since, 90)
    wait_for("the history on the new manager", lambda: "node m3: " in lab["w1"].es("status", "--since", "1h"))
    assert history_files(lab["m3"])
    lab["m3"].power_on()
    wait_for("the demoted manager to forget the history", lambda: not history_files(lab["m3"]), 90)
