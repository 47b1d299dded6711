"""Managers fetch bundles from real web servers (docs/guide/sites/bundles.md#from-a-web-server)."""
import datetime
import http.server
import json
import os
import pathlib
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.advice import follow_advice
from lib.archives import archive_of_layers, random_layer
from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER
from lib.status import problems
from lib.upgrades import Builds, upgrade_state, years
from lib.waiting import wait_for
from lib.web_servers import PASSWORD, USER, WebServers

RUNS_UNTIL_PROBLEM = 12
BLOCK_BYTES = 66_000


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.builds = Builds(lab, trial="1s")
    lab.form(workers=("w1",), flags=lab.builds.daemon_flags)
    return lab


class Channel:
    """Its bundles, its stack and its file have the same name."""

    def __init__(self, lab, name):
        self.lab = lab
        self.name = name
        self.sequence = 0
        self.configure(lab.www.nginx)

    def configure(self, base, more=""):
        self.url = f"{base}/{self.name}"
        self.config = self.lab.write(f"{self.name}.conf", f"{self.lab.builds.settings}certs-dir = {self.lab.www.certs_dir}\n"
                                     f"bundle-url = {self.name}={self.url}\n{more}\n")

    def create(self, *flags, name=None, key=None, **services):
        """Returns the bytes of the next bundle. Without services, it has a new image."""
        self.sequence += 1
        stack = self.lab.write("stack.json", json.dumps({"services": services, "volumes": {"data": {}}}))
        parts = flags or (("-s", f"{self.name}={stack}") if services else ("-i", self.new_image()))
        path = pathlib.Path(self.lab.directory, "next.bundle")
        subprocess.run([self.lab.binary, "bundle", "create", "-k", key or self.lab.builds.key, "--name", name or self.name,
                        "--sequence", str(self.sequence), *parts, path], check=True, capture_output=True)
        return path.read_bytes()

    def new_image(self):
        return self.lab.write("new.tar", archive_of_layers([random_layer(1_500_000)], "noise:1"))

    def publish(self, content=None, **services):
        content = self.create(**services) if content is None else content
        self.lab.www.publish(self.name, content)
        return content

    def apply(self, *args, on="m1"):
        result = self.lab[on].on_board("bundle", "apply", "--config", self.config, *args)
        return result.returncode, result.stdout + result.stderr

    def tick(self, on="m1"):
        """One run of the timer."""
        return self.apply("--scheduled", on=on)

    def tick_everywhere(self):
        with ThreadPoolExecutor(4) as pool:
            return list(pool.map(self.tick, self.lab.boards))

    def start_tick(self, on="m1"):
        board = self.lab[on]
        return board.machine.start(board.binary, "bundle", "apply", "--config", self.config, "--scheduled", output=subprocess.PIPE,
                                   environment={"EDGESWARM_HOST": f"unix://{board.socket_path}"})

    def cut_download(self):
        """Ends a run in the middle of its download. Returns the size of what it has stored."""
        self.configure(f"{self.lab.www.nginx}/slow")
        run = self.start_tick()
        wait_for("a part of the bundle", lambda: self.stored_bytes() > 200_000)
        kill(run)
        wait_for("the end of the request", lambda: any(one[2] > 100_000 for one in self.lab.www.requests()))
        self.configure(self.lab.www.nginx)
        return self.stored_bytes()

    def stored_bytes(self, on="m1"):
        return sum(512 * path.stat().st_blocks for path in self.download(on).glob("*"))

    def download(self, on="m1"):
        return pathlib.Path(self.lab[on].data_dir, "bundles", f"{self.name}.download")

    def row(self):
        return next((one for one in self.lab["m1"].get("/edgeswarm/v1/channels") if one["Name"] == self.name), {})

    def is_claimed(self):
        return "Claim" in self.row()

    def problems(self, on="m3"):
        return {kind: one["Cause"] for (kind, name), one in problems(self.lab[on]).items() if name == self.name}

    def versions(self):
        return {one["Spec"]["Name"].partition("_")[2]: one["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"][0].partition("=")[2]
                for one in self.lab["m3"].get("/services") if one["Spec"]["Name"].startswith(f"{self.name}_")}

    def releases(self):
        return self.lab["m3"].get(f"/edgeswarm/v1/stacks/{self.name}/releases")


@pytest.fixture
def channel(lab):
    one = Channel(lab, f"c{len(list(pathlib.Path(lab.directory).glob('c*.conf')))}")
    lab.www.requests()
    yield one
    lab["m3"].call("stack", "rm", "--detach=false", one.name)


def command_pid(run):
    """`run` is nsenter, and its child the command."""
    return int(wait_for("the command", pathlib.Path(f"/proc/{run.pid}/task/{run.pid}/children").read_text))


def open_files(run):
    return subprocess.run(["ls", "-l", f"/proc/{command_pid(run)}/fd"], capture_output=True, text=True, check=False).stdout


def kill(run):
    os.kill(command_pid(run), 9)
    run.communicate()


def service(version, works=True, **more):
    return {"image": "busybox", "command": ["sh", "-c", SLEEPER[-1] if works else "exit 7"], "environment": [f"V={version}"],
            "stop_grace_period": "0s", **more}


def cards(lab):
    """Changes with each commit, and each write to a manager's data directory outside the store."""
    return [({path: path.stat().st_mtime_ns for pattern in ("*", "*/*") for path in pathlib.Path(board.data_dir).glob(pattern)
              if path.parent.name != "store"}, board.metric("edgeswarm_raft_commit_index"))
            for board in map(lab.boards.get, ("m1", "m2", "m3"))]


def quiet_cards(lab):
    states = []
    wait_for("the end of all writes", lambda: states.append(cards(lab)) or states[-10:] == 10 * states[-1:], interval=0.1)
    return states[-1]


def expect(result, code, text):
    assert result[0] == code and text in result[1], result


def expect_silent(lab, channel):
    """The timers neither write nor print anything."""
    before = quiet_cards(lab)
    assert channel.tick_everywhere() == 4 * [(0, "")]
    assert cards(lab) == before


def downloads(lab):
    return [one for one in lab.www.requests() if not one[3].startswith("bytes=0-")]


def downloaded_bytes(lab):
    return sum(one[2] for one in downloads(lab))


def test_once(lab, channel):
    """All timers fire at once: one download and one deploy. Then each check is a 304."""
    for version in ("1", "2"):
        channel.publish(web=service(version))
        results = channel.tick_everywhere()
        assert [code for code, _ in results] == [0, 0, 0, 0] and sum("Applied bundle" in text for _, text in results) == 1, results
        assert len(downloads(lab)) == 1 and len(channel.releases()) == int(version)
        assert channel.versions() == {"web": version} and lab["m1"].running(f"{channel.name}_web")
    expect_silent(lab, channel)
    lab.www.requests()
    expect_silent(lab, channel)
    assert sorted(one[:3] for one in lab.www.requests()) == [(lab[name].ip, 304, 0) for name in ("m1", "m2", "m3")]
    assert not any(channel.download(name).exists() for name in lab.boards)
    expect(channel.apply(), 0, "is already applied")


def test_server_without_etags_and_ranges(lab, channel):
    channel.publish()
    channel.cut_download()
    channel.configure(lab.www.python)
    expect(channel.tick(), 0, "Applied bundle")
    expect_silent(lab, channel)
    channel.publish()
    expect(channel.tick("m2"), 0, "(sequence 2)")


class RangesWithStatus200(http.server.BaseHTTPRequestHandler):
    """Responds as `rclone serve s3` 1.73 does (tests/upstream/rclone-s3-sends-ranges-with-200.sh)."""

    def do_GET(self):
        content = pathlib.Path(self.server.root, self.path[1:]).read_bytes()
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        part = content[first:last + 1]
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Range: bytes %d-%d/%d\r\nContent-Length: %d\r\n\r\n"
                         % (first, first + len(part) - 1, len(content), len(part)) + part)


def test_server_that_sends_ranges_with_status_200(lab, channel):
    channel.publish()
    with lab.lan.machine.in_network(lambda: socketserver.TCPServer((SWITCH_ADDRESS, 8200), RangesWithStatus200)) as server:
        server.root = lab.www.root
        threading.Thread(target=server.serve_forever, daemon=True).start()
        channel.configure(f"http://{SWITCH_ADDRESS}:8200")
        result = channel.tick()
        server.shutdown()
    expect(result, 0, "Applied bundle")


def test_resume(lab, channel):
    size = len(channel.publish())
    stored = channel.cut_download()
    assert channel.tick("m2") == (0, "")
    expect(channel.apply(on="m2"), 1, "manager m1 is applying")
    expect(channel.tick(), 0, "Applied bundle")
    [(client, status, rest, _)] = downloads(lab)
    assert (client, status) == (lab["m1"].ip, 206) and rest < size - stored + BLOCK_BYTES


def test_download_outlasts_an_outage(lab, channel):
    """Neither a stale mirror nor the page of a portal ends it, but a server that has withdrawn the bundle does."""
    old = channel.publish()
    expect(channel.tick(), 0, "Applied bundle")
    lab.www.publish("stale", old)
    channel.publish()
    stored = channel.cut_download()
    channel.publish(b"<html>")
    expect(channel.tick(), 1, "is not a bundle")
    channel.configure(lab.www.nginx, f"bundle-url = {channel.name}={lab.www.nginx}/stale")
    os.unlink(f"{lab.www.root}/{channel.name}")
    assert channel.tick() == (0, "") and channel.is_claimed() and channel.stored_bytes() >= stored
    channel.publish(old)
    assert channel.tick() == (0, "") and not channel.is_claimed() and not channel.download().exists()


def test_crawling_server(lab, channel):
    """Runs that are killed become a problem, and a second server gets its turn."""
    channel.publish()
    channel.configure(f"{lab.www.nginx}/crawling")
    for _ in range(RUNS_UNTIL_PROBLEM + 1):
        assert channel.problems("m1") == {}
        run = channel.start_tick()
        wait_for("the download", lambda: f"{channel.download()}/" in open_files(run))
        kill(run)
    assert "too slow" in channel.problems("m1")["bundle-unreachable"]
    channel.configure(f"{lab.www.nginx}/crawling", f"bundle-url = {channel.name}={lab.www.python}/{channel.name}")
    expect(channel.tick(), 0, "Applied bundle")
    assert downloaded_bytes(lab) < 1_000_000 and channel.problems("m1") == {}


def test_connection_lost(lab, channel):
    """One run goes on by itself when the server closes the connection."""
    content = channel.publish()
    channel.configure(f"{lab.www.nginx}/slow")
    run = channel.start_tick()
    wait_for("a part of the bundle", lambda: channel.stored_bytes() > 200_000)
    os.link(f"{lab.www.root}/{channel.name}", f"{lab.www.root}/open")
    channel.publish(content)
    os.truncate(f"{lab.www.root}/open", 0)  # nginx gives up on the file that it has open
    output = b"".join(run.communicate())
    assert b"Applied bundle" in output, output
    *_, first, second = downloads(lab)
    assert first[2] > 200_000 and first[2] + second[2] < len(content) + BLOCK_BYTES


def test_election(lab, channel):
    """One run outlasts the leader that has granted its claim."""
    leader = lab.leader()
    channel.publish()
    channel.configure(f"{lab.www.nginx}/slow")
    follower = "m2" if leader.name == "m1" else "m1"
    run = channel.start_tick(follower)
    wait_for("most of the bundle", lambda: channel.stored_bytes(follower) > 1_000_000)
    with leader.frozen():
        output = b"".join(run.communicate())
    assert b"Applied bundle" in output, output
    lab.wait_ready(list(lab.boards), 3)


def test_change_between_attempts(lab, channel):
    """Neither the blocks of another bundle nor one that the card has spoilt are used."""
    channel.publish()
    channel.cut_download()
    content = channel.publish()
    expect(channel.tick(), 0, "(sequence 2)")
    assert downloaded_bytes(lab) == len(content.split(b"\n", 3)[3])
    channel.publish()
    channel.cut_download()
    with open(next(channel.download().iterdir()), "r+b") as file:
        file.write(b"spoilt it")
    expect(channel.tick(), 0, "(sequence 3)")
    spoilt, _ = downloads(lab)
    assert spoilt[2] < BLOCK_BYTES


def test_refused(lab, channel):
    """A bad file changes nothing but the problem, which a good one ends. Only one run downloads it, and asks twice for wrong bytes."""
    older = channel.create(web=service("0"))
    channel.publish(web=service("1"))
    expect(channel.tick(), 0, "Applied bundle")
    lab["m1"].on_board("bundle", "key", other_key := f"{lab.directory}/other.key")
    good = channel.create(web=service("2"))
    image = channel.new_image()
    delta = channel.create("-i", image, "--base", lab.write("base.bundle", channel.create("-i", image)))
    first, manifest, _, rest = good.split(b"\n", 3)
    lab.www.requests()
    for content, reason in ((b"<html>", "is not a bundle"), (b"\n".join([first, manifest, b"", rest]), "signature does not match"),
                            (b"", "is not a bundle"), (channel.create(key=other_key, web=service("2")), "does not trust"),
                            (older, "already has sequence 2"), (channel.create(name="other", web=service("2")), 'the name "other"'),
                            (delta, "create it without --base"), (good[:-9], "is incomplete"), (good[:-1] + b"x", "is damaged")):
        channel.publish(content)
        expect(channel.tick(), 1, reason)
        assert channel.tick() == (0, "")
        assert reason in channel.problems()["bundle-refused"]
        assert len(downloads(lab)) == (2 if reason == "is damaged" else 0)
        assert len(channel.releases()) == 1 and not channel.download().exists() and not channel.is_claimed()
    expect(channel.apply(), 1, "is damaged")
    channel.publish(good)
    expect(channel.tick("m2"), 0, "Applied bundle")
    assert channel.problems() == {}


def test_https_redirect_and_password(lab, channel):
    """The password and the token are in no output, label or file. A channel that keeps failing is one problem."""
    channel.publish()
    address = lab.www.secure_address
    channel.configure(f"https://{USER}:wrong-{PASSWORD}@{address}/moved/token-{PASSWORD}/..")
    texts = []
    for _ in range(RUNS_UNTIL_PROBLEM):
        assert channel.problems() == {}
        expect(result := channel.tick(), 1, "status 401")
        texts.append(result[1])
    assert f"m1 gets no updates: cannot fetch the file at https://{address}" in channel.problems()["bundle-unreachable"]
    before = quiet_cards(lab)
    assert channel.tick() == (0, "") and cards(lab) == before
    texts.append(str(channel.row()))
    channel.configure(f"https://{USER}:{PASSWORD}@{address}/moved", "certs-dir = /nowhere")
    expect(channel.tick(), 1, "certificate")
    channel.configure(f"https://{USER}:{PASSWORD}@{address}/moved")
    expect(result := channel.tick(), 0, "Applied bundle")
    assert channel.problems() == {}
    texts += [result[1], lab["m1"].log_tail(1000), pathlib.Path(lab["m1"].run_dir, "channels", channel.name).read_text("latin-1")]
    assert PASSWORD not in "".join(texts) and not lab["m1"].files_with(PASSWORD)


def test_full_disk(lab, channel):
    """The manager does not claim what it cannot store, so another one applies it."""
    channel.publish()
    channel.download().parent.mkdir(exist_ok=True)
    lab["m1"].machine.run("mount", "-t", "tmpfs", "-o", "size=64M", "tmpfs", channel.download().parent)
    try:
        lab["m1"].machine.run("fallocate", "--length", "61M", channel.download().parent / "filler")
        expect(channel.tick(), 1, "are free")
        assert not downloads(lab)
        expect(channel.tick("m2"), 0, "Applied bundle")
    finally:
        lab["m1"].machine.run("umount", channel.download().parent)


def test_almost_full_disk(lab, channel):
    """A stack and a known image may use the reserve. New layers are left to another manager."""
    image = channel.new_image()
    channel.publish(channel.create("-i", image))
    expect(channel.tick(), 0, "Applied bundle")
    machine, directory = lab["m1"].machine, channel.download().parent
    machine.run("mount", "-t", "tmpfs", "-o", "size=160M", "tmpfs", directory)
    try:
        machine.run("fallocate", "--length", "153M", directory / "filler")
        stack = lab.write("fix.json", json.dumps({"services": {"web": service("1")}}))
        channel.publish(channel.create("-i", image, "-s", f"{channel.name}={stack}"))
        expect(channel.tick(), 0, "Applied bundle")
        channel.publish()
        expect(channel.tick(), 1, "are free")
        expect(channel.tick("m2"), 0, "Applied bundle")
    finally:
        machine.run("umount", directory)


def test_disk_fills_during_download(lab, channel):
    channel.publish()
    channel.configure(f"{lab.www.nginx}/slow")
    machine, directory = lab["m1"].machine, channel.download().parent
    directory.mkdir(exist_ok=True)
    machine.run("mount", "-t", "tmpfs", "-o", "size=80M", "tmpfs", directory)
    try:
        run = channel.start_tick()
        wait_for("the download", lambda: int(machine.run("du", "-sk", directory).stdout.split()[0]) > 100)
        machine.run("cp", "/dev/zero", directory / "filler", check=False)
        assert b"No space left" in b"".join(run.communicate()) and run.returncode == 1
        assert machine.run("ls", directory).stdout == "filler\n"
    finally:
        machine.run("umount", directory)
    expect(channel.tick("m2"), 0, "Applied bundle")


def test_abandoned_claim(channel):
    channel.publish()
    channel.cut_download()
    assert [channel.tick("m2") for _ in range(RUNS_UNTIL_PROBLEM)] == RUNS_UNTIL_PROBLEM * [(0, "")]
    expect(channel.tick("m2"), 0, "Applied bundle")


def test_window(lab, channel):
    channel.publish()
    hour = datetime.datetime.now(datetime.timezone.utc).hour
    channel.configure(lab.www.nginx, f"bundle-window = {(hour + 2) % 24}-{hour}")
    assert channel.tick() == (0, "") and [one[3][:8] for one in lab.www.requests()] == ["bytes=0-"]  # the first run after a boot
    assert channel.tick() == (0, "") and not lab.www.requests()
    channel.configure(lab.www.nginx, "bundle-window = at night")
    expect(channel.tick(), 1, "bundle-window: must be like")
    channel.configure(lab.www.nginx, f"bundle-window = {hour}-{(hour + 2) % 24}\nnext-year = 1\nbundle-url = other=ftp://x")
    expect(channel.tick(), 0, "Applied bundle")


def test_url_by_hand(lab, channel):
    channel.publish()
    expect(channel.apply(channel.url), 1, 'not "default"')
    for board in ("w1", "m2"):
        expect(channel.apply("--name", channel.name, channel.url, on=board), 0, "Applied bundle")
        expect(channel.apply("--name", channel.name, channel.url, on=board), 0, "is already applied")
    assert {one[0] for one in downloads(lab)} == {lab["w1"].ip, lab["m2"].ip}


def test_missing_secret(lab, channel):
    """The timer tries again, without a write or a download. This precedes the tests whose volumes are cleaned up late."""
    stack = lab.write("secret.json", json.dumps({"services": {"web": service("1", secrets=["key"])},
                                                 "secrets": {"key": {"external": True}}}))
    channel.publish(channel.create("-s", f"{channel.name}={stack}"))
    expect(channel.tick(), 1, "secret create")
    assert "secret create" in channel.problems()["bundle-waiting"]
    lab.www.requests()
    expect_silent(lab, channel)
    assert not downloads(lab)
    lab["m1"].es("secret", "create", "key", "-", input="hush")
    os.unlink(f"{lab.www.root}/{channel.name}")
    expect(channel.tick(), 0, "Applied bundle")
    assert channel.problems() == {}


def test_failure(lab, channel):
    """The whole stack goes back, nobody tries again, and a later bundle ends the problem."""
    database = service("1", volumes=["data:/data"])
    channel.publish(web=service("1"), api=service("1"), old=service("1"), db=database)
    expect(channel.tick(), 0, "Applied bundle")
    bad = channel.publish(web=service("2"), api=service("2", works=False), new=service("2"), db=database)
    expect(channel.tick("m2"), 1, "went back to release 1")
    assert channel.versions() == {"web": "1", "api": "1", "old": "1", "db": "1"}
    assert [one["Outcome"] for one in channel.releases()] == ["succeeded", "failed"]
    assert not [one for one in problems(lab["m1"]) if one[1].startswith(f"{channel.name}_")]
    for name in ("m1", "m2", "m3"):
        assert f"sequence 2 has failed: {channel.name}_api: " in channel.problems(name)["bundle-failed"]
    count = len(channel.releases())
    assert channel.tick_everywhere() == 4 * [(0, "")]
    expect(channel.apply(), 1, "use --again")
    expect(channel.apply(lab.write("bad.bundle", bad)), 1, "has failed in this cluster")
    assert len(channel.releases()) == count
    expect(channel.apply("--again"), 1, "went back to release 1")
    assert len(channel.releases()) == count + 1
    channel.publish(web=service("3"), db=database)
    expect(channel.tick("m3"), 0, "Applied bundle")
    assert channel.problems() == {}


def test_data_stays(lab, channel):
    """A new image that has changed its data does not go back. `bundle dismiss` ends the problem, and still nobody tries again."""
    for tag in "12":
        lab.load_everywhere(lab.image(f"keeps:{tag}", config='{"Volumes": {"/data": {}}}'))

    def stack(version, works):
        def writer(script, **more):
            return service(version, image=f"keeps:{version}", command=["sh", "-c", f"echo {version} >/data/format; {script}"], **more)

        return {"web": service(version), "log": writer(SLEEPER[-1]),
                "db": writer(SLEEPER[-1] if works else "exit 7", volumes=["data:/data"], depends_on=["log"]),
                "migrate": service(version, command=["true"], restart="no")}
    channel.publish(**stack("1", True))
    expect(channel.tick(), 0, "Applied bundle")
    channel.publish(**stack("2", False), cache=service("2"))
    expect(channel.tick(), 1, f"has data or is paused: {channel.name}_db, {channel.name}_log")
    assert channel.versions() == {"web": "1", "db": "2", "log": "2", "migrate": "1"}
    follow_advice(lab["m2"], "bundle-failed", channel.name)
    assert list(channel.problems()) == ["release-mixed"] and channel.tick() == (0, "")
    lab["m2"].expect_refusal("have no problem", "bundle", "dismiss", channel.name)


def test_power_cut(lab, channel):
    """The leader finds the failure and goes back, without the manager that has applied the bundle, and without a timer."""
    pinned = {"deploy": {"placement": {"constraints": ["node.hostname==w1"]}}}
    channel.publish(web=service("1", **pinned), api=service("1", **pinned))
    expect(channel.tick(), 0, "Applied bundle")
    channel.publish(web=service("2", **pinned), api=service("2", works=False, **pinned))
    run = channel.start_tick("m2")
    wait_for("the release", lambda: len(channel.releases()) == 2, interval=0.01)
    lab["m2"].power_off()
    run.communicate()
    wait_for("the failure", lambda: "went back to release 1" in channel.problems().get("bundle-failed", ""), 60, 1)
    assert channel.versions() == {"web": "1", "api": "1"} and "bundle-failed" in channel.problems()
    lab["m2"].power_on()
    lab.wait_ready(list(lab.boards), 3)


def test_program(lab, channel):
    """A bundle with only edgeswarm upgrades all nodes."""
    channel.publish(channel.create("-p", lab.builds.newer()))
    expect(channel.tick("m3"), 0, "one at a time")
    wait_for("the upgrade", lambda: upgrade_state(lab["m1"])["State"] == "completed", 300, 1)
    assert set(years(lab).values()) == {lab.builds.year}
    assert channel.tick_everywhere() == 4 * [(0, "")]
