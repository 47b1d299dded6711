"""Power cuts of sound cards, and the restore of a volume, raise no alarm, and cause no new mirror. ES_POWER_CUTS sets their number."""
import glob
import os
import pathlib
import random
import tarfile
import time

from lib.backups import back_up, inspect, key_flags
from lib.dying_cards import site_fixture  # noqa: F401
from lib.postgresql import RowWriter, query
from lib.status import problems
from lib.waiting import wait_for


def mirrors(site):
    """A mirror that is made again has another directory."""
    return {(board.name, pathlib.Path(path).parent.name, os.stat(path).st_ino)
            for board in site.lab.boards.values() for path in glob.glob(f"{board.data_path()}/volumes/.mirrors/*/_data")}


def expect_no_alarm(site, before):
    site.write_rows()
    assert not [one for one in problems(site.third)
                if one[0].startswith(("volume-", "mirror-differed", "mirror-set", "copy-", "disk-failed"))]
    assert mirrors(site) == before


def test_power_cuts(site):
    before = mirrors(site)
    for number in range(int(os.environ.get("ES_POWER_CUTS", "3"))):
        boards = ([site.owner], [site.owner, site.mirror, site.third], [site.mirror], [site.owner])[number % 4]
        with RowWriter([site.third], -1_000_000 + 1000 * number) as writer:
            writer.wait_for_commits(120)
            time.sleep(random.uniform(0, 9))  # the moment of the cut, within one interval of the passes
            for board in boards:
                board.cut_power()
        for board in boards:
            board.power_on()
        expect_no_alarm(site, before)
        assert writer.lost(site.third) == []
        print(f"cut {number + 1}", flush=True)
    site.check_data()


def test_restore(site):
    before = mirrors(site)
    path = back_up(site.third)
    query(site.third, "DROP TABLE archive")
    site.third.es("volume", "restore", *key_flags(site.lab), path, "db", timeout=300)
    site.check_data()
    expect_no_alarm(site, before)

    (old,) = [name for name in site.third.es("volume", "ls", "-q").split() if name.startswith("db.")]
    assert old not in " ".join(inspect(site.lab, back_up(site.third)))
    site.third.es("volume", "rm", old)
    wait_for("the removal", lambda: not os.path.exists(f"{site.owner.data_path()}/volumes/{old}"), 60)


def test_export_without_a_manager(site):
    site.write_rows()  # The first pass to the mirror may be older than the dump.
    for board in (site.owner, site.third, site.mirror):
        board.cut_power()
    site.mirror.power_on()
    path = f"{site.lab.directory}/dumps.tar"
    wait_for("the export", lambda: "Exporting the mirror" in site.mirror.call("volume", "export", "--mirror", "dumps", path).stderr)
    with tarfile.open(path) as archive:
        assert archive.extractfile("./archive").read().startswith(b"1\n2\n")
