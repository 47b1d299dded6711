"""Differential backups on exFAT: what they store, the commands that read them, and what leads to a new full file."""
import os
import pathlib
import shutil
import subprocess
import tarfile

import pytest

from lib.archives import archive_of_layers, busybox_layer, random_layer
from lib.backup_disk import EXFAT, YEARLY, ExfatDisk, base_of, number_of
from lib.backups import COMMAND_TIMEOUT_S, back_up, destroy, extract, inspect, key_flags, read, restore
from lib.status import problems
from lib.waiting import wait_for

pytestmark = pytest.mark.story

TABLE_BYTES = 8 << 20
LAYER_BYTES = 200_000
OVERHEAD_BYTES = 50_000


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists(EXFAT) or not os.path.exists("/dev/fuse"):
        pytest.skip("needs /dev/fuse and the programs for exFAT (./dev tools e2e)")
    manager = lab.form(("m1",), ("w1",), with_image=False)
    lab.shared_layer = busybox_layer(lab)
    load_new_image(lab)
    lab["w1"].es("volume", "create", "db")
    lab.volume = pathlib.Path(lab["w1"].data_dir, "volumes/db/_data")
    for name, size in (("table", TABLE_BYTES), ("renamed", 300_000), ("removed", 10), ("shortened", 30_000)):
        (lab.volume / name).write_bytes(os.urandom(size))
    wait_for("the volume's record", lambda: manager.get("/edgeswarm/v1/volumes/db/copies"))
    lab.disk = ExfatDisk(lab["w1"], 128)
    lab.disk.mount()
    result = lab.disk.schedule(manager, "--keep", "2", YEARLY)
    assert result.returncode == 0, result.stderr
    lab.board("new")
    return lab


def load_new_image(lab):
    lab.load_everywhere(lab.write("app.tar", archive_of_layers([lab.shared_layer, random_layer(LAYER_BYTES)], "app:1")), ["m1"])


def run(lab, warning=""):
    """Returns the new file."""
    result = lab["m1"].call("backup", "run", timeout=COMMAND_TIMEOUT_S)
    assert result.returncode == 0 and warning in result.stderr and ("WARNING" in result.stderr) == bool(warning), result.stderr
    cause = problems(lab["m1"]).get(("backup-warning", ""), {}).get("Cause", "")
    assert warning in cause and bool(cause) == bool(warning), cause
    return lab.disk.files()[-1]


def contents(directory):
    return {file.name: hash(file.read_bytes()) for file in directory.iterdir()}


def flip_a_bit(path):
    with open(path, "r+b") as file:
        middle = os.path.getsize(path) // 2
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, middle)[0] ^ 1]), middle)


def test_stores_changed_blocks(lab):
    flip_a_bit(lab.volume / "table")
    (lab.volume / "renamed").rename(lab.volume / "new name")
    (lab.volume / "removed").unlink()
    (lab.volume / "added").write_text("new")
    os.truncate(lab.volume / "shortened", 10_000)
    file = run(lab)
    assert base_of(file) == 1 and file.stat().st_size < OVERHEAD_BYTES


def test_stores_changed_layers(lab):
    load_new_image(lab)
    file = run(lab)
    assert base_of(file) == 1 and LAYER_BYTES < file.stat().st_size < LAYER_BYTES + OVERHEAD_BYTES
    lab.base, lab.differential = (shutil.copy(one, lab.directory) for one in (lab.disk.files()[0], file))
    lab.saved = contents(lab.volume)


def test_create_makes_one_complete_file(lab):
    os.mkdir(f"{lab.directory}/alone")
    inspect(lab, back_up(lab["m1"], name="alone/site.backup"))


def test_inspect_and_extract(lab):
    assert ["Base:", os.path.basename(lab.base)] in [line.split() for line in inspect(lab, lab.differential)]
    with open(lab.differential, "rb") as file:
        assert read(lab, "inspect", "-", stdin=file, cwd=lab.directory).returncode == 0
    with extract(lab, lab.differential, "db") as tar:
        assert {os.path.basename(one.name): hash(tar.extractfile(one).read()) for one in tar if one.isfile()} == lab.saved


def test_names_from_the_list(lab, tmp_path):
    """The files stay on their disk, and the live volume as it is."""
    manager, name, live = lab["m1"], os.path.basename(lab.differential), contents(lab.volume)
    assert name in manager.es("backup", "ls")
    assert "db" in manager.es("backup", "inspect", *key_flags(lab), name, cwd=tmp_path)
    manager.es("backup", "extract", *key_flags(lab), name, "db", "db.tar", cwd=tmp_path)
    with tarfile.open(tmp_path / "db.tar") as tar:
        assert {os.path.basename(one.name): hash(tar.extractfile(one).read()) for one in tar if one.isfile()} == lab.saved
    assert manager.es("volume", "restore", *key_flags(lab), "--as", "yesterday", name, "db", cwd=tmp_path) == "yesterday"
    assert contents(pathlib.Path(manager.data_dir, "volumes/yesterday/_data")) == lab.saved and contents(lab.volume) == live
    manager.es("volume", "rm", "yesterday")


@pytest.mark.parametrize("fault", ["missing", "damaged", "another backup"])
def test_each_reader_names_a_bad_base(lab, fault, tmp_path):
    file, base = shutil.copy(lab.differential, tmp_path), tmp_path / os.path.basename(lab.base)
    if fault == "damaged":
        flip_a_bit(shutil.copy(lab.base, base))
    if fault == "another backup":
        shutil.copy(f"{lab.directory}/alone/site.backup", base)
    for result in (read(lab, "inspect", file), read(lab, "extract", file, "db", tmp_path / "db.tar"),
                   lab["new"].call("restore", *key_flags(lab), file), lab["m1"].call("volume", "restore", *key_flags(lab), file, "db")):
        assert result.returncode == 1 and base.name in result.stderr and fault in result.stderr, result
    assert contents(lab.volume) == lab.saved and not lab["new"].has_leader() and not (tmp_path / "db.tar").exists()


def test_volume_restore(lab):
    (lab.volume / "table").write_text("a mistake")
    lab["m1"].es("volume", "restore", *key_flags(lab), "--node", "w1", lab.differential, "db")
    assert contents(lab.volume) == lab.saved


def test_large_difference_leads_to_a_full_file(lab):
    """The first file is the only scheduled one, which no run by hand pushes out."""
    (lab.volume / "table").write_bytes(os.urandom(TABLE_BYTES))
    for wanted in ({1: None, 3: 1, 4: 1}, {1: None, 4: 1, 5: None}, {1: None, 5: None, 6: 5}):
        run(lab)
        assert {number_of(file): base_of(file) for file in lab.disk.files()} == wanted


def test_bad_base_leads_to_a_full_file(lab):
    lab.disk.files()[0].unlink()
    damaged = lab.disk.files()[0]
    flip_a_bit(damaged)
    full = run(lab, f"{damaged.name} is damaged")
    assert base_of(full) is None and base_of(run(lab)) == number_of(full)
    full.unlink()
    assert base_of(run(lab, "is missing")) is None


def test_new_passphrase_leads_to_a_full_file(lab):
    key = ("--key-file", lab.write("other.key", "another long passphrase"))
    lab["m1"].es("backup", "schedule", *key, "--node", "w1", "--dir", lab.disk.mount_point, YEARLY, timeout=COMMAND_TIMEOUT_S)
    file = lab.disk.files()[-1]
    assert base_of(file) is None
    subprocess.run([lab.binary, "backup", "inspect", *key, file], check=True, stdout=subprocess.DEVNULL)


def test_restore(lab):
    image = lab["m1"].es("image", "ls", "-q", "app:1")
    lab.disk.unmount()
    destroy(lab["m1"], lab["w1"])
    restore(lab["new"], lab.differential, wait_s=0)
    assert contents(pathlib.Path(lab["new"].data_dir, "volumes/db/_data")) == lab.saved
    assert lab["new"].es("image", "ls", "-q", "app:1") == image
