"""The three promises for a project's files (docs/internals/design/releases.md#project-files), with git and real commands."""
import json
import pathlib
import subprocess

import pytest

from lib.advice import commands_in
from lib.board import Board
from lib.lab import Lab
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def board(lab: Lab) -> Board:
    lab.form(("m1",), ())
    lab.load_everywhere(lab.image("store:1", config='{"Volumes": {"/rows": {}}}'))
    return lab["m1"]


class Project:
    def __init__(self, board: Board, name: str, *volumes: str, image: str = "busybox") -> None:
        self.board, self.name, self.image = board, name, image
        self.directory = pathlib.Path(board.lab.directory, name)
        self.mount(*volumes)

    def write(self, path: str, text: str) -> None:
        self.board.lab.write(f"{self.name}/{path}", text)

    def mount(self, *volumes: str) -> None:
        app = {"image": self.image, "command": "sleep 1d", "stop_grace_period": "0s", "volumes": volumes,
               "deploy": {"update_config": {"monitor": "100ms"}}}
        self.write("compose.yaml", json.dumps({"services": {"app": app}, "volumes": {"named": {}}}))

    def git(self, *words: str) -> None:
        subprocess.run(["git", *words], cwd=self.directory, check=True, capture_output=True)

    def deploy(self, *flags: str, code: int = 0) -> str:
        result = self.board.call("stack", "deploy", *flags, self.name, cwd=self.directory, timeout=120)
        assert result.returncode == code, result
        return " ".join((result.stdout + result.stderr).split())

    def shell(self, script: str) -> list[str]:
        return str(self.board.es("exec", f"{self.name}_app", "sh", "-c", script)).split()

    def volumes(self) -> list[str]:
        return sorted(name for name in self.board.es("volume", "ls", "-q").split() if name.startswith(f"{self.name}_"))


def test_displaced_and_written_files_outlast_every_command_but_volume_rm(board: Board) -> None:
    project = Project(board, "flows", "./data:/data", "./site:/site", "named:/cache")
    project.write("data/flows", "first")
    project.write("site/page", "first")
    project.deploy()
    project.shell("echo work >/data/flows; echo row >/data/row; touch /cache/page")
    project.write("data/flows", "second")
    project.write("site/page", "second")
    said = project.deploy("--on-conflict", "project")
    copy, = wait_for("the old copy", lambda: [name for name in project.volumes() if ".replaced-" in name])
    assert copy in said
    board.es("stack", "rollback", "flows", timeout=120)
    assert project.shell("cat /data/flows") == ["first"]
    data = copy.partition(".")[0]
    removed = board.call("stack", "rm", "--volumes", "--force", "flows", timeout=120)
    pruned = board.call("volume", "prune", "--all", "--force")
    for result in (removed, pruned):
        assert result.returncode == 0 and commands_in(" ".join(result.stderr.split())) == [["volume", "rm", data]], result
    assert project.volumes() == [data, copy]
    saved = pathlib.Path(board.data_dir, "volumes", copy, "_data")
    assert {path.name: path.read_text() for path in saved.iterdir()} == {"flows": "work\n"}
    board.es("volume", "rm", data, copy)


def test_git_tells_a_fresh_clone_from_a_deletion(board: Board) -> None:
    project = Project(board, "clone", "./www:/www")
    for path in ("www/page", "www/draft", "www/photo.jpg", "www/old.js"):
        project.write(path, "text")
    project.write(".gitignore", "*.jpg\n*.js\n")
    project.git("init")
    project.deploy()
    (project.directory / "www/old.js").rename(project.directory / "www/new.js")
    project.deploy()
    assert project.shell("ls /www") == ["draft", "new.js", "page", "photo.jpg"]
    for path in ("draft", "photo.jpg", "new.js"):
        (project.directory / "www" / path).unlink()
    assert "./www/photo.jpg" in project.deploy()
    assert project.shell("ls /www") == ["new.js", "page", "photo.jpg"]
    assert project.deploy("--dry-run").endswith("Nothing would change.")


def test_binary_files_arrive_and_go_until_a_container_has_its_own_data(board: Board) -> None:
    project = Project(board, "firm", "./www:/www")
    project.write("www/firmware.bin", "\0one")
    project.write("www/list.xlsx", "\0names")
    project.git("init")
    project.git("add", ".")
    project.deploy()
    project.shell("touch /www/access.log")
    project.write("www/firmware.bin", "\0two")
    (project.directory / "www/list.xlsx").unlink()
    project.deploy()
    assert project.shell("ls /www; tail -c 3 /www/firmware.bin") == ["access.log", "firmware.bin", "two"]
    project.shell("echo rows >/www/app.db")
    project.write("www/firmware.bin", "\0six")
    project.write("www/app.db", "\0laptop")
    assert "./www/firmware.bin" in project.deploy(code=1)
    assert "./www/app.db" in project.deploy("--on-conflict", "project")
    assert project.shell("cat /www/app.db; tail -c 3 /www/firmware.bin") == ["rows", "six"]


def test_the_data_of_an_image_s_volume_follows_its_service(board: Board) -> None:
    project = Project(board, "rows", image="store:1")
    project.deploy()
    project.shell("echo order >/rows/table")
    copies = f"/edgeswarm/v1/volumes/{board.get('/services/rows_app')['ID']}/copies?prefix=1"
    wait_for("the binding", lambda: any(one["State"] == "bound" for one in board.get(copies)))
    board.es("stack", "rm", "--detach=false", "rows", timeout=120)
    project.deploy()
    assert project.shell("cat /rows/table") == ["order"]
    project.mount("named:/rows")
    stop, export, load = commands_in(project.deploy(code=1).replace(" | ", "; "))
    board.es(*stop)
    archive = f"{board.lab.directory}/rows.tar"
    board.es(*export[:-1], archive)
    board.es(*load[:-1], archive)
    project.deploy()
    assert project.shell("echo more >>/rows/table; cat /rows/table") == ["order", "more"]
    host = f"{board.lab.directory}/outside/rows"
    project.mount(f"{host}:/rows")
    script = project.deploy(code=1).split("`")[3].replace("edgeswarm ", f"{board.lab.binary} -H unix://{board.socket_path} ")
    subprocess.run(["sh", "-ec", script], check=True, timeout=60)
    project.deploy("--force")
    assert project.shell("echo last >>/rows/table; cat /rows/table") == ["order", "more", "last"]
    project.mount(f"{host}-moved:/rows")
    script = project.deploy(code=1).split("`")[3]
    subprocess.run(["sh", "-ec", script], check=True, timeout=60)
    project.deploy("--force")
    assert project.shell("cat /rows/table") == ["order", "more", "last"]
    project.mount("./rows:/rows")
    script = project.deploy(code=1).split("`")[3].replace("edgeswarm ", f"{board.lab.binary} -H unix://{board.socket_path} ")
    subprocess.run(["sh", "-ec", script], check=True, timeout=60)
    project.deploy()
    assert project.shell("cat /rows/table") == ["order", "more", "last"]
    project.mount()
    project.deploy()
    assert project.shell("cat /rows/table") == ["order"]


def test_the_data_of_an_image_s_volume_returns_after_a_prune(board: Board) -> None:
    project = Project(board, "pruned", image="store:1")
    whole = (project.directory / "compose.yaml").read_text()
    project.deploy()
    project.shell("echo order >/rows/table")
    copies = f"/edgeswarm/v1/volumes/{board.get('/services/pruned_app')['ID']}/copies?prefix=1"
    wait_for("the binding", lambda: any(one["State"] == "bound" for one in board.get(copies)))
    for way_back in (project.deploy, lambda: board.es("stack", "rollback", "pruned", timeout=120)):
        project.write("compose.yaml", whole.replace('"app"', '"other"'))
        project.deploy("--prune")
        wait_for("the removal", lambda: board.request("GET", "/services/pruned_app")[0] == 404)
        project.write("compose.yaml", whole)
        way_back()
        assert project.shell("cat /rows/table") == ["order"]
