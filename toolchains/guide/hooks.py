"""Hooks for MkDocs, with which it builds a site from Markdown that is written for GitHub.

Besides docs/guide, the site has the benchmarks, and a page for each example and for the settings.
"""
import os
import re
from pathlib import Path

from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[2]
GUIDE = ROOT / "docs/guide"
EXAMPLES = ROOT / "config/examples"
SETTINGS = ROOT / "config/edgeswarm.conf"
SOURCE_URL = os.environ.get("ES_SOURCE_URL") or ROOT.as_uri()
FENCE_OR_LIST_ITEM = re.compile(r"^```(?s:.*?)^```|^(?P<marker>- |\d+\. ).*(?:\n+ .*)*", re.M)
FENCE_OR_LINK = re.compile(r"^```(?s:.*?)^```|(?<=\]\()(?P<target>[^)\s]+)", re.M)

# The path in the site of each file or directory of the repository that is outside of the guide.
ADDED = {ROOT / "docs/BENCHMARKS.md": "reference/benchmarks.md",
         **{path: f"images/{path.name}" for path in (ROOT / "docs/images").iterdir()},
         **{path: f"examples/{path.name}.md" for path in sorted(EXAMPLES.iterdir()) if path.is_dir()},
         EXAMPLES / "README.md": "examples/README.md", SETTINGS: "reference/settings.md"}
SOURCES = {place: path for path, place in ADDED.items()}


def place_of(path):
    """Where the site shows a file or directory of the repository, or None."""
    if path.is_relative_to(GUIDE):
        return str(path.relative_to(GUIDE))
    if path == EXAMPLES:
        return ADDED[EXAMPLES / "README.md"]
    return next((ADDED[one] for one in (path, *path.parents) if one in ADDED), None)


def link_target(target, page):
    """`page`: the path in the site of the page that has the link. What the site lacks is linked in the repository."""
    name, separator, anchor = target.partition("#")
    if not name or ":" in name:
        return target
    path = (SOURCES.get(page, GUIDE / page).parent / name).resolve()
    if not path.exists():
        raise PluginError(f"a link of {page} leads nowhere: {target}")
    if place := place_of(path):
        return os.path.relpath(place, os.path.dirname(page) or ".") + separator + anchor
    return f"{SOURCE_URL}/{path.relative_to(ROOT)}{separator}{anchor}"


def listing(path):
    return f"```text\n{path.read_text(encoding='utf-8').rstrip()}\n```\n"


def example_page(directory):
    files = sorted((path for path in directory.rglob("*") if path.is_file() and "__pycache__" not in path.parts),
                   key=lambda path: (path.name != "compose.yaml", path))
    page = f"# The example {directory.name}\n\nThese are the files of `{directory.relative_to(ROOT)}`. Save them in one directory.\n"
    for path in files:
        note = "Make this file executable.\n\n" if os.access(path, os.X_OK) else ""
        page += f"\n## {path.relative_to(directory)}\n\n{note}{listing(path)}"
    return page


def github_anchor(heading, separator):
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def reindented(match):
    """MkDocs needs four spaces before the further blocks of a list item, and an empty line after them."""
    if not match["marker"] or "\n\n" not in match[0]:
        return match[0]
    return match[0].replace("\n" + " " * len(match["marker"]), "\n    ") + "\n"


def on_config(config):
    config["mdx_configs"]["toc"] = {"slugify": github_anchor}
    config["nav"] = ["README.md"]
    for section in re.split(r"\n###? ", (GUIDE / "README.md").read_text(encoding="utf-8"))[1:]:
        if links := re.findall(r"^- \[(.*?)\]\((.*?)\)", section, re.M):
            pages = [{title.replace("`", ""): link_target(target, "README.md")} for title, target in links]
            config["nav"].append({section.splitlines()[0]: pages})


def on_files(files, config):
    files.append(File("guide.css", str(ROOT / "toolchains/guide"), config["site_dir"], use_directory_urls=False))
    for path, place in ADDED.items():
        if files.get_file_from_path(place):
            raise PluginError(f"{path} and docs/guide/{place} would be the same page")
        if path.is_dir():
            files.append(File.generated(config, place, content=example_page(path)))
        elif path == SETTINGS:
            files.append(File.generated(config, place, content=f"# Settings of a board\n\nThis is `/etc/{path.name}`.\n\n{listing(path)}"))
        else:
            files.append(File.generated(config, place, abs_src_path=str(path)))


def on_page_markdown(markdown, page, **_):
    markdown = FENCE_OR_LIST_ITEM.sub(reindented, markdown)
    return FENCE_OR_LINK.sub(lambda match: link_target(match[0], page.file.src_uri) if match["target"] else match[0], markdown)
