"""A host directory that cannot be saved at one instant with the rest of its task."""
import os
import subprocess

from lib.backups import extract, key_flags
from lib.programs import SLEEPER

CHURN = "import itertools\nfor n in itertools.count(): open(f'{n % 50}', 'wb').write(str(n).encode() * 99_999)"


def test_the_volumes_and_the_other_directories_are_saved(lab):
    """No task writes these files, so the freeze does not stop the writes, and the error names no directory."""
    board = lab.form(["m1"], [])
    quiet, busy = (os.path.dirname(lab.write(f"{name}/row", name)) for name in ("quiet", "busy"))
    board.es("service", "create", "--name", "app", "--mount", "src=db,dst=/db,volume-label=edgeswarm.volume.freeze-timeout=100ms",
             "--mount", f"type=bind,src={quiet},dst=/quiet", "--mount", f"type=bind,src={busy},dst=/busy", *SLEEPER)
    board.es("exec", "app", "sh", "-c", "echo -n rows >/db/row")
    file = f"{lab.directory}/site.backup"
    with subprocess.Popen(["python3", "-c", CHURN], cwd=busy) as writer:
        try:
            made = board.call("backup", "create", "--no-images", *key_flags(lab), file, timeout=300)
        finally:
            writer.kill()
    lacking = [line for line in made.stderr.splitlines() if "the backup lacks" in line]
    assert made.returncode == 1 and lacking and all(f"lacks directory {busy} of" in line for line in lacking), made.stderr
    for name, row in (("db", b"rows"), (quiet, b"quiet")):
        with extract(lab, file, name) as archive:
            assert archive.extractfile("./row").read() == row
