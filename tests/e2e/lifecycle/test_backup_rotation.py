"""What a schedule keeps when files rot or the disk is small, what it claims to have checked, and where its disk may be."""
import os
import pathlib

import pytest

from lib.advice import site_findings
from lib.backup_disk import YEARLY, BackupDisk, base_of, number_of
from lib.backups import COMMAND_TIMEOUT_S, extract, inspect, key_flags
from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story
MIB = 1 << 20


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.form(["m1"], [])
    board.es("service", "create", "--name", "db", "--mount", "src=db,dst=/db", *SLEEPER)
    lab.table = pathlib.Path(board.data_dir, "volumes/db/_data/table")
    lab.table.write_bytes(os.urandom(4 * MIB))
    lab.disk = BackupDisk(board, 400)
    lab.disk.mount()
    return lab


def schedule(lab, passphrase=None):
    """Makes a scheduled backup that pushes the others out. It is a full one if the passphrase is new."""
    lab.key = ("--key-file", lab.write("other.key", passphrase * 12)) if passphrase else key_flags(lab)
    result = lab.disk.schedule(lab["m1"], *lab.key, "--no-images", "--keep", "1", YEARLY)
    assert result.returncode == 0, result.stderr
    return result.stdout + result.stderr


def full_files(lab):
    return [number_of(file) for file in lab.disk.files() if base_of(file) is None]


def damage(file):
    with open(file, "r+b") as opened:
        os.pwrite(opened.fileno(), b"rotten" * 4, file.stat().st_size // 2)


def test_two_full_files_stay(lab):
    for passphrase in "abc":
        assert "verified" in schedule(lab, passphrase)
    assert full_files(lab) == [2, 3]


def test_a_damaged_one_is_not_among_them(lab):
    damage(lab.disk.files()[-1])
    assert "is damaged" in schedule(lab, "c")
    assert full_files(lab) == [2, 4]


def test_the_spare_one_gives_way_on_a_full_disk(lab):
    with lab.disk.full(room_bytes=MIB):
        schedule(lab, "d")
    assert full_files(lab) == [4, 5]


def test_but_not_to_a_damaged_one(lab):
    damage(lab.disk.files()[-1])
    with lab.disk.full(room_bytes=MIB):
        schedule(lab)
    assert full_files(lab) == [4, 6]
    inspect(lab, lab.disk.files()[-1])


def test_a_directory_leaves_room_for_the_volumes_of_its_service(lab):
    """Each of the two would fit alone."""
    photos = pathlib.Path(lab.write("photos/small", "")).parent
    (photos / "large").write_bytes(os.urandom(3 * MIB))
    lab["m1"].es("service", "update", "--mount-add", f"type=bind,src={photos},dst=/photos", "db")
    for file in lab.disk.files():
        file.unlink()
    with lab.disk.full(room_bytes=6 * MIB):
        assert "do not fit" in lab.disk.schedule(lab["m1"], "--no-images", YEARLY).stderr
    with extract(lab, str(lab.disk.files()[-1]), "db") as archive:
        assert archive.extractfile("./table").read() == lab.table.read_bytes()
    lab["m1"].es("service", "update", "--mount-rm", "/photos", "db")


def test_doctor_fails_for_data_on_the_same_disk(lab):
    board = lab["m1"]

    def finding():
        board.es("backup", "run", timeout=COMMAND_TIMEOUT_S)
        return " ".join(site_findings(board, "backup"))
    assert not finding().startswith("WRONG")
    (lab.disk.path / "db").mkdir()
    board.es("volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={lab.disk.mount_point}/db", "beside")
    wait_for("the volume's record", lambda: board.get("/edgeswarm/v1/volumes/beside/copies"))
    assert finding().startswith("WRONG") and "volume beside" in " ".join(board.on_board("doctor", "--site").stdout.split())
    board.es("service", "create", "-d", "--name", "copy", "--mode", "replicated-job", "--label", f"edgeswarm.schedule={YEARLY}",
             "--mount", f"type=bind,src={lab.disk.mount_point},dst=/backups,ro", "busybox", "true")
    board.es("service", "run", "copy")
    assert not finding().startswith("WRONG")
    board.es("service", "rm", "copy")
    board.es("volume", "rm", "beside")
    card = os.path.dirname(lab.write("card/readme", ""))
    lab.disk.schedule(board, "--dir", card, "--allow-system-disk", "--no-images", YEARLY)
    assert finding().startswith("WRONG") and "mirror: volume db" in " ".join(board.on_board("doctor", "--site").stdout.split())


def test_a_base_that_was_not_read_is_not_called_verified(lab):
    """A base above 256 MiB is checked only in each seventh run."""
    lab.table.write_bytes(os.urandom(257 * MIB))
    assert "verified" in schedule(lab, "e")
    damage(lab.disk.files()[-1])
    said = schedule(lab, "e")
    assert base_of(lab.disk.files()[-1]) and "verified" not in said and "but not its base" in said
