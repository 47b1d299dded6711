#!/usr/bin/env python3
"""Checks that each of our headers includes what it needs.

usage: tests/check/headers.py [BUILD]

Prints the errors, and exits with 1 if there is one. BUILD has the compiler's flags.

A compiler run for each header would read the same includes hundreds of times. Instead, clang reads each
header once, as a module that sees only what it includes. clang cannot split the standard library into
modules, so a table says which of its headers a name needs.
"""
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

from compiler import CLANG, STANDARD_LIBRARY
from rules import source_files, without_comments_and_strings

COMPILER = [*CLANG, *("-w -fmodules -fno-implicit-module-maps -fmodule-name=all -Xclang "
                      "-fmodules-local-submodule-visibility -Xclang -emit-module -x c++ -c -o /dev/null").split()]
THIRD_PARTY = ("nlohmann/json_fwd.hpp", "nlohmann/json.hpp", "doctest/doctest.h")
OTHER_PROCESSORS = "_(arm|aarch64).h" if os.uname().machine == "x86_64" else "_(x86|x86_64).h"
# Besides these, a name such as std::vector needs the header of the same name.
DECLARED_IN = {
    "algorithm": "ranges|sort|find|(count|find|copy|remove)_if|(all|any|none)_of|clamp",
    "bit": "endian|rotl|popcount|bit_cast",
    "charconv": "(from|to)_chars",
    "cstring": "mem(cpy|set|cmp)|str(len|error)",
    "fstream": "[io]fstream",
    "functional": "function",
    "limits": "numeric_limits",
    "map": "multimap",
    "memory": "(unique|shared|weak)_ptr|make_(unique|shared)|enable_shared_from_this",
    "optional": "nullopt",
    "ranges": "ranges::subrange",
    "set": "multiset",
    "sstream": "[io]?stringstream",
    "utility": "exchange",
    "variant": "visit|get_if|holds_alternative",
}
IMPLIED = {"string": ["string_view", "initializer_list"], "fstream": ["ios"]}


def flags_of(build):
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        lines = {one["command"].replace("-isystem ", "-isystem") for one in json.load(file)}
    return sorted({word for line in lines for word in shlex.split(line)
                   if word.startswith(("-D", "-isystem"))})


def is_standard(name):
    return "." not in name and os.path.isfile(os.path.join(STANDARD_LIBRARY, name))


def compiler_errors(root, includes, flags):
    standard = {name for names in includes.values() for name in names if is_standard(name)}
    others = [os.path.join(flag.removeprefix("-isystem"), name) for name in THIRD_PARTY for flag in flags]
    others += [os.path.join(root, path) for path in includes]
    modules = [[os.path.join(STANDARD_LIBRARY, name) for name in sorted(standard)],
               *([path] for path in others if os.path.isfile(path))]
    with tempfile.NamedTemporaryFile("w") as file:
        print("module all {", file=file)
        for number, paths in enumerate(modules):
            print(f"module m{number} {{", *(f'header "{path}"' for path in paths), "export * }", file=file)
        print("}", file=file, flush=True)
        result = subprocess.run([*COMPILER, "-I", root, *flags, file.name], capture_output=True, text=True,
                                check=False)
    if result.returncode == 0:
        return []
    return re.findall(".*error: .*", result.stderr.replace(root + "/", "")) or [result.stderr]


def text_errors(path, text, includes):
    if not text.startswith("#pragma once\n"):
        yield f"{path}: begin with #pragma once"
    included, todo = set(), [path]
    while todo:
        name = todo.pop()
        new = {*includes.get(name, ()), *IMPLIED.get(name, ())} - included
        included |= new
        todo += new
    if path in included:
        yield f"{path}: includes itself"
    for name in sorted(set(re.findall(r"\bstd::(ranges::subrange|\w+)", without_comments_and_strings(text)))):
        header = next((one for one, names in DECLARED_IN.items() if re.fullmatch(names, name)), name)
        if is_standard(header) and header not in included:
            yield f"{path}: std::{name} needs #include <{header}>"


def errors_in(root, flags):
    """Each begins with the path of a header below `root`, which is absolute."""
    texts = {}
    for path in source_files(root):
        if path.endswith(".h") and not re.search(OTHER_PROCESSORS, path):
            with open(os.path.join(root, path), encoding="utf-8") as file:
                texts[path] = file.read()
    includes = {path: re.findall(r'^#include ["<](.*?)[">]', text, re.M) for path, text in texts.items()}
    return compiler_errors(root, includes, flags) + [
        error for path, text in texts.items() for error in text_errors(path, text, includes)]


if __name__ == "__main__":
    found = errors_in(os.getcwd(), flags_of(sys.argv[1] if len(sys.argv) > 1 else "build/dev"))
    sys.exit("\n".join(found) or None)
