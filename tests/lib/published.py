"""The files of a release of edgeswarm on a web server, made from any programs. tests/toolchain/test_release.py has the real ones."""
import contextlib
import functools
import http.server
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile
import threading

from .lab import ROOT

ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
ELF_MACHINES = {"amd64": 62, "arm64": 183, "armhf": 40}


def version_of(program):
    return subprocess.check_output([program, "--version"], text=True).split()[1]


def make_key(path):
    """Makes a release key, and returns `path`."""
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)
    return path


def public_part(key):
    return " ".join(pathlib.Path(f"{key}.pub").read_text().split()[:2])


def copy_with_key(program, key, path):
    """Writes `program` to `path`, as if it had been built with this release key, or with None. Returns `path`."""
    marked = f"edgeswarm release key: {public_part(key) if key else ''}".encode()
    content, count = re.subn(rb"edgeswarm release key: .{100}", lambda old: marked.ljust(len(old[0]), b"\0"),
                             pathlib.Path(program).read_bytes())
    assert count == 1
    copy = pathlib.Path(path)
    copy.unlink(missing_ok=True)  # It may be a hard link to the build.
    copy.write_bytes(content)
    copy.chmod(0o755)
    return path


def marks(version, key):
    """The texts by which scripts recognize a program, as comments of a shell script."""
    return f"# edgeswarm program version: {version}\n# edgeswarm release key: {public_part(key)}\n"


def later_build(builds):
    """Returns the path and the version of a newer program. Only the first digit of its version changes, so that it fits."""
    path, old = pathlib.Path(builds.newer()), version_of(builds.lab.binary)
    path.write_bytes(path.read_bytes().replace(f"{old}\0".encode(), f"9{old[1:]}\0".encode()))
    path.chmod(0o755)
    return path, version_of(path)


@contextlib.contextmanager
def loopback_server(root):
    """Serves a directory. The result has its `root` and `url`."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=root)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.root, server.url = root, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server
        finally:
            server.shutdown()


class Published:
    """One version below `root`, which a server has at `url`. Add files to `directory`, and then call publish()."""

    def __init__(self, root, url, version, key):
        self.version, self.key = version, key
        self.directory = pathlib.Path(root, "download", f"v{version}")
        self.directory.mkdir(parents=True)
        self._latest = pathlib.Path(root, "latest/download")
        script = subprocess.check_output([f"{ROOT}/toolchains/release/write-install-script", version, url, public_part(key)])
        (self.directory / "install.sh").write_bytes(script)

    def add_archive(self, target, **files):
        """`target`: such as "armhf" or "client-linux-amd64". `files`: the path for each name."""
        name = f"edgeswarm-{self.version}-{target}"
        with tarfile.open(self.directory / f"{name}.tar.gz", "w:gz", compresslevel=0, dereference=True) as archive:
            for member, path in files.items():
                archive.add(path, f"{name}/{member}")

    def add_package(self, architecture, program):
        """The package has only the program."""
        with tempfile.TemporaryDirectory() as root:
            subprocess.run(["install", "-D", program, f"{root}/usr/bin/edgeswarm"], check=True)
            pathlib.Path(root, "DEBIAN").mkdir()
            pathlib.Path(root, "DEBIAN/control").write_text(f"Package: edgeswarm\nVersion: {self.version}\nArchitecture: {architecture}\n")
            subprocess.run(["dpkg-deb", "-Zxz", "--build", root, self.directory], check=True, capture_output=True)

    def add_programs(self, lab, program):
        """The programs for other processors have only the header, the commit time and the version."""
        for architecture, machine in ELF_MACHINES.items():
            if architecture == ARCHITECTURE:
                self.add_archive(architecture, edgeswarm=program, crun=shutil.which("crun"))
            else:
                texts = f"edgeswarm commit time: 2999-01-01T00:00:00Z\0edgeswarm program version: {self.version}\0"
                foreign = lab.write("foreign", b"\x7fELF".ljust(18) + bytes([machine]) + texts.encode())
                self.add_archive(architecture, edgeswarm=foreign, crun=foreign)

    def write_checksums(self):
        sums = subprocess.check_output("rm -f SHA256SUMS*; sha256sum -- *", shell=True, cwd=self.directory, text=True)
        (self.directory / "SHA256SUMS").write_text(f"# edgeswarm {self.version}\n{sums}")

    def publish(self, key=None, namespace="edgeswarm-release"):
        """Writes and signs the checksums, and makes this version the latest."""
        self.write_checksums()
        subprocess.run(["ssh-keygen", "-q", "-Y", "sign", "-n", namespace, "-f", key or self.key, self.directory / "SHA256SUMS"],
                       check=True)
        self._latest.parent.mkdir(exist_ok=True)
        self._latest.unlink(missing_ok=True)
        self._latest.symlink_to(self.directory)
        return self

    @contextlib.contextmanager
    def replaced(self, pattern, content):
        """Gives one file another content for a while. None removes it."""
        [path] = self.directory.glob(pattern)
        kept = path.rename(self.directory.parent / "kept")
        if content is not None:
            path.write_bytes(content)
        try:
            yield
        finally:
            kept.rename(path)
