"""The guide as MkDocs builds it."""
import html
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
    guide = ROOT / "docs/guide"
    places = {path: path.relative_to(guide).with_suffix("") for path in guide.rglob("*.md")}
    places |= {guide / "README.md": "", ROOT / "config/examples/README.md": "examples", ROOT / "docs/BENCHMARKS.md": "reference/benchmarks"}
    return {path: site / place / "index.html" for path, place in places.items()}


@pytest.fixture
def search_entries(site):
    return json.loads((site / "search/search_index.json").read_text())["docs"]


def test_each_link_leads_to_the_site_or_the_repository(site, pages):
    """No link leads to the repository for something that the site has."""
    for page in site.rglob("index.html"):
        for name, anchor in re.findall(r'<(?:a|img|script) [^>]*(?:href|src)="([^"#]*)#?([^"]*)"', page.read_text()):
            if name.startswith(SOURCE_URL):
                path = ROOT / name.removeprefix(SOURCE_URL)
                assert path.exists() and path not in pages and not path.is_relative_to(ROOT / "config/examples"), (page, name)
            elif "://" not in name:
                target = (page.parent / name).resolve()
                target = target / "index.html" if target.is_dir() else target
                assert target.is_relative_to(site) and target.exists(), (page, name)
                assert not anchor or f'id="{anchor}"' in target.read_text(), (page, name, anchor)


def test_the_search_knows_each_page(site, pages, search_entries):
    known = {site / entry["location"].partition("#")[0] / "index.html" for entry in search_entries}
    assert known == set(site.rglob("index.html")) and known >= set(pages.values())


@pytest.mark.parametrize("word, page", [("cron", "run/jobs/"), ("env_file", "reference/compose-keys/")])
def test_the_search_finds_the_reference(search_entries, word, page):
    assert any(entry["location"].startswith(page) and re.search(rf"\b{word}\b", entry["text"]) for entry in search_entries)


def test_the_examples_are_shown_whole(site):
    for path in ROOT.glob("config/examples/*/compose.yaml"):
        assert path.read_text() in html.unescape((site / "examples" / path.parent.name / "index.html").read_text()), path


def test_each_page_has_the_same_blocks_as_on_github(pages):
    """The two dialects of Markdown differ. For example, MkDocs needs an empty line before a list."""
    block = re.compile(r"</?(?:h\d|li|ol|pre|table|td|ul)\b")
    for source, page in pages.items():
        on_github = subprocess.check_output(["cmark-gfm", "--extension", "table", source], text=True)
        assert block.findall(re.search(r"articleBody.*<footer", page.read_text(), re.S)[0]) == block.findall(on_github), source
