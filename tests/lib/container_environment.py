"""Records what a container sees: its environment, and the files of unusual layers.

record_environment() and record_layers() use only the docker CLI, so they work on a board and on Docker Swarm alike.
docker-28.5.2.json in tests/e2e/tasks has their results on Docker.
"""
import os
import re
import struct
import subprocess
import tarfile
import tempfile

from . import archives
from .waiting import wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
TIME = 1_000_000_000

LIST_FILES = """cd /; for f in $(find t | sort) tmp; do
  echo "$f: $(stat -c '%A %u:%g %t,%T' $f) $(test -d $f || stat -c 'links=%h size=%s' $f)" \
    "$(test $(stat -c %Y $f) -gt 1500000000 || stat -c time=%Y $f) $(readlink $f) $(test ! -f $f || md5sum <$f | cut -c-8)"
  probe-calls $f
done"""


def entry(name, kind=tarfile.REGTYPE, data=b"", owner=0, time=TIME, xattrs=None, **options):
    info, data = archives.member(name, kind, data, **options)
    info.uid, info.gid, info.mtime = owner, owner, time
    info.pax_headers = {"SCHILY.xattr." + key: value.decode("utf-8", "surrogateescape")
                        for key, value in (xattrs or {}).items()}
    return info, data


def directory(name, mode=0o755, **options):
    return entry(name, tarfile.DIRTYPE, mode=mode, **options)


def sparse_layer(*flags):
    """Made by GNU tar: files with holes at the start, in the middle, at the end, and everywhere."""
    with tempfile.TemporaryDirectory() as top:
        os.mkdir(f"{top}/t")
        for name, offsets in (("start", [999_996]), ("middle", [0, 999_996]), ("end", [0]), ("all", []),
                              ("many", range(0, 900_000, 20_000))):
            with open(f"{top}/t/{name}", "wb") as file:
                file.truncate(1_000_000)
                for offset in offsets:
                    os.pwrite(file.fileno(), b"data", offset)
        with open(f"{top}/t/plain", "w") as file:
            file.write("after the sparse files")
        return subprocess.run(["tar", "-C", top, "-cS", *flags, "--sort=name", f"--mtime=@{TIME}", "--mode=u=rwx,go=rx",
                               "t"], capture_output=True, check=True).stdout


def unusual_layers():
    """Name -> tar archive. The files are below /t."""
    def layer(*members):
        return archives.tar_of([directory("t"), *members])
    file = entry("t/file", data=b"text")
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *one) for one in (
        (1, 6, -1), (2, 4, 1000), (4, 4, -1), (16, 4, -1), (32, 0, -1)))
    return {
        "devices": layer(entry("t/null", tarfile.CHRTYPE, device=(1, 3), mode=0o666),
                         entry("t/disk", tarfile.BLKTYPE, device=(8, 300), mode=0o660, owner=6),
                         entry("t/also-null", tarfile.LNKTYPE, target="t/null", mode=0o666),
                         entry("t/fifo", tarfile.FIFOTYPE, mode=0o622)),
        "sparse-gnu": sparse_layer("--format=gnu"),
        **{f"sparse-pax-{version}": sparse_layer("--format=posix", f"--sparse-version={version}")
           for version in ("0.0", "0.1", "1.0")},
        "attributes": layer(
            entry("t/file", mode=0o640, xattrs={
                "user.note": b"a\0b", "trusted.note": b"x", "security.note": b"x", "system.posix_acl_access": acl,
                "security.capability": struct.pack("<5I", 0x2000001, 1 << 13, 0, 0, 0)}),
            directory("t/shared", xattrs={"system.posix_acl_default": acl, "user.note": b"x"}),
            entry("t/shared/inherits")),
        "foreign-attribute": layer(entry("t/file", xattrs={"com.apple.quarantine": b"x"})),
        "hard-links": layer(file, entry("t/other", tarfile.LNKTYPE, target="./t/file", mode=0o4755, owner=7),
                            entry("t/link", tarfile.SYMTYPE, target="file"),
                            entry("t/also-link", tarfile.LNKTYPE, target="/t/link")),
        "hard-link-to-lower-layer": layer(entry("t/link", tarfile.LNKTYPE, target="etc/passwd")),
        "directories": layer(directory("t/old", 0o2770, owner=5, time=5000), entry("t/old/file"),
                             entry("t/old/implied/file"), entry("t/late/file"), directory("t/late", 0o500),
                             entry("tmp/file")),
        "numbers": layer(entry("t/owner", owner=2_000_000_000, mode=0o6711), entry("t/epoch", time=0),
                         entry("t/before-epoch", time=-1000)),
        "through-links": layer(directory("t/usr"), entry("t/relative", tarfile.SYMTYPE, target="usr"),
                               entry("t/absolute", tarfile.SYMTYPE, target="/t/usr"),
                               entry("t/relative/a", data=b"a"), entry("t/absolute/new/b", data=b"b"),
                               entry("t/c", tarfile.LNKTYPE, target="t/relative/a")),
        "dots": layer(entry("/t//./a", data=b"a"), entry("t/nowhere/../b", data=b"b")),
        "replaced": layer(file, entry("t/file", data=b"other text"), directory("t/was-directory"),
                          entry("t/was-directory")),
        "whiteout-with-content": layer(file, entry("t/.wh.gone", data=b"text")),
        "global-header": tarfile.TarInfo.create_pax_global_header({"comment": "git archive"}) + layer(file),
    }


def load(board, name, *layers):
    """Loads busybox with the probe and more layers. Returns False if that was refused."""
    lab = board.lab
    program = os.path.join(lab.directory, "probe-calls")
    if not os.path.exists(program):
        subprocess.run(["cc", "-static", "-o", program, f"{HERE}/container_probe.c"], check=True, capture_output=True)
    with open(program, "rb") as calls, open(f"{HERE}/container_probe.sh", "rb") as script:
        probe = archives.tar_of([entry("bin/probe-calls", data=calls.read(), mode=0o755),
                                 entry("bin/probe", data=script.read(), mode=0o755)])
    with tarfile.open(lab.image(compress="none")) as base:
        layers = [base.extractfile(max(base, key=lambda one: one.size)).read(), probe, *layers]
    config, _ = archives.config_and_manifest([(one, archives.digest(one)) for one in layers])
    files = {f"{i}.tar": one for i, one in enumerate(layers)}
    manifest = archives.to_json([{"Config": "config.json", "RepoTags": [f"{name}:latest"], "Layers": list(files)}])
    files |= {"config.json": config, "manifest.json": manifest}
    path = lab.write("probe.tar", archives.tar_of(archives.member(key, data=data) for key, data in files.items()))
    return board.docker("load", "-q", "-i", path, check=False).returncode == 0


def run(board, *args):
    """Runs one task to its end, and returns its lines "KEY: VALUE" as a dictionary."""
    service = board.docker("service", "create", "-d", "--no-resolve-image", "--restart-condition", "none", *args)
    (status,) = wait_for("the end of the probe", lambda: [
        task["Status"] for task in board.tasks(service)
        if task["Status"]["State"] in ("complete", "failed", "rejected")], 60)
    lines = board.docker("service", "logs", "--raw", service).splitlines()
    board.docker("service", "rm", service)
    seen = {key: " ".join(value.split()) for key, _, value in (line.partition(":") for line in lines)}
    return seen | ({"error": status["Err"]} if "Err" in status else {})


def record_environment(board):
    """Of a task with a host name, an overlay network, and one mount of each type."""
    assert load(board, "probe")
    source = tempfile.mkdtemp(dir=board.lab.directory)
    board.machine.run("mount", "-t", "tmpfs", "-o", "size=1m,noatime,nosuid,shared", "tmpfs", source)
    if "probe" not in board.docker("network", "ls"):
        board.docker("network", "create", "-d", "overlay", "--subnet", "10.77.0.0/24", "probe")
    mounts = ["type=tmpfs,dst=/mnt/tmpfs", "type=tmpfs,dst=/mnt/small,tmpfs-size=1m,tmpfs-mode=700,readonly",
              "type=tmpfs,dst=/home", "type=volume,dst=/mnt/volume", f"type=bind,src={source},dst=/mnt/bind",
              f"type=bind,src={source},dst=/mnt/read-only,readonly",
              *(f"type=bind,src={source},dst=/mnt/{one},bind-propagation={one}" for one in ("rslave", "rshared"))]
    seen = run(board, "--hostname", "probed", "--network", "probe", *(f"--mount={one}" for one in mounts),
               "probe", "probe")
    return {key: re.sub(r"10\.77\.0\.\d+", "ADDRESS", value) for key, value in seen.items()}


def record_layers(board):
    """Name of the layer -> its files, and whether `docker save` returns the same layer."""
    seen = {}
    for name, layer in unusual_layers().items():
        if not load(board, name, layer):
            seen[name] = {"load": "refused"}
            continue
        seen[name] = run(board, "--cap-add", "SYS_ADMIN", name, "sh", "-c", LIST_FILES)  # to see trusted.*
        path = os.path.join(board.lab.directory, "saved.tar")
        seen[name]["save"] = "fails"
        if board.docker("save", "-o", path, name, check=False).returncode == 0:
            with tarfile.open(path) as saved:
                is_same = any(saved.extractfile(one).read() == layer for one in saved if one.size == len(layer))
            seen[name]["save"] = "the same layer" if is_same else "another layer"
    return seen
