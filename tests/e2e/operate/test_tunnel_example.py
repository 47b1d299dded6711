"""The example `tunnel` lets a context reach a site through the owner's server (docs/guide/sites/fleet.md)."""
import os
import pathlib
import re
import shutil

import pytest

from lib.archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from lib.debian_images import libraries_of
from lib.lab import ROOT
from lib.laptop import FreshBoard, laptop_or_skip, make_key
from lib.waiting import wait_for

pytestmark = pytest.mark.story
GUIDE = pathlib.Path(ROOT, "docs/guide/sites/fleet.md").read_text()
ASK = "edgeswarm --context berlin exec tunnel_ssh echo here"


@pytest.fixture(scope="module")
def laptop(lab):
    with laptop_or_skip(lab) as laptop:
        for name in ("server", "board"):
            FreshBoard(lab, name, laptop).power_on()
        laptop.sh(f"edgeswarm node add --package {laptop.build_package()} root@board")
        yield laptop


def image_with_ssh(lab):
    ssh = shutil.which("ssh")
    files = {"bin/ssh": ssh} | {path[1:]: path for path in libraries_of([ssh])}
    members = [member(name, data=pathlib.Path(os.path.realpath(path)).read_bytes(), mode=0o755) for name, path in files.items()]
    layer = gzip_layer(tar_of([*members, member("etc/passwd", data=b"root:x:0:0::/root:/bin/sh\n")]))
    return lab.write("tunnel.tar", archive_of_layers([busybox_layer(lab), layer], "tunnel:1", {"Env": ["PATH=/bin"]}))


def test_context_reaches_the_site(lab, laptop):
    server = lab["server"]
    project = pathlib.Path(shutil.copytree(f"{ROOT}/config/examples/tunnel", f"{laptop.directory}/tunnel"))
    make_key(project / "key")
    (project / "known_hosts").write_text(f"{server.ip} {pathlib.Path(server.directory, 'etc/ssh/host_key.pub').read_text()}")
    with open(f"{server.directory}/etc/ssh/authorized_keys", "a") as keys:
        keys.write(f"{re.search('restrict,[^ ]+', GUIDE)[0]} {(project / 'key.pub').read_text()}")
    laptop.sh(f"edgeswarm image load -i {image_with_ssh(lab)}")
    laptop.sh(f"cd tunnel; BOARD=board SERVER=guest@{server.ip} PORT=2201 edgeswarm stack deploy")
    with open(f"{laptop.directory}/ssh_config", "a") as settings:
        settings.write("Host berlin-1\nHostName 127.0.0.1\nPort 2201\nProxyJump pi@server\n")
    laptop.sh("edgeswarm context create berlin ssh://root@berlin-1")
    wait_for("the site", lambda: laptop.call(ASK).stdout == "here\n", 60, 1)


def test_key_of_the_site_opens_nothing_else(lab, laptop):
    ssh = f"{shutil.which('ssh')} -F /dev/null -oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null -i tunnel/key"
    server = f"guest@{lab['server'].ip}"
    assert laptop.call(f"{ssh} {server} echo shell").stdout == ""
    assert "prohibited" in laptop.call(f"{ssh} -W 127.0.0.1:2201 {server}").stderr
    assert "forwarding failed" in laptop.call(f"{ssh} -N -oExitOnForwardFailure=yes -R127.0.0.1:2202:localhost:22 {server}").stderr


def test_tunnel_returns(lab, laptop):
    lab["server"].systemctl("restart", "ssh")
    wait_for("the site", lambda: laptop.call(ASK).stdout == "here\n", 60, 1)
    assert len(laptop.sh("edgeswarm --context berlin service ps -q tunnel_ssh").split()) == 1
