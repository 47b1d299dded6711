"""The card of a database loses a part of a file at rest. The mirror takes over, or the command that `status` names brings it back."""
import pathlib

import pytest

from lib.advice import follow_advice
from lib.dying_cards import site_fixture  # noqa: F401
from lib.waiting import wait_for


def repair(site, problem):
    follow_advice(site.third, "volume-damaged", problem["Name"])
    site.check_data()


def remove_old_copies(site, mark):
    def find():
        names = [name for name in site.third.es("volume", "ls", "-q").split() if "." in name]
        assert sorted(name.partition("-")[0] for name in names if ".replaced-" not in name) == [f"db.{mark}", f"dumps.{mark}"]
        return names
    site.third.es("volume", "rm", *wait_for("the copies of both volumes", find, 60))


@pytest.mark.parametrize("fault", ["zeros", "e2fsck", "zeros without a reboot"])
def test_damage_fails_over(site, fault):
    site.wait_until_armed()
    site.let_file_rest()
    if fault == "e2fsck":
        site.lose_file(site.owner)
    else:
        site.owner.card.fail("zeros", site.place_on(site.owner))
    if fault == "zeros":
        site.owner.cut_power()
        site.owner.power_on()
    elif fault == "zeros without a reboot":
        site.third.expect_refusal("disk", "volume", "verify", "db", timeout=240)
    site.wait_for_problem("failed-over", f"the disk of {site.owner.name}", site.resting_file)
    site.check_data()
    remove_old_copies(site, "abandoned")


def test_move_to_a_third_board(site):
    """Without a failover, the new owner gets the damaged file, so the old mirror must be kept before it follows that one."""
    site.wait_until_armed()
    site.third.es("service", "update", "-d", "--failover", "off", "db")
    site.let_file_rest()
    site.owner.card.fail("zeros", site.place_on(site.owner))
    site.third.es("volume", "move", "db", site.third.name, timeout=600)
    problem = site.wait_for_problem("volume-damaged", f"the disk of {site.owner.name}", site.resting_file, "db.mirror-", "dumps.mirror-")
    site.third.expect_refusal(f"the disk of {site.owner.name}", "volume", "verify", "db")
    repair(site, problem)
    remove_old_copies(site, "mirror")
    site.third.es("service", "update", "-d", "--failover", "30s", "db")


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
    repair(site, problem)
