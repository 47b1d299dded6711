"""The card of a database's mirror fails. The database goes on, `status` names that card, and the mirror is repaired or replaced."""
import pytest

from lib.dying_cards import site_fixture  # noqa: F401


@pytest.mark.parametrize("fault", ["zeros", "unreadable", "e2fsck", "drop-writes"])
def test_silent_damage(site, fault):
    site.wait_until_armed()
    site.write_rows()
    if fault == "e2fsck":
        site.lose_file(site.mirror)
    elif fault == "drop-writes":
        site.drop_writes(site.mirror)
    else:
        site.mirror.card.fail(fault, site.place_on(site.mirror))
        site.third.expect_refusal(f"the mirror on {site.mirror.name} was repaired", "volume", "verify", "db", timeout=240)
    site.wait_for_problem("mirror-differed", f"db: its mirror on {site.mirror.name}")
    site.check_mirror()
    site.check_data()


@pytest.mark.parametrize(("fault", "text"), [("read-only", "is read-only"), ("hang", "does not respond")])
def test_card_stops(site, fault, text):
    site.wait_until_armed()
    failed = site.mirror
    failed.card.fail(fault)
    try:
        site.wait_for_commit(60)
        site.wait_for_problem("disk-failed", failed.name, text)
        site.mirror = site.third
        site.write_rows()
        site.check_data()
    finally:
        failed.replace_card_by_copy()
