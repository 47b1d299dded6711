"""Volumes keep the data of tasks on their node."""
import json
import os
import socket

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER, shell
from lib.tasks import output_of
from lib.cleanup import reset_cluster
from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=())
    return lab


def expect_output(client, mount, script, *wanted):
    lines = output_of(client, "--mount", mount, *shell(script))
    assert lines == list(wanted)


def names(board, *filters):
    found = board.docker("volume", "ls", "-q", *filters).split()
    return found if found == board.es("volume", "ls", "-q", *filters).split() else None


def test_populated_from_image(lab):
    """An empty volume gets the files of the image once, unless the mount says nocopy."""
    board = lab["m1"]
    listing = "cd /bin; stat -c '%N %a %u %s' * | md5sum"
    expect_output(board.docker, "src=tools,dst=/bin", listing + "; rm yes", *output_of(board.es, *shell(listing)))
    expect_output(board.es, "src=tools,dst=/bin,ro", "[ -e /bin/yes ] || touch /bin/x || echo kept", "kept")
    expect_output(board.es, "src=open,dst=/tmp", "stat -c %a /tmp", "1777")
    expect_output(board.es, "src=bare,dst=/etc,volume-nocopy", "echo $(ls /etc)", "hostname hosts resolv.conf")


def test_nested(lab):
    """A volume inside another mount stays visible, however their targets are written."""
    output_of(lab["m1"].es, "--mount", "src=inner,dst=/d/db", "--mount", "type=tmpfs,dst=/d/./",
              *shell("mkdir -p /d/db; echo kept >/d/db/row"))
    expect_output(lab["m1"].es, "src=inner,dst=/db", "cat /db/row", "kept")


def test_data_survives(lab):
    """The data survives its task, a killed daemon and a power cut, and nobody can remove it meanwhile."""
    board = lab["m1"]
    board.docker("service", "create", "-d", "--name", "db", "--restart-delay", "1ms", "--mount",
                 "src=db-{{.Task.Slot}},dst=/data,volume-label=of={{.Service.Name}}",
                 *shell("trap exit TERM; echo >>/data/starts; sleep 1d & wait"))
    board.wait_running("db", 1)
    volume = json.loads(board.es("volume", "inspect", "db-1"))[0]
    assert volume["Labels"] == {"of": "db"}, volume
    path = volume["Mountpoint"] + "/starts"

    def expect_starts(count):
        board.docker("volume", "prune", "-af")
        output = board.docker("volume", "rm", "-f", "db-1", check=False).stderr
        assert "volume is in use" in output
        wait_for(f"{count} starts", lambda: os.path.exists(path) and os.path.getsize(path) == count)
    expect_starts(1)
    board.es("service", "update", "-d", "--force", "db")
    expect_starts(2)
    board.kill_daemon()
    board.start_daemon()
    expect_starts(2)
    (task,) = board.wait_running("db", 1)
    board.power_off()
    board.power_on()
    expect_starts(3)
    assert board.tasks_with_shims() == [task["ID"]], "expected the same task after the power cut"
    reset_cluster(lab)
    board.es("volume", "prune", "-f")
    assert names(board, "-f", "dangling=true") == ["db-1"], names(board)
    board.es("volume", "rm", "db-1")
    assert os.listdir(f"{board.data_dir}/volumes") == [], "expected nothing left"


def test_anonymous(lab):
    """The VOLUME of an image is anonymous, and goes with its task."""
    board = lab["m1"]
    lab.load_everywhere(lab.image("db:1", config='{"Volumes": {"/data/": {}, "logs": {}}}'))
    board.es("service", "create", "-d", "--name", "db", "--mount", "src=named,dst=/data", "--mount", "dst=/more",
             "db:1", *SLEEPER[1:])
    (task,) = board.wait_running("db", 1)
    board.docker("volume", "create")
    board.docker("volume", "prune", "-f")
    assert names(board) == [task["ID"] + "-0", task["ID"] + "-1", "named"]
    board.es("service", "rm", "db")
    wait_for("only the named one", lambda: names(board) == ["named"])


def test_runs_of_a_job(lab):
    """Only the anonymous volume of the last run is listed. The others stay while their runs are in the history."""
    board = lab["m1"]
    board.es("service", "create", "--name", "nightly", "--mode", "replicated-job", "--schedule", "manual", "--mount", "dst=/d",
             SLEEPER[0], "true")
    for _ in range(7):
        board.es("service", "run", "nightly")
    last = max(board.tasks("nightly"), key=lambda task: task["JobIteration"]["Index"])
    assert [name for name in names(board) if name != "named"] == [last["ID"] + "-0"]
    wait_for("five volumes", lambda: len(names(board, "--filter", "label=com.docker.volume.anonymous") or ()) == 5)
    board.es("service", "rm", "nightly")
    wait_for("no volume", lambda: names(board, "--filter", "label=com.docker.volume.anonymous") == [])


def test_options(lab):
    """Options make a volume a directory of the node, or a tmpfs."""
    board, directory = lab["m1"], os.path.join(lab.directory, "usb")
    os.mkdir(directory)
    expect_output(board.es, f"src=usb,dst=/d,volume-opt=type=none,volume-opt=o=bind,volume-opt=device={directory}",
                  "touch /d/kept")
    board.docker("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "-o", "o=size=1m,noexec", "ram")
    board.es("service", "create", "--name", "holder", "--stop-grace-period", "0s", "--mount", "src=ram,dst=/etc", "busybox", "sleep", "1d")
    expect_output(board.docker, "src=ram,dst=/etc", "echo shared >/etc/x; ls /etc/passwd", "/etc/passwd")
    expect_output(board.docker, "src=ram,dst=/d", "cat /d/x; grep -c '/d tmpfs .*noexec.*size=1024k' /proc/mounts",
                  "shared", "1")
    board.es("service", "rm", "holder")
    wait_for("the end of the tmpfs with its last task", lambda: not any("/volumes/ram/" in one for one in board.mounts()))
    expect_output(board.docker, "src=ram,dst=/d", "ls /d | wc -l", "0")
    for name in ("usb", "ram"):
        wait_for("its removal", lambda: board.docker("volume", "rm", name))
    assert os.listdir(directory) == ["kept"]
    assert not any("/volumes/" in one for one in board.mounts()), ("no tmpfs", board.mounts())


def test_refusals(lab):
    """Bad names and options are refused."""
    before = names(lab["m1"])
    for line, reason in (("volume create ../up", "invalid volume name"), ("volume rm ../images", "no such volume"),
                         ("volume create -d rexray far", "use local"), ("volume create -o size=1g big", "use type"),
                         ("volume create -o type=tmpfs -o o=sise=1m ram", "invalid option for a tmpfs: sise"),
                         ("volume create -o o=bind -o device=here rel", "absolute path"),
                         ("volume prune --all", "confirm with --force"),
                         ("service create -d --mount dst=/d,volume-opt=type=nfs busybox", "o=addr=SERVER"),
                         ("volume create -o type=cifs share", "not supported yet")):
        output = lab["m1"].call(*line.split()).stderr
        assert reason in output
    assert names(lab["m1"]) == before


def test_hung_nfs_server(lab):
    """A server that only accepts connections is not given to the kernel, whose wait would delay all other volumes."""
    mount = f"dst=/share,volume-opt=type=nfs,volume-opt=device=:/,volume-opt=o=addr={SWITCH_ADDRESS}"
    with lab.lan.machine.in_network(lambda: socket.create_server((SWITCH_ADDRESS, 2049))):
        assert f"{SWITCH_ADDRESS} does not answer" in output_of(lab["m1"].es, "--mount", mount, "busybox", "true")[0]


def test_no_prune_without_records(lab):
    """A node that cannot read the records of its tasks prunes nothing."""
    board = lab["m1"]
    board.es("volume", "create", "unused")
    os.remove(f"{board.data_dir}/data.key")
    assert board.call("init", "--force-new-cluster").returncode != 0, "expected a failure"
    output = board.call("volume", "prune", "-a", "-f").stderr
    assert "cannot tell which volumes are in use" in output and "unused" in names(board)
