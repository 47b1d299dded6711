"""The copies of a named volume on the boards' disks, and a program that records how it uses one."""
import pathlib

from .programs import shell
from .waiting import wait_for

# Takes two seconds to close, so a successor that does not wait would open the volume before that.
RECORDER_SCRIPT = "trap 'sleep 2; echo closed >>/data/log; exit' TERM; echo opened >>/data/log; sleep 1d & wait"
RECORDER = shell(RECORDER_SCRIPT)


def mount(volume, *options, target="/data"):
    return "--mount", ",".join((f"src={volume}", f"dst={target}", *options))


def copies_of(lab, volume):
    """For each board that has the volume, with or without power, the words in its file `log`."""
    logs = {name: pathlib.Path(board.data_dir, "volumes", volume, "_data/log") for name, board in lab.boards.items()}
    return {name: log.read_text().split() if log.exists() else [] for name, log in logs.items() if log.parent.exists()}


def wait_for_copies(lab, volume, **wanted):
    """Waits until only these boards have the volume, with these words in its log: w1="opened closed"."""
    def reached():
        assert {name: " ".join(words) for name, words in copies_of(lab, volume).items()} == wanted
        return True
    wait_for(f"the copies of {volume}", reached, 30)


def wait_for_pending(manager, service, *words):
    """Waits until a task of the service is pending, with all these words in its reason."""
    def reached():
        reasons = [task["Status"].get("Err", "") for task in manager.tasks(service) if task["Status"]["State"] == "pending"]
        assert any(all(word in reason for word in words) for reason in reasons), reasons
        return True
    wait_for(f"a pending task of {service} that names {words}", reached, 30)


def reason_while_down(volume, node):
    return (f"volume {volume} is on {node}, which is down; bring {node} back; "
            f"as a last resort, `edgeswarm volume abandon {volume}` starts empty, and loses all its data")
