"""Devices that only one board has. Boards share /dev, so each gets a directory of its own, at the same path."""
import os


def mount_device_directory(lab):
    """Returns the path of the directory. It has an empty directory by-id."""
    directory = os.path.join(lab.directory, "dev")
    os.mkdir(directory)
    for board in lab.boards.values():
        board.machine.run("sh", "-ec", f"mount -t tmpfs tmpfs {directory}; mkdir {directory}/by-id")
    return directory


def listed_devices(manager, name):
    """The rows of `device ls` for the devices that have this alias."""
    return [row for row in manager.json_lines("device", "ls") if name in row["Aliases"].split(", ")]
