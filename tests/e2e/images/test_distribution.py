"""Nodes take images from one another, and users save, list and prune them."""
import glob
import json
import os
import subprocess
import time

import pytest

from lib.archives import archive_of_layers, busybox_layer, damage_pack, member, random_layer, tar_of, gzip_layer
from lib.programs import SLEEPER
from lib.scripted_registry import ScriptedRegistry
from lib.status import wait_problem
from lib.tasks import output_of, start_everywhere
from lib.waiting import wait_for

RATE_BYTES_PER_S = 2 << 20
SENT = "edgeswarm_image_sent_bytes_total"


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = ScriptedRegistry(lab, 6000)
    lab.base = busybox_layer(lab)
    lab.form(("m1",), [f"w{number}" for number in range(1, 10)], with_image=False,
             flags=("--insecure-registry", lab.registry.address, "--image-share-rate", str(RATE_BYTES_PER_S)))
    start_everywhere(lab, "all", lab.registry.add("1", lab.base), *SLEEPER[1:])
    return lab


def note_layer(text):
    return gzip_layer(tar_of([member("note", data=text.encode()), member("etc/.wh.group")]))


def load(lab, boards, name, layer):
    lab.load_everywhere(lab.write("load.tar", archive_of_layers([lab.base, layer], name)), boards)


def read_note_on(lab, board, image):
    return output_of(lab["m1"].docker, "--constraint", f"node.hostname=={board}", image, "cat", "/note")[0]


def test_registry_pulled_once(lab):
    """Ten nodes cost the registry one copy."""
    assert len(lab.registry.requests_for(lab.base[0])) == 1


@pytest.mark.story
def test_from_worker(lab):
    """`image load` on one worker is enough."""
    load(lab, ["w1"], "notes:1", note_layer("first"))
    assert [read_note_on(lab, name, "notes:1") for name in ("w2", "m1")] == ["first", "first"]


@pytest.mark.story
def test_tag_precedence(lab):
    """A manager's image replaces the copies of a name; a worker's image does not."""
    load(lab, ["w1"], "notes:1", note_layer("forged"))
    assert [read_note_on(lab, name, "notes:1") for name in ("w2", "w3")] == ["first", "first"]
    load(lab, ["m1"], "notes:1", note_layer("second"))
    assert read_note_on(lab, "w2", "notes:1") == "second"
    load(lab, ["w1"], "notes:2", note_layer("one"))
    load(lab, ["w2"], "notes:2", note_layer("another"))
    assert "load the right one on a manager" in read_note_on(lab, "w3", "notes:2")


def test_corrupt_copy(lab):
    """A node notices that its copy is damaged when it sends it, and another node sends the image."""
    noise = os.urandom(50_000)
    layer = gzip_layer(tar_of([member("note", data=b"precious"), member("noise", data=noise)]))
    load(lab, ["w1"], "notes:3", layer)
    damage_pack(lab["w1"], noise)
    lab["m1"].es("service", "create", "-d", "--name", "waits", "--constraint", "node.hostname==w3", "notes:3", *SLEEPER[1:])
    assert "notes:3" in wait_problem(lab["m1"], "image-damaged", "w1")["Cause"]
    load(lab, ["w2"], "notes:3", layer)
    lab["m1"].wait_running("waits", 1, 90)
    lab["m1"].es("service", "rm", "waits")
    assert {read_note_on(lab, name, "notes:3") for name in ("w3", "w4", "w5")} == {"precious"}


def test_resume(lab):
    """A sender keeps to its rate; if it dies, the next one continues."""
    load(lab, ["w8", "w9"], "large:1", random_layer(5 * RATE_BYTES_PER_S))
    before = {name: lab[name].metric(SENT) for name in ("w8", "w9")}
    begun = time.monotonic()
    lab["m1"].es("service", "create", "-d", "--name", "large", "--constraint", "node.hostname==w1", "large:1", *SLEEPER[1:])
    (first,) = wait_for("two fifths", lambda: [name for name in before if lab[name].metric(SENT) - before[name] > 2 * RATE_BYTES_PER_S])
    lab[first].kill_daemon()
    lab["m1"].wait_running("large", 1, 60)
    (second,) = set(before) - {first}
    remaining = lab[second].metric(SENT) - before[second]
    assert remaining < 3.1 * RATE_BYTES_PER_S
    assert time.monotonic() - begun > 4.5


def test_save(lab):
    """Skopeo reads a saved copy in both formats, and it loads with the same ID."""
    board, path = lab["w2"], f"{lab.directory}/saved.tar"
    load(lab, ["m1"], "saved:1", note_layer("saved"))  # the copies of notes:1 are superseded, and may be gone
    assert read_note_on(lab, "w2", "saved:1") == "saved"
    for client, kind in ((board.docker, "docker-archive"), (board.es, "oci-archive")):
        client("save", "-o", path, "saved:1")
        subprocess.run(["skopeo", "--insecure-policy", "copy", "-q", f"{kind}:{path}", f"dir:{lab.directory}/{kind}"], check=True)
    lab["w6"].docker("load", "-i", path)
    assert lab["w6"].get("/images/saved:1/json")["Id"] == lab["m1"].get("/images/saved:1/json")["Id"]
    board.expect_refusal("No such image", "save", "-o", path + "2", "nothing")
    assert glob.glob(path + "2*") == []


def test_inventory(lab):
    """History, system df and prune; build, push and run say what to use."""
    board = lab["w7"]
    for client in (board.docker, board.es):
        client("load", "-i", lab.image())
        assert "make_busybox_image" in client("history", "busybox")
        row = json.loads(client("system", "df", "--format", "json").splitlines()[0])
        assert [row["Type"], row["TotalCount"], row["Active"]] == ["Images", "2", "1"]
        client("image", "prune", "-f")
        assert "busybox:latest" in client("image", "prune", "-af")
        assert len(client("images", "-q").split()) == 1
    assert "all." in board.docker("system", "df", "-v")
    for path in ("/build", "/images/busybox/push", "/containers/create"):
        assert board.request("POST", path, {})[0] == 501
