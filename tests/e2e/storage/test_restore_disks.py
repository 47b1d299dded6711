"""A restore writes onto no disk that is not mounted, because the disk would later hide the files on the card."""
import os

from lib.backup_disk import BackupDisk
from lib.backups import back_up, destroy, restore
from lib.programs import SLEEPER


def test_directory_waits_for_its_disk(lab):
    board = lab.form(["m1"], [])
    disk = BackupDisk(board)
    disk.mount()
    (disk.path / "photos").mkdir()
    (disk.path / "photos/row").write_text("saved")
    board.es("service", "create", "--name", "files", "--mount", f"type=bind,src={disk.mount_point}/photos,dst=/photos", *SLEEPER)
    board.es("exec", "files", "touch", "/photos/written")
    file = back_up(board)
    board.machine.run("rm", "-r", f"{disk.mount_point}/photos")
    destroy(board)
    board.power_on()
    assert "mount a disk there" in " ".join(restore(board, file, wait_s=0, expected_status=1).split())
    assert os.listdir(disk.path) == [] and not board.task_ids()
    disk.mount()
    restore(board, file, wait_s=0)
    board.wait_running("files", 1, 60)
    assert board.es("exec", "files", "cat", "/photos/row") == "saved"
