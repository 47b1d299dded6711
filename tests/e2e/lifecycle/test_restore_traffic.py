"""A restore sends a volume compressed, because the link to its board may be slow."""
import os
import pathlib

from lib.backups import back_up, key_flags
from lib.programs import SLEEPER
from lib.releases import received_bytes


def test_board_receives_little_more_than_the_backup_has(lab):
    manager = lab.form(("m1",), ("w1",))
    manager.es("service", "create", "--name", "db", "--constraint", "node.role==worker", "--stop-grace-period", "0s",
               "--mount", "source=data,target=/data", *SLEEPER)
    data = pathlib.Path(lab["w1"].data_dir, "volumes/data/_data")
    # A page of this table is a quarter full, and the photo does not shrink.
    files = {"table": b"".join(os.urandom(1024) + bytes(3072) for _ in range(5_000)), "photo": os.urandom(1 << 20)}
    for name, content in files.items():
        (data / name).write_bytes(content)
    path = back_up(manager, "--no-images")
    (data / "table").write_bytes(b"damaged")
    before = received_bytes(lab["w1"].machine)
    manager.es("volume", "restore", *key_flags(lab), path, "data", timeout=120)
    assert received_bytes(lab["w1"].machine) - before < 1.3 * os.path.getsize(path)
    assert {one.name: one.read_bytes() for one in data.iterdir()} == files
