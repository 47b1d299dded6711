"""`volume export` and `volume import` agree with GNU tar, reach every node, and freeze tasks without harm."""
import contextlib
import glob
import hashlib
import io
import json
import os
import pathlib
import signal
import stat
import subprocess
import tarfile
import time
import urllib.parse

import pytest

from lib.outages import flush
from lib.programs import shell
from lib.waiting import regardless_of_load, wait_for

XATTRS = ("--xattrs", "--xattrs-include=*", "--numeric-owner")
FREEZE_TIMEOUT_S = 5
# `a` is never behind `z`, nor more than one byte ahead. Each round reads all of `large` between the two, so a freeze takes a while:
# its files are just too small for their writes to be tracked.
WRITER = """mkdir /data/large; for n in $(seq 150); do head -c 1000000 /dev/zero >/data/large/part$n; done
while true; do echo >>/data/a; echo >>/data/z; touch -c /data/large/*; sleep 0.02; done"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    return lab


def data_of(board, volume):
    return pathlib.Path(board.data_dir, "volumes", volume, "_data")


def leftovers(board):
    return glob.glob(f"{board.data_dir}/volumes/.transfers/*")


def describe(root):
    """All that an archive must keep."""
    found, first_names = {}, {}
    for path in sorted([root, *root.rglob("*")]):
        info, name = path.lstat(), str(path.relative_to(root))
        found[name] = [info.st_mode, info.st_uid, info.st_gid, info.st_mtime_ns, info.st_rdev, first_names.setdefault(info.st_ino, name),
                       {key: os.getxattr(path, key, follow_symlinks=False) for key in os.listxattr(path, follow_symlinks=False)}]
        if path.is_symlink():
            found[name].append(os.readlink(path))
        elif path.is_file():
            found[name] += [hashlib.sha256(path.read_bytes()).hexdigest(), "sparse" if info.st_blocks * 512 < info.st_size / 2 else ""]
    return found


@pytest.fixture(scope="module")
def tree(lab):
    root = pathlib.Path(lab.directory, "tree")
    deep = root / ("d" * 90) / ("é" * 60)
    deep.mkdir(parents=True)
    (root / "empty").touch()
    (root / "random").write_bytes(os.urandom(3_000_000))
    (root / os.fsdecode(b"not \xff utf-8\n")).write_text("x")
    for path, offsets in ((deep / "sparse", (1 << 20, 9 << 20)), (root / "hole", ()), (root / "ends with data", ((20 << 20) - 3,))):
        with open(path, "wb") as file:
            file.truncate(20 << 20)
            for offset in offsets:
                os.pwrite(file.fileno(), b"abc", offset)
    os.link(deep / "sparse", root / "link")
    os.symlink("/" + "long/" * 40, root / "symlink")
    os.mkfifo(root / "fifo")
    os.mknod(root / "null", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    for path, owner, mode in ((root, 70, 0o750), (deep, 3_000_000_000, 0o3777), (root / "random", 5, 0o4711)):
        os.chown(path, owner, owner + 1)
        os.chmod(path, mode)
        os.setxattr(path, "user.a=b%", b"\0\n\xff")
    os.setxattr(root / "random", "security.capability", bytes.fromhex("0100000200200000" + "00" * 12))
    os.chown(root / "symlink", 7, 8, follow_symlinks=False)
    os.utime(root / "symlink", ns=(0, 1_234_567_890_000_000_001), follow_symlinks=False)
    return root


@pytest.fixture(scope="module")
def archive(lab, tree):
    path = f"{lab.directory}/tree.tar"
    subprocess.run(["tar", "-cf", path, "--format=posix", "--sparse", *XATTRS, "-C", tree, "."], check=True)
    return path


@pytest.mark.parametrize("node", ["m1", "w1"])
def test_round_trip(lab, tree, archive, node):
    """An archive of GNU tar becomes the same tree on any node, and GNU tar unpacks its export to the same tree."""
    manager, name = lab["m1"], f"on-{node}"
    assert manager.es("volume", "import", "--node", node, "--label", "app=a b", name, archive) == name
    assert describe(data_of(lab[node], name)) == describe(tree)
    assert lab[node].get(f"/volumes/{name}")["Labels"] == {"app": "a b"}

    exported, unpacked = f"{lab.directory}/{name}.tar", pathlib.Path(lab.directory, name)
    wait_for("the manager to know the volume", lambda: manager.es("volume", "export", name, exported) == "")
    assert os.path.getsize(exported) < 3_200_000
    unpacked.mkdir()
    result = subprocess.run(["tar", "-xpf", exported, *XATTRS, "-C", unpacked], capture_output=True, text=True, check=True)
    assert result.stderr == ""
    assert describe(unpacked) == describe(tree)


@pytest.fixture(scope="module")
def imported(lab, archive):
    """Each node has the tree as the volume of-NODE."""
    for node in lab.boards:
        lab["m1"].es("volume", "import", "--node", node, f"of-{node}", archive)
        wait_for("the volume's record", lambda: lab["m1"].get(f"/edgeswarm/v1/volumes/of-{node}/copies"))


def test_pipes(lab, tree, imported):
    """Standard streams and compressed archives work, and a worker handles its own volumes."""
    es = f"{lab.binary} --run-dir {lab['w1'].run_dir} volume"
    subprocess.run(["bash", "-eo", "pipefail", "-c", f"{es} export of-w1 - | gzip | {es} import piped"], check=True)
    assert describe(data_of(lab["w1"], "piped")) == describe(tree)
    lab["w1"].expect_refusal("manager", "volume", "export", "--node", "m1", "of-m1")


def archive_of(*members):
    with io.BytesIO() as buffer:
        with tarfile.open(fileobj=buffer, mode="w") as tar:
            for name, target in members:
                member = tarfile.TarInfo(name)
                member.type, member.linkname = tarfile.SYMTYPE if target else tarfile.REGTYPE, target
                tar.addfile(member)
        return buffer.getvalue()


@pytest.mark.parametrize("node", ["m1", "w1"])
def test_refusals(lab, archive, node, imported):
    """An import that fails changes nothing."""
    manager, whole = lab["m1"], pathlib.Path(archive).read_bytes()
    for name, body, labels, status, words in (
            (f"of-{node}", whole, {}, 409, "already exists"),
            ("new", whole[:1_000_000], {}, 400, "not a complete tar archive"),
            ("new", archive_of(("file", ""))[:512], {}, 400, "its end is missing"),
            ("new", b"no archive" * 200, {}, 400, "not a complete tar archive"),
            ("new", archive_of(("../escaped", "")), {}, 400, "leads out of the archive"),
            ("new", archive_of(("link", lab.directory), ("link/escaped", "")), {}, 400, "symbolic link"),
            ("new", whole, {"edgeswarm.volume.unknown": ""}, 400, "edgeswarm.volume.unknown"),
            (".mirrors", whole, {}, 400, "name")):
        query = urllib.parse.urlencode({"node": node, "labels": json.dumps(labels)})
        found, error = manager.request("PUT", f"/edgeswarm/v1/volumes/{name}/import?{query}", body)
        assert found == status and words in error["message"], error
    assert not data_of(lab[node], "new").exists() and not os.path.exists(f"{lab.directory}/escaped")
    assert leftovers(lab[node]) == []

    manager.expect_refusal("no such volume", "volume", "export", "--node", node, "new", f"{lab.directory}/new.tar")
    lab[node].es("volume", "create", "-o", "type=tmpfs", "cache")
    manager.expect_refusal("driver options", "volume", "export", "--node", node, "cache", f"{lab.directory}/new.tar")
    assert glob.glob(f"{lab.directory}/new.tar*") == []


@contextlib.contextmanager
def exporting(board, volume, path="-"):
    command = [board.binary, "--run-dir", board.run_dir, "volume", "export", volume, path]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def test_task_starts_during_export(lab):
    """An export that reads a volume directly fails if a task opens that, and its archive has no end."""
    manager = lab["m1"]
    manager.es("volume", "create", "idle")
    (data_of(manager, "idle") / "file").write_bytes(bytes(20 << 20))
    with exporting(manager, "idle") as export:
        begun = export.stdout.read(512)
        manager.es("service", "create", "-d", "--name", "late", "--constraint", "node.hostname==m1", "--mount", "src=idle,dst=/data",
                   *shell("sleep 1d"))
        manager.wait_running("late", 1)
        partial = begun + export.stdout.read()
        assert export.wait() != 0 and b"the archive is incomplete" in export.stderr.read()
    assert manager.request("PUT", "/edgeswarm/v1/volumes/partial/import", partial)[0] == 400


@pytest.fixture(scope="module")
def writer(lab):
    """A task on w1 that writes all the time. Its health check nearly always runs, and one failure would end it."""
    lab["m1"].es("service", "create", "-d", "--name", "writer", "--constraint", "node.hostname==w1", "--mount", "src=busy,dst=/data",
                 "--health-cmd", "sleep 0.5", "--health-interval", "100ms", "--health-timeout", "3s", "--health-retries", "1",
                 *shell(WRITER))
    (task,) = lab["m1"].wait_running("writer", 1)
    wait_for("the writer", (data_of(lab["w1"], "busy") / "z").exists, 30)
    return task


def is_frozen(lab, task):
    for cgroup in lab["w1"].cgroups():
        for name, text in (("freezer.state", "FROZEN"), ("cgroup.events", "frozen 1")):
            path = pathlib.Path(cgroup, name)
            if path.parent.name == task["ID"] and path.exists() and text in path.read_text():
                return True
    return False


def expect_unharmed(lab, task):
    """The task writes, and passes two more health checks without having failed one."""
    def health():
        return lab["w1"].get(f"/containers/{task['ID']}/json")["State"]["Health"]["Log"]
    log = data_of(lab["w1"], "busy") / "z"
    size = log.stat().st_size
    wait_for("a write", lambda: log.stat().st_size > size)
    before = {probe["Start"] for probe in health()}
    wait_for("two health checks", lambda: len({probe["Start"] for probe in health()} - before) >= 2, 30)
    assert all(probe["ExitCode"] == 0 for probe in health())
    assert [one["ID"] for one in lab["m1"].tasks("writer")] == [task["ID"]]


def test_consistent_while_written(lab, writer, archive):
    """The files of a volume in use are exported as they were at one moment."""
    path = f"{lab.directory}/busy.tar"
    lab["m1"].es("volume", "export", "busy", path, timeout=300)
    with tarfile.open(path) as tar:
        assert tar.getmember("./a").size - tar.getmember("./z").size in (0, 1)
        assert sum(one.size for one in tar if one.name.startswith("./large/")) == 150_000_000
    expect_unharmed(lab, writer)
    assert leftovers(lab["w1"]) == []
    lab["m1"].expect_refusal("volume busy is bound to w1", "volume", "import", "busy", archive)


def test_plain_request_gets_an_archive(lab, writer):
    """A client that knows no snapshots gets the archive of a volume in use from a copy on its board."""
    status, body = lab["m1"].request("GET", "/edgeswarm/v1/volumes/busy/export", timeout=300)
    with tarfile.open(fileobj=io.BytesIO(body.encode())) as tar:
        assert status == 200 and tar.getmember("./a").size - tar.getmember("./z").size in (0, 1)
    wait_for("the removal of the copy", lambda: leftovers(lab["w1"]) == [])


def test_freeze_timeout_of_the_cluster(lab, writer):
    """An export obeys the timeout that `volume update` has set."""
    manager = lab["m1"]
    more = [data_of(lab["w1"], "busy") / f"large/{number}" for number in range(1000)]  # the shortest timeout would need 10 GB/s
    manager.es("volume", "update", "--label-add", "edgeswarm.volume.freeze-timeout=100ms", "busy")
    try:
        for path in more:
            path.write_bytes(bytes(1_000_000))
        manager.expect_refusal("within the 100ms", "volume", "export", "busy", f"{lab.directory}/short.tar", timeout=300)
    finally:
        for path in more:
            path.unlink(missing_ok=True)
        manager.es("volume", "update", "--label-add", f"edgeswarm.volume.freeze-timeout={FREEZE_TIMEOUT_S}s", "busy")
    expect_unharmed(lab, writer)


@pytest.fixture(scope="module")
def freeze_timeout(lab, writer):
    lab["m1"].es("volume", "update", "--label-add", f"edgeswarm.volume.freeze-timeout={FREEZE_TIMEOUT_S}s", "busy")
    flush(lab, "w1")


def test_daemon_stopped_during_freeze(lab, writer, freeze_timeout):
    """The task runs again after the timeout, fails no health check, and the export names the label."""
    worker = lab["w1"]
    with exporting(worker, "busy", f"{lab.directory}/stopped.tar") as export:
        wait_for("the freeze", lambda: is_frozen(lab, writer), 120, 0.002)
        worker.freeze_daemon()
        try:
            stopped = time.monotonic()
            wait_for("the thaw", lambda: not is_frozen(lab, writer), FREEZE_TIMEOUT_S + 2, 0.02)
            assert time.monotonic() - stopped > 3, "expected a freeze that outlasts the timeout of the health check"
        finally:
            worker.thaw_daemon()
        assert export.wait(60) != 0 and b"edgeswarm.volume.freeze-timeout" in export.stderr.read()
    lab.wait_ready(("m1", "w1"), 1)
    expect_unharmed(lab, writer)


def test_daemon_killed_during_freeze(lab, writer, freeze_timeout):
    """The task runs again at once, and the next daemon removes the copy."""
    worker = lab["w1"]
    with exporting(lab["m1"], "busy", f"{lab.directory}/killed.tar") as export:
        wait_for("the freeze", lambda: is_frozen(lab, writer), 120, 0.002)
        worker.kill_daemon(signal.SIGKILL)
        wait_for("the thaw", lambda: not is_frozen(lab, writer), regardless_of_load(2), 0.02)
        assert export.wait(60) != 0 and not os.path.exists(f"{lab.directory}/killed.tar")
    worker.start_daemon()
    wait_for("the removal of the copy", lambda: leftovers(worker) == [])
    expect_unharmed(lab, writer)
