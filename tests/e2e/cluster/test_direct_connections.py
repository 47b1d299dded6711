"""Much data travels on a connection of its own, at the usual port."""
import contextlib
import hashlib
import io
import os
import pathlib
import subprocess
import tarfile

import pytest

from lib.programs import SLEEPER
from lib.waiting import expect_unchanged, wait_for

pytestmark = pytest.mark.story

CONTENT = os.urandom(12_000_000)


@pytest.fixture(scope="module")
def lab(lab):
    manager = lab.form(("m1",), ("w1",))
    for board in lab.boards.values():  # The kernel's default buffers can take the whole rest of a paused copy.
        board.machine.run("sysctl", "-q", *(f"net.ipv4.tcp_{side}mem=4096 65536 1048576" for side in "rw"))
    manager.es("service", "create", "--name", "app", "--constraint", "node.hostname==w1", "--mount", "source=data,target=/data", *SLEEPER)
    pathlib.Path(lab["w1"].data_dir, "volumes/data/_data/file").write_bytes(CONTENT)
    manager.es("exec", "app", "true")  # The link for streams is open then.
    lab.links = connections(lab)
    return lab


def connections(lab):
    return len(lab["m1"].machine.run("ss", "-Htn", "state", "established", "( sport 2377 or dport 2377 )").stdout.splitlines())


@contextlib.contextmanager
def paused_copy(lab):
    """Yields the process and the first bytes of a `cp` whose reader pauses after 3 MB."""
    with subprocess.Popen([lab.binary, "--run-dir", lab["m1"].run_dir, "cp", "app:/data/file", "-"], stdout=subprocess.PIPE) as process:
        try:
            yield process, process.stdout.read(3_000_000)
        finally:
            process.kill()


def test_their_number_has_a_limit_and_all_copies_are_whole(lab):
    with contextlib.ExitStack() as stack:
        copies = [stack.enter_context(paused_copy(lab)) for _ in range(10)]
        wait_for("eight more connections", lambda: connections(lab) == lab.links + 8)
        expect_unchanged("the connections", lambda: connections(lab), 1)
        assert lab["m1"].es("exec", "app", "echo", "beside") == "beside"
        for process, start in copies:
            with tarfile.open(fileobj=io.BytesIO(start + process.stdout.read())) as archive:
                assert hashlib.file_digest(archive.extractfile("file"), "sha256").digest() == hashlib.sha256(CONTENT).digest()
            assert process.wait() == 0
    wait_for("their end", lambda: connections(lab) == lab.links)


def test_reader_that_leaves_ends_it(lab):
    with paused_copy(lab):
        wait_for("one more connection", lambda: connections(lab) == lab.links + 1)
    wait_for("its end", lambda: connections(lab) == lab.links)


def test_removal_of_the_node_ends_it(lab):
    with paused_copy(lab) as (process, start):
        wait_for("one more connection", lambda: connections(lab) == lab.links + 1)
        lab["m1"].es("node", "rm", "--force", "w1")
        wait_for("the end of all connections", lambda: connections(lab) == 0, 30)
        assert len(start + process.stdout.read()) < len(CONTENT) and process.wait() == 1
