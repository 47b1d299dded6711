"""Relative bind mounts travel with the stack, or become volumes into which each deploy merges their files."""
import glob
import hashlib
import json
import os
import shutil

import pytest

from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    for name in ("conf", "data"):
        os.mkdir(f"{lab.directory}/{name}")
    return lab


def deploy_args(lab, name, *volumes):
    app = {"image": "busybox", "command": "sleep 1d", "user": "1234", "stop_grace_period": "0s", "volumes": volumes}
    return "stack", "deploy", "-d", "-c", lab.write("stack.yaml", json.dumps({"services": {"app": app}})), name


def test_files_and_directories(lab):
    board = lab["m1"]
    args = deploy_args(lab, "b", "./file:/file", "./conf:/conf:ro", "./data:/data", "./new:/new")

    def deploy(version):
        lab.write("file", f"{version}\n")
        lab.write("data/first", f"{version}\n")
        os.chmod(lab.write("conf/run", f"#!/bin/sh\necho {version}\n"), 0o755)
        return board.es(*args)

    def wait_for_output(wanted):
        script = "cat /file; /conf/run; cat /data/first; touch /data/x /new/x && ! touch /conf/x 2>/dev/null && echo ok"
        wait_for(wanted, lambda: [wanted.split()] == [
            board.es("exec", task["ID"], "sh", "-c", script, check=False).split() for task in board.running("b_app")], 30)

    said = deploy(1)
    assert "./conf as a read-only directory" in said and "./data as volume b_data-" in said
    wait_for_output("1 1 1 ok")
    assert board.es(*args, "--dry-run").endswith("Nothing would change.")
    assert "updates 1 file on m1" in deploy(2)
    wait_for_output("2 2 2 ok")
    board.es("service", "rollback", "-d", "b_app")
    wait_for_output("1 1 1 ok")


def deploy_and_run(lab, name, volumes, script, *flags):
    """Returns what the deploy and then the script have printed."""
    result = lab["m1"].call(*(word for word in deploy_args(lab, name, *volumes) if word != "-d"), *flags)
    assert result.returncode == 0, result.stderr
    return result.stdout + result.stderr, lab["m1"].es("exec", f"{name}_app", "sh", "-c", script).split()


def test_large_content(lab):
    """It reaches a second board, and not through Raft."""
    content = os.urandom(9 << 20)
    lab.write("large/blob", content)
    lab.board("w1").es("join", lab["m1"].es("join-token", "-q", "worker"))
    lab.wait_ready(("m1", "w1"), 1)
    lab["m1"].es("node", "update", "--availability", "pause", "m1")
    _, seen = deploy_and_run(lab, "l", ["./large:/ro:ro", "./large/blob:/blob"], "md5sum </ro/blob; md5sum </blob")
    assert seen == 2 * [hashlib.md5(content).hexdigest(), "-"]
    assert not lab["m1"].es("config", "ls", "-q", "-f", "label=com.docker.stack.namespace=l")
    lab["m1"].es("stack", "rm", "l")
    lab["m1"].es("node", "update", "--availability", "active", "m1")
    lab["w1"].es("leave")
    lab["m1"].es("node", "rm", "--force", "w1")


def test_both_sides_change(lab):
    for name in ("kept", "edited", "gone"):
        lab.write(f"both/{name}", "1\n")
    deploy_and_run(lab, "c", ["./both:/d"], "echo own >/d/kept; echo own >/d/new")
    for name in ("kept", "edited"):
        lab.write(f"both/{name}", "2\n")
    os.unlink(f"{lab.directory}/both/gone")
    said, seen = deploy_and_run(lab, "c", ["./both:/d"], "cd /d; grep . *", "--on-conflict", "board")
    assert seen == ["edited:2", "gone:1", "kept:own", "new:own"] and "keeps what ./both no longer has: ./both/gone" in said
    assert "keeps the container's version of ./both/kept" in said
    assert deploy_and_run(lab, "c", ["./both:/d:ro"], "cd /d; grep . *")[1] == seen
    (volume,) = glob.glob(f"{lab['m1'].data_dir}/volumes/c_both-*")
    assert not os.path.exists(f"{volume}/replaced")
    assert deploy_and_run(lab, "c", ["./both:/d"], "cd /d; grep . *; echo 3 >later", "--replace-files")[1] == ["edited:2", "kept:2"]
    (aside,) = glob.glob(f"{volume}.replaced-*/_data")
    assert sorted(os.listdir(aside)) == ["edited", "gone", "kept", "new"]
    lab.write("both/added", "4")
    assert deploy_and_run(lab, "c", ["./both:/d"], "ls /d")[1] == ["added", "edited", "kept", "later"]
    lab["m1"].es("stack", "rollback", "c")  # to the release that has replaced the files, which it must not do again
    assert lab["m1"].es("exec", "c_app", "ls", "/d").split() == ["edited", "kept", "later"]
    shutil.rmtree(f"{lab.directory}/both")  # as in a fresh checkout
    assert deploy_and_run(lab, "c", ["./both:/d"], "ls /d", "--replace-files")[1] == ["edited", "kept", "later"]
    os.mkdir(f"{lab.directory}/both")
    assert deploy_and_run(lab, "c", ["./both:/d"], "ls /d")[1] == ["edited", "kept", "later"]


def test_removal_without_git_needs_a_word(lab):
    for name in ("page", "first", "second"):
        lab.write(f"word/{name}", "1")
    deploy_and_run(lab, "w", ["./word:/d"], "true")
    os.unlink(f"{lab.directory}/word/first")
    assert deploy_and_run(lab, "w", ["./word:/d"], "touch /d/own.txt; ls /d")[1] == ["own.txt", "page", "second"]
    os.unlink(f"{lab.directory}/word/second")
    lab["m1"].expect_refusal("./word no longer has ./word/second", *deploy_args(lab, "w", "./word:/d"))
    said, seen = deploy_and_run(lab, "w", ["./word:/d"], "ls /d", "--on-conflict", "project")
    assert seen == ["own.txt", "page"] and "removes 1 file that ./word no longer has" in said


def test_old_copy_of_a_database(lab):
    deploy_and_run(lab, "d", ["./db:/db"], r"printf 'row\0' >/db/table")
    for number in range(101):
        lab.write(f"db/{number}", "old\0")
    said, seen = deploy_and_run(lab, "d", ["./db:/db"], "ls /db")
    assert seen == ["table"] and "neither arrive nor go: ./db/0," in " ".join(said.split()) and "81 files more" in " ".join(said.split())
    lab["m1"].es("exec", "d_app", "rm", "/db/table")
    lab.write("db/more", "text")
    assert deploy_and_run(lab, "d", ["./db:/db"], "ls /db | wc -l")[1] == ["102"]


def test_base_travels(lab):
    """After a move and after a restore, the node still knows which release has added a file."""
    board = lab["m1"]
    lab.board("w2").es("join", board.es("join-token", "-q", "worker"))
    lab.wait_ready(("m1", "w2"), 1)
    lab.write("moved/main", "1")
    deploy_and_run(lab, "t", ["./moved:/d"], "echo own >/d/own")
    lab.write("moved/added", "2")
    deploy_and_run(lab, "t", ["./moved:/d"], "true")
    (volume,) = (name for name in board.es("volume", "ls", "-q").split() if name.startswith("t_moved"))
    key, backup = ("--key-file", lab.write("key", "correct horse battery")), f"{lab.directory}/backup"
    board.es("backup", "create", *key, backup)
    board.es("volume", "move", volume, *{"m1", "w2"} - set(board.placement("t_app")))
    board.es("stack", "rollback", "t")
    assert board.es("exec", "t_app", "ls", "-A", "/d").split() == ["main", "own"]
    board.es("volume", "restore", *key, backup, volume)
    wait_for("the files", lambda: board.es("exec", "t_app", "ls", "-A", "/d", check=False).split() == ["main", "own"])


def test_own_keys(lab):
    board, args = lab["m1"], deploy_args(lab, "k", "./keys:/d:ro")
    lab.write("keys/.env", "A=1")
    lab.write("keys/.git/HEAD", "main")
    said = board.call(*args, "--dry-run").stderr
    assert "./keys/.env is packed" in said and "./keys/.git is packed" in said
    card = lab.write("keys/edgeswarm.conf", f"join-token = {board.es('join-token', '-q', 'manager')}\n")
    board.expect_refusal("./keys/edgeswarm.conf has a secret key", *args)
    os.unlink(card)
    board.on_board("bundle", "key", f"{lab.directory}/keys/any-name")
    board.expect_refusal("./keys/any-name has a secret key", *args)


def test_missing_absolute_path(lab):
    """The directory is created for a service that was written for Compose."""
    path = f"{lab.directory}/absolute/new"
    app = {"image": "busybox", "command": "touch /data/made", "restart": "no", "volumes": [f"{path}:/data"]}
    lab["m1"].es("stack", "deploy", "-d", "-c", lab.write("project/stack.yaml", json.dumps({"services": {"app": app}})), "a")
    wait_for("the task's file", lambda: os.path.exists(f"{path}/made"), 30)
