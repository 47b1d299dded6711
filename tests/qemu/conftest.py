"""Fixtures of the tests with virtual boards. Run them through `./dev qemu`, which builds what they need."""
import pytest


@pytest.fixture(scope="module", params=["aarch64", "armv7"])
def preset(request):
    """The product, and with it the processor of the board."""
    return request.param
