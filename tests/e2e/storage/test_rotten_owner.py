"""The card of a database loses a part of a file at rest. The command that `status` names brings it back."""
import pathlib

import pytest

from lib.dying_cards import site_fixture  # noqa: F401


def follow_advice(site, problem):
    site.third.es(*problem["Command"].partition("edgeswarm ")[2].split(), timeout=300)
    site.check_data()


@pytest.mark.parametrize("fault", ["zeros", "e2fsck"])
def test_damage_after_a_reboot(site, fault):
    site.wait_until_armed()
    site.let_file_rest()
    if fault == "zeros":
        site.owner.card.fail("zeros", site.place_on(site.owner))
        site.owner.cut_power()
        site.owner.power_on()
    else:
        site.lose_file(site.owner)
    problem = site.wait_for_problem("volume-damaged", f"the disk of {site.owner.name}", site.resting_file)
    site.wait_until_armed()
    site.third.expect_refusal(f"the disk of {site.owner.name}", "volume", "verify", "db")
    follow_advice(site, problem)
    site.third.es("volume", "rm", problem["Name"])


def test_move_to_a_third_board(site):
    """The new owner gets the damaged file, so the old mirror must be kept before it follows that one."""
    site.wait_until_armed()
    site.let_file_rest()
    site.owner.card.fail("zeros", site.place_on(site.owner))
    site.third.es("volume", "move", "db", site.third.name, timeout=600)
    problem = site.wait_for_problem("volume-damaged", f"the disk of {site.owner.name}", site.resting_file)
    follow_advice(site, problem)
    site.third.es("volume", "rm", problem["Name"])


@pytest.mark.parametrize("occasion", ["verify", "restart"])
def test_unreadable_block(site, occasion):
    """The page cache still has the block, and must not hide the fault."""
    site.wait_until_armed()
    site.let_file_rest()
    pathlib.Path(site.owner.data_path() + site.path_on(site.owner)).read_bytes()
    site.owner.card.fail("unreadable", site.place_on(site.owner))
    if occasion == "restart":
        site.owner.kill_daemon()
        site.owner.start_daemon()
    else:
        site.third.expect_refusal("cannot read", "volume", "verify", "db", timeout=240)
    problem = site.wait_for_problem("volume-damaged", f"the disk of {site.owner.name}", site.resting_file)
    site.write_rows()
    assert site.third.get("/edgeswarm/v1/volumes/db/copies")[0]["FailoverArmed"]
    follow_advice(site, problem)
