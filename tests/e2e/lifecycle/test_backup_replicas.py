"""A backup has a volume of the same name from each replica."""
import pytest

from lib.backups import back_up, destroy, key_flags, restore
from lib.programs import shell
from lib.volume_copies import copies_of, mount, wait_for_copies
from lib.waiting import regardless_of_load, wait_for


def test_unused_import_of_another_replica(lab):
    """A board has returned while its data was imported. That import must not pass for the data of the board that is lost."""
    first = lab.form(("m1",), ("w1",))
    first.es("service", "create", "--name", "db", "--replicas", "2", "--env", "NODE={{.Node.Hostname}}", *mount("db"),
             *shell("trap exit TERM; [ -s /data/log ] || echo $NODE >/data/log; sleep 1d & wait"))
    wait_for_copies(lab, "db", m1="m1", w1="w1")
    path, archive = back_up(first), f"{lab.directory}/w1.tar"
    first.es("volume", "export", "--node", "w1", "db", archive)
    destroy(first)

    manager = lab.board("n1")
    with pytest.raises(AssertionError, match="has not ended"):
        manager.call("restore", *key_flags(lab), "--wait", "1h", path, timeout=regardless_of_load(20))
    wait_for("the survivor", lambda: manager.get("/edgeswarm/v1/restore").get("Confirmed") == ["w1"], 60)
    manager.es("volume", "import", "--node", "n1", "db", archive)
    wait_for("the record of the import", lambda: len(manager.get("/edgeswarm/v1/volumes/db/copies")) == 3)
    assert "volume db of m1 waits for a board" in restore(manager, path, wait_s=0, expected_status=1)
    first.power_on()
    first.es("join", manager.es("join-token", "-q", "worker"))
    assert "Restored volume db of m1 to m1" in restore(manager, path, wait_s=0)
    assert copies_of(lab, "db")["m1"] == ["m1"]
