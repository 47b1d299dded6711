"""Volumes move to other boards, and have mirrors there. The boards' disks show where the data is."""
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from lib.advice import follow_advice
from lib.outages import placing_on, responders_at, set_failover, start_web, unplugged, wait_for_only, wait_for_responders
from lib.outside import Outside
from lib.programs import shell
from lib.volume_copies import RECORDER, copies_of, mount, wait_for_copies, wait_for_pending
from lib.waiting import expect_unchanged, wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

MIRRORED = "volume-label=edgeswarm.volume.mirror=3s"


@pytest.fixture(scope="module")
def lab(lab):
    set_failover(lab.form(("m1",), ("w1", "w2")), stateful_delay=1)
    lab.outside = Outside(lab)
    return lab


def start_on(lab, name, volume, *options, program=RECORDER):
    with placing_on(lab, name):
        lab["m1"].es("service", "create", "-d", "--name", volume, *mount(volume, *options), *program)
        lab["m1"].wait_running(volume, 1)
    return files_of(lab[name], volume)


def files_of(board, volume):
    return pathlib.Path(board.data_dir, "volumes", volume, "_data")


def mirrors_with(lab, name):
    """For each board that has a mirror with this file, its path."""
    return {board.name: path for board in lab.boards.values()
            for path in pathlib.Path(board.data_dir, "volumes").glob(f".mirrors/*/_data/{name}")}


def wait_for_mirror(lab, volume):
    """Returns the name of the board with a complete mirror, as `volume ls` shows it."""
    def shown():
        return re.findall(rf"^{volume} (\w+), \d+s old$", lab["m1"].es("volume", "ls", "--format", "{{.Name}} {{.Mirror}}"), re.M)
    holder = wait_for(f"a mirror of {volume}", shown, 30, 0.3)[0]
    assert "mirror:" not in lab["m1"].es("volume", "ls"), "a note repeats the column"
    return holder


def problems(manager, volume):
    found = json.loads(manager.call("status", "--format", "json").stdout)["Problems"]
    return {one["Kind"]: one["Cause"] for one in found if one["Name"] == volume and one["Object"] == "volume"}


def test_move(lab):
    """Between two workers. The new task starts after the old one has closed, and all attributes of files arrive."""
    old = start_on(lab, "w1", "moved")
    with open(old / "sparse", "wb") as file:
        file.seek(50 << 20)
        file.write(b"end")
    os.link(old / "sparse", old / "link")
    os.setxattr(old / "sparse", "user.colour", b"green")
    os.chown(old / "sparse", 12, 34)
    os.chmod(old / "sparse", 0o4710)
    os.utime(old / "sparse", ns=(0, 1_234_567_890_123_456_789))
    lab["m1"].expect_refusal("not found", "volume", "move", "moved", "w9")
    lab["m1"].es("volume", "move", "moved", "w2")
    wait_for_copies(lab, "moved", w2="opened closed opened")
    new = files_of(lab["w2"], "moved")
    found = (new / "sparse").stat()
    assert (found.st_uid, found.st_gid, found.st_mode & 0o7777, found.st_mtime_ns) == (12, 34, 0o4710, 1_234_567_890_123_456_789)
    assert found.st_ino == (new / "link").stat().st_ino and found.st_blocks < 1000 and found.st_size == (50 << 20) + 3
    assert os.getxattr(new / "link", "user.colour") == b"green"
    wait_for("the old board to be empty", lambda: not mirrors_with(lab, "sparse") and not lab["w1"].shims())


def test_drain(lab):
    start_on(lab, "w1", "drained")
    assert "volume drained moves to" in lab["m1"].call("node", "update", "--availability", "drain", "w1").stderr
    wait_for("the task with its data", lambda: list(copies_of(lab, "drained").values()) == [["opened", "closed", "opened"]], 60)
    assert "w1" not in copies_of(lab, "drained")
    lab["m1"].es("node", "update", "--availability", "active", "w1")


@pytest.mark.parametrize("victim", ["w1", "w2", "m1"])
def test_power_cut_while_the_task_stops(lab, victim):
    """Whichever board loses power, one of them has the volume afterwards, with all that was written."""
    volume = f"cut-{victim}"
    manager = lab["m1"]
    (start_on(lab, "w1", volume) / "payload").write_bytes(payload := os.urandom(3 << 20))
    manager.es("volume", "move", "-d", volume, "w2")
    wait_for("the last round", lambda: "stopping" in str(manager.get(f"/edgeswarm/v1/volumes/{volume}/copies")), 30, 0.05)
    lab[victim].power_off()
    lab[victim].power_on()

    def settled():
        copy, *others = manager.get(f"/edgeswarm/v1/volumes/{volume}/copies")
        assert not others and "MovingTo" not in copy, (copy, others)
        assert manager.placement(volume) == {copy["Node"]: 1} and list(copies_of(lab, volume)) == [copy["Node"]]
        return copy["Node"]
    owner = wait_for("one owner", settled, 90, 0.3)
    assert (files_of(lab[owner], volume) / "payload").read_bytes() == payload
    wait_for("a second start", lambda: copies_of(lab, volume)[owner].count("opened") >= 2)
    lab.wait_ready(("m1", "w1", "w2"), 1)


def test_mirror_is_from_one_moment(lab):
    """The task counts in two files, in order. In each copy, the first is equal to the second, or one ahead."""
    script = "cd /data; i=0; while :; do i=$((i+1)); for f in a z; do echo $i >$f.new; mv $f.new $f; done; usleep 5000; done"
    start_on(lab, "w1", "counter", MIRRORED, program=("--stop-grace-period", "0s", *shell(script)))
    holder = lab[wait_for_mirror(lab, "counter")]
    files = wait_for("its files", lambda: mirrors_with(lab, "z").get(holder.name)).parent
    readings, seen = [None], set()

    def three_copies():
        with holder.frozen():
            is_replaying = (files.parent / "journal").exists()
            readings.append(None if is_replaying else tuple(path.read_text() for path in sorted(files.glob("[az]"))))
        # A small pass is applied without a journal. It replaces the files one by one, so only a reading that lasts is a copy.
        if readings[-1] is not None and readings[-1] == readings[-2]:
            seen.add(readings[-1])
        return len(seen) == 3
    wait_for("three passes", three_copies, 60, 0.7)
    assert all(int(first) - int(second) in (0, 1) for first, second in seen), seen
    assert re.search(r'edgeswarm_volume_mirror_age_seconds\{.*volume="counter"', holder.get("/metrics"))
    lab["m1"].es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "counter")
    wait_for("the removal of the mirror", lambda: not mirrors_with(lab, "z"))


def test_idle_mirror_writes_nothing(lab):
    """Passes go on, so the mirror stays young. Neither it nor the log of the manager changes."""
    (start_on(lab, "w1", "idle") / "marker").write_text("x")
    lab["m1"].expect_refusal("must be off, or a duration", "volume", "update", "--label-add", "edgeswarm.volume.mirror=5", "idle")
    lab["m1"].es("volume", "update", "--label-add", "edgeswarm.volume.mirror=3s", "idle")
    holder = wait_for_mirror(lab, "idle")
    directory = mirrors_with(lab, "marker")[holder].parent.parent
    # The label changes the volume's record, which may miss the first pass.
    ages = []

    def has_passed_again():
        ages.append(int(re.search(r"(\d+)s old", lab["m1"].es("volume", "ls", "--format", "{{.Mirror}}"))[1]))
        return ages[-1] < max(ages)
    wait_for("a second pass", has_passed_again, 30)

    def written():
        files = subprocess.check_output(["find", directory, "-printf", "%p %C@\n"])
        return files, lab["m1"].metric("edgeswarm_raft_commit_index")
    expect_unchanged("the mirror and the log", written, 8)
    wait_for("no problem", lambda: problems(lab["m1"], "idle") == {})
    lab["m1"].es("volume", "update", "--label-add", "edgeswarm.volume.mirror=off", "idle")


def test_promotion(lab):
    """The pending task names the way out. The old owner gets no traffic, stops its task, and sets its data aside."""
    manager, owner = lab["m1"], lab["w1"]
    with placing_on(lab, "w1"):
        (old,) = start_web(lab, 1, *mount("site", MIRRORED))
    (files_of(owner, "site") / "log").write_text("mirrored")
    wait_for("the file in the mirror", lambda: [path for path in mirrors_with(lab, "log").values() if path.read_text() == "mirrored"])
    holder = wait_for_mirror(lab, "site")
    manager.expect_refusal("volume move site", "volume", "promote", "site")
    with unplugged(owner):
        (files_of(owner, "site") / "log").write_text("mirrored later")
        wait_for_pending(manager, "web", f"its mirror on {holder}, which was", "s old", "`edgeswarm volume promote site`")
        wait_for("a stale mirror", lambda: "should be at most 3s old" in problems(manager, "site").get("mirror-stale", ""))
        assert list(copies_of(lab, "site")) == ["w1"], "expected no automatic promotion"
        manager.es("volume", "promote", "site")
        (new,) = wait_for_responders(manager, 1, lambda found: found != {old})
        assert new.board == holder and copies_of(lab, "site")[holder] == ["mirrored"]
        assert owner.tasks_with_shims() == [old.task]
    seen = set()

    def set_aside():
        seen.update(responders_at(manager, 1))
        return re.findall(r"site\.abandoned-\w+", owner.es("volume", "ls", "-q"))
    (name,) = wait_for("the copy to be set aside", set_aside, 30)
    assert seen == {new} and copies_of(lab, name) == {"w1": ["mirrored", "later"]}
    wait_for_only(lab, {new})
    assert wait_for_mirror(lab, "site") != holder
    manager.es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "site")


def test_copied_card_and_returning_owner(lab):
    """A copy of all files raises no alarm. After a promotion, it becomes the mirror, although the new owner has written."""
    manager, owner = lab["m1"], lab["w1"]
    files = start_on(lab, "w1", "kept", MIRRORED,
                     program=("--constraint", "node.role==worker", "--stop-signal", "KILL", "busybox", "sleep", "1d"))

    def write(board, name, timeout_s=30):
        (files_of(board, "kept") / name).write_text(name)
        return wait_for(f"{name} in the mirror",
                        lambda: [one for one, path in mirrors_with(lab, name).items() if path.read_text()], timeout_s)
    write(owner, "first")
    wait_for_mirror(lab, "kept")
    owner.power_off()
    subprocess.run("cp -a volumes copy && rm -r volumes && mv copy volumes", shell=True, check=True, cwd=owner.data_dir)
    owner.power_on()
    assert write(owner, "second", 60) == ["w2"]  # After a power cut, the mirror is held until the task has run for 30 s.
    inode = files.stat().st_ino
    with unplugged(owner):
        wait_for("the promotion", lambda: manager.call("volume", "promote", "kept").returncode == 0, 60, 1)
        wait_for("the volume", files_of(lab["w2"], "kept").exists)
        (files_of(lab["w2"], "kept") / "first").write_text("changed")
    assert write(lab["w2"], "third") == ["w1"]
    assert mirrors_with(lab, "third")["w1"].parent.stat().st_ino == inode
    assert "kept." not in manager.es("volume", "ls", "-q")
    manager.es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "kept")


def test_label_in_a_deploy(lab):
    """A deploy gives an existing volume a mirror. A new, empty volume with the same name does not overwrite it."""
    manager = lab["m1"]
    text = ("services:\n  app:\n    image: busybox\n    command: sleep 1d\n    stop_grace_period: 0s\n    volumes: [files:/data]\n"
            "volumes:\n  files:\n")
    with placing_on(lab, "w1"):
        manager.es("stack", "deploy", "-c", lab.write("plain.yaml", text), "s")
        manager.wait_running("s_app", 1)
    (files_of(lab["w1"], "s_files") / "log").write_text("precious")
    mirrored = lab.write("mirrored.yaml", text + "    labels: {edgeswarm.volume.mirror: 3s}\n")
    manager.docker("stack", "deploy", "-c", mirrored, "s")
    holder = lab[wait_for_mirror(lab, "s_files")]
    manager.es("stack", "rm", "s")
    wait_for("the removal of the volume", lambda: lab["w1"].call("volume", "rm", "s_files").returncode == 0)
    with placing_on(lab, "w1"):
        manager.es("stack", "deploy", "-c", mirrored, "s")
        manager.wait_running("s_app", 1)
    wait_for_mirror(lab, "s_files")
    (name,) = re.findall(r"s_files\.mirror-\w+", holder.es("volume", "ls", "-q"))
    holder.es("volume", "prune", "-af")
    assert copies_of(lab, name) == {holder.name: ["precious"]}
    assert "mirror-set-aside" in problems(manager, name)
    follow_advice(manager, "mirror-set-aside", name)


def test_deploy_changes_only_its_own_label(lab):
    """A deploy that sets the freeze timeout leaves the mirror that `volume update` has asked for."""
    manager = lab["m1"]
    text = ("services:\n  app:\n    image: busybox\n    command: sleep 1d\n    stop_grace_period: 0s\n    volumes: [files:/data]\n"
            "volumes:\n  files:\n")
    manager.es("stack", "deploy", "-c", lab.write("plain.yaml", text), "t")
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=3s", "t_files")
    wait_for_mirror(lab, "t_files")
    manager.es("stack", "deploy", "-c", lab.write("slow.yaml", text + "    labels: {edgeswarm.volume.freeze-timeout: 20s}\n"), "t")
    (copy,) = manager.get("/edgeswarm/v1/volumes/t_files/copies")
    assert (copy["MaxAgeSeconds"], copy["FreezeTimeoutSeconds"]) == (3, 20)
    manager.es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "t_files")


def test_lost_directory(lab):
    """The task starts with an empty directory. The mirror is set aside, so that a later move cannot overwrite it."""
    manager = lab["m1"]
    files = start_on(lab, "w1", "emptied", MIRRORED)
    (files / "precious").write_text("x")
    holder = lab[wait_for_mirror(lab, "emptied")]
    wait_for("the file in the mirror", lambda: mirrors_with(lab, "precious"))
    shutil.rmtree(files)
    manager.es("service", "update", "--force", "emptied")
    (name,) = wait_for("the former mirror", lambda: re.findall(r"emptied\.mirror-\w+", holder.es("volume", "ls", "-q")), 30)
    wait_for("a warning", lambda: "mirror-set-aside" in problems(manager, name))
    wait_for_mirror(lab, "emptied")
    manager.es("volume", "move", "emptied", "m1" if holder.name == "w2" else "w2")
    assert (files_of(holder, name) / "precious").exists()
    manager.es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "emptied")


def test_volumes_of_a_job_move_together(lab):
    """The job that dumps a database can still run afterwards."""
    manager = lab["m1"]
    start_on(lab, "w1", "base")
    manager.es("service", "create", "--name", "dump", "--mode", "replicated-job", *mount("base"), *mount("dumps", target="/dumps"),
               *shell("echo dumped >>/dumps/log"))
    wait_for("both volumes", lambda: manager.get("/edgeswarm/v1/volumes/dumps/copies")[0]["Exists"])
    assert "volume dumps moves, too" in manager.call("volume", "move", "base", "w2").stderr
    manager.es("service", "update", "-d", "--force", "dump")
    wait_for_copies(lab, "dumps", w2="dumped dumped")


def test_promotion_from_a_board_that_is_up(lab):
    """No other board may run the task, so a drain moves nothing. A promotion is possible, and says why the task still waits."""
    manager = lab["m1"]
    start_on(lab, "w1", "pinned", MIRRORED, program=("--constraint", "node.hostname==w1", *RECORDER))
    holder = wait_for_mirror(lab, "pinned")
    assert "volume promote pinned" in manager.call("node", "update", "--availability", "drain", "w1").stderr
    result = manager.call("volume", "promote", "pinned")
    assert result.returncode == 0 and f"{holder} does not meet the constraints of service pinned" in result.stderr, result
    manager.es("service", "update", "--constraint-rm", "node.hostname==w1", "pinned")
    assert manager.placement("pinned") == {holder: 1}
    manager.es("node", "update", "--availability", "active", "w1")


def test_lost_directory_while_the_mirror_is_off(lab):
    """No pass tells that board. Its mirror is still set aside, and not deleted in favour of a mirror of the empty volume."""
    manager = lab["m1"]
    files = start_on(lab, "w1", "wiped")
    (files / "precious").write_text("x")
    manager.es("node", "update", "--availability", "drain", "m1")
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=3s", "wiped")
    assert wait_for_mirror(lab, "wiped") == "w2"
    lab["w2"].power_off()
    shutil.rmtree(files)
    manager.es("service", "update", "--force", "wiped")
    manager.es("node", "update", "--availability", "active", "m1")
    manager.es("node", "update", "--availability", "drain", "w2")  # otherwise, it is replaced after ten minutes
    wait_for("the new mirror", lambda: wait_for_mirror(lab, "wiped") == "m1", 60)
    lab["w2"].power_on()
    (name,) = wait_for("the former mirror", lambda: re.findall(r"wiped\.mirror-\w+", lab["w2"].es("volume", "ls", "-q")), 30)
    assert (files_of(lab["w2"], name) / "precious").exists()
    manager.es("node", "update", "--availability", "active", "w2")
