"""`edgeswarm image load` through a forwarded socket, and delta bundles, carry only what has changed."""
import json
import os
import random
import socket
import subprocess
import tarfile
import threading

import pytest

from lib.archives import archive_of_layers, damage_pack, gzip_layer, member, tar_of
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1", "m2"), (), with_image=False)
    return lab


def release(lab, name, version):
    """A lower layer that stays, and an upper one with new times and one changed file."""
    noise = random.Random(name)
    lower = [member("lower", data=noise.randbytes(300_000))]
    upper = [member(f"file{number}", data=noise.randbytes(20_000)) for number in range(100)]
    upper.append(member("version", data=b"%d" % version))
    for info, _ in upper:
        info.mtime = version
    return lab.write(f"{name}-{version}.tar", archive_of_layers(
        [gzip_layer(tar_of(lower)), gzip_layer(tar_of(upper))], f"{name}:{version}"))


def load_forwarded(board, path, from_pipe=False):
    """Loads as through `ssh -L`, and returns the bytes in both directions as a fraction of the archive."""
    counts = []

    def copy(source, target):
        try:
            while data := source.recv(1 << 16):
                counts.append(len(data))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass

    def forward(listener):
        while True:
            try:
                client, daemon = listener.accept()[0], socket.socket(socket.AF_UNIX)
            except OSError:
                return
            daemon.connect(board.socket_path)
            for ends in ((client, daemon), (daemon, client)):
                threading.Thread(target=copy, args=ends, daemon=True).start()

    address = os.path.join(board.lab.directory, "forwarded.sock")
    with socket.socket(socket.AF_UNIX) as listener, open(path, "rb") as archive:
        listener.bind(address)
        listener.listen()
        threading.Thread(target=forward, args=(listener,), daemon=True).start()
        result = subprocess.run([board.lab.binary, "image", "load", *(() if from_pipe else ("-i", path))],
                                input=archive.read() if from_pipe else b"", capture_output=True, check=False,
                                timeout=60, env={**os.environ, "EDGESWARM_HOST": f"unix://{address}"})
        listener.shutdown(socket.SHUT_RDWR)
    os.unlink(address)
    assert result.returncode == 0 and b"Loaded image" in result.stdout, result.stderr
    return sum(counts) / os.path.getsize(path)


def identity(board, name):
    image = board.get(f"/images/{name}/json")
    return [image[key] for key in ("Id", "RepoDigests", "RootFS", "Size")]


def load_whole(board, path):
    with open(path, "rb") as archive:
        board.docker("load", stdin=archive)


def test_update(lab):
    """From a file and from a pipe; the image is the one that a whole load gives."""
    assert load_forwarded(lab["m1"], release(lab, "app", 1)) >= 1
    assert load_forwarded(lab["m1"], release(lab, "app", 2)) < 0.05
    assert load_forwarded(lab["m1"], release(lab, "app", 3), from_pipe=True) < 0.05
    load_whole(lab["m2"], release(lab, "app", 3))
    assert identity(lab["m1"], "app:3") == identity(lab["m2"], "app:3")


def test_docker_save_format(lab):
    load_whole(lab["m2"], release(lab, "saved", 2))
    path = os.path.join(lab.directory, "saved.tar")
    lab["m2"].docker("save", "-o", path, "saved:2")
    expected = identity(lab["m2"], "saved:2")
    lab["m2"].es("image", "rm", "saved:2")
    load_whole(lab["m1"], release(lab, "saved", 1))
    assert load_forwarded(lab["m1"], path) < 0.05
    with tarfile.open(path) as archive:  # it has a manifest of its own, for layers that are not compressed
        expected[1] = ["saved@" + json.load(archive.extractfile("index.json"))["manifests"][0]["digest"]]
    assert identity(lab["m1"], "saved:2") == expected


def test_base_on_another_node(lab):
    load_whole(lab["m2"], release(lab, "far", 1))
    wait_for("m1 to learn of far:1", lambda: lab["m1"].request("GET", "/distribution/far:1/json")[0] == 200)
    assert load_forwarded(lab["m1"], release(lab, "far", 2)) < 0.05


def test_damaged_base(lab):
    """The whole archive is sent instead."""
    board = lab["m1"]
    load_whole(board, release(lab, "worn", 1))
    noise = random.Random("worn")
    noise.randbytes(300_000)
    damage_pack(board, noise.randbytes(20_000))
    assert load_forwarded(board, release(lab, "worn", 2)) >= 1


def test_delta_bundle(lab):
    """A board without the base refuses it; a delta cannot be a base."""
    def bundle(*args):
        return subprocess.run([lab.binary, "bundle", *args], capture_output=True, text=True, check=False)

    def create(version, *flags):
        path = os.path.join(lab.directory, f"{version}.bundle")
        return path, bundle("create", "-k", key, "--sequence", str(version), "-i", release(lab, "field", version),
                            *flags, path)

    def apply(path):
        return lab["m1"].on_board("bundle", "apply", "--config", config, path)

    key = os.path.join(lab.directory, "field.key")
    config = lab.write("edgeswarm.conf", bundle("key", key).stdout)
    base, _ = create(1)
    delta, created = create(2, "--base", base, "--window", "any")
    assert created.returncode == 0, created.stderr
    assert os.path.getsize(delta) < 0.05 * os.path.getsize(base)
    assert "cannot be a base" in create(3, "--base", delta)[1].stderr
    assert "need no --base" in create(3, "--base", base, "--shared", lab.directory)[1].stderr
    assert "default (sequence 1)" in bundle("inspect", delta).stdout

    images = lab["m1"].get("/images/json")
    refused = apply(delta)
    assert refused.returncode == 1 and "its base, default (sequence 1)" in refused.stderr, refused.stderr
    assert "field" not in str([one for one in lab["m1"].get("/images/json") if one not in images])
    assert not os.path.exists(f"{lab['m1'].data_dir}/bundles")
    assert not lab["m1"].get("/edgeswarm/v1/channels")
    assert apply(base).returncode == 0
    assert "Loaded image: field:2" in apply(delta).stdout
    assert "is already applied" in apply(delta).stdout


def test_base_that_replaces_a_file(lab):
    """A node has both files with one path, so a delta bundle may leave out the content of the first."""
    board, content = lab["m2"], random.Random(0).randbytes(100_000)
    key, base, delta = (os.path.join(lab.directory, f"twice.{suffix}") for suffix in ("key", "base", "delta"))
    config = lab.write("twice.conf", board.on_board("bundle", "key", key).stdout)
    for sequence, files, args in (("1", [member("a", data=content), member("a", data=b"new")], [base]),
                                  ("2", [member("b", data=content)], ["--base", base, delta])):
        archive = lab.write("twice.tar", archive_of_layers([gzip_layer(tar_of(files))], f"twice:{sequence}"))
        created = board.on_board("bundle", "create", "-k", key, "--name", "twice", "--sequence", sequence, "-i", archive, *args)
        applied = board.on_board("bundle", "apply", "--config", config, args[-1])
        assert applied.returncode == 0, created.stderr + applied.stderr
    assert os.path.getsize(delta) < len(content) / 2
