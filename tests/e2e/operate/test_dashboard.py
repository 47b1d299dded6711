"""The dashboard in Chromium, against a real cluster. Both run in a network namespace that has only loopback.

ES_SCREENSHOTS names a directory for pictures of the page.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import time
import urllib.parse

import pytest

from lib.backups import key_flags
from lib.browser import Browser
from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story

MARKUP = "<b id=injected>bold</b>"


class Dashboard:
    def __init__(self, board, *flags):
        self.process = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh",
             board.lab.binary, "--run-dir", board.run_dir, "dashboard", *flags], stdout=subprocess.PIPE, text=True)
        self.url = self.process.stdout.readline().strip()
        self.enter = ["nsenter", "--target", str(self.process.pid), "--net"]

    def close(self):
        self.process.kill()
        self.process.communicate()

    def status_of(self, url, *flags):
        return int(subprocess.run([*self.enter, "curl", "-s", "--noproxy", "*", "-m", "20", "-o", "/dev/null", "-w", "%{http_code}",
                                   *flags, url], capture_output=True, text=True).stdout)

    def threads(self):
        return len(os.listdir(f"/proc/{self.process.pid}/task"))


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1", "m2", "m3"), ("w1",))
    manager.es("service", "create", "-d", "--name", "web", "--replicas", "4", "--reserve-cpu", "0.25", "--reserve-memory", "64M",
               "--update-delay", "1h", "busybox", "sh", "-c", f"trap exit TERM; while :; do echo '{MARKUP}' $((++n)); sleep 1; done")
    manager.es("service", "create", "-d", "--name", "quiet", "--tty", "--constraint", "node.hostname==m1", *SLEEPER)
    manager.wait_running("web", 4)
    return lab


@pytest.fixture(scope="module")
def dashboard(lab):
    with contextlib.closing(Dashboard(lab["m1"])) as running:
        yield running


@pytest.fixture(scope="module")
def page(lab, dashboard):
    if shutil.which("chromium") is None:
        pytest.skip("no chromium here (./dev tools e2e)")
    with contextlib.closing(Browser(os.path.join(lab.directory, "browser"), dashboard.enter)) as browser:
        browser.emulate(1280, 900)
        browser.call("Page.navigate", url=dashboard.url)
        yield browser


def keep_picture(page, name):
    if directory := os.environ.get("ES_SCREENSHOTS"):
        page.screenshot(os.path.join(directory, name + ".png"))


def assert_no_sideways_scrolling(page):
    wait_for("no sideways scrolling", lambda: page.evaluate("document.documentElement.scrollWidth") <= 360)
    assert page.evaluate("[...document.querySelectorAll('main *')].filter(one => getComputedStyle(one).overflowX === 'auto' "
                         "&& one.scrollWidth > one.clientWidth).map(one => one.innerText)") == []


def test_access(dashboard):
    """Only GET with the token, a local Host and no foreign Origin is answered, and nothing of the API is reachable."""
    url = dashboard.url
    origin = re.fullmatch(r"(http://127\.0\.0\.1:\d+)/[0-9a-f]{32}/", url)[1]
    for expected, target, *flags in (
            (200, url), (200, url + "status"), (302, url[:-1]),
            (200, url + "status", "-H", f"Origin: {origin}"), (200, url, "-H", "Host: localhost:9000"),
            (403, origin + "/"), (403, origin + "/status"), (403, origin + "/" + "0" * 32 + "/status"), (403, url[:-2] + "/status"),
            (403, url + "status", "-H", "Host: example.org"), (403, url + "status", "-H", "Origin: http://example.org"),
            (405, url + "status", "-X", "DELETE"), (405, url + "status", "-d", "{}"),
            (404, url + "secrets"), (400, url + "logs?service=../secrets"), (400, url + "output?task=../secrets")):
        assert dashboard.status_of(target, *flags) == expected, (target, flags)


def test_wall_display(lab):
    """With --listen and --token-file, the address stays the same, and the token stays private."""
    token_file = os.path.join(lab.directory, "token")
    urls = []
    for _ in range(2):
        with contextlib.closing(Dashboard(lab["w1"], "--listen", "0.0.0.0:8080", "--token-file", token_file)) as wall:
            urls.append(urllib.parse.urlsplit(wall.url))
            assert wall.status_of(f"http://127.0.0.2:8080{urls[0].path}status", "-H", f"Host: {urls[0].netloc}") == 200
    assert urls[0] == urls[1] and os.stat(token_file).st_mode & 0o777 == 0o600
    lab["m1"].expect_refusal("a token has at least", "dashboard", "--token-file", lab.write("short", "1234"))


def test_cluster(page):
    """Cards show tasks, use and reservations, and the plots get values. All files together have at most 300 KB."""
    page.wait_text("#summary", "4 of 4 nodes ready · 2 services · 5 tasks running")
    assert page.text(".node h3").split() == ["m1", "m2", "m3", "w1"]
    assert sorted(page.text(".tasks li").split()) == ["quiet.1", "web.1", "web.2", "web.3", "web.4"]
    assert "% reserved" in page.text(".gauge")
    wait_for("the use of the processors in a plot", lambda: page.evaluate(
        "plots[0].graph.getValue(plots[0].graph.numRows() - 1, 4)") is not None, 60, 0.5)
    files = page.evaluate("performance.getEntries().filter(one => one.decodedBodySize && one.initiatorType !== 'fetch')"
                          ".map(one => one.decodedBodySize)")
    assert len(files) == 4 and sum(files) <= 300_000


def test_ports_memory_and_volumes(lab, page):
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "db", "--publish", "8080:80", "--publish", "53:53/udp",
               "--constraint", "node.hostname==m1", "--mount", "source=data,target=/data,volume-label=edgeswarm.volume.mirror=1m", *SLEEPER)
    page.wait_text("#services", "of 64 MiB reserved")
    page.wait_text(".ports", "53/udp")
    assert page.evaluate("[...document.querySelectorAll('.ports a')].map(one => one.href)") == [f"http://{manager.ip}:8080/"]
    page.wait_text("#volumes", "s old")
    keep_picture(page, "volumes")
    manager.es("service", "rm", "db")


def test_use_of_services(lab, page):
    """The table and the plots name the largest user first, beside its reservation, also on a phone."""
    lab["m1"].es("service", "create", "-d", "--name", "hog", "--reserve-memory", "32M", "--reserve-cpu", "0.1", "--limit-cpu", "0.2",
                 "--stop-grace-period", "0s", "busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=48M")
    page.wait_text("#services", "of 0.10 cores reserved")
    page.emulate(360, 740, is_phone=True)
    for reserved in ("32 MiB", "0.10 cores"):
        wait_for(f"the hog before the others, with {reserved}", lambda: any(
            re.fullmatch(rf"hog: up to .*, {reserved} reserved \(dashed\)", one) for one in page.text(
                "#service-plots .legend span:first-child").splitlines()), 60, 0.5)
    assert page.evaluate("Math.max(...plots[3].graph.rawData_.map(row => row[1] ?? 0))") > 48 << 10
    assert "There are no readings before" in page.text("#gaps")
    assert_no_sideways_scrolling(page)
    keep_picture(page, "services")
    page.emulate(1280, 900)
    lab["m1"].es("service", "rm", "hog")


def test_lines_of_ended_tasks_have_names(lab, page):
    lab["m1"].es("service", "create", "--name", "brief", "--mode", "replicated-job", "busybox", "echo", "last words")
    follow(page, lab["m1"], "brief")
    page.wait_text("#logs", "last words")
    page.wait_text("#logs b", "brief")
    lab["m1"].es("service", "rm", "brief")


def test_plots_are_filled_at_the_start(lab):
    """The boards have samples from before the command was started."""
    started_ms = time.time() * 1000
    with contextlib.closing(Dashboard(lab["m2"])) as second:
        response = subprocess.check_output([*second.enter, "curl", "-s", "--noproxy", "*", second.url + "status"])
    earlier = [sample["Nodes"] for sample in json.loads(response)["History"] if sample["Time"] < started_ms]
    assert len(earlier[-1]) == 4 and all(0 < values[1] < 100 for values in earlier[-1].values())


def test_logs_by_keyboard(page, dashboard):
    """Tab and Enter open live logs. A stream ends with its reader, even if the service is quiet."""
    for service, line in (("web", MARKUP), ("quiet", "begun")):
        def has_focus():
            page.press("Tab", 9)
            return page.evaluate("document.activeElement.ariaLabel") == f"Logs of {service}"
        wait_for("the focus on the button", has_focus)
        page.press("Enter", 13, "\r")
        page.wait_text("#logs", line)
        page.wait_text("#logs", f"{service}.1@")
        if service == "web":
            count = page.evaluate("byId('logs').childNodes.length")
            wait_for("more lines", lambda: page.evaluate("byId('logs').childNodes.length") > count)
    page.evaluate("followLogs('')")
    wait_for("the end of the streams' threads", lambda: dashboard.threads() == 1)


def follow(page, board, service):
    page.wait_text("#services", service)
    page.evaluate(f"void followLogs('{board.get(f'/services/{service}')['ID']}')")


def test_leaving_a_silent_log_frees_it(lab, page, dashboard):
    lab["m1"].es("service", "create", "-d", "--name", "silent", "--init", "busybox", "sleep", "1d")
    lab["m1"].wait_running("silent", 1)
    for _ in range(10):
        follow(page, lab["m1"], "silent")
        page.wait_text("#log-state", "waiting for output")
        page.evaluate("followLogs('')")
    wait_for("the end of the streams' threads", lambda: dashboard.threads() == 1)
    follow(page, lab["m1"], "web")
    page.wait_text("#logs", MARKUP)
    lab["m1"].es("service", "rm", "silent")


def test_leaving_a_log_while_its_names_arrive(lab, page):
    """The reader leaves between the headers and the body."""
    service = lab["m1"].get("/services/web")["ID"]
    assert page.evaluate(f"""(async () => {{
        const [reader, whole] = [new AbortController(), fetch];
        fetch = (...request) => {{ fetch = whole; return whole(...request).finally(() => reader.abort()); }};
        await fetchTaskNames('{service}', reader.signal);
        return reader.signal.aborted;
    }})()""")


def test_six_windows_with_logs(lab, page, dashboard):
    """They share the six connections of one browser."""
    with contextlib.ExitStack() as stack:
        windows = [page, *(stack.enter_context(page.window(dashboard.url)) for _ in range(5))]
        for window in windows:
            follow(window, lab["m1"], "web")
        wait_for("the logs", lambda: sorted(one.text("#log-state")[:8] for one in windows) == ["live"] * 5 + ["too many"], 60, 0.5)
        for window in windows:
            before = window.text("#source")
            wait_for("a refresh", lambda: window.text("#source") not in (before, ""), 30, 0.3)
            assert window.text("#verdict") != "No contact"


def test_standard_error_and_filter(lab, page):
    script = "echo apple; echo pear >&2; echo 'edgeswarm: the log is incomplete: output was lost' >&2; sleep 1d"
    lab["m1"].es("service", "create", "-d", "--name", "fruit", "--init", "busybox", "sh", "-c", script)
    follow(page, lab["m1"], "fruit")
    page.wait_text("#logs", "was lost")
    page.wait_text("#logs", "apple")
    assert "pear" in page.text("#logs .stderr") and "apple" not in page.text("#logs .stderr")
    assert sorted(page.text("#logs li:has(time) span").split()) == ["apple", "pear"]
    page.evaluate("byId('log-filter').focus()")
    page.call("Input.insertText", text="PEAR")
    assert page.text("#logs li span") == "pear"
    assert page.evaluate("byId('no-match').hidden")
    page.call("Input.insertText", text="S")
    page.wait_text("#no-match", "No line matches")
    page.evaluate("byId('log-filter').select()")
    page.press("Backspace", 8)
    page.wait_text("#logs", "apple")
    lab["m1"].es("service", "rm", "fruit")


def test_markup_is_text(lab, page):
    """Labels, errors and logs are shown as they are. Names cannot contain markup."""
    manager = lab["m1"]
    manager.es("node", "update", "--label-add", f"room={MARKUP}", "w1")
    manager.es("service", "create", "-d", "--name", "broken", "--restart-condition", "none", "busybox", MARKUP)
    assert manager.call("service", "create", "-d", "--name", MARKUP, *SLEEPER).returncode != 0
    page.evaluate(f"void followLogs('{manager.get('/services/web')['ID']}')")
    for selector in (".node", "#problems", "#logs"):
        page.wait_text(selector, MARKUP)
    assert page.evaluate("document.getElementById('injected')") is None
    manager.es("service", "rm", "broken")
    page.wait_text("#events", "Service broken was removed")


def test_equal_problems_count_once(lab, page):
    for name in ("twin1", "twin2"):
        lab["m1"].es("service", "create", "-d", "--name", name, "--constraint", "node.hostname==nobody", *SLEEPER)
    page.wait_text("#problems", "twin1, twin2: ")
    wait_for("the count of status", lambda: lab["m1"].call("status").stdout.startswith(page.text("#verdict") + "."))
    lab["m1"].es("service", "rm", "twin1", "twin2")


def test_refresh_keeps_selection_and_focus(lab, page):
    """The text of the problem changes, and another problem appears before it."""
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "zebra", "--constraint", "node.hostname==nobody", *SLEEPER)
    page.wait_text("#problems", "zebra: ")
    page.evaluate("""document.querySelector('#services button[aria-label$=zebra]').focus();
        getSelection().selectAllChildren([...document.querySelectorAll('#problems code')].find(one => one.innerText.includes('zebra')))""")
    command = page.evaluate("getSelection().toString()")
    manager.es("service", "scale", "-d", "zebra=2")
    manager.es("service", "create", "-d", "--name", "ant", "--constraint", "node.hostname==none", *SLEEPER)
    page.wait_text("#problems", "ant: ")
    page.wait_text("#services", "0 of 2")
    assert page.evaluate("[getSelection().toString(), document.activeElement.ariaLabel]") == [command, "Logs of zebra"]
    assert "zebra" in command
    manager.es("service", "rm", "zebra", "ant")


def test_failed_release(lab, page):
    def deploy(script):
        text = f"services: {{app: {{image: busybox, init: true, command: [sh, -c, '{script}']}}}}"
        return lab["m1"].call("stack", "deploy", "-c", lab.write("shop.yaml", text), "shop", timeout=120).returncode
    assert deploy("sleep 1d") == deploy("sleep 2d") == 0
    page.wait_text("#stacks", "2, on trial")
    assert deploy("seq 300; echo no such table >&2; exit 3") == 1
    page.wait_text("#stacks", "3, failed")
    page.wait_text(".failure .stderr", "no such table")
    assert "Release 2 runs now" in page.text(".failure") and "shop_app" in page.text(".failure p")
    page.wait_text("#verdict", "1 failed release")
    keep_picture(page, "failed-release")
    lab["m1"].es("stack", "rm", "shop")


def test_scheduled_job(lab, page):
    manager = lab["m1"]
    manager.es("service", "create", "-d", "--name", "report", "--mode", "replicated-job", "--restart-condition", "none",
               "--label", "edgeswarm.schedule=0 3 1 1 *", "busybox", "sh", "-c", "exit $CODE")
    page.wait_text("#services", "0 3 1 1 * (UTC), next run in ")
    assert "has not run yet" in page.text("#services")
    for code, result in ((0, "succeeded "), (1, "failed ")):
        manager.es("service", "update", "-d", "--env-add", f"CODE={code}", "report")
        assert manager.call("service", "run", "report").returncode == code
        page.wait_text("#services .badge", result)
    manager.es("service", "rm", "report")


def test_board_dies_and_returns(lab, page):
    """The page follows by itself, and keeps one entry with the cause, the date and the length of the outage."""
    lab["w1"].power_off()
    off_at = time.time()
    page.wait_text("#problems", "w1: down")
    assert "Down" in page.text(".node.error") and "problem" in page.evaluate("document.title")
    page.wait_text("#events", "Node w1 is down")
    assert page.evaluate("document.querySelector('#problems .copy').value") == "journalctl -u edgeswarm"
    keep_picture(page, "board-down")
    wait_for("the outage in the history", lambda: "node w1: " in lab["m1"].es("status", "--since", "1h"))
    time.sleep(max(0, off_at + 60 - time.time()))
    lab["w1"].power_on()
    page.wait_text("#summary", "4 of 4 nodes ready")
    length_s = time.time() - off_at
    page.wait_text("#past", "w1: ")
    page.wait_text("#problems", "w1: down", is_shown=False)
    entries = [" ".join(one.split()) for one in page.evaluate(f"""[...byId('past').children]
        .filter(one => Date.parse(one.dataset.key.split('/').at(-1)) >= {off_at * 1000}).map(one => one.innerText)""")]
    assert len(entries) == 1 and "w1: down; check its power" in entries[0] and time.strftime("%Y") in entries[0], entries
    assert abs(int(re.search(r"Error, (\d+) s", entries[0])[1]) - length_s) < 12, (entries, length_s)


def test_update_progress(lab, page):
    lab["m1"].wait_running("web", 4)
    lab["m1"].es("service", "update", "-d", "--env-add", "A=1", "web")
    page.wait_text("#services", "Updating, 1 of 4")


def test_dark_mode_and_phone(page):
    background = "getComputedStyle(document.body).backgroundColor"
    light = page.evaluate(background)
    keep_picture(page, "light")
    page.emulate(1280, 900, "dark")
    assert page.evaluate(background) != light
    keep_picture(page, "dark")
    page.emulate(360, 740, is_phone=True)
    wait_for("no sideways scrolling", lambda: page.evaluate("document.documentElement.scrollWidth") <= 360)
    keep_picture(page, "phone")
    page.emulate(1280, 900)


def test_stack_on_a_phone(lab, page):
    """The page has the release of a stack, and each name is on one line."""
    path = lab.write("stack.yaml", "services: {time-series-database: {image: busybox, command: sleep 1d, init: true}}")
    lab["m1"].es("stack", "deploy", "-c", path, "green-house")
    page.emulate(360, 740, is_phone=True)
    wait_for("the release", lambda: "1, on trial" in page.evaluate("document.body.innerText"), 60)
    keep_picture(page, "stack")
    assert page.evaluate("""[...document.querySelectorAll('th')].flatMap(one => [...one.childNodes])
        .filter(node => /^green-house\\S*$/.test(node.data)).map(node => {
          const range = new Range(); range.selectNode(node); return range.getClientRects().length; })""") == [1, 1]
    long_name = "a" * 63
    lab["m1"].es("service", "create", "-d", "--name", long_name, "--constraint", "node.hostname==nobody", *SLEEPER)
    page.wait_text("#problems", long_name)
    assert_no_sideways_scrolling(page)
    assert page.evaluate("[...byId('services').rows[0].cells].filter(one => one.checkVisibility())"
                         ".map(one => getComputedStyle(one, '::before').content)") == [
        "none", '"Running: "', '"Ports: "', '"Memory: "', '"CPU: "', '"Update: "', "none"]
    page.emulate(1280, 900)
    lab["m1"].es("service", "rm", long_name)
    lab["m1"].es("stack", "rm", "green-house")


def test_failed_backup(lab, page):
    lab["m1"].call("backup", "schedule", *key_flags(lab), "--node", "w1", "--dir", "/no/such/disk", "@daily")
    page.wait_text("#problems", "/no/such/disk")
    assert "problem" in page.text("#verdict")
    lab["m1"].es("backup", "schedule", "none")


def test_lost_quorum(lab, page):
    for name in ("m2", "m3"):
        lab[name].power_off()
    page.wait_text("#problems", "quorum")
    assert "problem" in page.text("#verdict") and re.match("[12] of 4 nodes ready", page.text("#summary"))
    keep_picture(page, "no-quorum")
    for name in ("m2", "m3"):
        lab[name].power_on()
    page.wait_text("#summary", "4 of 4 nodes ready")


def test_twelve_boards(lab, page):
    token = lab["m1"].es("join-token", "-q", "worker")
    for number in range(2, 10):
        lab.board(f"w{number}").es("join", token)
    page.wait_text("#summary", "12 of 12 nodes ready")
    page.wait_text("#legend", "highest")
    assert len(page.text(".node h3").split()) == 12
    page.emulate(360, 740, is_phone=True)
    assert_no_sideways_scrolling(page)
    page.emulate(1280, 900)


def test_no_errors_and_no_foreign_requests(page, dashboard):
    assert page.events_of("Runtime.exceptionThrown") == []
    assert [one["entry"] for one in page.events_of("Log.entryAdded") if one["entry"]["source"] == "security"] == []
    urls = {one["request"]["url"] for one in page.events_of("Network.requestWillBeSent")}
    assert urls and all(url.startswith((dashboard.url, "data:")) for url in urls)


def test_lost_contact(lab, page, dashboard):
    """The page says when the daemon hangs or is gone, or the command has ended, and recovers when it can."""
    with lab["m1"].frozen():
        page.wait_text("#contact", "the daemon does not answer")
        assert page.text("#contact").startswith("Lost contact. First check the boards' power and network.")
        assert page.text("#verdict") == "No contact" and "ready" not in page.text("header")
        keep_picture(page, "lost")
    page.wait_text("#contact", "Lost contact", is_shown=False)
    lab["m1"].stop_daemon()
    page.wait_text("#contact", "cannot connect to the daemon")
    lab["m1"].start_daemon()
    page.wait_text("#contact", "Lost contact", is_shown=False)
    dashboard.process.terminate()
    page.wait_text("#contact", "`edgeswarm dashboard` does not answer")
