"""What owners add to a project later works as under Compose."""
import json
import pathlib
import re

import pytest

from lib.status import problems

IDLE = {"image": "busybox", "command": "sleep 1d", "init": True, "deploy": {"update_config": {"monitor": "100ms"}}}


@pytest.fixture(scope="module")
def board(lab):
    return lab.form(("m1",), ("w1",))


def project(lab, name, services, **more):
    return lab.write(f"{name}/compose.yaml", json.dumps({"services": services, **more}))


def on(node):
    return {"deploy": IDLE["deploy"] | {"placement": {"constraints": [f"node.hostname=={node}"]}}}


def test_reader_of_a_parent_directory_is_with_its_writers(lab, board):
    top = pathlib.Path(lab.directory, "apps")
    services = {}
    for name in ("a", "b", "c"):
        (top / name).mkdir(parents=True)
        services[name] = IDLE | {"volumes": [f"{top}/{name}:/data"]}
    services["backup"] = IDLE | {"volumes": [f"{top}:/source:ro"]}
    board.es("stack", "deploy", "-c", project(lab, "near", services), "near", timeout=120)
    assert len({node for name in services for node in board.placement(f"near_{name}")}) == 1
    assert not any(kind == "data-unseen" for kind, _ in problems(board))
    board.es("stack", "rm", "near")


def test_new_reader_of_data_on_two_boards_is_refused(lab, board):
    top = pathlib.Path(lab.directory, "sites")
    services = {}
    for node in ("m1", "w1"):
        (top / node).mkdir(parents=True)
        services[node] = IDLE | on(node) | {"volumes": [f"{top}/{node}:/data"]}
    board.es("stack", "deploy", "-c", project(lab, "far", services), "far", timeout=120)
    services["backup"] = IDLE | {"volumes": [f"{top}:/source:ro"]}
    board.expect_refusal(f"{top}/w1 on w1", "stack", "deploy", "-c", project(lab, "far", services), "far")
    services["backup"]["deploy"] = {"mode": "replicated-job"}
    board.expect_refusal("{mode: global-job}", "stack", "deploy", "-c", project(lab, "far", services), "far")
    services["backup"]["deploy"] = {"mode": "global-job"}
    services["backup"]["command"] = "ls /source"
    board.es("stack", "deploy", "-c", project(lab, "far", services), "far", timeout=120)
    board.es("stack", "rm", "far")


def test_deploy_names_what_a_pinned_backup_cannot_see(lab, board):
    top = pathlib.Path(lab.directory, "pinned")
    for name in ("near", "far", "later"):
        (top / name).mkdir(parents=True)

    def unseen(name, services):
        deploy = board.call("stack", "deploy", "--prune", "-c", project(lab, name, services), name, timeout=120)
        assert deploy.returncode == 0, deploy.stderr
        return re.findall(r"service (\S+) cannot see (.*?), because", " ".join(deploy.stderr.split()))
    services = {name: IDLE | on(node) | {"volumes": [f"{top}/{name}:/data"]} for name, node in (("near", "m1"), ("far", "w1"))}
    backup = IDLE | {"volumes": [f"{top}:/source:ro"]}
    reader = IDLE | on("m1") | {"volumes": [f"{top}/later:/source:ro"]}
    assert unseen("pin", services | {"backup": backup | on("m1"), "reader": reader}) == [("pin_backup", f"{top}/far on w1")]
    assert sorted(unseen("app", {"db": IDLE | on("w1") | {"volumes": [f"{top}/later:/data"]}})) == [
        ("pin_backup", f"{top}/later on w1"), ("pin_reader", f"{top}/later on w1")]
    assert unseen("pin", services | {"backups": backup | {"deploy": IDLE["deploy"] | {"mode": "global"}}}) == []
    board.es("stack", "rm", "pin", "app")


def test_services_that_begin_to_share_a_cache_meet(lab, board):
    volumes = {"live": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}}
    board.es("stack", "deploy", "-c", project(lab, "meet", {"a": IDLE | on("m1"), "b": IDLE | on("w1")}), "meet", timeout=120)
    services = {"a": IDLE | {"volumes": ["live:/live"]}, "b": IDLE | {"volumes": ["live:/live:ro"]}}
    board.es("stack", "deploy", "-c", project(lab, "meet", services, volumes=volumes), "meet", timeout=120)
    board.es("exec", "meet_a", "touch", "/live/frame")
    assert board.es("exec", "meet_b", "ls", "/live") == "frame"
    board.es("stack", "rm", "meet")


def test_volume_is_moved_to_the_cache_as_advised(lab, board):
    volumes = {"live": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}, "m1": {}, "w1": {}}
    services = {node: IDLE | on(node) | {"volumes": [f"{node}:/data"]} for node in ("m1", "w1")}
    board.es("stack", "deploy", "-c", project(lab, "apart", services, volumes=volumes), "apart", timeout=120)
    services = {node: IDLE | {"volumes": [f"{node}:/data"]} for node in services}
    board.es("stack", "deploy", "-c", project(lab, "apart", services, volumes=volumes), "apart", timeout=120)
    services["m1"]["volumes"].append("live:/live")
    services["w1"]["volumes"].append("live:/live:ro")
    deploy = ("stack", "deploy", "-c", project(lab, "apart", services, volumes=volumes), "apart")
    board.expect_refusal("`edgeswarm volume move apart_w1 m1`", *deploy)
    board.es("volume", "move", "apart_w1", "m1", timeout=120)
    board.es(*deploy, timeout=120)
    board.es("exec", "apart_m1", "touch", "/live/frame")
    assert board.es("exec", "apart_w1", "ls", "/live") == "frame"
    board.es("stack", "rm", "apart")


@pytest.mark.parametrize("old, new", ("ab", "ba"))
def test_two_services_get_one_port_as_advised(lab, board, old, new):
    name = f"port-{old}"
    services = {old: IDLE | {"ports": ["8080:80"]}}
    board.es("stack", "deploy", "-c", project(lab, name, services), name, timeout=120)
    board.expect_refusal("`mode: host`", "stack", "deploy", "-c", project(lab, name, services | {new: services[old]}), name)
    services = dict.fromkeys((new, old), IDLE | {"ports": [{"target": 80, "published": 8080, "mode": "host"}]})
    board.es("stack", "deploy", "-c", project(lab, name, services), name, timeout=120)
    assert board.placement(f"{name}_a") | board.placement(f"{name}_b") == {"m1": 1, "w1": 1}
    board.es("stack", "rm", name)


def test_run_before_the_first_deploy(lab, board):
    here = pathlib.Path(project(lab, "fresh", {"db": IDLE, "web": IDLE, "other": IDLE | {"profiles": ["tools"]},
                                               "tool": IDLE | {"profiles": ["tools"], "depends_on": ["db"]}})).parent
    assert board.es("stack", "run", "tool", "echo", "installed", cwd=here, timeout=120).endswith("installed")
    assert board.running("fresh_db") and "fresh_web" not in board.es("service", "ls")
    assert board.es("stack", "run", "other", "echo", "dumped", cwd=here, timeout=120).endswith("dumped")
    board.es("stack", "rm", "fresh")


def test_run_of_a_tool_is_no_release(lab, board):
    """It leaves the history, the trial and a dependency that was rolled back as they are."""
    for version in ("good", "bad"):
        here = pathlib.Path(project(lab, "tools", {"db": IDLE | {"environment": {"V": version}},
                                                   "dump": IDLE | {"profiles": ["tools"], "depends_on": ["db"]}})).parent
        board.es("stack", "deploy", cwd=here, timeout=120)
    for version in ("bad", "good"):
        history = board.get("/edgeswarm/v1/stacks/tools/releases")
        assert board.es("stack", "run", "dump", "echo", "dumped", cwd=here, timeout=120).endswith("dumped")
        assert len(board.get("/edgeswarm/v1/stacks/tools/releases")) == len(history) and "tools_dump" not in board.es("service", "ls")
        assert board.es("exec", "tools_db", "sh", "-c", "echo $V") == version
        board.call("stack", "rollback", "tools", timeout=120)
    board.es("stack", "rm", "tools")


def test_network_with_dots(board):
    board.es("network", "create", "-d", "overlay", "example.com")
    board.es("network", "rm", "example.com")


@pytest.mark.parametrize("end, name", [("\u00a0", "no-break space"), ("\u00a0# rows", "no-break space"), ("\u200b", "zero-width space")])
def test_character_behind_a_mount_is_named(lab, board, end, name):
    path = lab.write("pasted/compose.yaml", f"services:\n  web:\n    image: busybox\n    volumes:\n      - /srv/data:/data{end}\n")
    board.expect_refusal(f"compose.yaml:5: the line has a {name}", "stack", "deploy", "-c", path, "pasted")


@pytest.mark.parametrize("indent, name", [("\t", "tab"), ("\u00a0\u00a0", "no-break space")])
def test_character_from_a_web_page_is_named(lab, board, indent, name):
    path = lab.write("pasted/compose.yaml", f"services:\n  web:\n{indent}image: busybox\n    init: true\n")
    board.expect_refusal(name, "stack", "deploy", "-c", path, "pasted")
