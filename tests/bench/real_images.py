"""Builds Node-RED and a Python service as layers on Debian's base, from this machine's package sources."""
import collections
import gzip
import io
import os
import pathlib
import shutil
import subprocess
import tarfile

from lib.archives import digest
from lib.lab import CACHE

DIRECTORY = pathlib.Path(CACHE, "real-images")
BASE = "apt base-files bash coreutils dash findutils grep gzip libc-bin login mawk perl-base sed tar tzdata util-linux".split()
PACKAGES = {"base": [], "node": ["nodejs"], "python": ["python3-flask", "python3-numpy", "python3-pip", "python3-requests"]}
NODE_RED = "node-red@4.0.9"
LIBRARIES = f"/usr/lib/{os.uname().machine}-linux-gnu"

# `script` answers HTTP at the port $PORT.
Image = collections.namedtuple("Image", "layers script")
IMAGES = {
    "Node-RED": Image(("base", "node", "node-red"), "exec node /app/node_modules/node-red/red.js --userDir /dev/shm/red"),
    "Python": Image(("base", "python"), f"LD_LIBRARY_PATH={LIBRARIES}/blas:{LIBRARIES}/lapack exec python3 -Bc "
                    "\"import flask, numpy, requests; flask.Flask('app').run('0.0.0.0', $PORT)\""),
}


def download(name):
    """Returns the files of the packages, with all that they depend on."""
    cache = DIRECTORY / f"{name}.packages"
    (cache / "archives/partial").mkdir(parents=True, exist_ok=True)
    (cache / "status").touch()
    subprocess.run(["apt-get", "-qq", "-y", "--download-only", "--no-install-recommends", "-o", f"Dir::Cache={cache}", "-o",
                    f"Dir::State::status={cache}/status", "-o", "APT::Sandbox::User=root", "install", *BASE, *PACKAGES[name]],
                   check=True, stdout=subprocess.DEVNULL)
    return {one.name: one for one in cache.glob("archives/*.deb")}


def install(name, root):
    if name == "node-red":
        subprocess.run(["npm", "install", "--silent", "--ignore-scripts", "--prefix", root / "app", NODE_RED], check=True)
        return
    links = ("bin", "sbin", "lib", "lib64")
    for link in links:
        (root / "usr" / link).mkdir(parents=True)
        (root / link).symlink_to(f"usr/{link}")
    below = () if name == "base" else download("base")
    for package in (path for file, path in download(name).items() if file not in below):
        files = subprocess.run(["dpkg-deb", "--fsys-tarfile", package], check=True, capture_output=True).stdout
        excluded = [f"--exclude=./usr/share/{one}" for one in ("doc", "info", "locale", "man")]  # as in Debian's slim images
        subprocess.run(["tar", "-x", "--keep-directory-symlink", "-C", root, *excluded], input=files, check=True)
    for link in links if below else ():
        (root / link).unlink()


def layer(name, build):
    """Returns the compressed layer and its diff ID. A later build has other times in all files, and other content in one of a hundred."""
    root, cached = DIRECTORY / name, DIRECTORY / f"{name}-{build}.tar.gz"
    if not root.exists():
        unfinished = root.with_suffix(".new")
        shutil.rmtree(unfinished, ignore_errors=True)
        unfinished.mkdir(parents=True)
        install(name, unfinished)
        unfinished.rename(root)
    if not cached.exists():
        output = io.BytesIO()
        with tarfile.open(fileobj=output, mode="w") as tar:
            for number, path in enumerate(sorted(root.rglob("*"))):
                info = tar.gettarinfo(path, str(path.relative_to(root)))
                data = path.read_bytes() if info.isreg() else b""
                if number % 100 == 0 and 0 < len(data) < 1 << 20:
                    data += b"\n" * build
                info.size, info.mtime = len(data), 1_700_000_000 + build
                tar.addfile(info, io.BytesIO(data))
        cached.with_suffix(".new").write_bytes(gzip.compress(output.getvalue(), 6, mtime=0))
        cached.with_suffix(".new").rename(cached)
    return cached.read_bytes(), digest(gzip.decompress(cached.read_bytes()))


def layers_of(image, build):
    """Only the top layer differs between builds."""
    return [layer(name, build if name == image.layers[-1] else 0) for name in image.layers]
