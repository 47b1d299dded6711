"""`./dev install` in a clone, and the first cluster without that clone.

The clone's `./dev build` copies the program under test. tests/toolchain/test_container.py has the real build.
"""
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.lab import ROOT
from lib.laptop import FreshBoard, laptop_or_skip
from lib.waiting import wait_for

ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
STACK = "services: {web: {image: busybox, init: true, command: httpd -f -p 80 -h /etc, ports: ['8080:80'], hostname: shop}}"


@pytest.fixture
def clone(lab):
    path = pathlib.Path(lab.directory, "a clone")
    subprocess.run(["git", "clone", "--quiet", "--depth", "1", f"file://{ROOT}", path], check=True)
    shutil.copy(f"{ROOT}/dev", path)
    shutil.copytree(f"{ROOT}/toolchains/dev", path / "toolchains/dev", dirs_exist_ok=True)
    yield path
    shutil.rmtree(path, ignore_errors=True)


def test_wrong_arguments_stop_before_the_build(lab, clone):
    for words, error in ((["--arch", "riscv"], "invalid arguments"), (["--prefix"], "invalid arguments"),
                         (["--prefix", lab.write("a file", "")], "cannot write to")):
        result = subprocess.run([clone / "dev", "install", *words], capture_output=True, text=True,
                                env={**os.environ, "HOME": lab.directory})
        assert result.returncode == 1 and error in result.stderr and not (clone / "build").exists()


def test_install_and_deploy(lab, clone):
    with laptop_or_skip(lab) as laptop:
        package = shutil.move(laptop.build_package(), f"{lab.directory}/made.deb")
        (clone / "toolchains/dev/build.sh").write_text(f'cd "$ES_ROOT"; install -D {lab.binary} "build/$1/edgeswarm"\n')
        (clone / "toolchains/package/build").write_text(f'#!/bin/sh\ninstall -D {package} "$2"\n')
        said = laptop.sh(f"ES_ENGINE=none '{clone}/dev' install --arch {ARCHITECTURE}")
        assert f'export PATH="{laptop.directory}/.local/bin:$PATH"' in said
        shutil.rmtree(clone)
        FreshBoard(lab, "pi-1", laptop).power_on()
        client = ".local/bin/edgeswarm"
        assert "first manager" in laptop.sh(f"{client} node add pi@pi-1")
        laptop.sh(f"{client} image load -i {lab.image()} && {client} stack deploy -c {lab.write('compose.yaml', STACK)} shop")
        url = f"http://{lab['pi-1'].ip}:8080/hostname"
        wait_for("the page", lambda: laptop.call(f"curl -s --noproxy '*' -m 5 {url}").stdout.strip() == "shop", 30, 0.5)


def test_unit_starts_without_settings(lab):
    """`cmake --install` makes no /etc/edgeswarm.conf. A link to a card that is not mounted must still stop the daemon."""
    def start(prepare):
        script = f"mount -t tmpfs tmpfs /etc && {prepare} && exec {lab.binary} daemon --config /etc/edgeswarm.conf --listen-addr wrong"
        return lab.lan.machine.run("unshare", "--mount", "sh", "-c", script, check=False).stderr
    assert "--listen-addr" in start("true")
    assert "edgeswarm.conf" in start("ln -s /boot/none/edgeswarm.conf /etc/edgeswarm.conf")
