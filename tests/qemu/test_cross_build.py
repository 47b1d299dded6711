"""`stack deploy --build` with Podman on a laptop, for a site with three processors. The base image is in a registry that no board uses."""
import os
import pathlib
import shutil
import tarfile

import pytest

from guests.virt import PRESETS, VirtGuest, busybox_of
from lib.archives import digest, member, tar_of, to_json
from lib.outside import Outside
from lib.podman import can_emulate, install_podman
from lib.registry import Registry
from lib.waiting import wait_for

MACHINES = {"m1": "x86_64", "aarch64": "aarch64", "armv7": "armv7l"}  # by board, as `uname -m` prints them
COMPOSE = """
services:
  web:
    build: {context: ., network: host}
    init: true
    network_mode: host
    deploy: {mode: global, update_config: {parallelism: 0}}
"""
# The first line of the response is from the build, and the second from the board.
DOCKERFILE = """
FROM {base}
RUN uname -m >/built-on
COPY page /page
CMD ["nc", "-ll", "-p", "8080", "-e", "sh", "-c", "cat /built-on; uname -m; cat /page"]
"""


def base_archive(lab):
    """Busybox for all three. skopeo takes several platforms only as an index within the index of the archive."""
    platforms = ",".join(["amd64", *(f"{platform}={busybox_of(preset)}" for preset, (_, _, platform) in PRESETS.items())])
    with tarfile.open(lab.image(arch=platforms)) as archive:
        files = {one.name: archive.extractfile(one).read() for one in archive}
    inner = files["index.json"]
    files["blobs/" + digest(inner).replace(":", "/")] = inner
    files["index.json"] = to_json({"schemaVersion": 2, "manifests": [
        {"mediaType": "application/vnd.oci.image.index.v1+json", "digest": digest(inner), "size": len(inner)}]})
    return lab.write("base.tar", tar_of([member(name, data=data) for name, data in files.items()]))


@pytest.fixture(scope="module")
def lab(lab):
    if os.uname().machine != MACHINES["m1"] or not can_emulate():
        pytest.skip("needs x86-64, and binfmt_misc in a user namespace (Linux 6.7)")
    manager = lab.form(("m1",), (), with_image=False)
    manager.es("swarm", "update", "--dispatcher-heartbeat", "60s")  # an emulated node on a busy machine is sometimes silent
    guests = [VirtGuest(lab, preset, preset, {}).power_on(wait=False) for preset in PRESETS]
    registry = Registry(lab, is_private=False)
    lab.write("project/Dockerfile", DOCKERFILE.format(base=registry.push(base_archive(lab), "base:1", "--all")))
    lab.project = pathlib.Path(lab.write("project/compose.yaml", COMPOSE)).parent
    lab.programs = install_podman(lab, emulates=True)
    shutil.copy(registry.certificate, lab.write(f"podman-home/.config/containers/certs.d/{registry.address}/ca.crt", ""))
    lab.outside = Outside(lab)
    for guest in guests:
        guest.wait_booted()
        guest.es("join", manager.es("join-token", "-q", "worker"))
    lab.wait_ready(MACHINES, 1)
    return lab


def deploy(lab, page):
    (lab.project / "page").write_text(page)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", lab.programs)
        return lab["m1"].es("stack", "deploy", "--build", "app", cwd=lab.project, timeout=600)


def expect_page(lab, page):
    def responds(name, machine):
        assert lab.outside.fetch(lab[name].ip, 8080, 10).split() == [machine, machine, page]
        return True
    for name, machine in MACHINES.items():
        wait_for(f"the page {page} on {name}", lambda name=name, machine=machine: responds(name, machine), interval=0.5)


def test_ship_edit_undo(lab):
    for page in ("one", "two"):
        deploy(lab, page)
        expect_page(lab, page)
    assert "unchanged" in deploy(lab, "two")
    lab["m1"].es("stack", "rollback", "app", timeout=600)
    expect_page(lab, "one")
