"""The example `etcd` keeps its quorum and its data through a bad release, a dead board and a power cut."""
import pathlib

import pytest

from lib.debian_images import OTHER_IMAGES, make_image
from lib.lab import ROOT
from lib.outages import power_off_site
from lib.status import problems
from lib.waiting import wait_for

pytestmark = pytest.mark.story
EXAMPLE = pathlib.Path(ROOT, "config/examples/etcd/compose.yaml").read_text()


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(workers=(), with_image=False)
    lab.load_everywhere(make_image(lab, *OTHER_IMAGES))
    return lab


def deploy(lab, text):
    return lab["m1"].call("stack", "deploy", "-q", "-c", lab.write("compose.yaml", text), "etcd", timeout=180)


def etcdctl(lab, *words):
    """Returns the answer of any member."""
    def ask():
        for task in lab["m1"].running("etcd_member"):
            done = lab["m1"].call("exec", task["ID"], "etcdctl", *words)
            if done.returncode == 0:
                return done.stdout.strip()
    return wait_for(f"an answer to {words}", ask, 90, 0.5)


def test_members_form_a_cluster(lab):
    done = deploy(lab, EXAMPLE)
    assert done.returncode == 0, done.stderr
    assert etcdctl(lab, "put", "key", "first") == "OK" and len(lab["m1"].placement("etcd_member")) == 3


def test_bad_release_takes_one_member(lab):
    before = {task["ID"] for task in lab["m1"].running("etcd_member")}
    assert deploy(lab, EXAMPLE.replace("command: etcd", "command: sh -c 'timeout 6 etcd; exit 1'")).returncode == 1
    assert len(before & {task["ID"] for task in lab["m1"].wait_running("etcd_member", 3, 60)}) == 2


def test_board_dies(lab):
    lab["m3"].power_off()
    assert etcdctl(lab, "put", "key", "second") == "OK"


def test_power_cut(lab):
    lab["m3"].power_on()
    power_off_site(lab)
    for board in lab.boards.values():
        board.power_on()
    lab.wait_ready(lab.boards, 3)
    assert etcdctl(lab, "get", "--print-value-only", "key") == "second"
    wait_for("a site without problems", lambda: not problems(lab["m1"]), 60, 0.5)
