"""Images and volumes in a backup: they come back when their boards are lost, and never replace those of a board that survives."""
import os
import re

import pytest

from lib.advice import commands_in, follow_advice
from lib.backups import back_up, destroy, inspect, key_flags, restore
from lib.outages import placing_on, set_failover
from lib.programs import shell
from lib.status import problems
from lib.volume_copies import copies_of, mount, wait_for_copies, wait_for_pending
from lib.waiting import regardless_of_load, wait_for

pytestmark = pytest.mark.story

# Each start adds a word, so a log that begins with another one is that of a volume that was created empty.
WRITER = shell("trap exit TERM; [ -s /data/log ] && echo again >>/data/log || echo first >/data/log; sleep 1d & wait", "app:1")
SMALL_WAIT_S = 15  # for boards that are up, and at their old addresses


@pytest.fixture(scope="module")
def lab(lab):
    first = lab.form(("m1",), ("w1", "w2"), with_image=False)
    set_failover(first, startup_grace=3)
    # With two platforms, services are pinned to an index, which `image save` would lose.
    lab.load_everywhere(lab.image("app:1", "arm64=" + lab.write("arm64", "not a program") + ",amd64"), ["m1"])
    lab.load_everywhere(lab.image("tool:1"), ["w2"])
    lab.tool = lab["w2"].es("image", "ls", "-q", "tool:1")
    for volume, board in (("db", "w1"), ("files", "w2")):
        with placing_on(lab, board):
            first.es("service", "create", "-d", "--name", volume, *mount(volume, "volume-label=kind=test"), *WRITER)
            first.wait_running(volume, 1)
    wait_for_copies(lab, "db", w1="first")
    wait_for_copies(lab, "files", w2="first")
    lab.backup = back_up(first)
    return lab


def note(lab, board, volume, word):
    with open(f"{lab[board].data_dir}/volumes/{volume}/_data/log", "a") as log:
        print(word, file=log)


def remove_copy_of_backup(manager, output, reason):
    """The restore has imported volume db under another name, for that reason."""
    found = re.search(rf"is on this node as volume (db\.restored-\w+): {reason}", output)
    assert found, output
    with open(f"{manager.data_dir}/volumes/{found[1]}/_data/log") as log:
        assert log.readline() == "first\n"
    manager.es("volume", "rm", found[1])


def test_contents(lab):
    """The backup has the images and volumes of all boards."""
    rows = [line.split() for line in inspect(lab, lab.backup)]
    for row in (["images", "app:1", "m1"], ["images", "tool:1", "w2"], ["volume", "db", "w1"], ["volume", "files", "w2"]):
        assert row in [one[:3] for one in rows], rows


def test_volume_restore_ignores_no_argument(lab):
    """A flag that cannot apply is refused before the data changes, and a new volume does not pass for a restored one."""
    manager, from_volume = lab["m1"], ("volume", "restore", "--from-volume")
    manager.expect_refusal("no such volume from w2", "volume", "restore", *key_flags(lab), "--node", "w2", lab.backup, "db")
    manager.expect_refusal("leave out --key-file", *from_volume, *key_flags(lab), "files", "db")
    for target in ("db", "typo"):
        manager.expect_refusal(f"volume {target} is not on w2", *from_volume, "--node", "w2", "files", target)
    assert "it was created" in manager.call(*from_volume, "files", "typo").stderr
    manager.es("volume", "rm", "typo")
    assert copies_of(lab, "db") == {"w1": ["first"]}


def test_owner_survives_or_is_lost(lab):
    """A board that survives keeps its volume and its task. The volume of one that is away comes from the backup."""
    note(lab, "w1", "db", "newer")
    note(lab, "w2", "files", "newer")
    lab["w2"].power_off()
    lab["m1"].expect_refusal("lacks volume files of w2", "backup", "create", *key_flags(lab), lab.backup)
    assert os.path.exists(f"{lab.backup}.incomplete")  # the restore below shows that the complete one has stayed
    destroy(lab["m1"])
    shims = lab["w1"].shims()
    output = restore(lab.board("n1"), lab.backup, wait_s=SMALL_WAIT_S)
    assert "Restored volume files of w2 to n1" in output, output
    remove_copy_of_backup(lab["n1"], output, "that board still has it")
    wait_for_copies(lab, "files", w2="first newer", n1="first again")
    assert copies_of(lab, "db") == {"w1": ["first", "newer"]} and lab["w1"].shims() == shims


def test_owner_returns(lab):
    """A task has opened the restored data, so that stays in use. The board's copy is kept, and the user can still choose it."""
    manager = lab["n1"]
    shims = manager.shims()
    lab["w2"].power_on()
    kind, name = wait_for("the old copy", lambda: [key for key in problems(manager) if key[1].startswith("files.abandoned-")], 90)[0]
    wait_for_copies(lab, "files", n1="first again")
    assert kind == "copy-set-aside" and manager.shims() == shims and copies_of(lab, name)["w2"][:2] == ["first", "newer"]
    manager.es(*commands_in(problems(manager)[kind, name]["Cause"])[0], timeout=120)
    wait_for("the board's data", lambda: copies_of(lab, "files")["n1"][:2] == ["first", "newer"])
    manager.es("volume", "move", "files", "w2", timeout=120)
    wait_for("the task on w2", lambda: manager.placement("files") == {"w2": 1}, 60)


def test_move_after_the_backup(lab):
    """The old owner no longer has the volume, and gets neither an empty one nor that of the backup. The new one goes on."""
    lab["n1"].es("node", "rm", "--force", "m1")
    lab.backup = back_up(lab["n1"])
    lab["n1"].es("volume", "move", "db", "w2", timeout=120)
    wait_for_copies(lab, "db", w2="first newer again")
    destroy(lab["n1"])
    manager = lab.board("n2")
    remove_copy_of_backup(manager, restore(manager, lab.backup, wait_s=SMALL_WAIT_S), "w2 has a newer copy")
    wait_for("its task", lambda: manager.placement("db") == {"w2": 1}, 60)
    wait_for_copies(lab, "db", w2="first newer again")


def test_mirror_after_the_backup(lab):
    """The backup has no stamp, because the mirror is from after it. So the mirror may be newer, and is offered instead."""
    manager = lab["n2"]
    manager.es("node", "rm", "--force", "n1")
    lab.backup = back_up(manager)
    note(lab, "w2", "db", "mirrored")
    manager.es("node", "update", "--availability", "drain", "n2")
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=1m", "db")
    wait_for("a complete mirror", lambda: "db w1, " in (listed := manager.es("volume", "ls", "--format", "{{.Name}} {{.Mirror}}"))
             and "s old" in listed, 60)
    destroy(lab["w2"])
    manager.expect_refusal("volume export --mirror db FILE` on w1", "backup", "create", "--no-images", *key_flags(lab), lab.backup)
    destroy(manager)
    manager = lab.board("n3")
    remove_copy_of_backup(manager, restore(manager, lab.backup, wait_s=SMALL_WAIT_S), "w1 has a mirror that may be newer")
    wait_for_pending(manager, "db", "volume promote db")
    manager.es("volume", "promote", "db")
    wait_for_copies(lab, "db", w1="first newer again mirrored again")


def test_all_boards_are_lost(lab):
    """One fresh board runs all services with their data and images, although its first attempt is interrupted."""
    manager = lab["n3"]
    manager.wait_running("files", 1, 60)
    for name in ("n2", "w2"):
        manager.es("node", "rm", "--force", name)
    lab.backup = back_up(manager)
    before = {volume: copies_of(lab, volume) for volume in ("db", "files")}
    destroy(manager, lab["w1"])

    manager = lab.board("n4")
    with pytest.raises(AssertionError, match="has not ended"):
        manager.call("restore", *key_flags(lab), "--wait", "1h", lab.backup, timeout=regardless_of_load(40))
    manager.power_off()
    manager.power_on()
    wait_for("a leader", manager.has_leader)
    assert "a restore has not finished" in manager.call("status").stdout and manager.shims() == []
    file = " ".join((*key_flags(lab), "--wait", "0s", lab.backup))
    assert "Continuing" in follow_advice(manager, "restore-incomplete", placeholders={"FILE": file}, timeout=600)
    for volume, copies in before.items():
        (words,) = copies.values()
        wait_for_copies(lab, volume, n4=" ".join([*words, "again"]))
        assert manager.get(f"/volumes/{volume}")["Labels"]["kind"] == "test"
    # Only a worker had loaded it, so its name must not gain the rank of a manager's.
    assert lab.tool in manager.es("image", "ls", "-q").split() and not manager.es("image", "ls", "-q", "tool:1")


def test_only_manager_is_rescued_in_place(lab):
    """Its store is damaged. The backup from its directory restores it, with the volumes that it still has, or another board."""
    board = lab["n4"]
    words = copies_of(lab, "db")["n4"]
    board.power_off()
    os.remove(f"{board.data_dir}/store/edge.made")
    path = f"{lab.directory}/rescued.backup"
    board.expect_refusal("name a new file", "backup", "create", *key_flags(lab), "--data-dir", board.data_dir, lab.backup)
    board.es("backup", "create", *key_flags(lab), "--data-dir", board.data_dir, path)
    for name in ("store", "node.pem"):
        os.rename(f"{board.data_dir}/{name}", f"{lab.directory}/old-{name}")
    note(lab, "n4", "db", "later")
    assert "Restored volume db" not in restore(board.power_on(), path, wait_s=0)
    wait_for_copies(lab, "db", n4=" ".join([*words, "later", "again"]))

    destroy(board)
    restore(lab.board("n5"), path, wait_s=0)
    wait_for_copies(lab, "db", n5=" ".join([*words, "again"]))
