"""Tasks on the processor and kernel of a board: images from another node, exec, and volumes on NFS."""
import pytest

from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.outages import on
from lib.programs import SLEEPER
from lib.status import problems, wait_problem
from lib.tasks import output_of, start_everywhere
from lib.waiting import wait_for

NFS_SERVER = """
mkdir -p /var/lib/nfs/v4recovery /share; touch /var/lib/nfs/etab
mount -t tmpfs tmpfs /share
modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd
exportfs -i -o rw,fsid=0,no_root_squash '*:/share'
echo _rpc:x:9:9::/:/bin/sh >>/etc/passwd
mount -t tmpfs tmpfs /run; mkdir /run/rpcbind; rpcbind
rpc.mountd >/dev/null 2>&1
rpc.nfsd -p 2049 --grace-time 10 --lease-time 10 1
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",), with_image=False).es("load", "-i", lab.image())
    # An emulated node on a busy machine is sometimes silent for so long that its tasks would be replaced.
    lab["m1"].es("swarm", "update", "--dispatcher-heartbeat", "60s")
    return lab


@pytest.fixture(scope="module")
def server(lab):
    started = lab.lan.machine.run("sh", "-ec", NFS_SERVER, check=False)
    assert (started.returncode and started.stderr) == 0
    # A sysfs shows only the connections of the network namespace that has mounted it.
    lab["w1"].machine.run("sh", "-ec", "mkdir /own; mount -t sysfs sysfs /own; mount --bind /own/kernel/sunrpc /sys/kernel/sunrpc")
    return lab.lan.machine


def nfs(name, server, options=",rw,nfsvers=4.1", path="/"):
    """The share has the path / in NFS 4, and /share in NFS 3."""
    return ("--mount", f'src={name},dst=/share,volume-opt=type=nfs,volume-opt=device=:{path},"volume-opt=o=addr={server}{options}"')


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


def test_shared(lab, server):
    """Two nodes share a volume on NFS, and its removal leaves the files on the server."""
    manager = lab["m1"]
    for name in ("m1", "w1", "w1"):
        lines = output_of(manager.es, *nfs("shared", SWITCH_ADDRESS), "--constraint", f"node.hostname=={name}",
                          "busybox", "sh", "-c", f"echo {name} >>/share/log; cat /share/log")
    assert lines == ["m1", "w1", "w1"]
    for board in lab.boards.values():
        wait_for("the removal", lambda: board.es("volume", "rm", "shared"))
        assert [path for path in board.mounts() if "/volumes/" in path] == []
    assert server.run("cat", "/share/log").stdout.split() == lines
    assert "does not answer" in output_of(manager.es, *nfs("away", "10.88.0.99"), "busybox", "true")[0]


@pytest.mark.parametrize("options, path, version", [("", "/", "4.2"), (",vers=4", "/", "4.2"), ("", "/share", "3")])
def test_version(lab, server, options, path, version):
    """A board without rpcbind takes the newest version that has the path."""
    board = lab["m1"]
    lines = output_of(board.es, *nfs("any", SWITCH_ADDRESS, options, path), *on("m1"), "busybox", "grep", "/share", "/proc/mounts")
    assert f",vers={version}," in lines[0]
    wait_for("the removal", lambda: board.es("volume", "rm", "any"))


@pytest.mark.parametrize("path, first", [("/", 200), ("/share", 210)])
def test_server_moves(lab, server, path, first):
    """A new task finds the server at its new address, and `status` names it while it is away."""
    manager, board = lab["m1"], lab["w1"]
    volume = (*nfs("moving", "nas", "", path), *on("w1"))

    def arrive(number):
        server.run("ip", "address", "add", f"{PREFIX}.{number}/24", "dev", "br0")
        board.machine.run("sh", "-c", f"echo {PREFIX}.{number} nas >/etc/hosts")

    def leave(number):
        server.run("ip", "address", "delete", f"{PREFIX}.{number}/24", "dev", "br0")

    for number in (first, first + 1):
        arrive(number)
        assert output_of(manager.es, *volume, "busybox", "touch", f"/share/{number}") == []
        leave(number)
    arrive(first + 2)
    writer = ("busybox", "sh", "-c", "while sleep 1; do echo line; done >>/share/lines")
    manager.es("service", "create", "-d", "--name", "user", "--stop-grace-period", "1s", *volume, *writer)
    manager.wait_running("user", 1)
    leave(first + 2)
    assert f"nas ({PREFIX}.{first + 2}) of task user.1" in wait_problem(manager, "nfs-unreachable", "w1")["Cause"]
    arrive(first + 3)
    manager.es("service", "update", "--force", "user", timeout=300)  # NFS 3 keeps its dead connection for minutes
    (task,) = manager.wait_running("user", 1)
    board.es("exec", task["ID"], "touch", f"/share/{first + 3}")
    wait_for("the end of the problem", lambda: ("nfs-unreachable", "w1") not in problems(manager))
    manager.es("service", "rm", "user")
    wait_for("the removal", lambda: board.es("volume", "rm", "moving"))


def test_mount_of_the_board_stays(lab, server):
    """A task does not take a mount of the board along to another address."""
    manager, board = lab["m1"], lab["w1"]
    task = (*nfs("beside", "nas", ""), *on("w1"), "busybox", "true")
    old, new = f"{PREFIX}.220", f"{PREFIX}.221"
    for address in (old, new):
        server.run("ip", "address", "add", f"{address}/24", "dev", "br0")
    board.machine.run("sh", "-c", f"echo {old} nas >/etc/hosts")
    assert output_of(manager.es, *task) == []
    board.machine.run("sh", "-ec", f"mkdir -p /mnt; mount -i -t nfs -o addr={old},vers=4.2 nas:/ /mnt; echo {new} nas >/etc/hosts")
    server.run("ip", "address", "delete", f"{old}/24", "dev", "br0")
    assert f"/mnt still uses {old}" in output_of(manager.es, *task)[0]
    board.machine.run("umount", "-cil", "/mnt")
    assert output_of(manager.es, *task) == []
    wait_for("the removal", lambda: board.es("volume", "rm", "beside"))
