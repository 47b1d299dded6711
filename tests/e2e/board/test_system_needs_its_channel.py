"""A system on trial is kept only if the server of the site's bundles answers, where it did before."""
import contextlib

from lib.slots import FLASHED, Systems
from lib.upgrades import upgrade_state
from lib.waiting import wait_for
from lib.webhooks import Webhooks


def test_trial(lab):
    systems = Systems(lab)
    with contextlib.closing(Webhooks(lab)) as server:
        systems.daemon_flags = (*systems.daemon_flags, *server.daemon_flags)
        with open(systems.daemon_flags[systems.daemon_flags.index("--config") + 1], "a") as settings:
            settings.write(f"\nbundle-url = edgeswarm={server.url}/bundle\n")
        board = systems.board("m1")
        lab.form(("m1",), (), with_image=False)
        assert systems.upgrade(board, systems.system_bundle(systems.system())).returncode == 0
        good, bundle = board.boots[-1], systems.system_bundle(systems.system())
        assert good != FLASHED and len(server.at("/bundle")) == 2
        board.es("upgrade", "--detach", bundle)
        wait_for("a reboot", board.wants_reboot, 60)
    systems.reboot_until("the end of the roll-out", lambda: upgrade_state(board)["State"] != "running", 120)
    assert "could not reach the server of its bundles" in upgrade_state(board)["Error"] and board.boots[-1] == good
    wait_for("the leader's decision", lambda: "the upgrade will begin again" in board.log_tail(200))
    assert "tries again by itself" in upgrade_state(board)["Error"]
    assert systems.upgrade(board, bundle).returncode == 0  # the old system does not reach it either
