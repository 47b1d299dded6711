"""Finds the API socket that a task has bound at /api.sock."""
import os


def pid_of(board, task):
    """A process of the task, as this machine numbers it. The socket is /proc/PID/root/api.sock."""
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{name}/mountinfo") as file:
                if f"/tasks/{task['ID']}/docker.sock /api.sock " in file.read():
                    return name
        except OSError:
            pass
    raise AssertionError(f"expected a process of {task['ID']} on {board.name} that has its own socket")
