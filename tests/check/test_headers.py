"""Proves that headers.py can fail."""
from headers import errors_in

HEADERS = {
    "name.h": "#pragma once\n#include <string>\nstruct Name { std::string text; };",
    "good.h": '#pragma once\n#include <set>\n#include "core/name.h"\nstd::set<Name> good();',
    "lacks_ours.h": "#pragma once\n#include <string>\nName bad();",
    "lacks_library.h": '#pragma once\n#include "core/name.h"\nstd::set<Name> bad();',
    "lacks_guard.h": "struct Twice {};",
}


def test_headers_that_lack_something(tmp_path):
    (tmp_path / "core").mkdir()
    for name, text in HEADERS.items():
        (tmp_path / "core" / name).write_text(text + "\n", encoding="utf-8")
    found = {error.split(":")[0] for error in errors_in(str(tmp_path), [])}
    assert found == {f"core/{name}" for name in HEADERS if name.startswith("lacks")}
