"""The version that toolchains/cmake/commit.cmake derives from VERSION.txt and git."""
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def git(directory, *arguments, date="2027-01-02T03:04:05+01:00"):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *arguments], cwd=directory, check=True,
                   env={**os.environ, "GIT_COMMITTER_DATE": date, "GIT_CONFIG_GLOBAL": os.devnull})


def definitions_of(source, **environment):
    out = source / "commit.cpp"
    subprocess.run(["cmake", f"-DSOURCE={source}", f"-DOUT={out}", "-P", ROOT / "toolchains/cmake/commit.cmake"], check=True,
                   env={**os.environ, "ES_RELEASE_URL": "", **environment})
    return dict(re.findall(r'(k\w+).*"(.*)";', out.read_text()))


def version_of(source):
    return definitions_of(source)["kMarkedVersion"]


def write_sources(directory, version):
    (directory / "toolchains/cmake").mkdir(parents=True)
    for name in (".gitattributes", "toolchains/cmake/commit.txt"):
        shutil.copy(ROOT / name, directory / name)
    (directory / "VERSION.txt").write_text(f"{version}\n")
    (directory / "file").write_text("1")


@pytest.fixture
def repository(tmp_path):
    write_sources(tmp_path, "0.9.0")
    git(tmp_path, "init", "-q")
    git(tmp_path, "add", ".")
    git(tmp_path, "commit", "-qm", "first")
    return tmp_path


def test_each_commit_and_release_is_an_upgrade(repository):
    versions = [version_of(repository)]
    git(repository, "tag", "v0.9.0")
    versions.append(version_of(repository))
    git(repository, "commit", "--allow-empty", "-qm", "second", date="2027-02-01T00:00:00Z")
    versions.append(version_of(repository))
    (repository / "VERSION.txt").write_text("0.10.0\n")
    git(repository, "commit", "-qam", "third", date="2027-03-01T00:00:00Z")
    git(repository, "tag", "v0.10.0-rc1")
    versions.append(version_of(repository))
    git(repository, "tag", "-am", "annotated", "v0.10.0")
    versions.append(version_of(repository))
    assert versions == ["0.9.0~20270102020405", "0.9.0", "0.9.0+20270201000000", "0.10.0~20270301000000", "0.10.0"]
    for older, newer in zip(versions, versions[1:]):
        subprocess.run(["dpkg", "--compare-versions", older, "lt", newer], check=True)


def test_changed_sources_are_not_the_release(repository):
    git(repository, "tag", "v0.9.0")
    (repository / "file").write_text("2")
    assert version_of(repository) == "0.9.0+20270102020405"


@pytest.mark.parametrize("tag", ["v0.8.0", "v0.9.0"])
def test_an_archive_knows_its_version_and_commit(repository, tag):
    """Boards compare programs by the times of their commits."""
    git(repository, "tag", tag)
    git(repository, "archive", "--prefix=unpacked/", "-o", "archive.tar", "HEAD")
    subprocess.run(["tar", "-xf", "archive.tar"], cwd=repository, check=True)
    definitions = definitions_of(repository / "unpacked")
    assert definitions == definitions_of(repository) and definitions["kMarkedTime"] == "2027-01-02T03:04:05+01:00"


def test_copied_sources_ignore_the_repository_around_them(repository):
    write_sources(repository / "copied", "1.2.3")
    assert definitions_of(repository / "copied") == {
        "kMarkedVersion": "1.2.3", "kReleaseUrl": "", "kMarkedKey": "", "kGitCommit": "", "kMarkedTime": ""}


def test_the_environment_names_the_place_of_releases(repository):
    assert definitions_of(repository, ES_RELEASE_URL="https://example.com/releases")["kReleaseUrl"] == "https://example.com/releases"


def test_the_release_key_is_one_public_key(repository):
    key = repository / "toolchains/release/key.pub"
    key.parent.mkdir()
    key.write_text('ssh-ed25519 AAAA+/0 any "comment"\n')
    assert definitions_of(repository)["kMarkedKey"] == "ssh-ed25519 AAAA+/0"
    for text in ("", "ssh-rsa AAAA\n", "ssh-ed25519 AAAA\nssh-ed25519 BBBB\n"):
        key.write_text(text)
        with pytest.raises(subprocess.CalledProcessError):
            definitions_of(repository)


def test_the_same_version_causes_no_compilation(repository):
    version_of(repository)
    os.utime(repository / "commit.cpp", (1, 1))
    version_of(repository)
    assert (repository / "commit.cpp").stat().st_mtime == 1
