"""./dev audit, mostly against a mirror of our own, so that an update in Debian fails no test."""
import hashlib
import os
import platform
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("EDGESWARM_CACHE") or Path.home() / ".cache/edgeswarm")
UP_TO_DATE = "All of these are up to date."

# Names our mirror as that of the machine, and trusts it without a signature.
APT_GET = """#!/bin/sh
case " $* " in
  *" indextargets "*) printf '%s copy:%s\\n' {release} {mirror} {release}-security {mirror}; exit ;;
  *" update "*) sed -i 's/signed-by=[^] ]*/trusted=yes/' "${{APT_CONFIG%/*}}/sources.list" ;;
esac
exec {apt_get} "$@"
"""


class Debian:
    """At first, stable and sid have exactly the versions in use. `sources` has the stanzas of each suite."""

    def __init__(self, directory):
        self.mirror = directory / "mirror"
        # A cache of our own, because other tests download card images.
        for name in ("cache", "bin"):
            (directory / name).mkdir()
        for entry in CACHE.iterdir():
            if entry.name != "debian":
                (directory / "cache" / entry.name).symlink_to(entry)
        self.env = {**os.environ, "ES_ROOT": str(ROOT), "EDGESWARM_CACHE": str(directory / "cache"), "ES_AUDIT_DATE": "2026-12-01"}
        system = Path(self.shell("debian_system_directory $board_suite armhf $(words_of config/image/packages.list armhf)").strip())
        system.mkdir(parents=True)
        (system / "versions").write_text("libssl3\t3.5.1-1+b1\topenssl\t3.5.1-1\n")
        lines = self.shell("for a in amd64 arm64 armhf; do product_components $a; done; image_components armhf").splitlines()
        self.components = [line.split() for line in lines]
        oldest = {}
        for _, source, version, _, _ in self.components:
            if source not in oldest or subprocess.run(["dpkg", "--compare-versions", version, "lt", oldest[source]]).returncode == 0:
                oldest[source] = version
        self.sources = {"stable": list(oldest.items()), "stable-security": [], "sid": list(oldest.items())}
        shim = directory / "bin/apt-get"
        shim.write_text(APT_GET.format(release=platform.freedesktop_os_release()["VERSION_CODENAME"], mirror=self.mirror,
                                       apt_get=shutil.which("apt-get")))
        shim.chmod(0o755)
        self.env["PATH"] = f"{shim.parent}:{os.environ['PATH']}"

    def shell(self, command):
        return subprocess.check_output(["bash", "-c", f"source toolchains/dev/common.sh; source toolchains/dev/components.bash; {command}"],
                                       cwd=ROOT, env=self.env, text=True)

    def audit(self):
        for suite, sources in self.sources.items():
            release = f"Suite: {suite}\nCodename: {suite}\nDate: Thu, 01 Jan 2026 00:00:00 UTC\nSHA256:\n"
            for area, stanzas in (("main", sources), ("non-free-firmware", [])):
                text = "".join(f"Package: {source}\nVersion: {version}\n\n" for source, version in [("other", "1"), *stanzas]).encode()
                path = self.mirror / "dists" / suite / area / "source/Sources"
                path.parent.mkdir(parents=True)
                path.write_bytes(text)
                release += f" {hashlib.sha256(text).hexdigest()} {len(text)} {area}/source/Sources\n"
            (self.mirror / "dists" / suite / "Release").write_text(release)
        return subprocess.run([ROOT / "dev", "audit"], env=self.env, capture_output=True, text=True)


@pytest.fixture(scope="module", autouse=True)
def third_party():
    subprocess.run([ROOT / "dev", "setup"], check=True)


@pytest.fixture
def debian(tmp_path):
    return Debian(tmp_path)


def marked(result):
    """The source packages that the table marks as outdated."""
    return set(re.findall(r"^!(\S+)", result.stdout, flags=re.M))


@pytest.mark.parametrize("version, status", [("1.28-7", 0), ("99.1-1", 1)])
def test_crun_of_sid_must_be_assessed(debian, version, status):
    debian.sources["sid"].append(("crun", version))
    result = debian.audit()
    assert (result.returncode, "assess its fixes" in result.stdout) == (status, bool(status)), result.stdout


def test_passes_if_nothing_is_newer(debian):
    debian.sources["sid"].append(("openssl", "4.0-1"))  # we do not take it from there
    debian.sources["stable"].append(("openssl", "4.0-1\nExtra-Source-Only: yes"))
    debian.sources["stable-security"].append(("openssl", "3.5.1-1~deb13u1"))
    result = debian.audit()
    assert result.returncode == 0, result.stdout + result.stderr
    assert re.search(r"^openssl +3\.5\.1-1 += +< +4\.0-1$", result.stdout, flags=re.M)
    assert UP_TO_DATE in result.stdout


@pytest.mark.parametrize("suite", ["stable", "stable-security"])
def test_fails_with_the_remedy_for_each_kind_of_update(debian, suite):
    gcc = next(source for name, source, *_ in debian.components if name == "libstdc++")
    debian.sources[suite][:0] = [(source, "9:1-1") for source in ("glibc", gcc, "openssl")]
    result = debian.audit()
    assert result.returncode == 1, result.stderr
    assert marked(result) == {"glibc", gcc, "openssl"}
    assert f"openssl: {suite} has 9:1-1" in result.stdout
    for remedy in ("Update toolchains/third_party.list", "up-to-date Debian stable", "./dev image --update"):
        assert remedy in result.stdout
    assert UP_TO_DATE not in result.stdout


def test_sid_counts_only_for_what_we_take_from_it(debian):
    debian.sources["sid"] = [(source, "9:1-1") for source, _ in debian.sources["sid"]]
    assert marked(debian.audit()) == {source for _, source, _, suite, _ in debian.components if suite == "sid"}


def test_fails_before_the_support_of_a_library_ends(debian):
    debian.env["ES_AUDIT_DATE"] = "2027-02-15"
    result = debian.audit()
    assert (result.returncode, marked(result)) == (1, set()) and "  mbedtls: 2027-03-31" in result.stdout


def test_fails_if_stable_has_dropped_a_package(debian):
    debian.sources["stable"].remove(("openssl", "3.5.1-1"))
    result = debian.audit()
    assert (result.returncode, marked(result)) == (1, {"openssl"})


@pytest.mark.parametrize("suite", ["stable", "stable-security", "sid"])
def test_fails_if_an_index_is_missing(debian, suite):
    del debian.sources[suite]
    result = debian.audit()
    assert result.returncode == 2
    assert "nothing was compared" in result.stderr
    assert result.stdout == ""


def test_reads_the_indexes_of_debian():
    result = subprocess.run([ROOT / "dev", "audit"], capture_output=True, text=True)
    assert result.returncode == (1 if marked(result) or "support.list" in result.stdout else 0), result.stdout + result.stderr
    for source in ("glibc", "mbedtls", "crun", r"gcc-\d+"):
        assert re.search(rf"^!?{source} +\d", result.stdout, flags=re.M)
    assert re.search(r"^!?glibc +\S+ +[^- ]\S* +\S+ +[^- ]", result.stdout, flags=re.M), "stable and sid have glibc"
    assert max(map(len, result.stdout.splitlines())) <= 80
