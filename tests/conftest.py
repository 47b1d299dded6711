"""Fixtures of all tests with real daemons.

The tests of one file share a lab and run in the order of the file. Each gets what it needs from fixtures, and so also runs
alone, unless it is part of a story (stories.py). A file prepares its cluster by overriding the fixture `lab`.
"""
import os
import pathlib
import re
import subprocess

import pytest

pytest.register_assert_rewrite("lib", "guests")

from lib.lab import CACHE, Lab, missing_requirement  # noqa: E402
from lib.cleanup import reset_cluster  # noqa: E402

pytest_plugins = ["stories"]

LOG_LINES = int(os.environ.get("ES_LOG_LINES", "10"))  # from each board, after a failed test
LOG_SIZES = pytest.StashKey()  # of each board, when a test began


def pytest_addoption(parser):
    parser.addoption("--docker-client", choices=("newest", "oldest"), default="newest",
                     help="which of the clients of `./dev tools` the tests use")


def pytest_configure(config):
    client = config.getoption("--docker-client")
    os.environ["PATH"] = f"{CACHE}/docker-{client}:{os.environ['PATH']}:/usr/sbin:/sbin:{CACHE}/bin"
    os.environ["ANSIBLE_COLLECTIONS_PATH"] = f"{CACHE}/ansible"
    if client == "oldest":
        os.environ["DOCKER_API_VERSION"] = "1.40"  # the oldest that has all flags which the tests use


def pytest_report_header(config):
    return docker_version(config)


def docker_version(config):
    client = pathlib.Path(f"{CACHE}/docker-{config.getoption('--docker-client')}/docker")
    if not client.exists():
        return "no client of Docker; run ./dev tools docker"
    return subprocess.run([client, "--version"], capture_output=True, text=True, check=True).stdout.strip()


def pytest_collection_finish(session):
    version = docker_version(session.config)
    found = re.search(r"version (\d+)\.", version)
    for item in session.items:
        for (needed,) in (mark.args for mark in item.iter_markers("docker")):
            if not found or int(found[1]) < needed:
                item.add_marker(pytest.mark.skip(reason=f"needs Docker's client {needed} or later, not: {version}"))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Adds to a failure what the daemons have logged since the test began."""
    report = (yield).get_result()
    boards = Lab.unclosed[-1].boards.values() if Lab.unclosed else ()
    if call.when == "setup" and report.passed:
        item.stash[LOG_SIZES] = {board: board.log_size() for board in boards}
    for board in boards if report.failed else ():
        lines = board.log_tail(LOG_LINES, item.stash.get(LOG_SIZES, {}).get(board, 0))
        report.sections.append((f"log of {board.name}", lines + ("" if board.is_running else "(the daemon is not running)")))


@pytest.fixture(scope="module")
def lab():
    """A LAN without boards. If the binary has a sanitizer, each of its reports is a failure."""
    if reason := missing_requirement():
        pytest.skip(reason)
    with Lab() as lab, pytest.MonkeyPatch.context() as patch:
        for variable in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"):
            patch.setenv(variable, f"log_path={lab.directory}/sanitizer", prepend=":")
        yield lab
        directory = pathlib.Path(lab.directory)
        reports = [path.read_text(errors="replace") for path in directory.glob("sanitizer.*")]
        # Beside ASan, GCC's UBSan ignores log_path.
        reports += [line for path in directory.glob("*/daemon.log") for line in path.read_text(errors="replace").splitlines()
                    if ": runtime error: " in line]
    assert not reports, "\n".join(reports)


@pytest.fixture
def empty_cluster(lab):
    """Removes the services of the tests before this one, and makes all nodes active."""
    reset_cluster(lab)
