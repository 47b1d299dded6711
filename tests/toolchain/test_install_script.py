"""The install script with several shells and systems. Each client is a script that prints its own name."""
import shutil
import subprocess

import pytest

from lib.published import Published, loopback_server, make_key, marks, public_part

CLIENTS = {"Linux x86_64": "linux-amd64", "Linux aarch64": "linux-arm64", "Darwin x86_64": "macos-amd64", "Darwin arm64": "macos-arm64"}
TOOLS = ("chmod", "cp", "curl", "grep", "gzip", "mkdir", "mktemp", "mv", "rm", "sed", "sha256sum", "sort", "ssh-keygen", "tar", "tr")


class Host:
    """Has only TOOLS, and a `uname` that tests control."""

    def __init__(self, directory, server):
        self.home, self.tools = directory / "a home", directory / "tools"
        self.program = self.home / ".local/bin/edgeswarm"
        self.home.mkdir()
        self.tools.mkdir()
        for tool in TOOLS:
            (self.tools / tool).symlink_to(shutil.which(tool))
        (self.tools / "uname").write_text('#!/bin/sh\nif [ $1 = -s ]; then echo ${SYSTEM% *}; else echo ${SYSTEM#* }; fi\n')
        (self.tools / "uname").chmod(0o755)
        self.release = Published(server.root, server.url, "1.2.3", make_key(directory / "key"))
        for client in CLIENTS.values():
            (directory / "client").write_text(f"#!/bin/sh\necho {client}\n" + marks("1.2.3", self.release.key))
            self.release.add_archive(f"client-{client}", edgeswarm=directory / "client")
        self.script = (self.release.publish().directory / "install.sh").read_text()

    def install(self, shell=("/bin/sh",), length=None, **environment):
        return subprocess.run(shell, input=self.script[:length], text=True, capture_output=True,
                              env={"HOME": self.home, "TMPDIR": self.home, "PATH": self.tools, "SYSTEM": "Linux x86_64", **environment})

    def files(self):
        return {path: path.read_bytes() for path in self.home.rglob("*") if path.is_file()}

    def refusal(self, **environment):
        before = self.files()
        result = self.install(**environment)
        assert (result.returncode, result.stdout, self.files()) == (1, "", before)
        [error] = result.stderr.splitlines()
        return error


@pytest.fixture
def host(tmp_path):
    with loopback_server(tmp_path / "www") as server:
        yield Host(tmp_path, server)


@pytest.mark.parametrize("shell", [("/bin/dash",), ("/bin/bash", "--posix")])
def test_each_system_gets_its_client(host, shell):
    for system, client in CLIENTS.items():
        result = host.install(shell, SYSTEM=system)
        assert (result.returncode, result.stderr, list(host.files())) == (0, "", [host.program])
        assert subprocess.check_output([host.program], text=True) == f"{client}\n"


def test_says_when_the_directory_is_not_on_the_path(host):
    assert f'export PATH="{host.program.parent}:$PATH"' in host.install().stdout
    assert "export" not in host.install(EDGESWARM_INSTALL_DIR=host.tools).stdout
    assert (host.tools / "edgeswarm").exists()


def test_shasum_replaces_sha256sum(host):
    (host.tools / "sha256sum").unlink()
    assert "cannot find sha256sum or shasum" in host.refusal()
    (host.tools / "shasum").symlink_to(shutil.which("shasum"))
    assert host.install().returncode == 0


def test_half_a_script_does_nothing(host):
    for length in [index for index, character in enumerate(host.script.rstrip()) if character == "\n"]:
        assert host.install(length=length).stdout == "" and list(host.home.iterdir()) == []


@pytest.mark.parametrize("pattern, content, reason", [
    ("*linux-amd64*", b"damaged", "does not match its checksum"), ("*linux-amd64*", None, "404"),
    ("SHA256SUMS", b"", "names no version"), ("SHA256SUMS", None, "404"), ("SHA256SUMS", b"# edgeswarm 1.2.3\n", "not a valid signature"),
    ("SHA256SUMS.sig", b"", "not a valid signature"), ("SHA256SUMS.sig", None, "404")])
def test_a_bad_download_keeps_the_old_client(host, pattern, content, reason):
    assert host.install(SYSTEM="Darwin arm64").returncode == 0
    with host.release.replaced(pattern, content):
        assert reason in host.refusal()


@pytest.mark.parametrize("name, value, reason", [
    ("SYSTEM", "Linux armv7l", "no client for Linux on armv7l"), ("EDGESWARM_INSTALL_DIR", "/proc/bin", "cannot write to /proc/bin"),
    ("EDGESWARM_RELEASE_URL", "http://localhost.invalid/", "is not secure"),
    ("EDGESWARM_RELEASE_URL", "http://localhost:x@example.invalid/", "must not have a password")])
def test_refusals(host, name, value, reason):
    assert reason in host.refusal(**{name: value})


def test_only_the_release_key_signs_and_only_for_releases(host, tmp_path):
    for options in ({"key": make_key(tmp_path / "other")}, {"namespace": "git"}):
        host.release.publish(**options)
        assert "not a valid signature" in host.refusal()


def test_the_signed_checksums_of_another_version_are_refused(host):
    host.release.version = "1.2.2"
    host.release.publish()
    assert "is for the version 1.2.2, not 1.2.3" in host.refusal()


@pytest.mark.parametrize("version, reason", [("1.2.30", "has the version 1.2.30, not 1.2.3"), ("", "cannot read the version")])
def test_the_program_must_have_the_signed_version(host, tmp_path, version, reason):
    (tmp_path / "client").write_text(marks(version, host.release.key))
    host.release.add_archive("client-linux-amd64", edgeswarm=tmp_path / "client")
    host.release.publish()
    assert reason in host.refusal()


def test_an_old_script_keeps_a_newer_client(host):
    host.install()
    for version in ("0.10.9", "1.2.3~2027", "1.2.3"):
        host.program.write_text(f"#!/bin/sh\necho edgeswarm {version}\n")
        assert host.install().returncode == 0
    host.program.write_text("#!/bin/sh\necho edgeswarm 1.10.0\n")
    assert "newer than 1.2.3" in host.refusal()


def test_no_download_without_the_means_to_check_it(host):
    (host.tools / "ssh-keygen").unlink()
    assert "cannot find ssh-keygen" in host.refusal()
    (host.tools / "ssh-keygen").symlink_to(shutil.which("false"))
    assert "OpenSSH 8.1" in host.refusal()
    host.script = host.script.replace(public_part(host.release.key), "")
    assert "has no release key" in host.refusal()
