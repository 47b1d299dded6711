"""./dev release, in a copy of the working tree with a repository of its own, so that no tag is left behind."""
import csv
import os
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
VERSION = "7.8.9"
EMULATORS = {"amd64": [], "arm64": ["qemu-aarch64-static"], "armhf": ["qemu-arm-static"]}
BOARDS = ("arm64", "armhf")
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
    git(directory, "init", "-q")
    git(directory, "add", ".")
    git(directory, "commit", "-qm", "copy")


def refusal(directory):
    result = subprocess.run([directory / "dev", "release"], capture_output=True, text=True)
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
def release():
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name:
        directory = Path(name)
        copy_repository(directory)
        git(directory, "tag", "-am", "release", f"v{VERSION}")
        run(directory / "dev", "release")
        yield directory / "build/release"


def components(release, architecture):
    with open(release / "components.tsv") as file:
        return [row for row in csv.DictReader(file, delimiter="\t") if row["architecture"] == architecture]


def test_refuses_a_commit_without_a_tag(repository):
    git(repository, "tag", "v1.0.0")
    git(repository, "commit", "--allow-empty", "-qm", "later")
    git(repository, "tag", "v1.1")
    [error] = refusal(repository)
    assert "no tag vX.Y.Z" in error


@pytest.mark.parametrize("name", ["README.md", "core/base/untracked.cpp"])
def test_refuses_a_dirty_tree(repository, name):
    git(repository, "tag", "v1.0.0")
    (repository / name).write_text("changed")
    [error] = refusal(repository)
    assert "working tree has changes" in error


def test_has_exactly_these_files_with_their_checksums(release):
    expected = {"components.tsv", *(f"edgeswarm-{VERSION}-{board}.{kind}" for board in BOARDS for kind in ("img.zst", "system"))}
    expected |= {f"edgeswarm-{VERSION}-client-{system}-{cpu}.tar.gz" for system in ("linux", "macos") for cpu in ("amd64", "arm64")}
    for architecture in EMULATORS:
        expected |= {f"edgeswarm_{VERSION}_{architecture}.deb", f"edgeswarm-{VERSION}-{architecture}.tar.gz",
                     f"edgeswarm-{VERSION}-{architecture}-debug.tar.gz"}
    assert {path.name for path in release.iterdir()} == expected | {"SHA256SUMS"}
    assert set(run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=release).splitlines()) == {f"{name}: OK" for name in expected}


@pytest.mark.parametrize("architecture", EMULATORS)
def test_programs_run_and_match_their_symbols_and_package(release, scratch, architecture):
    name = f"edgeswarm-{VERSION}-{architecture}"
    for archive in (f"{name}.tar.gz", f"{name}-debug.tar.gz"):
        with tarfile.open(release / archive) as file:
            file.extractall(scratch)
    directory = scratch / name
    assert run(*EMULATORS[architecture], directory / "edgeswarm", "--version") == f"edgeswarm {VERSION}\n"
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
    run("unsquashfs", "-dest", scratch / "root", scratch / "squashfs", program, listing)
    assert run(*EMULATORS[architecture], scratch / "root" / program, "--version") == f"edgeswarm {VERSION}\n"
    packages = {line.split()[0] for line in (scratch / "root" / listing).read_text().splitlines()}
    assert "systemd" in packages
    assert packages == {row["name"] for row in components(release, architecture) if row["use"] == "image"}
