"""Images with Debian's programs that behave like those on Docker Hub, as far as config/examples needs it."""
import glob
import gzip
import io
import os
import pathlib
import re
import shutil
import subprocess
import sysconfig
import tarfile

from .archives import archive_of_layers, busybox_layer, member, gzip_layer
from .lab import CACHE

POSTGRES_VERSION = max((path.rpartition("/")[2] for path in glob.glob(f"{CACHE}/examples/usr/lib/postgresql/*")), default="15")
POSTGRES = f"/usr/lib/postgresql/{POSTGRES_VERSION}"
START_POSTGRES = """
[ -f $PGDATA/PG_VERSION ] || {
  initdb --no-sync -U postgres --pwfile $POSTGRES_PASSWORD_FILE --auth-host scram-sha-256 $POSTGRES_INITDB_ARGS
  echo host all all all scram-sha-256 >>$PGDATA/pg_hba.conf
}
exec postgres -h '*' -k /tmp -c jit=off
"""
NOBODY = 65534

# Name: the files, the directories that belong to the user nobody, and the settings.
IMAGES = {
    "library/busybox:latest": ([], [], {}),
    "library/nginx:alpine": (["/usr/sbin/nginx"], ["/var/lib/nginx", "/var/log/nginx", "/run"],
                             {"Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT"}),
    "library/redis:7-alpine": (["/usr/bin/redis-server", "/usr/bin/redis-cli"], ["/data"],
                               {"WorkingDir": "/data", "Volumes": {"/data": {}}}),
    "library/postgres:15-alpine": (
        [*(f"{POSTGRES}/{name}" for name in ("bin/postgres", "bin/initdb", "bin/pg_isready", "bin/pg_dump", "bin/psql",
                                             "lib/plpgsql.so", "lib/dict_snowball.so", "lib/amcheck.so")),
         f"/usr/share/postgresql/{POSTGRES_VERSION}"],
        ["/var/lib/postgresql/data", "/dumps", "/wal", "/usr/share/zoneinfo"],
        {"Cmd": ["sh", "-ec", START_POSTGRES], "User": "nobody", "StopSignal": "SIGINT",
         "Env": [f"PATH=/bin:{POSTGRES}/bin", "PGDATA=/var/lib/postgresql/data"]}),
    "library/haproxy:lts-alpine": (["/usr/sbin/haproxy"], [], {
        "Cmd": ["haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"], "User": "nobody", "StopSignal": "SIGUSR1"}),
    "library/eclipse-mosquitto:2": (["/usr/sbin/mosquitto", "/usr/bin/mosquitto_pub", "/usr/bin/mosquitto_sub"], [],
                                    {"Cmd": ["mosquitto", "-c", "/mosquitto/config/mosquitto.conf"]}),
    "prom/prometheus:latest": (["/usr/bin/prometheus"], ["/prometheus"], {"Entrypoint": ["prometheus"], "User": "nobody"}),
    "prom/node-exporter:latest": (["/usr/bin/prometheus-node-exporter"], [],
                                  {"Entrypoint": ["prometheus-node-exporter"], "User": "nobody"}),
}
# Likewise, but these are not on Docker Hub, so a test loads them.
OTHER_IMAGES = {"quay.io/coreos/etcd:v3.5.21": (["/usr/bin/etcd", "/usr/bin/etcdctl"], [], {"Env": ["PATH=/bin:/usr/bin"]})}


def library_path():
    """LD_LIBRARY_PATH for the programs of the examples."""
    root = os.path.realpath(f"{CACHE}/examples")
    return ":".join(f"{root}{prefix}/lib/{os.uname().machine}-linux-gnu" for prefix in ("", "/usr"))


def libraries_of(programs):
    """The paths of the shared libraries that the programs need, with the loader."""
    # The image has no ld.so.conf, so Debian's libraries must come before those that this machine has elsewhere.
    search_path = f"{library_path()}:/lib/{os.uname().machine}-linux-gnu"
    needed = subprocess.run(["ldd", *programs], env={**os.environ, "LD_LIBRARY_PATH": search_path},
                            capture_output=True, text=True, check=False).stdout
    return re.findall(r"(/\S+) \(0x", needed)


def with_libraries(paths):
    """For each path in the image, where the file is on this machine."""
    root = os.path.realpath(f"{CACHE}/examples")
    assert os.path.isdir(root), "the programs of the examples are missing; run ./dev tools e2e"
    elsewhere = {"/usr/bin/prometheus": shutil.which("prometheus"), "/usr/bin/redis-server": f"{root}/usr/bin/redis-check-rdb"}
    files = {path: elsewhere.get(path, root + path) for path in paths}
    return files | {path.removeprefix(root): path for path in libraries_of(files.values())}


def make_image(lab, name):
    """Returns the path of an archive. `image load` names it "postgres:15-alpine", for example."""
    paths, directories, settings = (IMAGES | OTHER_IMAGES)[name]
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        files = with_libraries(paths)
        # Docker 20.10 would make the parents that an archive leaves out unusable for other users than root.
        for parent in sorted({str(one) for path in (*files, *directories) for one in pathlib.Path("/", path).parents} - {"/"}):
            tar.addfile(member(parent[1:], tarfile.DIRTYPE, mode=0o755)[0])
        for path, source in files.items():
            tar.add(os.path.realpath(source), path)
        for directory in directories:
            info, _ = member(directory[1:], tarfile.DIRTYPE, mode=0o700)
            info.uid = info.gid = NOBODY
            tar.addfile(info)
    layers = [busybox_layer(lab), gzip_layer(out.getvalue())]
    return lab.write("debian.tar", archive_of_layers(layers, name if name in OTHER_IMAGES else name.rpartition("/")[2], settings))


def make_caddy_image(lab, trusted=None):
    """Returns the path of an archive that stands in for "caddy:2", with conda-forge's Caddy. `trusted`: the file of its only CA."""
    files = {"/bin/caddy": f"{CACHE}/bin/caddy"} | {path: path for path in libraries_of(["/bin/true"])}  # it needs the loader
    if trusted:
        files["/etc/ssl/certs/ca-certificates.crt"] = trusted
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for path, source in files.items():
            tar.add(os.path.realpath(source), path)
    settings = {"Cmd": ["caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"],
                "Env": ["PATH=/bin", "XDG_CONFIG_HOME=/config", "XDG_DATA_HOME=/data"]}
    return lab.write("caddy.tar", archive_of_layers([busybox_layer(lab), gzip_layer(out.getvalue())], "caddy:2", settings))


def make_node_image(lab):
    """Returns the path of an archive that stands in for "node:22-alpine", for `docker import`.

    It has what config/examples/notes installs, so its `npm` does nothing.
    """
    dbmate = f"{CACHE}/bin/dbmate"
    assert os.path.exists(dbmate), "dbmate is missing; run ./dev tools e2e"
    archive = lab.write("node.tar", gzip.decompress(busybox_layer(lab)[0]))
    with tarfile.open(archive, "a") as tar:
        tar.add(dbmate, "/tools/node_modules/@dbmate/linux/bin/dbmate")
        tar.addfile(member("bin/npm", mode=0o755)[0])  # an empty script
    return archive


def make_python_image(lab):
    """Returns the path of an archive with the files of "python:3-slim", for `docker import`.

    It has what config/examples/notes installs, so its `pip` does nothing.
    """
    root = os.path.realpath(f"{CACHE}/examples")
    standard, packages = sysconfig.get_path("stdlib"), "/usr/lib/python3/dist-packages"
    files = {"/bin/python3": "/usr/bin/python3", "/usr/bin/python3": "/usr/bin/python3", standard: standard, packages: root + packages,
             "/bin/pip": "/usr/bin/true"}
    modules = glob.glob(f"{standard}/lib-dynload/*.so") + glob.glob(f"{root}{packages}/psycopg2/*.so")
    files |= {path.removeprefix(root): path for path in libraries_of(["/usr/bin/python3", *modules])}
    archive = lab.write("python.tar", gzip.decompress(busybox_layer(lab)[0]))
    with tarfile.open(archive, "a") as tar:
        for path, source in files.items():
            tar.add(os.path.realpath(source), path, filter=lambda info: None if "/config-3" in info.name else info)
    return archive
