"""The reference page of /edgeswarm/v1 says what the field lists say."""
from api_reference import PAGE, page_text


def test_page_is_up_to_date():
    assert PAGE.read_text() == page_text(), "run tests/check/api_reference.py"
