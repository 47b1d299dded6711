"""What `./dev setup` does when a pinned version is no longer on the mirror. Needs a Debian mirror."""
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

TOOLCHAINS = Path(__file__).resolve().parents[2] / "toolchains"
MISSING_PIN = "libyaml=0.0.1-1"
NO_NETWORK = 'apt-get() { die "apt-get was called"; }; '


class Checkout:
    """The scripts of setup, with a list of one small package and an empty cache."""

    def __init__(self, root):
        self.root = root
        shutil.copytree(TOOLCHAINS, root / "toolchains")
        (root / "toolchains/third_party.sha256").write_text("")
        self.pin(MISSING_PIN)

    def pin(self, pin):
        (self.root / "toolchains/third_party.list").write_text(f"yaml dsc trixie linked {pin} include src\n")

    def run(self, command, require_pins=""):
        script = "source toolchains/dev/common.sh; source toolchains/dev/third_party.bash; " + command
        environment = dict(os.environ, ES_ROOT=str(self.root), EDGESWARM_CACHE=str(self.root / "cache"),
                           ES_REQUIRE_PINS=require_pins)
        return subprocess.run(["bash", "-c", script], cwd=self.root, env=environment, capture_output=True, text=True,
                              timeout=600)


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def assert_refuses_missing_pin(result):
    assert result.returncode == 1
    [error] = result.stderr.splitlines()
    assert MISSING_PIN in error and "update toolchains/third_party.list" in error


def directory_for_cmake(checkout):
    cmake = (TOOLCHAINS / "cmake/third_party.cmake").read_text()
    function = re.search(r"^function\(tp_directory .*?^endfunction\(\)", cmake, re.M | re.S)[0]
    script = checkout.root / "directory.cmake"
    script.write_text(f"{function}\ntp_directory(yaml yaml)\nmessage(${{yaml}})\n")
    result = checkout.run(f'cmake -DES_THIRD_PARTY="$third_party_root" -P {script.name}')
    assert result.returncode == 0, result.stderr
    return Path(result.stderr.strip())


# One test, because each empty cache costs a download of Debian's index.
def test_a_missing_pin_is_replaced_by_the_current_version_unless_pins_are_required(checkout):
    assert_refuses_missing_pin(checkout.run("fetch_third_party", require_pins="1"))

    first = checkout.run("fetch_third_party")
    assert first.returncode == 0, first.stderr
    name, source, version, suite, use = checkout.run(NO_NETWORK + "third_party_components").stdout.split()
    assert (name, source, suite, use) == ("yaml", "libyaml", "trixie", "linked")
    assert f"{MISSING_PIN} is not on the mirror; using {version} from trixie" in first.stderr
    directory = directory_for_cmake(checkout)
    assert directory.name == f"yaml-{version}" and (directory / "include/yaml.h").is_file()

    second = checkout.run(NO_NETWORK + "fetch_third_party")
    assert (second.returncode, second.stdout, second.stderr) == (0, "", "")

    assert_refuses_missing_pin(checkout.run("fetch_third_party", require_pins="1"))


def resolve(checkout, pin, index, error=""):
    """Resolves a pin of sid against a made-up mirror. If there is an ERROR, the download of the pin ends with it."""
    lines = "".join(f"mbedtls | {version} | http://mirror {suite}/main Sources\n" for version, suite in index)
    return checkout.run(f"""
        private_apt_cache() {{ printf %s '{lines}'; }}
        private_apt_get() {{ [[ $* != *{pin} ]] || {{ echo '{error}'; return 100; }}; }}
        mkdir download && cd download && download_pin_or_current dsc sid {pin}""")


def test_a_pin_whose_files_are_gone_is_replaced_by_the_newest_version(checkout):
    index = [("3.6.9-1", "trixie"), ("3.6.7-3", "sid"), ("3.6.10-1", "sid"), ("3.6.8-1", "sid")]
    assert resolve(checkout, "mbedtls=3.6.7-3", index, "E: 404  Not Found").stdout == "3.6.10-1 sid\n"


def test_a_new_major_version_in_sid_is_not_used(checkout):
    index = [("3.6.6-1", "trixie"), ("4.0.0-1", "sid")]
    assert resolve(checkout, "mbedtls=3.6.7-3", index).stdout == "3.6.6-1 trixie\n"


def test_a_network_error_is_no_reason_to_take_another_version(checkout):
    result = resolve(checkout, "mbedtls=3.6.7-3", [("3.6.6-1", "trixie"), ("3.6.7-3", "sid")], "Connection timed out")
    assert (result.returncode, result.stdout) == (1, "")
    assert "check the network" in result.stderr


@pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba")
def test_a_fetched_cmake_hides_no_other_program(checkout):
    """Its environment also has openssl and zstd."""
    shutil.copy(TOOLCHAINS.parent / "CMakeLists.txt", checkout.root)
    old = checkout.root / "old/cmake"
    old.parent.mkdir()
    old.write_text("#!/bin/sh\necho cmake version 3.25.1\n")
    old.chmod(0o755)
    before = checkout.run("command -v openssl zstd").stdout
    fetched = checkout.run(f"source toolchains/dev/compilers.bash; PATH={old.parent}:$PATH fetch_cmake")
    assert fetched.returncode == 0, fetched.stderr
    for name in ("cmake", "ctest"):
        assert checkout.run(f"command -v {name}").stdout == f"{checkout.root}/cache/cmake/bin/{name}\n"
    assert checkout.run("cmake --help-module FindThreads").stdout.startswith("FindThreads")
    assert checkout.run("command -v openssl zstd").stdout == before
