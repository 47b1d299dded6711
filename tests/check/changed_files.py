#!/usr/bin/env python3
"""Checks that each changed .cpp file includes what it needs.

usage: tests/check/changed_files.py BUILD

In a build, a file also sees the precompiled header and the other files of its unit. This compiles the files with local changes,
and those of the last commit, without either. The preset `separate` does that for all files.
"""
import os
import subprocess
import sys

from compiler import CLANG
from headers import flags_of

MAX_FILES = 20  # each takes some seconds
OWN_FLAGS = ("services/daemon/shim/", "services/client_main.cpp")  # these are compiled with other flags


def changed_files(root):
    """The local changes come first. Outside a repository, there are none."""
    commands = (("ls-files", "--others", "--exclude-standard"), ("diff", "--name-only", "HEAD"), ("diff", "--name-only", "HEAD^"))
    listed = [path for command in commands for path in
              subprocess.run(["git", *command, "--", "*.cpp"], cwd=root, capture_output=True, text=True, check=False).stdout.splitlines()]
    return [path for path in dict.fromkeys(listed) if os.path.isfile(os.path.join(root, path)) and not path.startswith(OWN_FLAGS)]


def errors_in(root, flags):
    files = changed_files(root)
    if len(files) > MAX_FILES:
        print(f"note: only {MAX_FILES} of {len(files)} changed files are compiled; ./dev build separate compiles all")
    results = (subprocess.run([*CLANG, "-w", "-fsyntax-only", "-I.", *flags, path], cwd=root,
                              capture_output=True, text=True, check=False) for path in files[:MAX_FILES])
    return [result.stderr for result in results if result.returncode]


if __name__ == "__main__":
    sys.exit("\n".join(errors_in(os.getcwd(), flags_of(sys.argv[1]))) or None)
