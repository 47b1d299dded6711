"""What a service with Compose's defaults does on two boards."""
import json
import os
import subprocess

import pytest

from lib.lab import CACHE
from lib.status import wait_problem
from lib.waiting import expect_unchanged, wait_for

QUICKLY = {"update_config": {"monitor": "100ms"}}


@pytest.fixture(scope="module")
def board(lab):
    manager = lab.form(("m1",), ("w1",))
    os.mkdir(f"{lab.directory}/srv")
    for one in lab.boards.values():
        one.machine.run("mount", "-t", "tmpfs", "none", f"{lab.directory}/srv")
    return manager


def deploy(board, name, services, *flags, **top):
    services = {key: {"image": "busybox", "command": "sleep 1d", "stop_grace_period": "0s", **one} for key, one in services.items()}
    result = board.call("stack", "deploy", *flags, "-c", board.lab.write("project/c.yaml", json.dumps({"services": services, **top})), name)
    return result.returncode, result.stdout + result.stderr


def on(board, **keys):
    return {"deploy": {"placement": {"constraints": [f"node.hostname=={board}"]}}, **keys}


def test_second_replica_sees_the_files_and_leaves_the_others_alone(lab, board):
    lab.write("project/app.env", 'PASSWORD="correct horse"\n')

    def with_replicas(count):
        web = {"volumes": ["uploads:/uploads"], "deploy": {"replicas": count, **QUICKLY}}
        return deploy(board, "r", {"web": web, "db": {"env_file": "app.env", "deploy": QUICKLY}}, version="3.8", volumes={"uploads": {}})
    assert with_replicas(1)[0] == 0
    board.es("exec", "r_web", "touch", "/uploads/photo")
    database = board.running("r_db")[0]["ID"]
    code, said = with_replicas(2)
    assert code == 0 and "Keeping the replicas of web on one node" in said, said
    assert [board.es("exec", f"r_web.{slot}", "ls", "/uploads") for slot in (1, 2)] == ["photo", "photo"]
    assert (board.running("r_db")[0]["ID"], board.es("exec", "r_db", "sh", "-c", "echo $PASSWORD")) == (database, "correct horse")
    board.es("stack", "rm", "r")


@pytest.mark.parametrize("name, replicas, spreads", [("deployed", 4, False), ("scaled", 1, False), ("apart", 4, True)])
def test_volume_in_memory_gathers_its_users(board, name, replicas, spreads):
    user = {"volumes": ["cache:/cache"], "deploy": QUICKLY}
    services = {"web": {**user, "scale": replicas}} | ({"worker": user} if spreads else {})
    code, said = deploy(board, name, services, volumes={"cache": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}},
                        **{"x-edgeswarm": {"spread": spreads}})
    assert code == 0, said
    board.es("service", "scale", f"{name}_web=4")
    board.es("exec", f"{name}_web.1", "touch", "/cache/session")
    seen = {board.es("exec", f"{name}_web.{slot}", "ls", "/cache") for slot in range(1, 5)}
    board.es("stack", "rm", "--detach=false", name)
    assert seen == ({"session", ""} if spreads else {"session"})


def test_constraints_without_a_common_board(board):
    services = {"a": on("m1", pid="host"), "b": on("w1")}
    code, said = deploy(board, "c", services, "--dry-run")
    assert code == 1 and "no node meets all their constraints" in said and "spread: true" in said, said
    assert deploy(board, "c", services, "--dry-run", **{"x-edgeswarm": {"spread": True}})[0] == 0
    assert deploy(board, "c", services | {"b": on("not-yet")}, "--dry-run")[0] == 0


def test_mirror_in_the_file(board):
    def with_mirror(age):
        service = {"volumes": ["data:/data"], "x-edgeswarm": {"mirror": age}, "deploy": QUICKLY}
        assert deploy(board, "m", {"db": service}, volumes={"data": {}})[0] == 0

    def mirrors():
        return board.get("/edgeswarm/v1/volumes/m_data/copies")[0].get("Mirrors", [])
    with_mirror("5m")
    wait_for("a mirror", mirrors)
    with_mirror("off")
    wait_for("its end", lambda: not mirrors())
    board.es("stack", "rm", "m")


@pytest.mark.parametrize("sign", [{"network_mode": "host"}, {"pid": "host"}, {"ipc": "host"}, {"volumes": ["/var/run/docker.sock:/s"]}])
def test_signs_of_one_host(board, sign):
    assert "on one node" in deploy(board, "s", {"a": sign, "b": {}}, "--dry-run")[1]
    assert "on one node" not in deploy(board, "s", {"a": sign, "b": {}}, "--dry-run", **{"x-edgeswarm": {"spread": True}})[1]


def test_group_goes_to_its_directory(lab, board):
    lab["w1"].machine.run("mkdir", f"{lab.directory}/srv/old")
    code, said = deploy(board, "g", {"a": {"pid": "host", "volumes": [f"{lab.directory}/srv/new:/new:ro"]}, "b": {},
                                     "c": {"volumes": [f"{lab.directory}/srv/old:/old"]}, "d": {"command": "true"}})
    assert code == 0 and f"Created directory {lab.directory}/srv/new on w1" in said, said
    assert [list(board.placement(f"g_{name}")) for name in "abc"] == 3 * [["w1"]]
    assert [task["Status"]["State"] for task in board.tasks("g_d")] == ["complete"]


@pytest.mark.parametrize("source, bind", [("app.conf", {}), ("timezone", {}), ("data", {"create_host_path": False})])
def test_not_created(lab, board, source, bind):
    path = f"{lab.directory}/srv/{source}"
    code, said = deploy(board, source[:3], {"a": {"volumes": [{"type": "bind", "source": path, "target": "/x", "bind": bind}]}})
    assert code == 1 and f"does not exist: {path}" in said
    board.es("stack", "rm", source[:3])


def test_files_stay_on_managers(lab, board):
    lab.write("project/private/blob", os.urandom(2 << 20))
    lab.write("project/private/passwords", "door-4711")
    on_managers = {"placement": {"constraints": ["node.role==manager"]}}
    assert deploy(board, "p", {"a": {"volumes": ["./private:/p"], "deploy": on_managers}})[0] == 0
    expect_unchanged("the worker's images", lambda: lab["w1"].es("image", "ls", "-q"), 3)
    assert not lab["w1"].files_with("door-4711")


def test_share_is_mounted_again(lab, board):
    share, export = f"{lab.directory}/srv/share", os.path.dirname(lab.write("export/film", ""))

    def mount():
        board.machine.start("env", f"LD_LIBRARY_PATH={CACHE}/bindfs/lib/{os.uname().machine}-linux-gnu", f"{CACHE}/bindfs/usr/bin/bindfs",
                            "-f", export, share, output=subprocess.DEVNULL)
        wait_for("the share", lambda: board.machine.run("ls", share).stdout)

    board.machine.run("mkdir", share)
    mount()
    assert deploy(board, "f", {"a": {"restart": "no", "volumes": [f"{share}:/media"]}})[0] == 0
    board.machine.run("umount", "-fl", share)
    assert "the share at" in wait_problem(board, "disk-missing", "m1")["Cause"]
    mount()
    wait_for("the file", lambda: board.es("exec", "f_a", "ls", "/media", check=False) == "film", 45, 0.5)
