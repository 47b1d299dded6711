"""A bundle changes its site, and comes from a second server or a USB stick (docs/guide/sites/bundles.md)."""
import concurrent.futures
import datetime
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER
from lib.status import problems
from lib.upgrades import Builds
from lib.usb_stick import UsbStick
from lib.waiting import wait_for
from lib.web_servers import WebServers

RUNS_PER_POLL = 8


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.builds = Builds(lab, trial="1s")
    lab.form(workers=(), flags=lab.builds.daemon_flags)
    return lab


class Series:
    def __init__(self, lab, name, *urls, more=""):
        self.lab, self.name, self.sequence = lab, name, 0
        lines = "".join(f"bundle-url = {name}={lab.www.nginx}/{url}\n" for url in urls)
        self.config = lab.write(f"{name}.conf", f"{lab.builds.settings}site-name = berlin\n{lines}{more}\n")

    def create(self, *flags, at=()):
        """Returns the bytes of the next bundle, and publishes them under the names `at`."""
        self.sequence += 1
        path = pathlib.Path(self.lab.directory, "next.bundle")
        subprocess.run([self.lab.binary, "bundle", "create", "-k", self.lab.builds.key, "--name", self.name,
                        "--sequence", str(self.sequence), *(flags or ("--window", "any")), path], check=True, capture_output=True)
        for name in at:
            self.lab.www.publish(name, path.read_bytes())
        return path.read_bytes()

    def stack(self, name, **more):
        service = {"image": "busybox", "command": SLEEPER[1:], "volumes": ["data:/data"], "stop_grace_period": "0s", **more}
        return f"--stack={name}=" + self.lab.write("project/stack.json", json.dumps({"services": {"a": service}, "volumes": {"data": {}}}))

    def tick(self, on="m1", code=0):
        """Returns the sequence that runs after one run of the timer."""
        result = self.lab[on].on_board("bundle", "apply", "--config", self.config, "--scheduled", "--name", self.name)
        assert result.returncode == code and "hush" not in result.stdout + result.stderr, result
        return sum(one.get("Sequence", 0) for one in self.lab[on].get("/edgeswarm/v1/overview").get("Channels", [])
                   if one["Name"] == self.name)

    def problems(self):
        return {kind for kind, name in problems(self.lab["m1"]) if name == self.name}


def closed_window():
    hour = datetime.datetime.now(datetime.timezone.utc).hour
    return f"{(hour + 3) % 24}-{(hour + 4) % 24}"


def damaged(content):
    return content[:-1] + bytes([content[-1] ^ 1])


@pytest.mark.parametrize("flags", ["--window 25-26", "--window 10:00-10:05", "--url ftp://me:hush@host/a", "--remove-node pi-3",
                                   "--url http://a/1 --url http://a/2 --url http://a/3"])
def test_wrong_flags(lab, flags):
    with pytest.raises(subprocess.CalledProcessError) as refusal:
        Series(lab, "wrong").create(*flags.split())
    assert b"hush" not in refusal.value.stderr


def test_prune_from_the_second_server(lab):
    """The first server lacks the file, has garbage, an older bundle, and a good header before a damaged stack."""
    series = Series(lab, "two", "first", "second")
    old = series.create(series.stack("shop"), series.stack("old"), at=["second"])
    assert series.tick() == 1
    lab.www.publish("first", b"<html>")
    series.create(series.stack("shop"), at=["second"])
    assert series.tick() == 2
    lab.www.publish("first", old)
    series.create("--prune", "--window", "any", at=["second"])
    assert series.tick() == 3 and "old" in lab["m1"].es("stack", "ls")
    lab.www.publish("first", damaged(series.create("--prune", series.stack("shop"), at=["second"])))
    assert series.tick() == series.tick() == 4 and not series.problems()
    assert "old" not in lab["m1"].es("stack", "ls") and "old_default" not in lab["m1"].es("network", "ls")
    assert "old_data" in lab["m1"].es("volume", "ls")
    # The second server must not hide that the site misses an update.
    series.create("--site", "paris", series.stack("shop"), at=["first"])
    assert series.tick(code=1) == 4 and series.problems() == {"bundle-refused"}
    series.create(at=["first"])
    assert series.tick() == 6 and not series.problems()


def test_move(lab):
    series = Series(lab, "move", "old")
    stale = series.create()
    series.create("--url", f"{lab.www.nginx}/new?hush", at=["old"])
    assert series.tick() == 2
    for wrong in (lambda: stale, lambda: series.create("--site", "paris", "--window", "any"),
                  lambda: damaged(series.create(series.stack("never")))):
        lab.www.publish("new", wrong())
        lab["m1"].on_board("bundle", "apply", "--config", series.config, "--name", "move")
        series.create(at=["old"])
        assert series.tick() == series.sequence
    series.create(at=["new"])
    moved = series.tick(on="m2")
    assert moved == series.sequence
    # The URL of the cards is now asked only at each eighth run.
    series.create(at=["old"])
    assert [series.tick(on="m2") for _ in range(RUNS_PER_POLL)] == (RUNS_PER_POLL - 1) * [moved] + [moved + 1]
    series.create("--window", closed_window(), at=["new"])
    assert series.tick() == moved + 1
    lab["m1"].on_board("bundle", "apply", "--config", series.config, "--name", "move").check_returncode()
    series.create(series.stack("waits"), at=["new"])
    assert series.tick(on="m2") == moved + 2
    series.create("--window", "any", at=["new"])
    assert [series.tick(on="m2") for _ in range(RUNS_PER_POLL)][-1] == series.sequence
    assert "hush" not in str([lab["m1"].get(path) for path in ("/info", "/swarm", "/edgeswarm/v1/overview")])
    assert not any("hush" in board.log_tail(1000) for board in lab.boards.values())


def test_reports_follow_the_channel(lab):
    """They keep their path relative to the bundle."""
    series = Series(lab, "told", "told", more=f"report-url = {lab.www.nginx}/reports/old.json")
    series.create("--url", f"{lab.www.nginx}/reports/moved", at=["told"])
    assert series.tick() == 1
    reports = pathlib.Path(lab.www.root, "reports")
    (reports / "old.json").unlink()
    series.create(at=["reports/moved"])
    assert series.tick() == 2
    assert json.loads((reports / "reports/old.json").read_text())["Site"] == "berlin" and not (reports / "old.json").exists()
    pathlib.Path(lab.www.root, "told").unlink()
    for _ in range(RUNS_PER_POLL):
        series.tick()
    report = json.loads((reports / "reports/old.json").read_text())
    assert report["FailingCardHosts"] == [SWITCH_ADDRESS] and not series.problems()


def test_stick(lab):
    """The site has no URL, and its window is closed."""
    series = Series(lab, "usb", more=f"bundle-usb = yes\nbundle-window = {closed_window()}")
    victim = pathlib.Path(lab.write("victim", "safe"))
    content = series.create("--site", "berlin", "--shared", f"{lab.directory}/shared", "-i", lab.image("other:latest"))
    with UsbStick(lab) as stick:
        stick.plug(lab["m2"])
        stick.write("paris.bundle", content)
        written = stick.written_sectors()
        assert series.tick(on="m2") == 0 and stick.written_sectors() == written
        with stick.mounted() as top:
            (top / "berlin.bundle").write_bytes(content)
            for name in ("berlin.json", "berlin.json.new"):
                os.symlink(victim, top / name)
        with stick.mounted("ro"):
            assert series.tick(on="m2") == 0
        # The shared images are missing.
        assert series.tick(on="m2", code=1) == 0 and b"bundle-refused" in stick.read("berlin.json")
        stick.pull()
        assert series.tick(on="m2") == 0 and not series.problems()
        with stick.mounted() as top:
            shutil.copytree(f"{lab.directory}/shared", top / "shared")
        stick.plug(lab["m2"])
        forbidden = lab["m2"].on_board("bundle", "apply", "--config", Series(lab, "off").config, "--name", "usb")
        assert forbidden.returncode == 2, forbidden
        assert series.tick(on="m2") == 1 and "other" in lab["m2"].es("image", "ls")
        assert b"bundle-refused" not in stick.read("berlin.json") and victim.read_text() == "safe"
        written = stick.written_sectors()
        assert series.tick(on="m2") == 1 and stick.written_sectors() == written


def test_stick_with_the_bundle_of_the_cards(lab):
    series = Series(lab, "default", more="bundle-usb = yes")
    series.sequence = -1
    with UsbStick(lab) as stick:
        stick.write("berlin.bundle", series.create(series.stack("early")))
        stick.plug(lab["m2"])
        series.tick(on="m2")
        assert stick.read("berlin.json") and "early" not in lab["m2"].es("stack", "ls") and not series.problems()


def test_stick_waits_for_nobody(lab):
    """Another manager has the claim, but its server lacks the images. The next stick comes while this manager is busy."""
    series = Series(lab, "visit", "visit", more="bundle-usb = yes")
    gate = pathlib.Path(lab.write("gate/closed", ""))
    check = {"test": "test ! -e /gate/closed", "interval": "200ms", "retries": 1000}
    stack = series.stack("gated", volumes=[f"{gate.parent}:/gate"], healthcheck=check)
    content = series.create("--shared", f"{lab.directory}/images", "-i", lab.image("third:latest"), stack, at=["visit"])
    assert series.tick(code=1) == 0
    assert any(row["Name"] == "visit" and row.get("Claim") for row in lab["m1"].get("/edgeswarm/v1/channels"))
    with UsbStick(lab) as first, UsbStick(lab) as second, concurrent.futures.ThreadPoolExecutor() as pool:
        with first.mounted() as top:
            (top / "berlin.bundle").write_bytes(content)
            shutil.copytree(f"{lab.directory}/images", top / "images")
        second.write("berlin.bundle", series.create())
        first.plug(lab["m2"])
        run = pool.submit(series.tick, on="m2")
        wait_for("the release", lambda: "gated" in lab["m1"].es("stack", "ls"))
        first.pull()
        second.plug(lab["m2"])
        gate.unlink()
        assert run.result() == 2 and second.read("berlin.json") and not first.read("berlin.json")


def test_remove_node(lab):
    series = Series(lab, "nodes", "nodes")
    node = lab["m3"].get("/info")["Swarm"]["NodeID"]
    series.create("--remove-node", node, at=["nodes"])
    assert series.tick() == 1 and series.problems() == {"bundle-kept-node"}
    lab["m3"].power_off()
    wait_for("the loss", lambda: lab["m1"].get(f"/nodes/{node}")["Status"]["State"] == "down", 60)
    assert series.tick() == 1 and len(lab["m1"].nodes()) == 3
    for sequence in (2, 3):
        series.create("--remove-node", node, at=["nodes"])
        assert series.tick() == sequence and len(lab["m1"].nodes()) == 2 and not series.problems()
