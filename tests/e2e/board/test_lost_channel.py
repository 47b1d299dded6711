"""No bundle cuts a site of one board off from its server (docs/guide/sites/bundles.md). Each test goes on where the last one has ended."""
import json

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER
from lib.status import problems
from lib.upgrades import UPGRADE_TIMEOUT, Builds, year_of
from lib.waiting import wait_for
from lib.web_servers import WebServers

pytestmark = pytest.mark.story

ROUTE = f"prohibit {SWITCH_ADDRESS}/32"
TAKES_THE_ROUTE = ["sh", "-c", f"trap 'ip route del {ROUTE}; exit' TERM; ip route add {ROUTE}; sleep 99999 & wait"]
CHECK_TIMEOUT = 600  # seconds, as kChannelCheckTimeout


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.builds = Builds(lab, trial="1s")
    lab.config = lab.write("card.conf", f"{lab.builds.settings}bundle-url = edgeswarm={lab.www.nginx}/shop\n")
    lab.form(("m1",), (), flags=("--config", lab.config))
    return lab


def publish(lab, program=None, version=None, vpn=SLEEPER[1:]):
    web = {"image": "busybox", "command": SLEEPER[1:], "environment": [f"V={version}"], "stop_grace_period": "0s"}
    tunnel = {"image": "busybox", "command": vpn, "network_mode": "host", "cap_add": ["NET_ADMIN"], "stop_grace_period": "2s"}
    stack = lab.write("shop.json", json.dumps({"services": {"web": web, "vpn": tunnel}}))
    with open(lab.builds.bundle(program, *(("-s", f"shop={stack}") if version else ())), "rb") as file:
        lab.www.publish("shop", file.read())


def apply(lab, *flags):
    return lab["m1"].on_board("bundle", "apply", "--config", lab.config, *flags)


def row(lab):
    return lab["m1"].get("/edgeswarm/v1/channels")[0]


def await_outcome(lab, outcome, timeout=UPGRADE_TIMEOUT):
    def has_outcome():
        status, body = lab["m1"].request("GET", "/edgeswarm/v1/channels") if lab["m1"].is_responding() else (503, "")
        return status == 200 and body[0]["Outcome"] == outcome
    wait_for(f"the outcome {outcome}", has_outcome, timeout, 1)


def running_version(lab):
    (task,) = lab["m1"].running("shop_web")
    return lab["m1"].es("exec", task["ID"], "sh", "-c", "echo $V")


def test_a_dry_run_only_names_the_servers(lab):
    assert apply(lab, "--dry-run").returncode != 0
    publish(lab, version="1")
    assert apply(lab, "--dry-run").stdout == f"edgeswarm {lab.www.nginx}\n"
    assert lab["m1"].get("/edgeswarm/v1/channels") == []


def test_a_vpn_that_works_is_applied(lab):
    assert "Applied bundle" in apply(lab, "--scheduled").stdout and row(lab)["Outcome"] == "applied"


def test_a_program_that_gets_no_header_is_not_installed(lab):
    before = year_of(lab["m1"])
    publish(lab, lab.builds.broken("no uplink"))
    apply(lab, "--scheduled")
    await_outcome(lab, "failed")
    assert f"cannot fetch and verify a header from {lab.www.nginx}" in row(lab)["Cause"] and year_of(lab["m1"]) == before


def test_one_board_takes_a_program_back(lab):
    before = year_of(lab["m1"])
    publish(lab, lab.builds.newer())
    apply(lab, "--scheduled")
    await_outcome(lab, "applied")
    assert year_of(lab["m1"]) == lab.builds.year
    lab["m1"].es("upgrade", "--rollback", timeout=UPGRADE_TIMEOUT)
    assert year_of(lab["m1"]) == before


def test_a_vpn_that_takes_the_route_goes_back(lab):
    """The other service of the release stays, and the next bundle arrives."""
    publish(lab, version="2", vpn=TAKES_THE_ROUTE)
    assert "no header has come" in apply(lab, "--scheduled").stderr and row(lab)["Outcome"] == "deploying"
    assert "waits for a header" in problems(lab["m1"])[("bundle-waiting", "edgeswarm")]["Cause"]
    publish(lab, version="3")
    assert apply(lab, "--scheduled").returncode == 1
    await_outcome(lab, "waiting", CHECK_TIMEOUT + 60)
    assert running_version(lab) == "2"
    assert "Applied bundle" in apply(lab, "--scheduled").stdout
    assert running_version(lab) == "3" and not [one for one in problems(lab["m1"]) if one[0].startswith(("bundle", "release"))]
