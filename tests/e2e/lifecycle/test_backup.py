"""A cluster changes after its backup and loses its managers. A fresh board takes over, and the other boards go on."""
import os
import pathlib
import subprocess

import pytest

from lib.autolock import restart
from lib.backups import PASSPHRASE, STATE_ONLY, back_up, destroy, key_flags, restore
from lib.outages import RESPONDER, on, set_failover, wait_for_responders
from lib.outside import Outside
from lib.programs import SLEEPER, shell
from lib.tasks import output_of
from lib.waiting import wait_for

pytestmark = pytest.mark.story

SECRET = "the-password-of-the-database"
WORKERS = ("w1", "w2", "late")


@pytest.fixture(scope="module")
def lab(lab):
    first = lab.form(("m1", "m2"), ("w1", "w2", "gone"))
    lab.outside = Outside(lab)
    set_failover(first, startup_grace=5)
    first.es("secret", "create", "password", "-", input=SECRET)
    first.es("network", "create", "back")
    first.es("service", "create", "-d", "--name", "web", "--mode", "global", "--publish", "8080:80", "--network", "back",
             "--constraint", "node.role==worker", "--constraint", "node.hostname!=gone", "--restart-delay", "0s", *RESPONDER)
    first.es("service", "create", "-d", "--name", "one", "--restart-delay", "0s", *on("w1"), *SLEEPER)
    first.wait_running("web", 2)
    first.wait_running("one", 1)
    lab.token = first.es("join-token", "-q", "worker")
    lab.backup = back_up(lab["m2"], *STATE_ONLY)
    lab.board("new")
    return lab


def state_of(board):
    return board.get("/info")["Swarm"]["LocalNodeState"]


def is_worker(manager, board):
    return manager.nodes()[board.name]["Status"] == "Ready" and not board.get("/info")["Swarm"]["ControlAvailable"]


def replace_task(manager, service, board):
    """Kills the task of the service on that board, and waits for its successor."""
    before = {task["ID"] for task in manager.running(service)}
    board.es("kill", *(before & set(board.tasks_with_shims())))
    wait_for("a new task", lambda: len(now := {task["ID"] for task in manager.running(service)}) == len(before) and now != before)


def test_inspect(lab):
    """The file is private and encrypted, and `backup inspect` lists it without a daemon or a secret."""
    assert os.stat(lab.backup).st_mode & 0o777 == 0o600
    content = pathlib.Path(lab.backup).read_bytes()
    assert not [word for word in (SECRET, "password", "PRIVATE KEY") if word.encode() in content]
    listed = subprocess.run([lab.binary, "backup", "inspect", lab.backup], input=PASSPHRASE + "\n", capture_output=True, text=True,
                            check=True).stdout
    for line in ("Nodes:    gone, m1 (manager), m2 (manager), w1, w2", "Services: one, web", "Secrets:  password"):
        assert line in listed.splitlines(), listed
    assert SECRET not in listed and max(map(len, listed.splitlines())) <= 80


def test_pipes(lab):
    """`-` is standard output for a backup, and standard input for its inspection."""
    command = [lab.binary, "--run-dir", lab["m1"].run_dir, "backup", "create", *STATE_ONLY, *key_flags(lab), "-"]
    written = subprocess.run(command, capture_output=True, check=True).stdout
    listed = subprocess.run([lab.binary, "backup", "inspect", *key_flags(lab), "-"], input=written, capture_output=True, check=True)
    assert b"one, web" in listed.stdout


def test_refused_backups(lab):
    """A worker gets no backup, not even from its own disk. A failure leaves an earlier file as it was."""
    path = lab.write("earlier.backup", "earlier")
    lab["w1"].expect_refusal("not a manager", "backup", "create", *key_flags(lab), path)
    assert lab["w1"].request("POST", "/edgeswarm/v1/backup")[0] == 503
    lab["m1"].expect_refusal("is not a backup", "backup", "create", *key_flags(lab), key_flags(lab)[1])
    lab["m1"].expect_refusal("at least 12", "backup", "create", path, input="short\n")
    lab["m1"].expect_refusal("a daemon is using", "backup", "create", *key_flags(lab), "--data-dir", lab["m1"].data_dir, f"{path}.new")
    lab["gone"].stop_daemon()
    lab["gone"].expect_refusal("use that of a manager", "backup", "create", *key_flags(lab), "--data-dir", lab["gone"].data_dir,
                               f"{path}.new")
    lab["gone"].start_daemon()
    assert [one.read_text() for one in pathlib.Path(lab.directory).glob("earlier.backup*")] == ["earlier"]


def test_only_the_own_backup_is_replaced(lab):
    """A new cluster must not overwrite the only backup of the lost one."""
    other = lab.board("other")
    other.es("init")
    path = pathlib.Path(back_up(lab["m1"], *STATE_ONLY, name="nightly.backup"))
    back_up(lab["m1"], *STATE_ONLY, name=path.name)
    good = path.read_bytes()
    assert list(path.parent.glob("nightly*")) == [path]
    assert "is kept as" in other.call("backup", "create", *STATE_ONLY, *key_flags(lab), str(path)).stderr
    assert path.with_name("nightly.backup.earlier-1").read_bytes() == good != path.read_bytes()
    other.power_off()


def test_refused_restores(lab):
    """Nothing changes if the board is in a cluster, the file is bad, or a manager answers."""
    new, content = lab["new"], pathlib.Path(lab.backup).read_bytes()
    lab["w1"].expect_refusal("this board is in a cluster", "restore", *key_flags(lab), lab.backup)
    new.expect_refusal("wrong passphrase", "restore", lab.backup, input="another passphrase\n")
    for reason, bad in (("truncated", content[:-20]), ("damaged", content[:999] + bytes([content[999] ^ 1]) + content[1000:]),
                        ("not a backup", b"tar" * 99)):
        new.expect_refusal(reason, "restore", *key_flags(lab), lab.write("bad.backup", bad))
    new.expect_refusal("a manager of this cluster still answers", "restore", *key_flags(lab), lab.backup)
    assert state_of(new) == "inactive" and not os.path.exists(f"{new.data_dir}/node.pem")


def test_changes_after_the_backup(lab):
    """Prepares the next tests: tasks are replaced, a board joins, and a removal rotates the gossip keys."""
    first = lab["m1"]
    replace_task(first, "web", lab["w1"])
    replace_task(first, "one", lab["w1"])
    lab.board("late").es("join", lab.token)
    first.es("service", "create", "-d", "--name", "later", *on("w2"), *SLEEPER)
    lab["gone"].power_off()
    first.es("node", "rm", "--force", "gone")
    first.es("join-token", "--rotate", "worker")
    lab.later = first.wait_running("later", 1)[0]["ID"]
    lab.one = first.wait_running("one", 1)[0]["ID"]
    lab.responders = wait_for_responders(lab["w2"], 3)


def test_manager_at_another_address_is_found(lab):
    """A manager answers even without a quorum, and at an address that the backup does not know. It still makes a backup."""
    lab["m1"].power_off()
    lab["m2"].power_off()
    lab["m2"].move_to(32)
    lab["m2"].power_on()
    lab["new"].expect_refusal(f"still answers at {lab['m2'].ip}", "restore", *key_flags(lab), lab.backup)
    lab["m2"].expect_refusal("the manager had no leader", "backup", "create", *STATE_ONLY, *key_flags(lab), f"{lab.directory}/stale.backup")
    assert os.path.exists(f"{lab.directory}/stale.backup")
    lab["m2"].power_off()


def test_restore(lab):
    """The boards find the new manager. Their containers go on, also those of tasks and boards that the backup does not know."""
    new = lab["new"]
    shims = lab["w1"].shims()
    output = restore(new, lab.backup, wait_s=20)
    assert "nodes that were removed since the backup are valid again" in " ".join(output.split())
    for role in ("worker", "manager"):
        assert new.es("join-token", "-q", role) in output[:output.index("Waiting up to")]
    lab.wait_ready(["new", *WORKERS], 1)
    assert {task["ID"] for task in new.wait_running("web", 3)} == {one.task for one in lab.responders}
    assert [task["ID"] for task in new.running("one")] == [lab.one]
    for name in ("new", *WORKERS):
        assert wait_for_responders(lab[name], 3) == lab.responders
    assert lab["w1"].shims() == shims
    wait_for("the end of the task whose service is not in the backup", lambda: lab.later not in lab["w2"].tasks_with_shims())
    assert output_of(new.es, "--secret", "password", *on("w2"), *shell("cat /run/secrets/password; echo")) == [SECRET]
    stranger = lab.board("stranger")
    stranger.expect_refusal("token", "join", "--token", lab.token, f"{new.ip}:2377")
    stranger.power_off()
    del lab.boards["stranger"]
    assert "gone" in new.nodes()


def test_gossip_works(lab):
    """The boards have the keys of the backup again."""
    wait_for("no node without gossip", lambda: not [node for node in lab["new"].get("/nodes")
                                                    if node["Status"]["State"] == "ready" and node["Status"].get("Message")], 40)
    lab["late"].power_off()
    wait_for("gossip to find the dead board", lambda: lab["new"].nodes()["late"]["Status"] == "Down")
    assert "gossip reports it dead" in lab["new"].log_tail(30)


def test_old_managers_return(lab):
    """They have a quorum among themselves, and new addresses. They become workers, and can be promoted."""
    new = lab["new"]
    new.stop_daemon()
    for name, number in (("m1", 41), ("m2", 42)):
        lab[name].move_to(number)
        lab[name].power_on()
    wait_for("the old group to have a leader", lab["m1"].has_leader, 60)
    new.start_daemon()
    for name in ("m1", "m2"):
        wait_for(f"{name} to be a worker", lambda: is_worker(new, lab[name]), 60)
    assert new.es("service", "ls", "--format", "{{.Name}}").split() == ["one", "web"]
    assert [task["ID"] for task in new.wait_running("one", 1)] == [lab.one]
    new.es("node", "promote", "m1", "m2")
    lab.wait_ready(["new", "m1", "m2"], 3)
    assert restart(lab["m1"]) == "active"
    wait_for("m1 to be a manager again", lab["m1"].has_leader)


def test_rotated_ca(lab):
    """After a rotation of the CA, an earlier backup is refused while the boards answer."""
    new = lab["new"]
    for name in ("gone", "late"):
        new.es("node", "rm", "--force", name)
    path = back_up(new, *STATE_ONLY, name="before-rotation.backup")
    new.es("swarm", "ca", "--rotate", timeout=120)
    spare = lab.board("spare")
    wait_for("a refusal that names the CA", lambda: "has another CA" in spare.call("restore", *key_flags(lab), path).stderr, 60)


def test_damaged_and_locked_directory(lab):
    """The card of a locked manager that does not start still gives a backup. The restored manager is locked, too."""
    new, spare = lab["new"], lab["spare"]
    new.es("node", "demote", "m1", "m2")
    lab.wait_ready(["new"], 1)
    wait_for("both to act as workers", lambda: not any(lab[name].get("/info")["Swarm"]["ControlAvailable"] for name in ("m1", "m2")), 60)
    new.es("swarm", "update", "--autolock")
    key = new.es("unlock-key", "-q")
    new.stop_daemon()
    os.remove(f"{new.data_dir}/store/edge.made")
    os.truncate(f"{new.data_dir}/node.pem", 10)
    new.start_daemon()
    new.expect_refusal("damaged", "unlock", input=key + "\n")
    new.power_off()

    path = f"{lab.directory}/rescued.backup"
    command = ("backup", "create", *STATE_ONLY, *key_flags(lab), "--data-dir", new.data_dir, path)
    new.expect_refusal("enter its unlock key", *command)
    new.es(*command, input=key + "\n")
    destroy(new)
    assert key in restore(spare, path, wait_s=0)
    lab.wait_ready(["spare", "m1", "m2", "w1", "w2"], 1)
    assert [task["ID"] for task in spare.wait_running("one", 1)]
    assert restart(spare) == "locked"
    spare.es("unlock", input=key + "\n")
    wait_for("a leader", spare.has_leader)
