#!/usr/bin/env python3
"""Nodes take images from one another, and users save, list and prune them."""
import glob
import json
import subprocess
import sys
import time
sys.dont_write_bytecode = True

from lib.archives import archive_of_layers, busybox_layer, member, random_layer, tar_of, zipped_layer
from lib.programs import STAYS
from lib.scripted_registry import ScriptedRegistry
from lib.suite import Suite
from lib.tasks import output_of, start_everywhere
from lib.waiting import expect, expect_equal, expect_in, wait_for

RATE = 2 << 20
SENT = "edgeswarm_image_sent_bytes_total"


def prepare(lab):
    lab.registry = ScriptedRegistry(lab, 6000)
    lab.base = busybox_layer(lab)
    lab.form(("m1",), [f"w{number}" for number in range(1, 10)], with_image=False,
             flags=("--insecure-registry", lab.registry.address, "--image-share-rate", str(RATE)))


suite = Suite(prepare)


def note(text):
    return zipped_layer(tar_of([member("note", data=text.encode()), member("etc/.wh.group")]))


def load(lab, boards, name, layer):
    lab.load_everywhere(lab.write("load.tar", archive_of_layers([lab.base, layer], name)), boards)


def note_on(lab, board, image):
    return output_of(lab["m1"].docker, "--constraint", f"node.hostname=={board}", image, "cat", "/note")[0]


@suite.test("ten nodes cost the registry one copy")
def one_copy(lab):
    start_everywhere(lab, "all", lab.registry.add("1", lab.base), *STAYS[1:])
    expect_equal(len(lab.registry.requests_for(lab.base[0])), 1)


@suite.test("`image load` on one worker is enough")
def from_worker(lab):
    load(lab, ["w1"], "notes:1", note("first"))
    expect_equal([note_on(lab, name, "notes:1") for name in ("w2", "m1")], ["first", "first"])


@suite.test("a manager's image replaces the copies of a name; a worker's image does not")
def names(lab):
    load(lab, ["w1"], "notes:1", note("forged"))
    expect_equal([note_on(lab, name, "notes:1") for name in ("w2", "w3")], ["first", "first"])
    load(lab, ["m1"], "notes:1", note("second"))
    expect_equal(note_on(lab, "w2", "notes:1"), "second")
    load(lab, ["w1"], "notes:2", note("one"))
    load(lab, ["w2"], "notes:2", note("another"))
    expect_in("load the right one on a manager", note_on(lab, "w3", "notes:2"))


@suite.test("a damaged copy is refused, and another node sends the image")
def damaged(lab):
    load(lab, ["w1"], "notes:3", note("precious"))
    (path,) = lab["w1"].files_with("precious")
    lab.write(path, "tampered")
    expect_in("does not match its digest", note_on(lab, "w3", "notes:3"))
    load(lab, ["w2"], "notes:3", note("precious"))
    expect_equal({note_on(lab, name, "notes:3") for name in ("w3", "w4", "w5")}, {"precious"})


@suite.test("a sender keeps to its rate; if it dies, the next one continues")
def resume(lab):
    load(lab, ["w8", "w9"], "large:1", random_layer(5 * RATE))
    before = {name: lab[name].metric(SENT) for name in ("w8", "w9")}
    begun = time.monotonic()
    lab["m1"].es("service", "create", "-d", "--name", "large", "--constraint", "node.hostname==w1", "large:1", *STAYS[1:])
    (first,) = wait_for("two fifths", lambda: [name for name in before if lab[name].metric(SENT) - before[name] > 2 * RATE])
    lab[first].kill_daemon()
    lab["m1"].wait_running("large", 1, 60)
    (second,) = set(before) - {first}
    rest = lab[second].metric(SENT) - before[second]
    expect(rest < 3.1 * RATE, "at most three fifths from the other node", rest)
    expect(time.monotonic() - begun > 4.5, "five seconds", time.monotonic() - begun)


@suite.test("skopeo reads a saved copy in both formats, and it loads with the same ID")
def save(lab):
    board, path = lab["w2"], f"{lab.folder}/saved.tar"
    for client, kind in ((board.docker, "docker-archive"), (board.es, "oci-archive")):
        client("save", "-o", path, "notes:1")
        subprocess.run(["skopeo", "--insecure-policy", "copy", "-q", f"{kind}:{path}", f"dir:{lab.folder}/{kind}"], check=True)
    lab["w6"].docker("load", "-i", path)
    expect_equal(*(lab[name].get("/images/notes:1/json")["Id"] for name in ("w6", "m1")))
    board.expect_refusal("No such image", "save", "-o", path + "2", "nothing")
    expect_equal(glob.glob(path + "2*"), [])


@suite.test("history, system df and prune; build, push and run say what to use")
def inventory(lab):
    board = lab["w7"]
    for client in (board.docker, board.es):
        client("load", "-i", lab.image())
        expect_in("make_busybox_image", client("history", "busybox"))
        row = json.loads(client("system", "df", "--format", "json").splitlines()[0])
        expect_equal([row["Type"], row["TotalCount"], row["Active"]], ["Images", "2", "1"])
        client("image", "prune", "-f")
        expect_in("busybox:latest", client("image", "prune", "-af"))
        expect_equal(len(client("images", "-q").split()), 1)
    expect_in("all.", board.docker("system", "df", "-v"))
    for path in ("/build", "/images/busybox/push", "/containers/create"):
        expect_equal(board.request("POST", path, {})[0], 501)


suite.run()
