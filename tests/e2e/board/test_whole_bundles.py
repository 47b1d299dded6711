"""One bundle has the program and the stacks (docs/guide/sites/bundles.md#with-edgeswarm-and-the-system)."""
import base64
import json
import os
import pathlib
import subprocess

import pytest

from lib.programs import SLEEPER
from lib.status import problems
from lib.upgrades import Builds, year_of
from lib.waiting import wait_for
from lib.web_servers import WebServers


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.builds = Builds(lab, trial="1s")
    lab.form(("m1",), ("w1",), flags=lab.builds.daemon_flags)
    lab.config = lab.write("channel.conf", f"{lab.builds.settings}bundle-url = edgeswarm={lab.www.nginx}/a.bundle\n")
    lab.version = lab["m1"].get("/version")["Version"]
    return lab


def create(lab, value, program, *flags):
    web = {"image": "busybox", "command": SLEEPER, "environment": [f"V={value}"], "stop_grace_period": "0s"}
    return lab.builds.bundle(program, "-s", "shop=" + lab.write("shop.json", json.dumps({"services": {"web": web}})), *flags)


def apply(lab, code, text, *args):
    result = lab["m1"].on_board("bundle", "apply", "--config", lab.config, *args)
    assert result.returncode == code and text in result.stdout + result.stderr, result


def tick(lab, code, text, bundle=None):
    if bundle:
        lab.www.publish("a.bundle", pathlib.Path(bundle).read_bytes())
    apply(lab, code, text, "--scheduled")


def await_outcome(lab, outcome):
    wait_for(outcome, lambda: lab["m1"].get("/edgeswarm/v1/overview")["Channels"][0]["Outcome"] == outcome, 120, 0.5)


def deployed(lab):
    return [one["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"][0] for one in lab["m1"].get("/services")]


def version_8(lab):
    content = pathlib.Path(lab.builds.newer()).read_bytes().replace(f"{lab.version}\0".encode(), f"8{lab.version[1:]}\0".encode())
    return lab.write("builds/edgeswarm", content)


def with_unknown_member(lab, bundle):
    first, manifest, last, parts = pathlib.Path(bundle).read_bytes().split(b"\n", 3)
    signed = first + b'\n{"Later":true,' + manifest[1:] + b"\n"
    signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", lab.builds.key], input=signed, check=True, capture_output=True)
    return lab.write("later.bundle", signed + last.split()[0] + b" " + base64.b64encode(signature.stdout) + b"\n" + parts)


@pytest.mark.story
def test_failed_program_keeps_stacks_back(lab):
    tick(lab, 0, "one at a time", create(lab, 1, lab.builds.broken("crash")))
    await_outcome(lab, "failed")
    tick(lab, 0, "")
    assert deployed(lab) == [] and ("bundle-failed", "edgeswarm") in problems(lab["m1"])
    # Beside a product lies its crun, which these boards lack, and which would make the bundle an upgrade.
    tick(lab, 0, "Applied bundle", create(lab, 2, lab.write("builds/installed", pathlib.Path(lab.binary).read_bytes())))
    assert deployed(lab) == ["V=2"] and not {"bundle-failed", "upgrade-stopped"} & {kind for kind, _ in problems(lab["m1"])}


@pytest.mark.story
def test_program_comes_first(lab):
    """It is installed even if the rest is not understood. The next bundle with that program does not fetch it again."""
    program = lab.builds.newer()
    tick(lab, 0, "one at a time", with_unknown_member(lab, create(lab, 3, program)))
    await_outcome(lab, "upgraded")
    tick(lab, 1, 'does not understand the bundle (unknown field "Later")')
    assert deployed(lab) == ["V=2"] and year_of(lab["w1"]) == lab.builds.year
    lab.www.requests()
    tick(lab, 0, "Applied bundle", create(lab, 4, program))
    assert deployed(lab) == ["V=4"] and sum(one[2] for one in lab.www.requests()) < 500_000


@pytest.mark.story
def test_least_version(lab):
    """The stacks wait for their version. One command installs a file that has it, and goes on as the new program."""
    tick(lab, 1, "needs edgeswarm 8.0", create(lab, 5, None, "--min-version", "8.0"))
    assert deployed(lab) == ["V=4"] and ("bundle-waiting", "edgeswarm") in problems(lab["m1"])
    apply(lab, 0, "Applied bundle", create(lab, 6, version_8(lab), "--min-version", "8.0"))
    assert deployed(lab) == ["V=6"] and year_of(lab["w1"]) == lab.builds.year
    assert ("bundle-waiting", "edgeswarm") not in problems(lab["m1"])


@pytest.mark.story
def test_outage_is_no_verdict(lab):
    """The worker has no leader in its trial. The next run of the timer tries again, and needs no server for that."""
    tick(lab, 0, "one at a time", create(lab, 7, version_8(lab)))
    wait_for("the worker's turn", lambda: os.path.exists(f"{lab['w1'].binary}.next"), 120, 0.01)
    since = lab["w1"].log_size()
    with lab["m1"].frozen():
        wait_for("the end of its trial", lambda: "had no leader" in lab["w1"].log_tail(100, since), 60)
    await_outcome(lab, "waiting")
    causes = {kind: one["Cause"] for (kind, _), one in problems(lab["m1"]).items()}
    assert "the timer tries again" in causes["bundle-waiting"] and "upgrade-stopped" not in causes
    os.unlink(f"{lab.www.root}/a.bundle")
    tick(lab, 0, "one at a time")
    await_outcome(lab, "upgraded")
    tick(lab, 0, "Applied bundle")
    assert deployed(lab) == ["V=7"] and year_of(lab["w1"]) == lab.builds.year
