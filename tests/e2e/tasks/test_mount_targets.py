"""A mount's target may be a link of the image that leads nowhere, or end with a slash."""
import gzip
import io
import tarfile

import pytest

from lib.archives import archive_of_layers, busybox_layer, digest

LINKS = {"data": "/config/data", "lock": "run/lock", "twice": "lock", "host": "/etc/cron.d"}


@pytest.fixture(scope="module")
def board(lab):
    board = lab.form(["m1"], [], with_image=False)
    with tarfile.open(fileobj=(layer := io.BytesIO()), mode="w") as tar:
        for name, target in LINKS.items():
            link = tarfile.TarInfo(name)
            link.type, link.linkname = tarfile.SYMTYPE, target
            tar.addfile(link)
    layers = [busybox_layer(lab), (gzip.compress(layer.getvalue()), digest(layer.getvalue()))]
    lab.load_everywhere(lab.write("links.tar", archive_of_layers(layers, "links:1")))
    return board


@pytest.mark.parametrize("name, mount, mount_point", [
    ("volume", "src=rows,dst=/data", "/config/data"),
    ("relative", "type=tmpfs,dst=/lock", "/run/lock"),
    ("below", "type=tmpfs,dst=/twice/below", "/run/lock/below"),
    ("inside", "type=tmpfs,dst=/host", "/etc/cron.d"),
    ("slash", "type=bind,src=FILE,dst=/www/index.html/,readonly", "/www/index.html")])
def test_target(board, name, mount, mount_point):
    mount = mount.replace("FILE", board.lab.write("page", ""))
    board.es("service", "create", "--name", name, "--init", "--mount", mount, "links:1", "sleep", "9999")
    assert mount_point in board.es("exec", name, "cat", "/proc/mounts").split()
