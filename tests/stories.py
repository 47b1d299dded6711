"""The plugin for the marker `story`: the tests of a file that have it need the effects of those before them."""
import collections

import pytest

stories = collections.defaultdict(dict)  # The tests of each story by their node IDs, in the order of the file.
first_failures = {}  # The name of the test at which a story has stopped.


def story_of(item):
    """The key of a test's story, or None. A file of tests/qemu has one story for each processor."""
    if not item.get_closest_marker("story"):
        return None
    return item.path, item.callspec.params.get("preset") if hasattr(item, "callspec") else None


def pytest_configure(config):
    config.addinivalue_line("markers", "story: needs the effects of the earlier tests of its file that have this marker")


@pytest.hookimpl(hookwrapper=True, trylast=True)
def pytest_make_collect_report():
    """Records the stories here, because later hooks do not see the tests that a node ID leaves out."""
    for item in (yield).get_result().result:
        if isinstance(item, pytest.Item) and (story := story_of(item)):
            stories[story][item.nodeid] = item


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_collection_modifyitems(items):
    """Adds the earlier tests of each story, after all other plugins have made their selection."""
    yield
    selected = {}
    for item in items:
        for node_id, earlier in stories[story_of(item)].items():
            if node_id == item.nodeid:
                break
            selected.setdefault(node_id, earlier)
        selected.setdefault(item.nodeid, item)
    items[:] = selected.values()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    if (yield).get_result().failed and (story := story_of(item)):
        first_failures.setdefault(story, item.name)


def pytest_runtest_setup(item):
    if name := first_failures.get(story_of(item)):
        pytest.skip(f"the story has stopped at {name}")
