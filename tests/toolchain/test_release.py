"""./dev release, in a copy of the working tree with a repository of its own, so that no tag is left behind."""
import csv
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

import pytest

from lib.lab import CACHE
from lib.published import loopback_server, make_key

ROOT = Path(__file__).resolve().parents[2]
VERSION = "7.8.9"
EMULATORS = {"amd64": [], "arm64": ["qemu-aarch64-static"], "armhf": ["qemu-arm-static"]}
BOARDS = ("arm64", "armhf")
PRESETS = {"amd64": "x86_64", "arm64": "aarch64", "armhf": "armv7"}
CLIENTS = [f"client-{system}-{cpu}" for system in ("linux", "macos") for cpu in ("amd64", "arm64")]
# Words from the licences of libuv, Mbed TLS, zlib, Zstandard and llhttp; then of libcurl, glibc, crun and libstdc++.
COMMON_LICENCES = ("libuv project contributors", "Apache License", "Jean-loup Gailly", "Meta Platforms", "Fedor Indutny")
PRODUCT_LICENCES = ("Daniel Stenberg", "GNU LESSER GENERAL PUBLIC LICENSE", "GNU GENERAL PUBLIC LICENSE", "GCC RUNTIME LIBRARY EXCEPTION")
ENV = {**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}


def run(*command, cwd=None):
    return subprocess.check_output(command, cwd=cwd, env=ENV, text=True)


def git(directory, *arguments):
    run("git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgSign=false", "-c", "tag.gpgSign=false",
        *arguments, cwd=directory)


def copy_repository(directory):
    for name in run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=ROOT).split("\0"):
        if (ROOT / name).is_file():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, directory / name, follow_symlinks=False)
    (directory / "VERSION.txt").write_text(f"{VERSION}\n")
    (directory / "CHANGELOG.md").write_text(f"# Changelog\n\n## {VERSION}\n\nThe news.\n\n## 7.8.8\n\nThe past.\n")
    git(directory, "init", "-q")
    shutil.copy(f"{make_key(directory / '.git/release-key')}.pub", directory / "toolchains/release/key.pub")
    git(directory, "add", ".")
    git(directory, "commit", "-qm", "copy")


def refusal(directory, **environment):
    result = subprocess.run([directory / "dev", "release"], env={**ENV, **environment}, capture_output=True, text=True)
    assert result.returncode == 1
    assert not (directory / "build/release").exists()
    return result.stderr.splitlines()


@pytest.fixture
def repository(tmp_path):
    copy_repository(tmp_path)
    return tmp_path


@pytest.fixture
def scratch():
    """On a disk, and removed at once, because images are large."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        yield Path(directory)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with loopback_server(tmp_path_factory.mktemp("www")) as server:
        yield server


@pytest.fixture(scope="module")
def release(server):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name:
        directory = Path(name)
        copy_repository(directory)
        git(directory, "tag", "-am", "release", f"v{VERSION}")
        run("env", f"ES_RELEASE_URL={server.url}", directory / "dev", "release")
        run(directory / "dev", "sign", directory / ".git/release-key", directory / "build/release")
        (server.root / "download").mkdir()
        (server.root / f"download/v{VERSION}").symlink_to(directory / "build/release")
        yield directory / "build/release"


@pytest.fixture(scope="module")
def sources(release):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        run("tar", "-xf", release / f"edgeswarm-{VERSION}-source.tar.gz", cwd=directory)
        yield Path(directory, f"edgeswarm-{VERSION}")


def file_in(release, target, name, suffix=""):
    with tarfile.open(release / f"edgeswarm-{VERSION}-{target}{suffix}.tar.gz") as archive:
        return archive.extractfile(f"edgeswarm-{VERSION}-{target}/{name}").read()


def components(release, architecture):
    with open(release / "components.tsv") as file:
        return [row for row in csv.DictReader(file, delimiter="\t") if row["architecture"] == architecture]


def test_refuses_a_commit_without_the_tag_of_its_version(repository):
    git(repository, "tag", f"v{VERSION}")
    git(repository, "commit", "--allow-empty", "-qm", "later")
    git(repository, "tag", "v8.0.0")
    [error] = refusal(repository)
    assert f"no tag v{VERSION}" in error


@pytest.mark.parametrize("name", ["README.md", "core/base/untracked.cpp"])
def test_refuses_a_dirty_tree(repository, name):
    git(repository, "tag", f"v{VERSION}")
    (repository / name).write_text("changed")
    [error] = refusal(repository)
    assert "working tree has changes" in error


def test_refuses_a_version_without_notes(repository):
    (repository / "VERSION.txt").write_text("8.0.0\n")
    git(repository, "commit", "-qam", "later")
    git(repository, "tag", "v8.0.0")
    [error] = refusal(repository)
    assert "no section '## 8.0.0'" in error


def test_refuses_an_invalid_url(repository):
    git(repository, "tag", f"v{VERSION}")
    [error] = refusal(repository, ES_RELEASE_URL='https://example.com/"a')
    assert "ES_RELEASE_URL is invalid" in error


def test_refuses_a_repository_without_a_key(repository):
    git(repository, "rm", "-q", "toolchains/release/key.pub")
    git(repository, "commit", "-qm", "later")
    git(repository, "tag", f"v{VERSION}")
    [error] = refusal(repository)
    assert "make the release key" in error


def test_has_exactly_these_files_with_their_checksums(release):
    expected = {"components.tsv", *(f"edgeswarm-{VERSION}-{board}.{kind}" for board in BOARDS for kind in ("img.zst", "system"))}
    expected |= {"install.sh", "NOTES.md", *(f"edgeswarm-{VERSION}-{name}.tar.gz" for name in (*CLIENTS, "source"))}
    for architecture in EMULATORS:
        expected |= {f"edgeswarm_{VERSION}_{architecture}.deb", f"edgeswarm-{VERSION}-{architecture}.tar.gz",
                     f"edgeswarm-{VERSION}-{architecture}-debug.tar.gz"}
    assert {path.name for path in release.iterdir()} == expected | {"SHA256SUMS", "SHA256SUMS.sig"}
    assert set(run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=release).splitlines()) == {f"{name}: OK" for name in expected}


@pytest.mark.parametrize("architecture", EMULATORS)
def test_programs_run_and_match_their_symbols_and_package(release, scratch, architecture):
    name = f"edgeswarm-{VERSION}-{architecture}"
    for archive in (f"{name}.tar.gz", f"{name}-debug.tar.gz"):
        with tarfile.open(release / archive) as file:
            file.extractall(scratch)
    directory = scratch / name
    assert run(*EMULATORS[architecture], directory / "edgeswarm", "--version").startswith(f"edgeswarm {VERSION} (GCC 16.")
    assert "Build ID" in run("readelf", "--notes", directory / "edgeswarm")
    build_ids = {run("readelf", "--notes", directory / file).split("Build ID:")[1].split()[0] for file in ("edgeswarm", "edgeswarm.debug")}
    assert len(build_ids) == 1
    assert ".symtab" in run("readelf", "--sections", directory / "edgeswarm.debug")
    run("dpkg-deb", "--extract", release / f"edgeswarm_{VERSION}_{architecture}.deb", scratch / "package")
    run("cmp", directory / "edgeswarm", scratch / "package/usr/bin/edgeswarm")
    run("cmp", directory / "crun", scratch / "package/usr/lib/edgeswarm/crun")


@pytest.mark.parametrize("architecture", EMULATORS)
def test_package_names_its_version_and_sources(release, architecture):
    def field(name):
        return run("dpkg-deb", "--field", release / f"edgeswarm_{VERSION}_{architecture}.deb", name).strip()
    assert (field("Version"), field("Architecture")) == (VERSION, architecture)
    rows = [row for row in components(release, architecture) if row["use"] != "image"]
    assert sorted(field("Built-Using").split(", ")) == sorted({f"{row['source']} (= {row['version']})" for row in rows})
    assert {"glibc", "mbedtls", "crun", "libseccomp"} <= {row["source"] for row in rows}
    assert {"libstdc++", "libgcc"} <= {row["name"] for row in rows}
    assert "doctest" not in field("Built-Using")


@pytest.mark.parametrize("architecture", BOARDS)
def test_image_has_a_kernel_the_product_and_the_listed_packages(release, scratch, architecture):
    image, system = scratch / "card", release / f"edgeswarm-{VERSION}-{architecture}.system"
    run("zstd", "-qd", release / f"edgeswarm-{VERSION}-{architecture}.img.zst", "-o", image)
    boot, slot, _, _ = (int(start) * 512 for start in run("sfdisk", "-ql", "-o", "Start", image).split()[1:])
    run("cmp", f"--bytes={system.stat().st_size}", system, image, "0", str(slot))
    platform = {"arm64": "linux/arm64", "armhf": "linux/arm/v7"}[architecture]
    assert run("head", "-n2", system) == f"edgeswarm system 1\nplatform={platform}\n"
    files = set(run("mdir", "-b", "-i", f"{image}@@{boot}").split())
    assert {"::/u-boot.bin", "::/boot.scr", "::/vmlinuz", "::/initrd", "::/edgeswarm.conf"} <= files
    assert f"arm_64bit={int(architecture == 'arm64')}" in run("mtype", "-i", f"{image}@@{boot}", "::config.txt")
    program, listing = "usr/bin/edgeswarm", "usr/share/doc/edgeswarm/debian-packages"
    run("debugfs", "-R", "dump root.squashfs squashfs", system, cwd=scratch)
    run("unsquashfs", "-dest", scratch / "root", scratch / "squashfs", program, "usr/share/doc")
    assert run(*EMULATORS[architecture], scratch / "root" / program, "--version").startswith(f"edgeswarm {VERSION} (GCC 16.")
    packages = {line.split()[0] for line in (scratch / "root" / listing).read_text().splitlines()}
    assert "systemd" in packages
    assert [name for name in (*packages, "edgeswarm") if not (scratch / "root/usr/share/doc" / name / "copyright").is_file()] == []
    assert packages == {row["name"] for row in components(release, architecture) if row["use"] == "image"}


@pytest.mark.parametrize("architecture", EMULATORS)
def test_products_have_the_licence_texts(release, scratch, architecture):
    run("dpkg-deb", "--extract", release / f"edgeswarm_{VERSION}_{architecture}.deb", scratch)
    for name in ("LICENSE", "NOTICE", "THIRD-PARTY-LICENSES"):
        text = file_in(release, architecture, name)
        assert text == file_in(release, architecture, name, "-debug")
        assert text in (scratch / "usr/share/doc/edgeswarm/copyright").read_bytes()
    texts = file_in(release, architecture, "THIRD-PARTY-LICENSES").decode()
    assert [words for words in COMMON_LICENCES + PRODUCT_LICENCES if words not in texts] == []


@pytest.mark.parametrize("client", CLIENTS)
def test_clients_have_the_licence_texts_and_the_place_of_the_release(release, server, client):
    texts = file_in(release, client, "THIRD-PARTY-LICENSES").decode()
    assert [words for words in (*COMMON_LICENCES, "LLVM Exceptions") if words not in texts] == []
    assert ("Rich Felker" in texts) == ("linux" in client)
    assert server.url.encode() in file_in(release, client, "edgeswarm")


def test_the_command_in_the_notes_installs_the_client(release, scratch):
    notes = (release / "NOTES.md").read_text()
    assert "The news." in notes and "The past." not in notes
    run("env", "-i", "PATH=/usr/bin", f"HOME={scratch}", "sh", "-c", re.search(r"curl .*", notes)[0])
    assert run(scratch / ".local/bin/edgeswarm", "--version").startswith(f"edgeswarm {VERSION} (")


@pytest.mark.parametrize("source", ["glibc", "libseccomp", "libcap2"])
def test_source_archive_has_the_sources_of_compiled_libraries(release, sources, scratch, source):
    [version] = {row["version"] for architecture in EMULATORS for row in components(release, architecture)
                 if row["source"] == source and row["use"] != "image"}
    run("dpkg-source", "--extract", sources / f"third_party/sources/{source}_{version.split(':')[-1]}.dsc", scratch / "unpacked")


@pytest.mark.parametrize("architecture", EMULATORS)
def test_source_archive_builds_without_a_network(release, sources, scratch, architecture):
    """Of the cache of setup, it has only the build tools, and it has no compiler cache."""
    for tool in ("gcc-16", "cmake"):
        if os.path.exists(f"{CACHE}/{tool}") and not os.path.exists(f"{scratch}/{tool}"):
            os.symlink(f"{CACHE}/{tool}", f"{scratch}/{tool}")
    offline = ["unshare", "--net", *(["--map-root-user"] if os.getuid() else [])]
    if subprocess.run([*offline, "true"]).returncode != 0:
        pytest.skip("cannot create a network namespace")
    run(*offline, "env", f"EDGESWARM_CACHE={scratch}", "CCACHE_DISABLE=1", sources / "dev", "package", "--arch", architecture)
    build = sources / "build" / PRESETS[architecture]
    assert run(*EMULATORS[architecture], build / "edgeswarm", "--version").startswith(f"edgeswarm {VERSION} (GCC 16.")
    assert "/usr/lib/edgeswarm/crun\n" in run("dpkg-deb", "--contents", sources / f"build/packages/edgeswarm_{architecture}.deb")
    commit_time = re.search(rb"edgeswarm commit time: \d[^\0]+", file_in(release, architecture, "edgeswarm"))[0]
    assert commit_time in (build / "edgeswarm").read_bytes()
