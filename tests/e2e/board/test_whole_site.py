"""A board of the card image gets its program, its system and its stack from one file, without a login."""
import json
import pathlib

import pytest

from lib.programs import SLEEPER
from lib.slots import FLASHED, Systems
from lib.status import problems
from lib.upgrades import year_of
from lib.web_servers import WebServers


@pytest.fixture(scope="module")
def lab(lab):
    lab.www, lab.systems = WebServers(lab), Systems(lab)
    board = lab.systems.board("m1")
    lab.form(("m1",), (), with_image=False)
    lab.config = lab.write("card/edgeswarm.conf", f"{lab.systems.settings}bundle-url = edgeswarm={lab.www.nginx}/a\n"
                           f"run-dir = {board.run_dir}\nsite-boards = m1\nsite-bundle = a.bundle\n")
    return lab


def create(lab, value, program, *flags):
    web = {"image": "busybox", "command": SLEEPER, "environment": [f"V={value}"], "stop_grace_period": "0s",
           "deploy": {"update_config": {"monitor": "1s"}}}
    stack = lab.write("shop.json", json.dumps({"services": {"web": web}}))
    return pathlib.Path(lab.systems.bundle(program, "-s", f"shop={stack}", "-i", lab.image(), *flags)).read_bytes()


def run(lab, *words):
    result = lab["m1"].on_board(*words, "--config", lab.config)
    assert result.returncode == 0, result


def tick_until(lab, outcome):
    run(lab, "bundle", "apply", "--scheduled")
    lab.systems.reboot_until(outcome, lambda: lab["m1"].get("/edgeswarm/v1/channels")[-1]["Outcome"] == outcome, 120)


def deployed(lab):
    lab["m1"].wait_running("shop_web", 1)
    return lab["m1"].get("/services/shop_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]


@pytest.mark.story
def test_first_bundle_with_a_program(lab):
    lab.write("card/a.bundle", create(lab, 0, lab.systems.newer(), "--name", "default", "--sequence", "0"))
    run(lab, "site", "apply")
    assert (year_of(lab["m1"]), deployed(lab)) == (lab.systems.year, ["V=0"])


@pytest.mark.story
def test_failed_system_keeps_stacks_back(lab):
    """A system that does not start looks like a power cut, so the third attempt is the verdict."""
    lab.www.publish("a", create(lab, 1, None, "--system", lab.systems.system(fault="no daemon")))
    for outcome in ("waiting", "waiting", "failed", "failed"):
        tick_until(lab, outcome)
    assert (lab["m1"].boots[-1], deployed(lab)) == (FLASHED, ["V=0"])


@pytest.mark.story
def test_program_system_and_stack(lab):
    lab.www.publish("a", create(lab, 2, lab.systems.newer(), "--system", lab.systems.system()))
    tick_until(lab, "upgraded")
    assert (year_of(lab["m1"]), lab["m1"].boots[-1], deployed(lab)) == (lab.systems.year, lab.systems.version, ["V=0"])
    tick_until(lab, "applied")
    assert deployed(lab) == ["V=2"] and not [kind for kind, _ in problems(lab["m1"]) if kind.startswith(("bundle", "upgrade", "site"))]


@pytest.mark.story
def test_first_bundle_keeps_later_alerts(lab):
    key = lab.write("shop.pub", lab["m1"].es("site", "key"))
    for host, flags in (("new", ("--name", "later")), ("old", ("--name", "cards", "--sequence", "0"))):
        alerts = lab.write("alerts", f"owner --url http://{host}.example/\n")
        run(lab, "bundle", "apply", lab.systems.bundle(None, "--site", key, "--alerts", alerts, *flags))
        assert "new.example" in lab["m1"].es("alert", "ls")
