"""The guide as MkDocs builds it."""
import json
import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
MKDOCS = Path(os.environ.get("EDGESWARM_CACHE") or Path.home() / ".cache/edgeswarm", "mkdocs/bin/mkdocs")
SOURCE_URL = "https://example.invalid/blob/main/"

pytestmark = pytest.mark.skipif(not MKDOCS.exists(), reason="needs the MkDocs of `./dev tools guide`")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("site")
    subprocess.run([MKDOCS, "build", "--strict", "--site-dir", directory], cwd=ROOT, check=True,
                   env={**os.environ, "ES_SOURCE_URL": SOURCE_URL.rstrip("/")})
    return directory


@pytest.fixture
def pages(site):
    """The HTML file for each Markdown file."""
    return {path: site / path.stem.replace("README", "") / "index.html" for path in ROOT.glob("docs/guide/*.md")}


def test_each_link_leads_to_the_site_or_the_repository(site, pages):
    for page in pages.values():
        for name, anchor in re.findall(r'<(?:a|img|script) [^>]*(?:href|src)="([^"#]*)#?([^"]*)"', page.read_text()):
            if name.startswith(SOURCE_URL):
                assert (ROOT / name.removeprefix(SOURCE_URL)).exists(), page
            elif "://" not in name:
                target = (page.parent / name).resolve()
                target = target / "index.html" if target.is_dir() else target
                assert target.is_relative_to(site) and target.exists(), (page, name)
                assert not anchor or f'id="{anchor}"' in target.read_text(), (page, name, anchor)


def test_the_search_knows_each_page(site, pages):
    index = json.loads((site / "search/search_index.json").read_text())
    assert {site / entry["location"].partition("#")[0] / "index.html" for entry in index["docs"]} == set(pages.values())


def test_each_page_has_the_same_blocks_as_on_github(pages):
    """The two dialects of Markdown differ. For example, MkDocs needs an empty line before a list."""
    block = re.compile(r"</?(?:h\d|li|ol|pre|table|td|ul)\b")
    for source, page in pages.items():
        on_github = subprocess.check_output(["cmark-gfm", "--extension", "table", source], text=True)
        assert block.findall(re.search(r"articleBody.*<footer", page.read_text(), re.S)[0]) == block.findall(on_github), source
