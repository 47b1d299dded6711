"""./dev image-sources, with three small packages of the real card image. Needs a Debian mirror."""
import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
THREE = ("base-passwd", "dash", "attr")  # a native package, a usual one, and one whose version has an epoch


@pytest.fixture(scope="module")
def rows():
    script = ("source toolchains/dev/common.sh; source toolchains/dev/components.bash; "
              "board_system arm64 >&2; image_components arm64; image_built_using_components arm64")
    output = subprocess.check_output(["bash", "-c", script], cwd=ROOT, env={**os.environ, "ES_ROOT": ROOT}, text=True)
    return [["arm64", *line.split()] for line in output.splitlines()]


def fetch(checkout, rows, *names):
    shutil.copytree(ROOT / "toolchains", checkout / "toolchains")
    shutil.copy(ROOT / "dev", checkout)
    (checkout / "list").write_text("".join("\t".join(row) + "\n" for row in rows))
    return subprocess.run(["./dev", "image-sources", "--components", "list", *names], cwd=checkout, capture_output=True, text=True)


def test_the_signed_kernel_names_its_real_source(rows):
    assert "linux" in {source for _, name, source, *_ in rows if name.startswith("linux-image-")}


def test_three_packages_unpack_in_the_versions_of_the_image(tmp_path, rows):
    result = fetch(tmp_path, rows, *THREE)
    assert result.returncode == 0, result.stderr
    found = set()
    for path in (tmp_path / "build/image-sources").glob("*.dsc"):
        subprocess.run(["dpkg-source", "--extract", path, tmp_path / path.stem], check=True)
        found.add(tuple((tmp_path / path.stem / "debian/changelog").read_text().split()[:2]))
    assert len(found) == 3 and found == {(source, f"({version})") for _, _, source, version, *_ in rows if source in THREE}


def test_no_other_version_replaces_a_missing_one(tmp_path):
    result = fetch(tmp_path, [["arm64", "dash", "dash", "0.0.1-1", "trixie", "image"]])
    assert result.returncode == 1 and "dash=0.0.1-1" in result.stderr and "snapshot.debian.org" in result.stderr
    assert list((tmp_path / "build/image-sources").iterdir()) == []


def test_refuses_an_unknown_name(tmp_path, rows):
    result = fetch(tmp_path, rows, "dash", "das")
    assert result.returncode == 1 and "no source package das;" in result.stderr
