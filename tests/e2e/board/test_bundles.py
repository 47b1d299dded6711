"""Bundles bring images, stacks and edgeswarm itself to boards without internet."""
import base64
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from lib.programs import SLEEPER
from lib.waiting import wait_for

STACK = """
x-edgeswarm: {defaults: swarm}
services:
  web:
    image: app:${VERSION}
    command: [sh, -c, "%s"]
    configs: [greeting]
    deploy: {mode: global, update_config: {parallelism: 0}}
configs:
  greeting: {file: ./greeting}
""" % SLEEPER[-1]
OTHER_ARCH = "arm/v7"  # than the machine that runs the tests


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1", "m2"), ("w1",), flags=("--upgrade-trial", "1s"), with_image=False)
    lab.key = os.path.join(lab.directory, "field.key")
    lab.config = lab.write("edgeswarm.conf", run_bundle(lab, "key", lab.key).stdout)
    lab.write("greeting", "hello")
    lab.stack = lab.write("compose.yaml", STACK)
    return lab


def run_bundle(lab, *args, version="1"):
    """Runs `edgeswarm bundle` where there is no daemon."""
    return subprocess.run([lab.binary, "bundle", *args], capture_output=True, text=True, check=False,
                          env={**os.environ, "VERSION": version})


def create(lab, name, *args, version="1", key=None, lacks=None):
    """`lacks`: the image about which it must warn."""
    path = os.path.join(lab.directory, name)
    result = run_bundle(lab, "create", "--key", key or lab.key, *args, path, version=version)
    assert result.returncode == 0 and (f"does not contain {lacks}," in result.stderr if lacks else not result.stderr), result.stderr
    return path


def release(lab, version):
    name = f"app:{version}"
    return create(lab, f"{version}.bundle", "--sequence", version, "--stack", f"shop={lab.stack}",
                  "--images", lab.image(name), "--images", lab.image(name, OTHER_ARCH), version=version)


def apply(board, path, *flags):
    return board.on_board("bundle", "apply", "--config", board.lab.config, *flags, path)


def expect_applied(board, path, text="Applied bundle", *flags):
    result = apply(board, path, *flags)
    assert result.returncode == 0 and text in result.stdout, result.stdout + result.stderr


def state_of(board):
    """Changes with each commit, and each write to the data directory, except for what a node saves by the clock: its network state in the
    store, the history of its problems, and the logs of ended tasks."""
    timed = ("store/", "problem-history", "saved-logs")
    top = pathlib.Path(board.data_dir)
    files = {(name, path.stat().st_mtime_ns) for pattern in ("*", "*/*", "images/*/*") for path in top.glob(pattern)
             if not (name := str(path.relative_to(top))).startswith(timed)}
    return files, board.lab["m1"].metric("edgeswarm_raft_commit_index")


def wait_until_no_writes(board):
    states = []
    wait_for("the end of all writes", lambda: states.append(state_of(board)) or states[-10:] == 10 * states[-1:], interval=0.1)
    return states[-1]


def expect_refused(board, path, reason, *flags):
    before = wait_until_no_writes(board)
    result = apply(board, path, *flags)
    assert result.returncode == 1 and reason in result.stderr, result.stdout + result.stderr
    files, commit_index = state_of(board)
    assert (files ^ before[0], commit_index) == (set(), before[1])


def wait_for_version(lab, version):
    def runs(board):
        images = [one["Image"].split(":")[:2] for one in board.get("/containers/json")]
        return images == [["app", f"{version}@sha256"]] and len(board.shims()) == 1
    wait_for(f"app:{version} on all boards", lambda: all(map(runs, lab.boards.values())), 40)


@pytest.mark.story
def test_apply(lab):
    """One bundle on one manager: the stack runs everywhere; a second time writes nothing."""
    manager, path = lab["m1"], release(lab, "1")
    listed = run_bundle(lab, "inspect", path).stdout
    for text in ("default, sequence 1", "shop", "linux/arm/v7", pathlib.Path(lab.config).read_text().split()[-1]):
        assert text in listed
    expect_applied(manager, path)
    wait_for_version(lab, "1")
    assert manager.es("exec", manager.tasks_with_shims()[0], "cat", "/greeting") == "hello"
    before = wait_until_no_writes(manager)
    expect_applied(manager, shutil.copy(path, f"{path}.copy"), "is already applied")
    assert state_of(manager) == before
    manager.es("service", "rm", "shop_web")
    assert "Creating service shop_web" in apply(manager, path, "--again").stdout
    wait_for_version(lab, "1")


@pytest.mark.story
def test_older_sequence_refused(lab):
    """A newer bundle updates the stack; then no manager takes the older one."""
    path = release(lab, "2")
    expect_applied(lab["w1"], path, "To deploy its stacks, apply it on a manager")
    expect_applied(lab["m1"], path)
    wait_for_version(lab, "2")
    wait_for("the last commit of the update", lambda: lab["m1"].get("/services/shop_web")["UpdateStatus"]["State"] == "completed")
    expect_refused(lab["m1"], release(lab, "1"), "this node already has sequence 2")
    expect_refused(lab["m2"], release(lab, "1"), "the cluster already has sequence 2")
    expect_refused(lab["w1"], create(lab, "twin", "--sequence", "2", "-i", lab.image()), "already has sequence 2")
    expect_refused(lab["m1"], release(lab, "1"), "with a higher --sequence")


def test_invalid_bundle_refused(lab):
    """A bundle that is changed, cut off, of another key or for another architecture changes nothing."""
    board = lab["m1"]
    intact = pathlib.Path(release(lab, "3")).read_bytes()
    for content, reason in ((intact[:-1] + b"x", "does not match its digest"), (intact[:-512], "is incomplete"),
                            (intact.replace(b'"Sequence":3', b'"Sequence":9'), "signature does not match"),
                            (b"PK\3\4", "is not a bundle")):
        expect_refused(board, lab.write("bad.bundle", content), reason)
    run_bundle(lab, "key", f"{lab.key}.other")
    expect_refused(board, create(lab, "bad.bundle", "-i", lab.image(), key=f"{lab.key}.other"), "does not trust")
    expect_refused(board, create(lab, "bad.bundle", "-i", lab.image(arch=OTHER_ARCH)), "only for linux/arm/v7")


def test_openssl(lab):
    """Openssl makes a key for bundles, and verifies one."""
    key = os.path.join(lab.directory, "openssl.key")
    subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "group:P-256", "-out", key], check=True)
    first, manifest, last, _ = pathlib.Path(create(lab, "o.bundle", "-i", lab.image(), key=key)).read_bytes().split(b"\n", 3)
    signature = lab.write("signature", base64.b64decode(last.split()[1]))
    subprocess.run(["openssl", "dgst", "-sha256", "-prverify", key, "-signature", signature],
                   input=first + b"\n" + manifest + b"\n", check=True, capture_output=True)


def test_invalid_content_not_packed(lab):
    """Secrets and files that are not what they should be stay out of a bundle."""
    stack = lab.write("secret.yaml", "services: {a: {image: a, secrets: [s]}}\nsecrets: {s: {file: ./greeting}}")
    path = os.path.join(lab.directory, "none.bundle")
    for args, reason in ((("-s", f"a={stack}"), "cannot contain secrets"), (("-i", lab.stack), lab.stack),
                         (("-p", "/bin/true"), "is not an edgeswarm")):
        assert reason in run_bundle(lab, "create", "-k", lab.key, *args, path).stderr
    assert not os.path.exists(path)


@pytest.mark.story
def test_program_upgrade(lab):
    """The program is replaced by a newer one for this processor, and tasks keep running."""
    board = lab["w1"]
    board.binary = os.path.join(board.directory, "edgeswarm")
    subprocess.run(["strip", "-o", board.binary, lab.binary], check=True)
    board.stop_daemon()
    board.start_daemon()
    ours, mark = pathlib.Path(board.binary).read_bytes(), b"edgeswarm commit time: "
    newer, earlier = (ours.replace(mark + b"20", mark + century) for century in (b"21", b"19"))
    assert newer != ours, lab.binary

    def with_program(sequence, content):
        return create(lab, "p.bundle", "--name", "system", "--sequence", sequence, "-p", lab.write("program", content))
    expect_refused(board, with_program("1", newer), "would upgrade only this node")
    expect_refused(board, with_program("1", newer[:18] + b"\x28" + newer[19:]), "has no program for", "--local")
    expect_refused(board, with_program("1", newer[:16] + b"\0" + newer[17:]), "does not run on this board", "--local")
    expect_applied(board, with_program("2", earlier), "Keeping edgeswarm, which is newer", "--local")
    assert pathlib.Path(board.binary).read_bytes() == ours
    processes = board.shims()
    expect_applied(board, with_program("3", newer), "restarted the daemon", "--local")
    assert (board.get("/version")["BuildTime"][:2], board.shims()) == ("21", processes)


@pytest.mark.parametrize("year, fault, error",
                         [(2201, "a refused stack", "secret"), (2202, "no quorum", "leader"), (2203, "no daemon", "daemon")])
@pytest.mark.story
def test_repair(lab, year, fault, error):
    """The program is installed even if the rest of the bundle cannot be applied."""
    board, mark = lab["m2"], b"edgeswarm commit time: "
    if board.binary == lab.binary:
        board.binary = shutil.copy(lab["w1"].binary, board.directory)
        board.stop_daemon()
        board.start_daemon()
        lab.wait_ready(list(lab.boards), 2)
    newer = re.sub(mark + rb"\d{4}", mark + b"%d" % year, pathlib.Path(lab["w1"].binary).read_bytes())
    stack = lab.write("repair.yaml", "services: {a: {image: 'app:1', secrets: [s]}}\nsecrets: {s: {external: true}}\n")
    path = create(lab, "r.bundle", "--name", "repair", "-p", lab.write("program", newer), "--stack", f"repair={stack}", lacks="app:1")
    if fault != "a refused stack":
        lab["m1" if fault == "no quorum" else "m2"].kill_daemon()
    result = apply(board, path, "--local")
    assert result.returncode == 1 and "Installed " in result.stdout and error in result.stderr, result
    assert pathlib.Path(board.binary).read_bytes() == newer


def test_digest_that_the_image_lacks(lab):
    stack = lab.write("pinned.yaml", f"services: {{a: {{image: 'busybox:latest@sha256:{'1' * 64}'}}}}")
    result = run_bundle(lab, "create", "--key", lab.key, "-i", lab.image(), "--stack", f"pinned={stack}", f"{lab.directory}/pinned.bundle")
    assert result.returncode == 1 and "lacks the digest" in result.stderr, result.stderr
    assert not os.path.exists(f"{lab.directory}/pinned.bundle")
