#!/usr/bin/env python3
"""Compares the product with tests/data/fields.txt and tests/data/names.txt, which may only grow (docs/guide/reference/stability.md).

usage: tests/check/stability.py [--add] [PROGRAM]

PROGRAM is a build of the preset dev; by default, build/dev/edgeswarm. --add writes the rows that a list lacks, and never changes or
removes one. Prints what is wrong, and then exits with 1. tests/check/test_stability.py proves that it can fail.
"""
import os
import re
import sys

from declarations import ROOT, Declarations, product_sources
from fields import field_rows, read_layouts
from names import name_rows

RETIRED = " (retired)"
# Managers refuse a log or a snapshot with an unknown field, and sites depend on the others. So these cannot be retired.
PERMANENT = ("state::Change", "state::TaskLike", "bundle::Manifest", "client::fleet::SiteReport", "client::ProjectPath", "MergeChoices",
             "card", "constant", "download", "label", "setting")


def read_list(text):
    """Returns {key: description}, and the keys that are retired."""
    rows, retired = {}, set()
    for line in text.splitlines():
        if not line.startswith("#"):
            key, _, rows[key] = line.removesuffix(RETIRED).partition(": ")
            if line.endswith(RETIRED):
                retired.add(key)
    return rows, retired


def owner_of(key):
    return key.split()[0]


def number_of(key):
    """None unless the key is that of a field, a value or an alternative in the binary encoding."""
    last = key.split()[-1]
    return int(last) if last.isdigit() else None


def permanent_owners(listed, roots=PERMANENT):
    """The roots, and all types that these contain."""
    descriptions = {}
    for key, description in listed.items():
        is_named = number_of(key) is not None and not key.startswith("variant<")
        descriptions.setdefault(owner_of(key), []).append(description.partition(" ")[2] if is_named else description)
    owners = list(roots)
    for owner in owners:  # grows with each type that a field has
        scope = owner.rpartition("::")[0]
        for name in re.findall(r"variant<\S*?\.\.\.>|[\w:]+(?:<\(\w+\)\d+>)?", " ".join(descriptions.get(owner, ()))):
            owners += ({name, f"{scope}::{name}"} & descriptions.keys()) - set(owners)
    return owners


def broken_promises(listed, retired, rows):
    """Yields what --add cannot repair. `rows`: [(key, description)] of the product."""
    current = {}
    for key, description in rows:
        if current.setdefault(key, description) != description:
            yield f"{key} is used twice: for `{current[key]}` and for `{description}`"
    replicated = set(permanent_owners(listed, ("state::Change",))) & set(map(owner_of, listed))
    for key, description in current.items():
        is_field = number_of(key) is not None and not key.startswith("variant<") and '"' not in description.partition(" = ")[0]
        if is_field and key not in listed and owner_of(key) in replicated and " since " not in description:
            yield f"{key} would halt each older manager; mark it with since(), as core/model/feature_level.h says"
    permanent = permanent_owners(listed)
    for key, description in listed.items():
        if key not in current and owner_of(key) in permanent:
            yield f"{key} is gone, but existing sites need it; bring it back"
        elif key not in current and key not in retired:
            yield f"{key} is gone; bring it back, or append `{RETIRED.strip()}` to its row"
        elif key in current and key in retired:
            yield f"{key} is retired, and is used again; take a new number or name"
        elif key in current and current[key] != description:
            yield f"{key} has changed from `{description}` to `{current[key]}`; undo that, and add something new"


def check_list(path, rows, adds):
    """Returns what is wrong. `adds`: writes the missing rows, unless anything else is wrong."""
    text = path.read_text()
    listed, retired = read_list(text)
    if faults := list(broken_promises(listed, retired, rows)):
        return faults
    new = {key: description for key, description in rows if key not in listed}
    if not adds:
        return [f"{key} is new; run tests/check/stability.py --add" for key in new]

    def position(line):
        key = line.removesuffix(RETIRED).partition(": ")[0]
        return () if line.startswith("#") else (owner_of(key), number_of(key) or 0, key)
    lines = text.splitlines() + [f"{key}: {description}" if description else key for key, description in new.items()]
    path.write_text("".join(line + "\n" for line in sorted(lines, key=position)))
    return []


def main(arguments):
    program = os.path.abspath(next((one for one in arguments if one != "--add"), ROOT / "build/dev/edgeswarm"))
    declared = Declarations(product_sources())
    lists = {"tests/data/fields.txt": field_rows(declared, read_layouts(program)), "tests/data/names.txt": name_rows(declared)}
    faults = [f"{path}: {fault}" for path, rows in lists.items() for fault in check_list(ROOT / path, list(rows), "--add" in arguments)]
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
