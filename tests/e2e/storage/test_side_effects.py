"""No command loses data on the side, and a deploy that ends with 0 has delivered the project."""
import os
import pathlib

import pytest

from lib.advice import commands_in, follow_advice
from lib.backup_disk import YEARLY, BackupDisk
from lib.backups import key_flags
from lib.outages import placing_on
from lib.status import problems
from lib.waiting import wait_for

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(["m1"], ["w1"])
    return lab


class Project:
    def __init__(self, lab, name):
        self.lab, self.board, self.name = lab, lab["m1"], name
        self.directory = pathlib.Path(lab.directory, name)

    def write(self, path, text):
        return self.lab.write(f"{self.name}/{path}", text)

    def describe(self, volumes, rest="", node="w1"):
        self.write("compose.yaml", f"services:\n  db: {{image: busybox, init: true, command: sleep 9999, volumes: {volumes},\n"
                                   f"       deploy: {{placement: {{constraints: [node.hostname=={node}]}}}}}}\n{rest}")

    def deploy_words(self, *flags):
        return "stack", "deploy", "--detach=false", "-c", str(self.directory / "compose.yaml"), *flags, self.name

    def deploy(self, *flags):
        return self.board.es(*self.deploy_words(*flags), timeout=120)

    def shell(self, script):
        return self.board.es("exec", f"{self.name}_db", "sh", "-c", script)

    def volumes(self):
        return [name for name in self.lab["w1"].es("volume", "ls", "-q").split() if name.startswith(self.name)]


def test_a_volume_that_a_service_names_is_in_use(lab):
    project, board = Project(lab, "stopped"), lab["m1"]
    project.describe(["rows:/data"], "volumes: {rows: {}}", node="m1")
    project.deploy()
    project.shell("echo orders >/data/row")
    board.es("service", "scale", "stopped_db=0")
    wait_for("the end of the task", lambda: not board.task_ids())
    board.docker("volume", "prune", "--force")
    board.expect_refusal("--force", "volume", "rm", "stopped_rows")
    board.es("service", "scale", "stopped_db=1")
    assert project.shell("cat /data/row") == "orders"
    board.es("service", "scale", "stopped_db=0")
    wait_for("the removal", lambda: board.call("volume", "rm", "--force", "stopped_rows").returncode == 0)
    board.es("stack", "rm", "stopped")


def test_prune_spares_the_services_of_other_profiles(lab):
    project, board = Project(lab, "profiled"), lab["m1"]
    service = "  %s: {image: busybox, init: true, command: sleep 9999%s}\n"
    project.describe([], service % ("tool", ", profiles: [debug]") + service % ("gone", ""))
    project.deploy("--profile", "debug")
    project.describe([], service % ("tool", ", profiles: [debug]"))
    project.deploy("--prune")
    assert board.es("stack", "services", "--format", "{{.Name}}", "profiled").split() == ["profiled_db", "profiled_tool"]


def test_a_renamed_directory_is_refused_until_its_data_has_followed(lab):
    project, board = Project(lab, "renamed"), lab["m1"]
    project.write("data/readme", "")
    project.describe(["./data:/data"])
    project.deploy()
    project.shell("echo orders >/data/row")
    os.rename(project.directory / "data", project.directory / "db")
    project.describe(["./db:/data"])
    refused = board.call(*project.deploy_words())
    assert refused.returncode == 1 and project.shell("cat /data/row") == "orders", refused
    stop, export, load = commands_in(" ".join(refused.stderr.split()).replace(" | ", "; "))
    board.es(*stop)
    archive = f"{lab.directory}/renamed.tar"
    board.es(*export[:-1], archive)
    board.es(*load[:-1], archive)
    project.deploy()
    board.wait_running("renamed_db", 1)
    assert project.shell("cat /data/row") == "orders"
    project.write("third/readme", "")
    project.describe(["./third:/data"])
    project.shell("echo more >>/data/row")
    board.expect_refusal("--force", *project.deploy_words())
    project.deploy("--force")
    assert project.shell("ls /data") == "readme"


def test_a_conflict_needs_a_choice_which_holds_until_the_next_edit(lab):
    project, board = Project(lab, "edited"), lab["m1"]
    project.write("etc/settings", "one\n")
    project.write("etc/other", "one\n")
    project.describe(["./etc:/data"])
    project.deploy()
    project.shell("echo board >/data/settings")
    project.write("etc/settings", "two\n")
    project.write("etc/other", "two\n")
    board.expect_refusal("--on-conflict", *project.deploy_words())
    assert project.shell("cat /data/settings /data/other").split() == ["board", "one"]
    for flags in (("--on-conflict", "board"), ()):
        project.deploy(*flags)
        assert project.shell("cat /data/settings /data/other").split() == ["board", "two"]
    project.write("etc/settings", "three\n")
    board.expect_refusal("--on-conflict", *project.deploy_words())
    project.deploy("--on-conflict", "project")
    assert project.shell("cat /data/settings") == "three" and not any(kind == "file-conflict" for kind, _ in problems(board))


def test_status_reports_a_conflict_that_nobody_could_be_asked_about(lab):
    project, board = Project(lab, "edited"), lab["m1"]
    project.shell("echo board >/data/settings")
    project.write("etc/settings", "four\n")
    lab["w1"].stop_daemon()
    wait_for("a board that is down", lambda: ("node-down", "w1") in problems(board), 60, 0.5)
    board.es(*project.deploy_words("--detach=true"))
    lab["w1"].start_daemon()
    volume, = (name for name in project.volumes() if ".replaced-" not in name)
    follow_advice(board, "file-conflict", volume, cwd=project.directory)
    wait_for("the project's version", lambda: project.shell("cat /data/settings") == "four", 60, 0.5)


def test_stack_rm_with_volumes_removes_only_what_is_the_stack_s(lab):
    project, board = Project(lab, "removed"), lab["m1"]
    host, disk = (pathlib.Path(lab.write(f"{name}/row", name)) for name in ("host", "disk"))
    lab["w1"].es("volume", "create", "removed_external")
    project.describe(["own:/own", "shared:/shared", "outside:/outside", "disk:/disk", f"{host.parent}:/host", "/anonymous"],
                     "volumes:\n  own: {}\n  shared: {}\n  outside: {external: true, name: removed_external}\n"
                     f"  disk: {{driver_opts: {{type: none, o: bind, device: {disk.parent}}}}}\n")
    project.deploy()
    project.shell("touch /own/row /shared/row /outside/row /anonymous/row")
    board.es("service", "create", "--name", "other", "--replicas", "0", "--mount", "src=removed_shared,dst=/data", "busybox", "true")
    refused = board.call("stack", "rm", "--volumes", "removed")
    assert refused.returncode == 1 and "removed_own on w1" in refused.stderr and "removed_shared" not in refused.stderr, refused
    assert project.shell("ls /own") == "row"
    before = set(lab["w1"].es("volume", "ls", "-q").split())
    board.es("stack", "rm", "--volumes", "--force", "removed", timeout=120)
    gone = before - set(lab["w1"].es("volume", "ls", "-q").split())
    assert len(gone) == 3 and {"removed_own", "removed_disk"} < gone and sorted(project.volumes()) == ["removed_external", "removed_shared"]
    assert host.exists() and disk.exists()


def test_a_volume_that_has_become_external_stays_after_its_stack(lab):
    project, board = Project(lab, "former"), lab["m1"]
    for definition in ("{}", "{external: true, name: former_rows}"):
        project.describe(["rows:/rows", "own:/own"], f"volumes: {{own: {{}}, rows: {definition}}}")
        project.deploy()
    board.es("stack", "rm", "former")
    board.es("stack", "rm", "--volumes", "--force", "former", timeout=120)
    assert project.volumes() == ["former_rows"]


def test_stack_rm_with_volumes_after_a_board_is_lost(lab):
    """Nothing can be deleted on a removed board. One volume is restored elsewhere, and the other is still stranded."""
    project, board = Project(lab, "lost"), lab["m1"]
    project.write("compose.yaml", "services:\n" + "".join(
        f"  {name}: {{image: busybox, init: true, command: sleep 9999, volumes: ['{name}:/data']}}\n" for name in ("db", "mail")
    ) + "volumes: {db: {}, mail: {}}")
    with placing_on(lab, "w1"):
        project.deploy()
    disk = BackupDisk(board)
    disk.mount()
    assert disk.schedule(board, "--no-images", YEARLY).returncode == 0
    lab["w1"].power_off()
    removed = board.call("node", "rm", "--force", "w1")
    assert "volume lost_db stays on w1, and tasks that mount it wait; `edgeswarm status` says" in " ".join(removed.stderr.split()), removed
    board.es("volume", "restore", *key_flags(lab), disk.files()[-1].name, "lost_db", timeout=120)
    remove = ("stack", "rm", "--volumes", "--force", "lost")
    refused = board.call(*remove, timeout=120)
    assert refused.returncode == 1 and "lost_db on w1" not in refused.stderr, refused
    board.es(*commands_in(" ".join(refused.stderr.split()))[0])
    board.es(*remove, timeout=120)
    assert "lost_" not in board.es("volume", "ls")
