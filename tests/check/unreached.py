#!/usr/bin/env python3
"""Finds functions in core/ and platform/ that the product never calls.

usage: tests/check/unreached.py [BUILD]

Prints "path:line: what to do" for each function, and exits with 1 if there is one.

The object files of build/dev/edgeswarm show which functions main() and the static constructors
reach. Inline functions and templates have no code there unless they are called, so this finds those
whose name occurs only once. It ignores constructors, operators, and small functions that may have
been inlined. tests/check/test_unreached.py proves that it can fail.
"""
import os
import platform
import re
import subprocess
import sys
from collections import Counter

from object_file import FUNCTION, WEAK, ObjectFile
from rules import source_files, without_comments_and_strings

# Functions that only tests call, and the reason.
KEPT = {
    "core/base/prng.h: chance": "for random choices in the simulator",
    "core/node/local_node.h: refused_messages": "to see that a message was refused",
    "core/raft/raft.cpp: set_election_timeout": "for the command `timeout` of scenarios",
    "core/raft/raft.h: ignored_messages": "to see that a message was ignored",
    "platform/linux/transport/peer_links.cpp: queued_bytes": "to see that a queue is bounded",
}

OWN = ("core/", "platform/")
PRODUCT = OWN + ("services/",)
OTHER_BUILDS = "platform/linux-arm/"
MAX_INLINED_BYTES = 64  # GCC at -O1 inlines nothing larger, unless it is declared inline
INLINE = re.compile(r"^ *(?!return |else |new )(?:[\w:]+(?:<[^;{}()\n]*>)?[&*]* +)+[&*]*(\w+)\(", flags=re.M)


def output_of(*command, stdin=None):
    return subprocess.run(command, input=stdin, capture_output=True, text=True, check=True).stdout


def objects_of_product(build):
    """The files that the linker gets, not those of older builds. The shim is a separate program."""
    for path in output_of("ninja", "-C", build, "-t", "inputs", "edgeswarm").split("\n"):
        if path.startswith(PRODUCT) and path.endswith(".o") and "/edgeswarm-shim.dir/" not in path:
            yield ObjectFile(os.path.join(build, path))


def unreached(objects):
    """{linker name: place} of the functions that main() does not reach."""
    defined, functions, edges = {}, {}, {}
    for one in objects:
        for symbol, place in one.definitions():
            defined.setdefault(symbol.name, place)
            if symbol.type == FUNCTION and symbol.binding != WEAK:
                functions[symbol.name] = place
        for source, target in one.edges():
            edges.setdefault(source, set()).add(target)
    reached = {None, defined["main"]}
    todo = list(reached)
    while todo:
        named = {defined.get(target, target) for target in edges.get(todo.pop(), ())}
        todo += named - reached
        reached |= named
    return {name: place for name, place in functions.items() if place not in reached}


def line_of(file, section, offset):
    """(path, line) in the sources. The last one is the function; the others are inlined code."""
    lines = output_of("addr2line", "-i", "-e", file.path, "-j", file.section_names[section], hex(offset)).split("\n")
    path, line = lines[-2].split(" (")[0].rsplit(":", 1)
    return re.sub(r"^.*?(?=\b(core|platform|services)/)", "", path), int(line)


def never_reached(objects, code, mentions):
    """(path, line, name) of unreached functions that have code."""
    files = {one.path: one for one in objects}
    found = unreached(objects)
    names = output_of("c++filt", "-p", stdin="\n".join(found)).replace("[abi:cxx11]", "").split("\n")
    unqualified = [name.split("::")[-1] for name in names]
    elsewhere = set(re.findall(r"\w+", "".join(text for path, text in code.items() if path.startswith(OTHER_BUILDS))))
    for (path, section, start), name, last in zip(found.values(), names, unqualified):
        is_special = last.startswith(("operator", "~")) or name.endswith(f"{last}::{last}")
        is_small = files[path].ends[section][start] - start <= MAX_INLINED_BYTES
        # Each name occurs in its declaration and its definition. A further occurrence may be a
        # call.
        if is_special or last in elsewhere or (is_small and mentions[last] > 2 * unqualified.count(last)):
            continue
        source, line = line_of(files[path], section, start)
        if source.startswith(OWN):
            yield source, line, last


def never_mentioned(code, mentions):
    """(path, line, name) of functions in headers whose name occurs nowhere else in the product."""
    for path, text in code.items():
        for match in INLINE.finditer(text) if path.startswith(OWN) and path.endswith(".h") else ():
            if mentions[match.group(1)] == 1:
                yield path, text.count("\n", 0, match.start(1)) + 1, match.group(1)


def violations(objects, code, kept):
    """[(path, line, what is wrong)]. `code`: the product's files, without comments."""
    mentions = Counter(word for text in code.values() for word in re.findall(r"\w+", text))
    found = {*never_reached(objects, code, mentions), *never_mentioned(code, mentions)}
    wrong = [(path, line, f"the product never calls {name}(): delete it, or call it")
             for path, line, name in found if f"{path}: {name}" not in kept]
    for one in kept.keys() - {f"{path}: {name}" for path, _, name in found}:
        wrong.append(("tests/check/unreached.py", 1, f"'{one}' is called, or gone: delete its line of KEPT"))
    return sorted(wrong)


def main():
    if platform.machine() != "x86_64":
        print("note: functions that nobody calls are looked for on x86-64 only")
        return 0
    code = {}
    for path in source_files("."):
        if path.startswith(PRODUCT):
            with open(path, encoding="utf-8") as file:
                code[path] = without_comments_and_strings(file.read())
    found = violations(list(objects_of_product(sys.argv[1] if len(sys.argv) > 1 else "build/dev")), code, KEPT)
    for path, line, why in found:
        print(f"{path}:{line}: {why}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
