"""The backup of the last manager of three."""
from lib.backups import destroy, key_flags, restore
from lib.lab import Lab
from lib.programs import shell
from lib.waiting import wait_for

APP = shell("trap exit TERM; sleep 1d & wait", "app:1")


def test_image_that_it_only_runs(lab):
    """Both boards that keep the image are lost. The backup takes the copy of the manager's own task."""
    last = lab.form(("m1", "m2", "m3"), (), with_image=False)
    lab.load_everywhere(lab.image("app:1"), ["m2", "m3"])
    lab["m2"].es("service", "create", "-d", "--name", "app", "--mode", "global", *APP)
    last.wait_running("app", 3)
    destroy(lab["m2"], lab["m3"])
    wait_for("the loss of the quorum", lambda: not last.has_leader())
    path = f"{lab.directory}/last.backup"
    output = last.call("backup", "create", *key_flags(lab), path, timeout=180).stderr
    assert "had no leader" in output and "lacks images" not in output, output
    destroy(last)
    restore(lab.board("n1"), path, wait_s=0, expected_status=1)
    wait_for("the task on the new board", lab["n1"].shims, 60)


def test_image_that_it_lacks():
    """The backup names the missing image, and the manager's own error does not pass for that of a lost board."""
    with Lab() as lab:
        last = lab.form(("m1", "m2", "m3"), (), with_image=False)
        lab.load_everywhere(lab.image("app:1"), ["m2", "m3"])
        lab["m2"].es("service", "create", "-d", "--name", "app", "--constraint", "node.hostname==m2", *APP)
        last.wait_running("app", 1)
        destroy(lab["m2"], lab["m3"])
        wait_for("the loss of the quorum", lambda: not last.has_leader())
        output = last.call("backup", "create", *key_flags(lab), f"{lab.directory}/last.backup", timeout=180).stderr
        assert "lacks images app:1" in output and "no such image" not in output.lower(), output
