"""The card of a database loses a part of a file at rest. The command that `status` names brings it back."""
import pytest

from lib.dying_cards import site  # noqa: F401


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


def test_unreadable_block(site):
    site.wait_until_armed()
    site.let_file_rest()
    site.owner.card.fail("unreadable", site.place_on(site.owner))
    site.third.expect_refusal("cannot read", "volume", "verify", "db", timeout=240)
    problem = site.wait_for_problem("volume-damaged", f"the disk of {site.owner.name}", site.resting_file)
    site.write_rows()
    assert site.third.es("volume", "ls").count("failover armed") == 2
    follow_advice(site, problem)
