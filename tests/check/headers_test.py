#!/usr/bin/env python3
"""Proves that headers.py can fail."""
import os
import sys
import tempfile

from headers import errors_in

HEADERS = {
    "name.h": "#pragma once\n#include <string>\nstruct Name { std::string text; };",
    "good.h": '#pragma once\n#include <set>\n#include "core/name.h"\nstd::set<Name> good();',
    "lacks_ours.h": "#pragma once\n#include <string>\nName bad();",
    "lacks_library.h": '#pragma once\n#include "core/name.h"\nstd::set<Name> bad();',
    "lacks_guard.h": "struct Twice {};",
}

with tempfile.TemporaryDirectory() as root:
    os.mkdir(os.path.join(root, "core"))
    for name, text in HEADERS.items():
        with open(os.path.join(root, "core", name), "w", encoding="utf-8") as file:
            print(text, file=file)
    found = {error.split(":")[0] for error in errors_in(root, [])}
if found != {f"core/{name}" for name in HEADERS if name.startswith("lacks")}:
    sys.exit(f"wrong headers were refused: {sorted(found)}")
