#!/usr/bin/env python3
"""Finds functions in core/ and platform/ that the product never calls.

usage: tests/check/unreached.py [BUILD]

Prints "path:line: what to do" for each function, and exits with 1 if there is one.

The preset dev inlines nothing, and its linker drops each function that neither main() nor a static
constructor reaches. Inline functions and templates have no code unless they are called, so this finds
those whose name occurs only once. It ignores constructors and operators.
tests/check/test_unreached.py proves that it can fail.
"""
import os
import platform
import re
import subprocess
import sys
from collections import Counter

from rules import source_files, without_comments_and_strings

# Functions that only tests call, and the reason.
KEPT = {
    "core/base/prng.h: chance": "for random choices in the simulator",
    "core/identity/authorization.cpp: rules": "to see that each kind of message has a rule",
    "core/node/local_node.h: refused_messages": "to see that a message was refused",
    "core/raft/raft.cpp: set_election_timeout": "for the command `timeout` of scenarios",
    "core/raft/raft.h: ignored_messages": "to see that a message was ignored",
    "platform/linux/layers/scratch_memory.h: deallocate": "the standard containers call it",
    "platform/linux/transport/peer_links.cpp: queued_bytes": "to see that a queue is bounded",
}

OWN = ("core/", "platform/")
PRODUCT = OWN + ("services/",)
OTHER_BUILDS = "platform/linux-arm/"
INLINE = re.compile(r"^ *(?!return |else |new )(?:[\w:]+(?:<[^;{}()\n]*>)?[&*]* +)+[&*]*(\w+)\(", flags=re.M)


def output_of(*command, stdin=None):
    return subprocess.run(command, input=stdin, capture_output=True, text=True, check=True).stdout


def functions_in(*files):
    """The linker's names of the functions that are neither inline nor static."""
    return set(re.findall(r" T (\S+)", output_of("nm", "--defined-only", "--no-sort", *files)))


def definition_of(name, code):
    """(path, line) of the function with this qualified name. Its class or its namespace tells it from others."""
    *_, scope, last = ["", *name.split("::")]
    found = [(f"{scope}::{last}(" not in match[0], f"/{scope}/" not in path, path, text.count("\n", 0, match.start()) + 1)
             for path, text in code.items() if path.startswith(OWN) and path.endswith(".cpp") and last in text
             for match in re.finditer(rf"^(\w[^(\n]*)?\b{last}\(", text, re.M)]
    return min(found)[2:] if found else (name, 1)


def never_reached(program, libraries, code):
    """(path, line, name) of the functions of `libraries` that `program` lacks."""
    dropped = functions_in(*libraries) - functions_in(program)
    elsewhere = set(re.findall(r"\w+", "".join(text for path, text in code.items() if path.startswith(OTHER_BUILDS))))
    for name in output_of("c++filt", "-p", stdin="\n".join(dropped)).replace("[abi:cxx11]", "").splitlines():
        last = name.split("::")[-1]
        if not (last.startswith(("operator", "~")) or name.endswith(f"{last}::{last}") or last in elsewhere):
            yield *definition_of(name, code), last


def never_mentioned(code, mentions):
    """(path, line, name) of functions in headers whose name occurs nowhere else in the product."""
    for path, text in code.items():
        for match in INLINE.finditer(text) if path.startswith(OWN) and path.endswith(".h") else ():
            if mentions[match.group(1)] == 1:
                yield path, text.count("\n", 0, match.start(1)) + 1, match.group(1)


def violations(program, libraries, code, kept):
    """[(path, line, what is wrong)]. `code`: the product's files, without comments."""
    mentions = Counter(word for text in code.values() for word in re.findall(r"\w+", text))
    found = {*never_reached(program, libraries, code), *never_mentioned(code, mentions)}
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
    build = sys.argv[1] if len(sys.argv) > 1 else "build/dev"
    libraries = [os.path.join(build, layer, f"liblayer_{layer}.a") for layer in ("core", "platform")]
    found = violations(os.path.join(build, "edgeswarm"), libraries, code, KEPT)
    for path, line, why in found:
        print(f"{path}:{line}: {why}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
