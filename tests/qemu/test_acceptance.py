"""`./dev acceptance` on one emulated board. Unlike a board of the lab, it has its own kernel, disk and watchdog."""
import contextlib

from guests.debian import DebianGuest
from lib.acceptance import AcceptanceRun, state_of
from lib.laptop import Laptop


def test_one_board(lab):
    """The command finds the package of `./dev package`, enables the memory controller, and puts cmdline.txt back."""
    with contextlib.closing(Laptop(lab)) as laptop:
        board = DebianGuest(lab, "pi-1", laptop).power_on()
        before = state_of(board)
        run = AcceptanceRun(laptop, "pi@pi-1 --yes --duration 40")
        assert run.finish() == 0
        print(run.report)
        assert run.checks("not tested") == {"temperature", "voltage", "failover", "floating address", "pulled plug"}
        assert "it changed cmdline.txt" in run.report
        run.expect_anonymous_report()
        assert state_of(board) == before
