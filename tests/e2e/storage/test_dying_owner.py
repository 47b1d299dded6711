"""The card of a database stops working, or forgets. The mirror takes over without a command."""
import time

import pytest

from lib.dying_cards import site_fixture  # noqa: F401
from lib.waiting import TIMEOUT_SCALE

MAX_OUTAGE_S = 90


@pytest.mark.parametrize(("fault", "text"), [("read-only", "is read-only"), ("hang", "does not respond")])
def test_card_stops(site, fault, text):
    site.wait_until_armed()
    site.write_rows()
    site.owner.card.fail(fault)
    began = time.monotonic()
    try:
        site.wait_for_commit(2 * MAX_OUTAGE_S)
        outage_s = time.monotonic() - began
        site.wait_for_problem("failed-over", f"{site.owner.name} was lost")
        site.wait_for_problem("disk-failed", site.owner.name, text)
        site.check_data()
    finally:
        site.owner.replace_card_by_copy()
    print(f"the database answers after {outage_s:.0f} s")
    assert outage_s <= MAX_OUTAGE_S * TIMEOUT_SCALE


def test_card_drops_writes(site):
    site.wait_until_armed()
    site.drop_writes(site.owner)
    site.wait_for_problem("failed-over", f"{site.owner.name} was lost; its disk has lost writes")
    site.check_data()
