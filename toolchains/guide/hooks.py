"""Hooks for MkDocs, with which it builds a site from Markdown that is written for GitHub."""
import os
import re
from pathlib import Path

from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[2]
GUIDE = ROOT / "docs/guide"
SOURCE_URL = os.environ.get("ES_SOURCE_URL") or ROOT.as_uri()
FENCE_OR_LIST_ITEM = re.compile(r"^```(?s:.*?)^```|^(?P<marker>- |\d+\. ).*(?:\n+ .*)*", re.M)


def link_target(target):
    """A link that leaves the guide leads to the repository. Images are copied into the site."""
    if not target.startswith("../"):
        return target
    if target.startswith("../images/"):
        return target.removeprefix("../")
    name, separator, anchor = target.partition("#")
    path = (GUIDE / name).resolve()
    if not path.exists():
        raise PluginError(f"the link leads nowhere: {target}")
    return f"{SOURCE_URL}/{path.relative_to(ROOT)}{separator}{anchor}"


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
    for section in (GUIDE / "README.md").read_text(encoding="utf-8").split("\n## ")[1:]:
        pages = [{title: link_target(target)} for title, target in re.findall(r"^- \[(.*?)\]\((.*?)\)", section, re.M)]
        config["nav"].append({section.splitlines()[0]: pages})


def on_files(files, config):
    files.append(File("guide.css", str(ROOT / "toolchains/guide"), config["site_dir"], use_directory_urls=False))
    for path in (ROOT / "docs/images").iterdir():
        files.append(File(f"images/{path.name}", str(ROOT / "docs"), config["site_dir"], use_directory_urls=False))


def on_page_markdown(markdown, **_):
    markdown = FENCE_OR_LIST_ITEM.sub(reindented, markdown)
    return re.sub(r"(?<=\]\()[^)\s]+", lambda match: link_target(match[0]), markdown)
