"""Proves that unreached.py can fail.

It must find exactly the lines of a small program that are marked "found".
"""
import os
import subprocess

import pytest

import unreached
from rules import without_comments_and_strings

PROGRAM = {
    "core/lamp.h": """
int called(int n);
int called_by_static(int n);
int in_a_table(int n);
int before_main(int n);
int dead(int n);
int called_by_the_dead(int n);
int kept(int n);
struct Lamp {
  virtual int shine(int n);
};
inline int inline_called(int n) { return n; }
inline int inline_dead(int n) { return n; }  // found
template <class T>
T template_dead(T value) { return value; }  // found
""",
    "core/lamp.cpp": """
#include "core/lamp.h"
// Larger than what a compiler puts into its callers.
#define SQUARE v = v * v; v = v * v; v = v * v;
#define LARGE(n) volatile int v = n; SQUARE SQUARE SQUARE return v
int called_by_static(int n) { LARGE(n); }
__attribute__((noinline)) static int resolved_by_the_assembler(int n) { LARGE(called_by_static(n)); }
int called(int n) { return resolved_by_the_assembler(n) + resolved_by_the_assembler(2) + inline_called(n); }
int in_a_table(int n) { LARGE(n); }
extern int (*const table[])(int);
int (*const table[])(int) = {in_a_table};
int before_main(int n) { LARGE(n); }
int begun = before_main(1);
int Lamp::shine(int n) { LARGE(n); }
int called_by_the_dead(int n) { LARGE(n); }  // found
int dead(int n) { return called_by_the_dead(n) + called_by_the_dead(2); }  // found
int kept(int n) { LARGE(n); }
""",
    "services/main.cpp": """
#include "core/lamp.h"
extern int (*const table[])(int);
int main(int count, char**) {
  Lamp lamp;
  Lamp* volatile some = &lamp;
  return called(count) + table[count](1) + some->shine(1);
}
""",
}
FOUND = {(path, number) for path, text in PROGRAM.items() for number, line in enumerate(text.split("\n"), 1)
         if line.endswith("// found")}


def compiled(root):
    for path, text in PROGRAM.items():
        os.makedirs(os.path.join(root, os.path.dirname(path)), exist_ok=True)
        with open(os.path.join(root, path), "w", encoding="utf-8") as file:
            file.write(text)
    subprocess.run(["g++", "-ffunction-sections", "-I.", "-c", "core/lamp.cpp", "services/main.cpp"], cwd=root, check=True)
    subprocess.run(["g++", "-Wl,--gc-sections", "lamp.o", "main.o", "-o", "program"], cwd=root, check=True)
    return f"{root}/program", [f"{root}/lamp.o"]


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    code = {path: without_comments_and_strings(text) for path, text in PROGRAM.items()}
    return *compiled(str(tmp_path_factory.mktemp("program"))), code


def test_finds_uncalled_functions(program):
    assert {(path, line) for path, line, _ in unreached.violations(*program, {"core/lamp.cpp: kept": "why"})} == FOUND


def test_stale_exception_is_reported(program):
    kept = {"core/lamp.cpp: kept": "why", "core/lamp.cpp: called": "why"}
    assert any("core/lamp.cpp: called" in why for _, _, why in unreached.violations(*program, kept))
