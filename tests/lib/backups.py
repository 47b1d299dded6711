"""Makes backups of a lab's cluster, destroys boards, and restores on fresh ones."""
import os
import shutil
import subprocess
import tarfile

PASSPHRASE = "correct horse battery staple"
STATE_ONLY = ("--no-images", "--no-volumes")
COMMAND_TIMEOUT_S = 600  # for a database of some hundred megabytes


def key_flags(lab):
    return "--key-file", lab.write("backup.key", PASSPHRASE + "\n")


def back_up(board, *flags, name="site.backup"):
    """Returns the path of a complete backup. `flags`: such as --no-images."""
    path = os.path.join(board.lab.directory, name)
    board.es("backup", "create", *key_flags(board.lab), *flags, path, timeout=COMMAND_TIMEOUT_S)
    return path


def read(lab, command, *words, **options):
    """Runs `backup inspect` or `backup extract`, which need no board, and returns its CompletedProcess."""
    return subprocess.run([lab.binary, "backup", command, *key_flags(lab), *words], capture_output=True, text=True, check=False, **options)


def extract(lab, path, volume):
    """Returns the open archive of the volume."""
    archive = f"{lab.directory}/{os.path.basename(volume)}.tar"
    result = read(lab, "extract", path, volume, archive)
    assert result.returncode == 0, result.stderr
    return tarfile.open(archive)


def inspect(lab, path):
    """The lines of `backup inspect` for a backup that is intact and complete."""
    result = read(lab, "inspect", path)
    assert result.returncode == 0, result.stderr
    return result.stdout.splitlines()


def destroy(*boards):
    """The boards lose their power and their cards. power_on() then gives a fresh board with the same name."""
    for board in boards:
        board.power_off()
    for board in boards:
        shutil.rmtree(board.data_dir, ignore_errors=True)


def restore(board, path, *flags, wait_s=None, expected_status=0):
    """Restores on a board that is in no cluster, and returns all that the command has printed.

    `wait_s`: for surviving boards; 0 if there are none. By default, that of the command.
    """
    waiting = () if wait_s is None else ("--wait", f"{wait_s}s")
    result = board.call("restore", *key_flags(board.lab), *waiting, *flags, path, timeout=COMMAND_TIMEOUT_S)
    assert result.returncode == expected_status, result.stdout + result.stderr
    return result.stdout + result.stderr
