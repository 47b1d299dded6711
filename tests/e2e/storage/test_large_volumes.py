"""A large volume needs neither a second copy nor memory for each file, and a target that is too small says so at once."""
import os
import tarfile

import pytest

from lib.card import mount_card, written_bytes
from lib.photo_library import add_photos, make_pass
from lib.programs import shell

FILES = 120_000
FILM_BYTES = 150 << 20


def data_of(board):
    return f"/proc/{board.pid}/root{board.data_dir}/volumes/photos/_data"


def proc_number(board, file, key):
    with open(f"/proc/{board.pid}/{file}") as lines:
        return next(int(line.split()[1]) for line in lines if line.startswith(key))


@pytest.fixture(scope="module")
def lab(lab):
    for name, size_mib in (("w1", 400), ("w2", 400), ("small", 120)):
        mount_card(lab.board(name), size_mib, inodes=2 * FILES)
    manager = lab.form(("m1",), ("w1", "w2", "small"))
    for name in ("w2", "small"):
        manager.es("node", "update", "--availability", "pause", name)
    manager.es("service", "create", "--name", "photos", "--constraint", "node.role==worker", "--stop-grace-period", "0s",
               "--mount", "source=photos,target=/data", *shell("while sleep 0.2; do date >>/data/log; done"))
    for name in ("w2", "small"):
        manager.es("node", "update", "--availability", "active", name)
    add_photos(data_of(lab["w1"]), FILES, 0)
    with open(f"{data_of(lab['w1'])}/film", "wb") as film:
        film.write(os.urandom(FILM_BYTES))
    return lab


def test_export_writes_no_copy(lab):
    before = written_bytes(lab["w1"])
    lab["m1"].es("volume", "export", "photos", f"{lab.directory}/photos.tar", timeout=300)
    assert written_bytes(lab["w1"]) - before < FILM_BYTES / 4
    with tarfile.open(f"{lab.directory}/photos.tar") as archive, open(f"{data_of(lab['w1'])}/film", "rb") as film:
        assert archive.extractfile(next(one for one in archive if one.name == "./film")).read() == film.read()


def test_target_without_room(lab):
    (task,) = lab["m1"].running("photos")
    before = written_bytes(lab["small"])
    lab["m1"].expect_refusal("the copy needs 1", "volume", "move", "photos", "small", timeout=300)
    assert written_bytes(lab["small"]) - before < 5 << 20
    assert [one["ID"] for one in lab["m1"].running("photos")] == [task["ID"]]


def test_passes_read_what_has_changed(lab):
    manager, owner = lab["m1"], lab["w1"]
    manager.es("node", "update", "--availability", "drain", "small")
    make_pass(manager, lab["w2"], "photos")
    make_pass(manager, lab["w2"], "photos")
    os.rename(f"{data_of(owner)}/upload/00001", f"{data_of(owner)}/album")
    before = proc_number(owner, "io", "rchar")
    make_pass(manager, lab["w2"], "photos")
    assert proc_number(owner, "io", "rchar") - before < 5 << 20
    manager.es("volume", "move", "photos", "w2", timeout=300)
    assert len(os.listdir(f"{data_of(lab['w2'])}/album")) == 50
    assert sum(len(names) for _, _, names in os.walk(data_of(lab["w2"]))) == FILES + 2
    assert proc_number(owner, "status", "VmHWM") < 64 << 10
