"""What `doctor --site` says about the loss of a board."""
import os

from lib.programs import SLEEPER
from lib.waiting import wait_for


def test_host_directory_on_one_board(lab):
    """A service that only reads a directory cannot move to a board that lacks it."""
    manager = lab.form(("m1",), ("w1",))
    parent = os.path.dirname(lab.write("disks/empty", ""))
    for board in lab.boards.values():
        board.machine.run("mount", "-t", "tmpfs", "tmpfs", parent)
    lab["w1"].machine.run("mkdir", f"{parent}/pages")
    manager.es("service", "create", "--name", "web", "--mount", f"type=bind,src={parent}/pages,dst=/pages,readonly", *SLEEPER)

    def stopped():
        return {one["Node"]: one.get("Stopped") for one in manager.get("/edgeswarm/v1/overview/losses")}["w1"]
    assert stopped() == {"web": "no other board can run it"}
    manager.machine.run("mkdir", f"{parent}/pages")
    wait_for("the report of the directory", lambda: not stopped(), 30, 0.5)
