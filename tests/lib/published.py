"""The files of a release of edgeswarm on a web server, made from any programs. tests/toolchain/test_release.py has the real ones."""
import contextlib
import functools
import http.server
import pathlib
import shutil
import subprocess
import tarfile
import threading

from .lab import ROOT

ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
ELF_MACHINES = {"amd64": 62, "arm64": 183, "armhf": 40}


def version_of(program):
    return subprocess.check_output([program, "--version"], text=True).split()[1]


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

    def __init__(self, root, url, version):
        self.version = version
        self.directory = pathlib.Path(root, "download", f"v{version}")
        self.directory.mkdir(parents=True)
        self._latest = pathlib.Path(root, "latest/download")
        script = subprocess.check_output([f"{ROOT}/toolchains/release/write-install-script", version, url])
        (self.directory / "install.sh").write_bytes(script)

    def add_archive(self, target, **files):
        """`target`: such as "armhf" or "client-linux-amd64". `files`: the path for each name."""
        name = f"edgeswarm-{self.version}-{target}"
        with tarfile.open(self.directory / f"{name}.tar.gz", "w:gz", compresslevel=0, dereference=True) as archive:
            for member, path in files.items():
                archive.add(path, f"{name}/{member}")

    def add_programs(self, lab, program):
        """The programs for other processors have only the header and the commit time."""
        for architecture, machine in ELF_MACHINES.items():
            if architecture == ARCHITECTURE:
                self.add_archive(architecture, edgeswarm=program, crun=shutil.which("crun"))
            else:
                foreign = lab.write("foreign", b"\x7fELF".ljust(18) + bytes([machine]) + b"edgeswarm commit time: 2999-01-01T00:00:00Z\0")
                self.add_archive(architecture, edgeswarm=foreign, crun=foreign)

    def publish(self):
        """Writes the checksums, and makes this version the latest."""
        subprocess.run("rm -f SHA256SUMS; sha256sum -- * >../sums; mv ../sums SHA256SUMS", shell=True, cwd=self.directory, check=True)
        self._latest.parent.mkdir(exist_ok=True)
        self._latest.unlink(missing_ok=True)
        self._latest.symlink_to(self.directory)
        return self

    @contextlib.contextmanager
    def replaced(self, pattern, content):
        """Gives one file another content for a while. None removes it."""
        [path] = self.directory.glob(pattern)
        kept = path.rename(self.directory / "kept")
        if content is not None:
            path.write_bytes(content)
        try:
            yield
        finally:
            kept.rename(path)
