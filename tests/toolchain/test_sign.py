"""./dev sign, with small files in place of the programs, and a script in place of GitHub's gh."""
import os
import shutil
import subprocess

import pytest

from lib.lab import ROOT
from lib.published import ELF_MACHINES, Published, loopback_server, make_key, marks

CLIENTS = [f"client-{system}-{cpu}" for system in ("linux", "macos") for cpu in ("amd64", "arm64")]
# There is no dpkg-deb, as on most laptops.
TOOLS = "awk bash cmp cp diff dirname git gzip head mktemp rm sed sha256sum sort ssh-keygen tail tar tr xz".split()
GH = """#!/bin/sh
case $* in
  'release view v1.2.3 '*) echo "${IS_DRAFT:-true}" ;;
  api*"head_sha=$(git rev-parse HEAD)"*) echo "${PASSED:-1}" ;;
  'release download v1.2.3 --dir '*) cp -r "$DRAFT" "$5" ;;
  'release upload v1.2.3 --clobber '*) cp "$5" "$DRAFT" ;;
  'release edit v1.2.3 --draft=false') [ -f "$DRAFT/SHA256SUMS.sig" ] && echo made public ;;
  *) exit 1 ;;
esac
"""


class Owner:
    """Has a key, a checkout of the tag, and a draft."""

    def __init__(self, home, server):
        self.home, self.checkout, self.key = home, home / "a checkout", make_key(home / "key")
        self.checkout.mkdir()
        subprocess.run(["cp", "-r", "--parents", "dev", "toolchains/dev", "toolchains/release", "services/client/engine/download.sh",
                        self.checkout], cwd=ROOT, check=True)
        shutil.copy(home / "key.pub", self.checkout / "toolchains/release")
        subprocess.run("echo 1.2.3 >VERSION.txt && git init -q && git add . && git -c user.name=a -c user.email=a commit -qm a && "
                       "git tag v1.2.3", shell=True, cwd=self.checkout, check=True, env={**os.environ, "GIT_CONFIG_GLOBAL": os.devnull})
        (home / "bin").mkdir()
        for tool in TOOLS:
            (home / "bin" / tool).symlink_to(shutil.which(tool))
        (home / "bin/gh").write_text(GH)
        (home / "bin/gh").chmod(0o755)
        self.draft = Published(server.root, server.url, "1.2.3", self.key)
        for target in (*ELF_MACHINES, *CLIENTS):
            self.draft.add_archive(target, edgeswarm=self.program())
        for architecture in ELF_MACHINES:
            self.draft.add_package(architecture, self.program())
        self.draft.write_checksums()

    def program(self, version="1.2.3", key=None):
        (self.home / "program").write_text("#!/bin/sh\n" + marks(version, key or self.key))
        return self.home / "program"

    def sign(self, *arguments, **environment):
        return subprocess.run([self.checkout / "dev", "sign", *arguments], cwd=self.home, capture_output=True, text=True,
                              env={"PATH": self.home / "bin", "DRAFT": self.draft.directory, **environment})

    def refusal(self, key="key", **environment):
        result = self.sign(key, **environment)
        assert (result.returncode, result.stdout, list(self.draft.directory.glob("*.sig"))) == (1, "", [])
        return result.stderr.splitlines()[-1]


@pytest.fixture
def owner(tmp_path):
    with loopback_server(tmp_path / "www") as server:
        yield Owner(tmp_path, server)


@pytest.mark.parametrize("directory", [(), ("www/download/v1.2.3",)])
def test_the_install_script_accepts_what_was_signed(owner, directory):
    result = owner.sign("key", *directory)
    assert (result.returncode, result.stderr, "made public" in result.stdout) == (0, "", not directory)
    subprocess.run("sha256sum --check --strict SHA256SUMS && sh install.sh", shell=True, cwd=owner.draft.directory, check=True,
                   env={"PATH": os.environ["PATH"], "HOME": owner.home})


def test_needs_the_key_a_draft_its_tests_and_its_commit(owner):
    assert "does not belong" in owner.refusal(make_key(owner.home / "other"))
    assert "already published" in owner.refusal(IS_DRAFT="false")
    assert "has not passed" in owner.refusal(PASSED="0")
    subprocess.run(["git", "tag", "-d", "v1.2.3"], cwd=owner.checkout, check=True)
    assert "check out the tag" in owner.refusal()


@pytest.mark.parametrize("pattern, content, reason", [
    ("install.sh", b"evil", "not that of this commit"), ("*armhf.deb", None, "is missing"), ("*armhf.deb", b"evil", "cannot read")])
def test_refuses_a_changed_file_also_with_its_checksum(owner, pattern, content, reason):
    with owner.draft.replaced(pattern, content):
        assert "does not match" in owner.refusal()
        owner.draft.write_checksums()
        assert reason in owner.refusal()


def test_refuses_a_program_with_another_version_or_key(owner):
    for options, reason in (({"version": "0.0.7"}, "version 0.0.7, not 1.2.3"), ({"key": make_key(owner.home / "other")}, "lacks the key")):
        owner.draft.add_package("armhf", owner.program(**options))
        owner.draft.write_checksums()
        assert reason in owner.refusal()
