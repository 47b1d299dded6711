"""Tasks on the processor and kernel of a board: images from another node, exec, and volumes on NFS."""
import pytest

from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER
from lib.tasks import output_of, start_everywhere
from lib.waiting import wait_for

NFS_SERVER = """
mkdir -p /var/lib/nfs/v4recovery /share; touch /var/lib/nfs/etab
mount -t tmpfs tmpfs /share
modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd
exportfs -i -o rw,fsid=0,no_root_squash '*:/share'
rpc.mountd -N 3 >/dev/null 2>&1
rpc.nfsd -N 3 -p 2049 --grace-time 10 --lease-time 10 1
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",), with_image=False).es("load", "-i", lab.image())
    # An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced.
    lab["m1"].es("swarm", "update", "--dispatcher-heartbeat", "60s")
    return lab


def nfs(name, server):
    return ("--mount", f'src={name},dst=/share,volume-opt=type=nfs,volume-opt=device=:/,"volume-opt=o=addr={server},rw,nfsvers=4.1"')


def test_container(lab):
    """A node copies the image; secrets, health checks, exec, cp and stats work there."""
    board = lab["w1"]
    lab["m1"].es("secret", "create", "key", "-", input="hush")
    task = start_everywhere(lab, "box", "--secret", "key", "--health-cmd", "true", "--health-interval", "3s",
                            "--limit-memory", "64M", *SLEEPER)["w1"]["ID"]
    board.es("cp", lab.write("note", "note"), f"{task}:/note")
    assert board.es("exec", task, "cat", "/run/secrets/key", "/note") == "hushnote"
    assert "/ 64" in board.json_lines("stats", "--no-stream", task)[0]["MemUsage"]
    lab["m1"].es("service", "rm", "box")


def test_shared(lab):
    """Two nodes share a volume on NFS, and its removal leaves the files on the server."""
    server, manager = lab.lan.machine, lab["m1"]
    started = server.run("sh", "-ec", NFS_SERVER, check=False)
    assert (started.returncode and started.stderr) == 0
    for name in ("m1", "w1", "w1"):
        lines = output_of(manager.es, *nfs("shared", SWITCH_ADDRESS), "--constraint", f"node.hostname=={name}",
                          "busybox", "sh", "-c", f"echo {name} >>/share/log; cat /share/log")
    assert lines == ["m1", "w1", "w1"]
    for board in lab.boards.values():
        wait_for("the removal", lambda: board.es("volume", "rm", "shared"))
        assert [path for path in board.mounts() if "/volumes/" in path] == []
    assert server.run("cat", "/share/log").stdout.split() == lines
    assert "does not answer" in output_of(manager.es, *nfs("away", "10.88.0.99"), "busybox", "true")[0]
