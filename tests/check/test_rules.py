"""Proves that each rule of rules.py can fail.

Each case is a small tree with one violation, which must be reported with its line. A tree without a
violation must pass.
"""
import pytest

import rules

HEADER = "#pragma once\n"

# A tree that follows all rules; each case below adds its files to it.
CLEAN = {
    "core/base/id.h": HEADER + "#include <cstdint>\n",
    "core/model/node.h": HEADER + '#include "core/base/id.h"\n',
    "core/wire/codec.h": HEADER + '#include "core/model/node.h"\n#include <string>\n',
    "core/state/tables.h": HEADER + '#include "core/model/node.h"\n',
    "core/raft/raft.h": HEADER + '#include "core/wire/codec.h"\n',
    "core/gossip/gossip.h": HEADER + '#include "core/wire/codec.h"\n',
    "core/ports/store.h": HEADER + '#include "core/base/id.h"\n',
    "core/agent/agent.h": HEADER + '#include "core/ports/store.h"\n',
    "core/scheduler/plan.cpp": '#include "core/state/tables.h"\n// a comment may say throw, random_device and time()\n',
    "core/node/local_node.h": HEADER + '#include "core/raft/raft.h"\n#include "core/gossip/gossip.h"\n',
    "platform/linux/store.cpp": '#include <sqlite3.h>\n#include <unistd.h>\n#include "core/ports/store.h"\n',
    "services/main.cpp": '#include <uv.h>\n#include "core/node/local_node.h"\n#include "services/shared/json/json.h"\n',
    "services/shared/json/json.h": HEADER,
    "services/shared/config/settings.h": HEADER,
    "services/onboard/updater/updater.h": HEADER,
    "services/client/cli/cli.h": HEADER + '#include "services/shared/config/settings.h"\n',
    "services/daemon/run.h": HEADER + '#include "services/shared/config/settings.h"\n',
    "tests/unit/raft/raft_test.cpp": '#include "doctest/doctest.h"\n#include "core/raft/raft.h"\n',
    "tests/unit/json/json_test.cpp": '#include "doctest/doctest.h"\n#include "services/shared/json/json.h"\n',
    "tests/scenario/main.cpp": '#include "core/node/local_node.h"\n',
    "core/raft/CMakeLists.txt": "es_module(raft DEPS base model wire)\n",
    "services/shared/json/CMakeLists.txt": "es_module(json DEPS base LIBS tp_json)\n",
    "tests/unit/raft/CMakeLists.txt": "es_unit_test(raft LIBS es_raft)\n",
    "tests/scenario/CMakeLists.txt": "add_library(es_disk a.cpp)\ntarget_link_libraries(es_disk PUBLIC es_raft)\n"
                                     "es_program(scenario tests es_disk)\n",
    "tests/sim/CMakeLists.txt": "# the whole core\nes_program(simulate tests es_node)\n",
    "README.md": "See [the node](core/node) and [Raft](https://raft.github.io/), `core/raft/raft.h` and `tests/unit/<module>`.\n",
}


def members(declaration, count):
    return "".join(declaration.format(number) + "\n" for number in range(count))


# (what is wrong, file, its text, line of the violation, part of the message)
CASES = [
    ("a document links to a missing page", "docs/a.md", "One\n[two](../core/two.h)\n", 2, "leads nowhere"),
    ("a document links to a missing heading", "docs/a.md", "# One\n[one](#one)\n[two](a.md#two)\n", 3, "no heading for #two"),
    ("a document names a missing file", "docs/a.md", "See `core/raft/two.h`.\n", 1, "there is no core/raft/two.h"),
    ("core includes platform", "core/raft/x.cpp", '#include "platform/linux/store.h"\n', 1, "does not exist"),
    ("core includes services", "core/raft/x.cpp", '#include "services/shared/json/json.h"\n', 1, "core may not include services"),
    ("base includes model", "core/base/x.cpp", '#include "core/model/node.h"\n', 1, "core/base may not include core/model"),
    ("model includes wire", "core/model/x.cpp", '#include "core/wire/codec.h"\n', 1, "core/model may not include core/wire"),
    ("wire includes raft", "core/wire/x.cpp", '#include "core/raft/raft.h"\n', 1, "core/wire may not include core/raft"),
    ("raft includes gossip", "core/raft/x.cpp", '#include "core/gossip/gossip.h"\n', 1, "core/raft may not include core/gossip"),
    ("raft includes state", "core/raft/x.cpp", '#include "core/state/tables.h"\n', 1, "core/raft may not include core/state"),
    ("gossip includes ports", "core/gossip/x.cpp", '#include "core/ports/store.h"\n', 1, "may not include core/ports"),
    ("scheduler includes raft", "core/scheduler/x.cpp", '#include "core/raft/raft.h"\n', 1, "may not include core/raft"),
    ("state includes node", "core/state/x.cpp", '#include "core/node/local_node.h"\n', 1, "core/state may not include core/node"),
    ("a new module of core", "core/helpers/x.cpp", '#include "core/base/id.h"\n', 1, "not a module of core"),
    ("core includes a system header", "core/raft/x.cpp", "#include <sys/types.h>\n", 1, "not <sys/types.h>"),
    ("core includes unistd", "core/raft/x.cpp", "#include <unistd.h>\n", 1, "not <unistd.h>"),
    ("core includes a clock", "core/raft/x.cpp", "#include <chrono>\n", 1, "not <chrono>"),
    ("core includes time.h", "core/raft/x.cpp", "#include <time.h>\n", 1, "not <time.h>"),
    ("core includes threads", "core/raft/x.cpp", "#include <thread>\n", 1, "not <thread>"),
    ("core includes locks", "core/raft/x.cpp", "\n#include <mutex>\n", 2, "not <mutex>"),
    ("core includes entropy", "core/raft/x.cpp", "#include <random>\n", 1, "not <random>"),
    ("core includes a library", "core/raft/x.cpp", "#include <uv.h>\n", 1, "not <uv.h>"),
    ("core uses entropy", "core/raft/x.cpp", "std::random_device device;\n", 1, "entropy is a seed"),
    ("core uses a clock", "core/raft/x.cpp", "auto t = std::chrono::steady_clock::now();\n", 1, "carries the time"),
    ("core uses a lock", "core/raft/x.cpp", "std::mutex lock;\n", 1, "one thread"),
    ("core throws", "core/raft/x.cpp", "int f() {\n  throw 1;\n}\n", 2, "throws nothing"),
    ("core asks the time", "core/raft/x.cpp", "long t = time(nullptr);\n", 1, "are inputs"),
    ("platform includes raft", "platform/linux/x.cpp", '#include "core/raft/raft.h"\n', 1, "platform may not include core/raft"),
    ("platform includes node", "platform/linux/x.cpp", '#include "core/node/local_node.h"\n', 1, "platform may not include core/node"),
    ("platform includes services", "platform/linux/x.cpp", '#include "services/shared/json/json.h"\n', 1,
     "platform may not include services"),
    ("services include tests", "services/daemon/api/x.cpp", '#include "tests/scenario/main.cpp"\n', 1, "services may not include tests"),
    ("cli includes daemon", "services/client/cli/x.cpp", '#include "services/daemon/run.h"\n', 1, "may not include services/daemon"),
    ("cli includes onboard", "services/client/cli/x.cpp", '#include "services/onboard/updater/updater.h"\n', 1,
     "may not include services/onboard/updater"),
    ("daemon includes cli", "services/daemon/x.cpp", '#include "services/client/cli/cli.h"\n', 1, "may not include services/client/cli"),
    ("compose includes cli", "services/client/compose/x.cpp", '#include "services/client/cli/cli.h"\n', 1,
     "may not include services/client/cli"),
    ("config includes cli", "services/shared/config/x.cpp", '#include "services/client/cli/cli.h"\n', 1,
     "may not include services/client/cli"),
    ("the API includes the rest of the daemon", "services/daemon/api/x.cpp", '#include "services/daemon/run.h"\n', 1, "may not include"),
    ("a namespace outside its group", "services/client/cli/x.cpp", "namespace es::cli {\n}\n", 1, "is es::client"),
    ("a new module of services", "services/helpers/x.cpp", '#include "services/shared/json/json.h"\n', 1, "not a module of services"),
    ("core's unit test includes services", "tests/unit/raft/x.cpp", '#include "services/shared/json/json.h"\n', 1, "links only core"),
    ("the scenarios include platform", "tests/scenario/x.cpp", '#include "platform/linux/store.cpp"\n', 1, "links only core"),
    ("the simulator includes services", "tests/sim/x.cpp", '#include "services/shared/json/json.h"\n', 1, "links only core"),
    ("the simulator uses a clock", "tests/sim/x.cpp", "std::chrono::system_clock::now();\n", 1, "carries the time"),
    ("an include without its directory", "services/shared/json/x.cpp", '#include "json.h"\n', 1, "start at the root"),
    ("our file in angle brackets", "services/shared/json/x.cpp", "#include <core/base/id.h>\n", 1, "included as"),
    ("a file that does not exist", "core/raft/x.cpp", '#include "core/raft/gone.h"\n', 1, "does not exist"),
    ("getaddrinfo", "platform/linux/x.cpp", "int f() { return getaddrinfo(a, b, c, d); }\n", 1, "name service"),
    ("services start a thread", "services/daemon/api/x.cpp", "std::thread worker;\n", 1, "loop::Jobs"),
    ("platform starts a thread", "platform/linux/loop/x.cpp", "int a = pthread_create(b, c, d, e);\n", 1, "loop::Jobs"),
    ("streams", "services/daemon/api/x.cpp", "#include <sstream>\n", 1, "cost the product 1 MB"),
    ("a header without pragma once", "core/raft/x.h", "int f();\n", 1, "#pragma once"),
    ("a file too long", "services/daemon/api/x.cpp", "int a;\n" * 801, 801, "at most 800 lines"),
    ("a function too long", "services/daemon/api/x.cpp", "int f(int a) {\n" + "  ++a;\n" * 69 + "  return a;\n}\n", 1, "at most 70 lines"),
    ("a method too long", "services/daemon/api/x.cpp", "struct S {\n  int f() const {\n" + "    g();\n" * 70 + "  }\n};\n", 2,
     "at most 70 lines"),
    ("a lambda makes its function long", "services/daemon/api/x.cpp",
     "void f() {\n  run([&] {\n" + "    g();\n" * 70 + "  });\n}\n", 1, "at most 70 lines"),
    ("a class too large", "services/daemon/api/x.cpp", "\nclass C {\n" + members("int m{}_ = 0;", 21) + "};\n", 2, "C has 21"),
    ("a class too large, in other notations", "services/daemon/api/x.cpp",
     "struct C final : B {\n" + members("std::function<void(int)> f{0}_;\nT a{0}_{{1, 2}};\nchar b{0}_[2], c{0}_;", 6) + "};\n", 1,
     "C has 24"),
    ("a class too large, with its members in a private struct", "services/daemon/api/x.cpp",
     "class C {\n private:\n  struct S {\n" + members("int m{};", 21) + "};\n  S state_;\n};\n", 1, "C has 21"),
    ("core links a library", "core/raft/CMakeLists.txt", "es_module(raft\n  LIBS tp_uv)\n", 2, "links only core, not tp_uv"),
    ("core links platform", "core/node/CMakeLists.txt", "es_module(node DEPS raft linux)\n", 1, "not es_linux"),
    ("a source has gone", "tests/fuzz/CMakeLists.txt", "es_fuzz(a\n  SOURCES services/shared/json/gone.cpp)\n", 2,
     "gone.cpp does not exist"),
    ("raft links gossip", "core/raft/CMakeLists.txt", "es_module(raft DEPS gossip)\n", 1, "may not link core/gossip"),
    ("core's unit test links services", "tests/unit/raft/CMakeLists.txt", "es_unit_test(raft LIBS es_raft es_json)\n", 1,
     "links only core, not es_json"),
    ("the simulator links platform", "tests/sim/CMakeLists.txt", "es_program(simulate tests es_node es_linux)\n", 1,
     "links only core, not es_linux"),
    ("a library shared by tests links platform", "tests/sim/CMakeLists.txt",
     "add_library(es_help a.cpp)\ntarget_link_libraries(es_help\n  PUBLIC es_raft es_linux)\n", 3, "links only core, not es_linux"),
    ("unfinished work", "services/daemon/api/x.cpp", "// TO" "DO: later\n", 1, "is an issue"),
]

# Trees that look wrong but follow the rules.
FALSE_POSITIVES = [
    ("a long table is no function", "services/daemon/api/x.cpp", "const int table[] = {\n" + "  1,\n" * 100 + "};\n"),
    ("a long namespace is no function", "services/daemon/api/x.cpp", "namespace es::daemon {\n" + "int a();\n" * 100 + "}\n"),
    ("a function of 70 lines", "services/daemon/api/x.cpp", "int f(int a) {\n" + "  ++a;\n" * 67 + "  return a;\n}\n"),
    ("two functions of 40 lines", "services/daemon/api/x.cpp", ("int f(int a) {\n" + "  ++a;\n" * 38 + "}\n") * 2),
    ("a class of 20 data members", "services/daemon/api/x.cpp",
     "class C {\n  C() : m0_(1), m1_{2} {}\n  int get() const { return m0_; }\n  static int s_;\n  struct D { int d_; };\n"
     + members("int m{}_ = other_;", 20) + "};\n"),
    ("a plain struct is data", "services/daemon/api/x.cpp", "struct S {\n" + members("int m{};", 40) + "};\n"),
    ("a brace in a string", "services/daemon/api/x.cpp", 'void f() { puts("{"); }\n' + "int a;\n" * 100),
    ("the program's main includes cli", "services/main.cpp", '#include "services/client/cli/cli.h"\n'),
    ("the pool starts threads", "platform/linux/loop/jobs.cpp", "int a = pthread_create(b, c, d, e);\n"),
    ("the store has a thread", "platform/linux/store/sqlite_store.cpp", "std::thread writer;\n"),
    ("a thread's ID starts no thread", "platform/linux/x.cpp", "std::thread::id owner;\n"),
    ("tests may start threads", "tests/unit/api/x.cpp", "std::thread client;\n"),
    ("a word that contains a banned one", "core/raft/x.cpp", "int retry_time(int catch_up); int runtime(int);\n"),
]


def violations_in(root, files):
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text, encoding="utf-8")
    return rules.violations(str(root))


def test_clean_tree(tmp_path):
    assert violations_in(tmp_path, CLEAN) == []


@pytest.mark.parametrize("path, text, line, message", [pytest.param(*rest, id=name) for name, *rest in CASES])
def test_violation(tmp_path, path, text, line, message):
    found = violations_in(tmp_path, {**CLEAN, path: text})
    assert any((p, n) == (path, line) and message in why for p, n, why in found), found


@pytest.mark.parametrize("path, text", [pytest.param(*rest, id=name) for name, *rest in FALSE_POSITIVES])
def test_no_false_positive(tmp_path, path, text):
    assert violations_in(tmp_path, {**CLEAN, path: text}) == []
