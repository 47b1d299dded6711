"""Old releases leave nothing behind, and a card can run out of inodes. `./dev bench releases` has the long form."""
import pytest

from lib.many_releases import ManyReleases
from lib.status import status
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def releases(lab):
    return ManyReleases(lab)


def test_nothing_grows(lab, releases):
    releases.ship(7)
    early = releases.sizes()
    releases.ship(7)
    assert all(size <= 1.2 * early[name] for name, size in releases.sizes().items())
    lab["m1"].es("stack", "rollback", "shop", "10")
    lab["m1"].es("image", "tag", "app:11", "app:golden")
    releases.ship(2)
    wait_for("an old image to go", lambda: lab["m1"].call("image", "inspect", "app:12").returncode == 1, 30)
    lab["m1"].es("image", "inspect", "app:golden")


def test_no_inodes(lab, releases):
    volumes = f"{lab['m1'].data_dir}/volumes"
    lab["m1"].machine.run("sh", "-ec", f"mount --mkdir -t tmpfs -o nr_inodes=1000 none {volumes}; mkdir -p {volumes}/logs/_data; "
                                       f"cd {volumes}/logs/_data; touch $(seq 950)")
    wait_for("the problem", lambda: "volume logs holds 951 inodes" in str(status(lab["m1"])["Problems"]), 30, 1)
