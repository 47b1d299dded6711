"""Users read the same list of differences from Docker Compose that the differential test accepts."""
from differential.accepted import PAGE, page


def test_the_page_is_current():
    assert PAGE.read_text() == page(), "run python3 tests/differential/accepted.py"
