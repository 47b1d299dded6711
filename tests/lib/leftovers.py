"""What remains of a lab that was killed with SIGKILL: no processes, but its directory and cgroups."""
import contextlib
import glob
import os
import shutil

from .waiting import wait_for

CGROUPS = "/sys/fs/cgroup"


def process_identity(pid):
    """A process id and its start time, because the id alone may belong to a new process. None: it
    has ended."""
    try:
        with open(f"/proc/{pid}/stat") as file:
            return [pid, int(file.read().rpartition(")")[2].split()[19])]
    except OSError:
        return None


def cgroups_of(tasks):
    trees = [CGROUPS, *(entry.path for entry in os.scandir(CGROUPS) if entry.is_dir())]
    paths = [os.path.join(tree, parent, task) for tree in trees for task in tasks
             for parent in ("edgeswarm", "edgeswarm/unreserved")]
    return [path for path in paths if os.path.isdir(path)]


def freezer_states(tasks):
    """The files `freezer.state` of these tasks. Only cgroup v1 has them."""
    return [state for path in cgroups_of(tasks) if os.path.exists(state := f"{path}/freezer.state")]


def thaw(tasks):
    """Under cgroup v1, a frozen process does not end by SIGKILL until it is thawed."""
    for path in freezer_states(tasks):
        with contextlib.suppress(FileNotFoundError), open(path, "r+") as file:
            file.write("THAWED")


def remove_cgroups(tasks):
    """Pre: their processes were killed. The kernel may need a moment to remove them."""
    thaw(tasks)
    for path in cgroups_of(tasks):
        wait_for(f"{path} to be empty", lambda path=path: try_remove(path), timeout=10)


def try_remove(path):
    try:
        os.rmdir(path)
    except FileNotFoundError:
        pass
    except OSError:
        return False
    return True


def remove_lab(directory):
    """Removes the directory of a dead lab, and the cgroups of the tasks in it."""
    remove_cgroups([os.path.basename(path) for path in glob.glob(f"{directory}/*/run/tasks/*")])
    shutil.rmtree(directory, ignore_errors=True)


def remove_dead_labs(pattern):
    for directory in glob.glob(pattern):
        owner = owner_of(directory)
        if owner and process_identity(owner[0]) != owner:
            remove_lab(directory)


def owner_of(directory):
    """The process that made this lab. None: not a lab, or not complete yet."""
    try:
        with open(os.path.join(directory, "owner")) as file:
            pid, start_time = (int(word) for word in file.read().split())
            return [pid, start_time]
    except (OSError, ValueError):
        return None
