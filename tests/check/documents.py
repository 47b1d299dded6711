"""Rules for the documents: everything that they refer to is in the repository."""
import os
import re

LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)]*))?\)")
# `core/raft/raft.h`, `tests/e2e`. Not patterns such as `tests/unit/<module>`, and not commands.
NAMED_PATH = re.compile(r"`((?:core|platform|services|tests|toolchains|docs)/[\w./-]*\w)`")
# Not the whole tree, because a build directory can have any name.
DIRECTORIES = (".github", "config", "core", "docs", "platform", "services", "tests", "toolchains")


def documents(root):
    yield from (name for name in sorted(os.listdir(root)) if name.endswith(".md"))
    for top in DIRECTORIES:
        for directory, directories, names in os.walk(os.path.join(root, top)):
            directories[:] = sorted(name for name in directories if not name.startswith("."))
            yield from (os.path.relpath(os.path.join(directory, name), root) for name in sorted(names) if name.endswith(".md"))


def anchors_of(path):
    """The names that GitHub gives to the headings of a document."""
    with open(path, encoding="utf-8") as file:
        return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", file.read(), re.M)}


def document_violations(root, path):
    """(line, what is wrong) of a document."""
    with open(os.path.join(root, path), encoding="utf-8") as file:
        text = file.read()
    for match in LINK.finditer(text):
        target, anchor = match.group(1) or os.path.basename(path), match.group(2)
        if "://" in target or target.startswith("mailto:"):
            continue
        linked = os.path.join(root, os.path.dirname(path), target)
        if not os.path.exists(linked):
            yield text.count("\n", 0, match.start()) + 1, f"the link leads nowhere: {target}"
        elif anchor and target.endswith(".md") and anchor not in anchors_of(linked):
            yield text.count("\n", 0, match.start()) + 1, f"{target} has no heading for #{anchor}"
    for match in NAMED_PATH.finditer(text):
        if not os.path.exists(os.path.join(root, match.group(1))):
            yield text.count("\n", 0, match.start()) + 1, f"there is no {match.group(1)}"
