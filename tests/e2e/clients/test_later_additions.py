"""What owners add to a project later works as under Compose."""
import json
import pathlib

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
    board.es("stack", "rm", "far")


def test_run_before_the_first_deploy(lab, board):
    here = pathlib.Path(project(lab, "fresh", {"db": IDLE, "web": IDLE, "other": IDLE | {"profiles": ["tools"]},
                                               "tool": IDLE | {"profiles": ["tools"], "depends_on": ["db"]}})).parent
    assert board.es("stack", "run", "tool", "echo", "installed", cwd=here, timeout=120).endswith("installed")
    assert board.running("fresh_db") and "fresh_web" not in board.es("service", "ls")
    assert board.es("stack", "run", "other", "echo", "dumped", cwd=here, timeout=120).endswith("dumped")
    board.es("stack", "rm", "fresh")


def test_network_with_dots(board):
    board.es("network", "create", "-d", "overlay", "example.com")
    board.es("network", "rm", "example.com")


@pytest.mark.parametrize("indent, name", [("\t", "tab"), ("\u00a0\u00a0", "no-break space")])
def test_character_from_a_web_page_is_named(lab, board, indent, name):
    path = lab.write("pasted/compose.yaml", f"services:\n  web:\n{indent}image: busybox\n    init: true\n")
    board.expect_refusal(name, "stack", "deploy", "-c", path, "pasted")
