"""The version that toolchains/cmake/commit.cmake derives from git."""
import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def git(directory, *arguments, date="2027-01-02T03:04:05+01:00"):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *arguments], cwd=directory, check=True,
                   env={**os.environ, "GIT_COMMITTER_DATE": date, "GIT_CONFIG_GLOBAL": os.devnull})


def version_of(source):
    out = source / "commit.cpp"
    subprocess.run(["cmake", f"-DSOURCE={source}", f"-DOUT={out}", "-P", ROOT / "toolchains/cmake/commit.cmake"], check=True)
    return re.search(r'kVersion = "(.*)"', out.read_text())[1]


@pytest.fixture
def repository(tmp_path):
    (tmp_path / "file").write_text("1")
    git(tmp_path, "init", "-q")
    git(tmp_path, "add", "file")
    git(tmp_path, "commit", "-qm", "first")
    return tmp_path


def test_each_commit_and_release_is_an_upgrade(repository):
    versions = [version_of(repository)]
    git(repository, "tag", "v0.9.0")
    versions.append(version_of(repository))
    git(repository, "commit", "--allow-empty", "-qm", "second", date="2027-02-01T00:00:00Z")
    versions.append(version_of(repository))
    git(repository, "tag", "-am", "annotated", "v0.10.0")
    versions.append(version_of(repository))
    git(repository, "commit", "--allow-empty", "-qm", "third", date="2027-03-01T00:00:00Z")
    git(repository, "tag", "v1.0.0-rc1")
    versions.append(version_of(repository))
    assert versions == ["0.0.0+20270102020405", "0.9.0", "0.9.0+20270201000000", "0.10.0", "0.10.0+20270301000000"]
    for older, newer in zip(versions, versions[1:]):
        subprocess.run(["dpkg", "--compare-versions", older, "lt", newer], check=True)


def test_changed_sources_are_not_the_release(repository):
    git(repository, "tag", "v1.2.3")
    (repository / "file").write_text("2")
    assert version_of(repository) == "1.2.3+20270102020405"


def test_sources_without_a_repository_ignore_the_one_around_them(repository):
    git(repository, "tag", "v1.2.3")
    (repository / "unpacked").mkdir()
    assert version_of(repository / "unpacked") == "0.0.0"


def test_the_same_version_causes_no_compilation(repository):
    version_of(repository)
    os.utime(repository / "commit.cpp", (1, 1))
    version_of(repository)
    assert (repository / "commit.cpp").stat().st_mtime == 1
