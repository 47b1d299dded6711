"""A board with a wrong clock takes bundles and key lists, and sends its report (docs/guide/operate/cluster.md#keep-the-right-time)."""
import json
import pathlib
import subprocess
import time

import pytest

from lib.programs import SLEEPER
from lib.web_servers import WebServers
from lib.wrong_clock import offset_clock_library, restart_with_clock

HTTPS = f"https://{WebServers.secure_address}"
RUNS_UNTIL_PROBLEM = 12


@pytest.fixture(scope="module")
def lab(lab):
    offset_clock_library(lab)
    lab.www = WebServers(lab)
    lab.version = 0
    lab.settings = laptop(lab, "bundle", "key", "root").replace("bundle-key", "root-key")
    lab.settings += f"site-name = barn\ncerts-dir = {lab.www.certs_dir}\n"
    board = lab.form(("m1",), (), flags=("--config", lab.write("conf", lab.settings)))
    restart_with_clock(board, 1000 - int(time.time()))
    lab.wait_ready(["m1"], 1)
    return lab


def laptop(lab, *args):
    return subprocess.check_output([lab.binary, *map(str, args)], cwd=lab.directory, text=True)


def publish(lab):
    """Each bundle revokes the key of the last one."""
    lab.version += 1
    key = f"{lab.version}.key"
    web = {"image": "busybox", "command": SLEEPER, "environment": [f"V={key}"], "deploy": {"update_config": {"monitor": "1s"}}}
    stack = lab.write("project/stack.json", json.dumps({"services": {"web": web}}))
    laptop(lab, "bundle", "key", key)
    laptop(lab, "bundle", "key-list", "--root-key", "root", "-k", f"{key}.pub", "--version", lab.version, "list")
    laptop(lab, "bundle", "create", "-k", key, "--key-list", "list", "-s", f"shop={stack}", "next.bundle")
    lab.www.publish("barn.bundle", pathlib.Path(lab.directory, "next.bundle").read_bytes())


def tick(lab, base, more="", **environment):
    config = lab.write("conf", f"{lab.settings}bundle-url = {base}/barn.bundle\nreport-url = {base}/reports/barn.json\n{more}")
    variables = map("=".join, {**lab["m1"].environment, **environment}.items())
    result = lab["m1"].on_board("bundle", "apply", "--scheduled", "--config", config, before=("env", *variables))
    return result.stdout + result.stderr


def last_report(lab):
    return json.loads(pathlib.Path(lab.www.root, "reports/barn.json").read_text())


@pytest.mark.parametrize("base", [WebServers.nginx, HTTPS], ids=["http", "https"])
def test_clock_at_1970(lab, base):
    publish(lab)
    assert "Applied bundle" in tick(lab, base)
    report = last_report(lab)
    assert report["Time"].startswith("1970") and report["KeyList"] == report["Channels"][0]["KeyList"] == lab.version
    assert "silent" not in laptop(lab, "site", "ls", f"{lab.www.root}/reports")


def test_clock_beyond_the_certificate(lab):
    assert "the clock of this node is wrong" in tick(lab, HTTPS, CLOCK_OFFSET_S=str(365 * 86400))


def test_window_holds_back_only_the_bundle(lab):
    publish(lab)
    for _ in range(RUNS_UNTIL_PROBLEM):
        tick(lab, HTTPS, "bundle-window = 0-23")
    report = last_report(lab)
    assert report["KeyList"] == lab.version != report["Channels"][0]["KeyList"] and "the clock is not set" in str(report["Problems"])
