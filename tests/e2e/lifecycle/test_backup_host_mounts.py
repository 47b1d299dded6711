"""Mounts of the host that tie no task: those of global services are saved for each board, and a backup names all others."""
import os
import pathlib
import subprocess
import tarfile

import pytest

from lib.backups import destroy, inspect, key_flags, read, restore
from lib.programs import SLEEPER
from lib.waiting import wait_for

pytestmark = pytest.mark.story


def give_own_directory(lab, board):
    """The boards of a lab share their files, so each gets an empty directory of its own at the same path."""
    own = pathlib.Path(lab.directory, f"own-{len(lab.own)}")
    own.mkdir()
    lab.own.append(own)
    board.machine.run("mount", "--bind", str(own), lab.meter)
    return own


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(["m1"], ["w1"])
    lab.own, lab.meter = [], f"{lab.directory}/meter"
    os.mkdir(lab.meter)
    for name, board in lab.boards.items():
        own = give_own_directory(lab, board)
        (own / "inner").mkdir()
        (own / "row").write_text(name)
    lab.settings, lab.shared = (os.path.dirname(lab.write(f"{name}/file", "")) for name in ("settings", "shared"))
    binds = [f"src={lab.meter},dst=/meter", f"src={lab.meter}/inner,dst=/inner,ro", f"src={lab.settings},dst=/settings,ro",
             "src=/proc,dst=/host/proc", "src=/etc/passwd,dst=/host/passwd", "src=/usr/share,dst=/host/share,ro"]
    manager.es("service", "create", "--name", "meter", "--mode", "global",
               *(word for bind in binds for word in ("--mount", f"type=bind,{bind}")), *SLEEPER)
    manager.es("service", "create", "--name", "files", "--container-label", "edgeswarm.binds=shared",
               "--mount", f"type=bind,src={lab.shared},dst=/shared", *SLEEPER)
    return lab


def create(lab, name):
    """Returns the file of a complete backup, and the lines about what it leaves out."""
    path = f"{lab.directory}/{name}.backup"
    made = lab["m1"].call("backup", "create", *key_flags(lab), path, timeout=300)
    assert made.returncode == 0, made.stderr
    return path, [line for line in made.stderr.splitlines() if line.startswith("Not in the backup")]


def row_in(lab, file, board):
    archive = f"{lab.directory}/meter.tar"
    result = read(lab, "extract", "--node", board, file, lab.meter, archive)
    assert result.returncode == 0, result.stderr
    with tarfile.open(archive) as tar:
        return tar.extractfile("./row").read().decode()


def test_each_board_has_its_directory_saved_and_the_other_mounts_named(lab):
    lab.backup, omitted = create(lab, "site")
    assert [row_in(lab, lab.backup, name) for name in ("m1", "w1")] == ["m1", "w1"]
    settings, shared = omitted
    assert f"{lab.settings} of m1, w1; service meter only reads it" in settings
    assert lab.shared in shared and "edgeswarm.binds" in shared
    assert [line.split()[1] for line in inspect(lab, lab.backup) if "left out" in line] == [lab.settings, lab.shared]


def test_volume_restore_fills_only_an_empty_directory(lab):
    command, own = ("volume", "restore", *key_flags(lab), "--node", "w1", lab.backup, lab.meter), lab.own[1]
    lab["m1"].expect_refusal("has files, which stay", *command)
    subprocess.run(["rm", "-r", own / "row", own / "inner"], check=True)
    lab["m1"].es(*command)
    assert (own / "row").read_text() == "w1"


def test_a_label_leaves_it_out(lab):
    lab["m1"].es("service", "update", "-d", "--label-add", "edgeswarm.backup=/meter=false", "meter")
    assert sum(f"directory {lab.meter} of" in line and "label" in line for line in create(lab, "labelled")[1]) == 2
    lab["m1"].es("service", "update", "-d", "--label-rm", "edgeswarm.backup", "meter")


def test_a_board_that_sends_no_volumes_or_is_down_is_only_named(lab):
    lab["w1"].stop_daemon()
    lab["w1"].start_daemon(flags=("--remote-exec", "no"))
    lab.wait_ready(lab.boards, 1)
    wait_for("the refusal", lambda: any(f"{lab.meter} of w1" in line and "remote-exec" in line for line in create(lab, "closed")[1]), 120)
    lab["w1"].power_off()
    file, omitted = create(lab, "down")
    assert any(f"{lab.meter} of w1" in line for line in omitted) and row_in(lab, file, "m1") == "m1"
    assert any(line.split()[1:] == [lab.meter, "w1", "left", "out"] for line in inspect(lab, file))


def test_each_new_board_gets_the_directory_of_its_namesake(lab):
    destroy(*lab.boards.values())
    first, second = (give_own_directory(lab, board.power_on()) for board in lab.boards.values())
    assert "join a new one named w1" in " ".join(restore(lab["m1"], lab.backup, wait_s=0).split())
    assert (first / "row").read_text() == "m1"
    volumes = lab["m1"].es("volume", "ls", "-q")
    lab["w1"].es("join", lab["m1"].es("join-token", "-q", "worker"))
    wait_for("the board", lambda: sum(node["Status"] == "Ready" for node in lab["m1"].nodes().values()) == 2)
    restore(lab["m1"], lab.backup, wait_s=0)
    assert (second / "row").read_text() == "w1" and lab["m1"].es("volume", "ls", "-q") == volumes
    lab["m1"].wait_running("meter", 2, 90)
