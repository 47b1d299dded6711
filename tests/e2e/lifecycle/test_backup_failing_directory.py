"""A host directory that cannot be saved at one instant with the rest of its task."""
import os

from lib.backups import extract, key_flags
from lib.programs import SLEEPER

MAX_GROUP = 128


def test_the_volumes_are_saved_without_it(lab):
    """It is one member too many. That error names no directory, as that of a freeze which takes too long does not."""
    board = lab.form(["m1"], [])
    photos = os.path.dirname(lab.write("photos/row", "wedding"))
    for number in range(3):
        mounts = [f"src=v{one},dst=/v{one}" for one in range(number, MAX_GROUP, 3)] + [f"type=bind,src={photos},dst=/photos"]
        board.es("service", "create", "--name", f"app{number}", *(word for mount in mounts for word in ("--mount", mount)), *SLEEPER)
    board.es("exec", "app0", "sh", "-c", "echo -n rows >/v0/row")
    file = f"{lab.directory}/site.backup"
    made = board.call("backup", "create", "--no-images", *key_flags(lab), file, timeout=300)
    lacking = [line for line in made.stderr.splitlines() if "the backup lacks" in line]
    assert made.returncode == 1 and len(lacking) == 1 and f"lacks directory {photos} of" in lacking[0], made.stderr
    with extract(lab, file, "v0") as archive:
        assert archive.extractfile("./row").read() == b"rows"
