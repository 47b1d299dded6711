"""The bytes that a roll-out and an update move. Docker would pull each new layer on each node."""
import glob
import os
import shutil
import subprocess
import sys

import pytest

from lib.archives import busybox_layer, gzip_layer
from lib.releases import received_bytes, release_layer, roll_out, text_files
from lib.scripted_registry import ScriptedRegistry

pytestmark = pytest.mark.story

NODES = 4


@pytest.fixture(scope="module")
def lab(lab):
    lab.registry = ScriptedRegistry(lab, 6000)
    lab.base = busybox_layer(lab)
    lab.releases = [release_layer(text_files(500, 32_000), number) for number in (1, 2)]
    lab.form(("m1",), [f"w{number}" for number in range(1, NODES)], with_image=False,
             flags=("--insecure-registry", lab.registry.address))
    # On a busy machine, a node may be silent for so long that its tasks would be replaced.
    lab["m1"].es("swarm", "update", "--dispatcher-heartbeat", "60s")
    return lab


def bytes_of_roll_out(lab, number):
    layer = lab.releases[number]
    image = lab.registry.add(str(number), lab.base, layer)
    before = sum(received_bytes(board.machine) for board in lab.boards.values())
    roll_out(lab["m1"].es, "app", image, NODES, is_update=number > 0)
    assert len(lab.registry.requests_for(layer[0])) == 1
    return sum(received_bytes(board.machine) for board in lab.boards.values()) - before


def test_first_roll_out(lab):
    """All nodes together receive at most 1.1 times as much as if each had pulled the image."""
    share = bytes_of_roll_out(lab, 0) / (NODES * (len(lab.base[0]) + len(lab.releases[0][0])))
    assert share <= 1.1
    print(f"{share:.2f} times")


def test_update(lab):
    """All times and one file in a hundred are new: a node receives at most 5 % of the layer."""
    size = len(lab.releases[1][0])
    share = (bytes_of_roll_out(lab, 1) - size) / (NODES - 1) / size
    assert share <= 0.05
    print(f"{100 * share:.1f} %")


def python_layer(lab, release):
    """Modules as pip installs them: each .pyc file has the time of its source in the header (PEP 552)."""
    directory = f"{lab.directory}/site-packages"
    for package in "asyncio concurrent ctypes email http importlib json logging multiprocessing unittest urllib xml".split():
        shutil.copytree(f"{os.path.dirname(os.__file__)}/{package}", f"{directory}/{package}", ignore=shutil.ignore_patterns("__pycache__"))
    for path in glob.glob(f"{directory}/**", recursive=True):
        os.utime(path, (release, release))
    subprocess.run([sys.executable, "-m", "compileall", "-q", "--invalidation-mode", "timestamp", directory], check=True)
    tar = subprocess.check_output(["tar", "-c", "--sort=name", "--remove-files", "-C", lab.directory, "site-packages"])
    return gzip_layer(tar)


def test_rebuilt_python_layer(lab):
    """A node receives at most 10 % of the compressed layer."""
    lab.releases += [python_layer(lab, 1_800_000_000 + number) for number in (1, 2)]
    bytes_of_roll_out(lab, 2)
    size = len(lab.releases[3][0])
    share = (bytes_of_roll_out(lab, 3) - size) / (NODES - 1) / size
    assert share <= 0.10
    print(f"{share:.1%}")
