"""Where ./dev runs a command, and what it says if it cannot. tests/toolchain/test_container.py has the real engines."""
import shutil
import subprocess

import pytest

from lib.lab import ROOT

DEBIAN_12 = 'ID=debian\nVERSION_ID="12"\n'
DEBIAN_13 = 'VERSION_ID="13"\nID=debian\n'
UBUNTU = 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"\n'
OTHER_SYSTEMS = {"ubuntu": UBUNTU, "fedora": "ID=fedora\nVERSION_ID=42\n", "macos": None, "sid": "ID=debian\n",
                 "debian-11": 'ID=debian\nVERSION_ID="11"\n', "raspbian": 'ID=raspbian\nID_LIKE=debian\nVERSION_ID="12"\n'}


class Host:
    """It has a checkout, and so few programs that it could install nothing. Its bash only prints `native`."""

    def __init__(self, directory):
        self.directory = directory
        for path in ("toolchains/dev", "toolchains/container", "tests/demo"):
            shutil.copytree(f"{ROOT}/{path}", directory / path)
        shutil.copy(f"{ROOT}/dev", directory)
        (directory / "bin").mkdir()
        for name in ("awk", "cat", "cksum", "dirname", "grep", "id", "mkdir", "rm"):
            (directory / "bin" / name).symlink_to(shutil.which(name))
        self.install("bash", "echo native")

    def install(self, name, script):
        (self.directory / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.directory / "bin" / name).chmod(0o755)

    def dev(self, *args, system=UBUNTU, **variables):
        if system:
            (self.directory / "os-release").write_text(system)
        variables.update(PATH=self.directory / "bin", ES_OS_RELEASE=self.directory / "os-release")
        result = subprocess.run([self.directory / "dev", *args], env=variables, input="", capture_output=True, text=True, check=False)
        return result.returncode, result.stdout + result.stderr


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path / "a checkout")


@pytest.mark.parametrize("system", (DEBIAN_12, DEBIAN_13), ids=("12", "13"))
def test_debian_uses_no_engine(host, system):
    host.install("docker", "")
    assert host.dev("test", system=system) == (0, "native\n")


@pytest.mark.parametrize("system", OTHER_SYSTEMS)
def test_without_an_engine_both_ways_are_named(host, system):
    for command in ("package", "demo", "test"):
        status, said = host.dev(command, system=OTHER_SYSTEMS[system])
        assert status == 1 and "Docker or Podman" in said and "cmake -B build" in said, said
    assert not (host.directory / "build").exists()


def test_an_engine_that_does_not_answer_is_passed_over(host):
    host.install("docker", "exit 1")
    status, said = host.dev("demo")
    assert status == 1 and "docker does not answer" in said and "podman is not installed" in said, said
    host.install("podman", '[ "$1" != info ] || echo "    rootless: false"')
    status, said = host.dev("demo")
    assert status == 0 and "in a Debian container" in said and "(podman)" in said, said


@pytest.mark.parametrize("engine, info", (("podman", "    rootless: true"), ("docker", "  rootless")))
def test_a_rootless_engine_only_makes_packages(host, engine, info):
    host.install(engine, f'[ "$1" != info ] || echo "{info}"')
    for command in ("demo", "test"):
        status, said = host.dev(command)
        assert status == 1 and f"{engine} is rootless" in said and f"sudo ./dev {command}" in said, said
    assert host.dev("package")[0] == 0


def test_the_user_can_choose(host):
    host.install("docker", "")
    host.install("podman", "")
    assert host.dev("build", ES_ENGINE="none") == (0, "native\n")
    assert "(podman)" in host.dev("package", system=DEBIAN_13, ES_ENGINE="podman")[1]


def test_other_commands_name_what_works(host):
    host.install("docker", "")
    for command in ("setup", "build", "image"):
        status, said = host.dev(command)
        assert status == 1 and "package, demo and test" in said and "docs/internals/building.md" in said, said


def test_help_needs_no_engine(host):
    for command in ("package", "demo", "test", "build"):
        status, said = host.dev(command, "--help")
        assert status == 0 and said.startswith(f"usage: ./dev {command}"), said
