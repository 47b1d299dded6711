"""Unequal boards: the dry run, a move that makes room, and the advice of `status`.

The rules are in tests/scenario/cluster/placement.
"""
import json
import os

import pytest

from lib.status import wait_problem
from lib.waiting import wait_for

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    for name, size in (("m1", "1g"), ("w1", "4g")):
        lab.board(name, "--offer-memory", size)
    lab.form(("m1",), ("w1",))
    return lab


def deploy(lab, db_mib, *flags):
    def service(memory_mib, **keys):
        return {"image": "busybox", "command": "sleep 1d", "stop_grace_period": "0s", "mem_reservation": f"{memory_mib}m",
                "deploy": {"update_config": {"monitor": "100ms"}}, **keys}
    project = {"name": "shop", "services": {"db": service(db_mib, volumes=["data:/data"]), "web": service(400)}, "volumes": {"data": {}}}
    return lab["m1"].es("stack", "deploy", *flags, "-c", lab.write("compose.yaml", json.dumps(project)), timeout=120)


def test_dry_run_names_what_would_not_fit(lab):
    board = lab["m1"]
    board.es("node", "update", "--availability", "pause", "w1")
    assert "1 task of service shop_web would not fit: it reserves 400MiB" in deploy(lab, 800, "--dry-run")
    assert "would not fit" not in deploy(lab, 400, "--dry-run")
    deploy(lab, 400)
    board.es("exec", "shop_db", "touch", "/data/row")
    assert "shop_db would not fit" in deploy(lab, 800, "--dry-run")


def test_status_names_the_task_in_the_way(lab):
    deploy(lab, 800, "--detach")
    problem = wait_problem(lab["m1"], "task-pending", "shop_db")
    assert "in the way on m1: shop_web.1 (400MiB)" in problem["Cause"] and "abandon" not in str(problem)


def test_refusal_for_processor_time_names_its_holders(lab):
    board = lab["m1"]
    cpus = board.get("/nodes/m1")["Description"]["Resources"]["NanoCPUs"] // 10**9
    for name in ("holder", "late"):
        board.es("service", "create", "-d", "--name", name, "--constraint", "node.hostname==m1", "--reserve-cpu", str(cpus),
                 "--stop-grace-period", "0s", "busybox", "sleep", "1d")
    cause = wait_problem(board, "task-pending", "late")["Cause"]
    assert cause.endswith(f"in the way on m1: holder.1 ({cpus * 100} %)"), cause
    board.es("service", "rm", "holder", "late")


def test_task_moves_when_a_board_has_room_for_it(lab):
    board = lab["m1"]
    board.es("node", "update", "--availability", "active", "w1")
    wait_for("the release", lambda: board.json_lines("stack", "history", "shop")[-1]["Outcome"] == "succeeded", 60)
    assert (board.placement("shop_db"), board.placement("shop_web")) == ({"m1": 1}, {"w1": 1})


def test_advised_move_of_the_data_helps(lab):
    board = lab["m1"]
    assert "shop_db would not fit" in deploy(lab, 2000, "--dry-run")
    deploy(lab, 2000, "--detach")
    problem = wait_problem(board, "task-pending", "shop_db")
    assert problem["Command"] == "edgeswarm volume move shop_data w1" and "abandon" not in problem["Cause"]
    board.es(*problem["Command"].split()[1:], timeout=120)
    wait_for("the release", lambda: board.json_lines("stack", "history", "shop")[-1]["Outcome"] == "succeeded", 60)
    assert (board.placement("shop_db"), board.es("exec", "shop_db", "ls", "/data")) == ({"w1": 1}, "row")


def test_dry_run_knows_which_boards_have_a_host_directory(lab):
    parent = os.path.dirname(lab.write("disks/empty", ""))
    for board in lab.boards.values():
        board.machine.run("mount", "-t", "tmpfs", "tmpfs", parent)
    lab["m1"].machine.run("mkdir", f"{parent}/pages")

    def deploy_site(memory_mib, *flags):
        web = {"image": "busybox", "command": "sleep 1d", "mem_reservation": f"{memory_mib}m", "volumes": [f"{parent}/pages:/pages:ro"],
               "deploy": {"update_config": {"monitor": "100ms"}}}
        path = lab.write("site/compose.yaml", json.dumps({"services": {"web": web}}))
        return lab["m1"].es("stack", "deploy", *flags, "-c", path, "site", timeout=120)
    deploy_site(10)
    assert "site_web would not fit" in deploy_site(1200, "--dry-run")
    lab["w1"].machine.run("mkdir", f"{parent}/pages")
    wait_for("the report of the directory", lambda: "would not fit" not in deploy_site(1200, "--dry-run"), 30, 0.5)
