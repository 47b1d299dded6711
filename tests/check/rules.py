#!/usr/bin/env python3
"""Checks the source tree against our rules.

usage: rules.py [ROOT]

Prints "path:line: what is wrong" for each violation, and exits with 1 if there is one.

Includes (docs/internals/architecture.md): core includes only the standard library and itself, and inside core
base <- text_template <- model <- wire <- {everything else} <- node <- driver. platform includes
core/{base,model,wire,dns,ports}. services include core and platform. Inside services,
includes follow the table SERVICES. Nothing else includes services. Unit tests of core, scenarios and
the simulator include only core. tests/check/test_rules.py proves that each rule can fail.
"""
import os
import re
import sys

from documents import document_violations, documents

# Which directories of core each directory of core may include, besides itself. All code that makes
# decisions reads `state`.
CORE = {"base": set(), "text_template": {"base"}, "model": {"base", "text_template"}, "wire": {"base", "model"}}
for _module in ("raft", "gossip", "identity", "dns", "agent", "ports", "state"):
    CORE[_module] = {"base", "model", "wire"}
for _module in ("alerting", "placement", "scheduler", "allocator", "orchestrator", "dispatcher", "distribution", "volumes"):
    CORE[_module] = {"base", "model", "wire", "state"}
CORE["membership"] = {"base"}
CORE["updater"] = {"base", "model", "membership"}
CORE["agent"].add("ports")  # the agent uses the types of the ports
CORE["orchestrator"].add("allocator")  # a command must know whether a range is free
for _module in ("scheduler", "orchestrator"):
    CORE[_module] |= {"placement", "volumes"}  # both give nodes to tasks
CORE["volumes"].add("placement")  # a copy goes only where its tasks can follow
CORE["dispatcher"].add("placement")  # a node learns whether another one could replace its task
CORE["planner"] = {"base", "model", "wire", "state", "identity", "orchestrator", "scheduler"}  # tries a release before it is sent
CORE["node"] = set(CORE) | {"node"}
CORE["driver"] = set(CORE) | {"driver"}  # runs the node

# Which modules of its own group each module of services may include, besides itself. Each names only those above it, so there is
# no cycle. The client and the daemon may also include all shared modules, but not each other.
SHARED = {
    "json": set(), "http": set(), "version": set(),
    "yaml": {"json"},
    "images": {"json"},
    "registry": {"json", "http", "images"},
    "config": {"registry"},
    "specs": {"json"},
    "schema": {"json", "specs"},
    "status": {"json", "http", "registry", "schema"},
    "bundle": {"json"},
    "upgrade": {"json", "images", "version", "bundle", "config"},
}
DAEMON = {
    "shim": set(), "log_format": set(), "distribution": set(), "cdi": set(),
    "api": {"log_format"},
    "container_api": {"log_format", "api"},
}
CLIENT = {
    "console": set(),
    "engine": {"console"},
    "spec": {"console"},
    "progress": {"console", "engine"},
    "compose": {"console", "spec"},
    "stack": {"console", "engine", "spec", "progress", "compose"},
    "backup": {"console", "engine", "progress"},
    "bundles": {"console", "engine", "progress", "compose", "stack"},
    "fleet": {"console", "engine", "bundles"},
    "doctor": {"console", "engine"},
    "dashboard": {"console", "engine"},
}
CLIENT["cli"] = set(CLIENT)
# These may also include all of the client.
ONBOARD = {"adoption": set(), "backup": set(), "doctor": set(), "updater": set()}
ONBOARD["commands"] = set(ONBOARD)


def in_group(group, modules):
    return {f"{group}/{module}" for module in modules}


# The same for the paths below services.
SERVICES = {f"shared/{module}": in_group("shared", others) for module, others in SHARED.items()}
for _group, _table in (("daemon", DAEMON), ("client", CLIENT)):
    SERVICES |= {f"{_group}/{module}": in_group(_group, others) | in_group("shared", SHARED) for module, others in _table.items()}
SERVICES |= {f"onboard/{module}": in_group("onboard", others) | in_group("client", CLIENT) | in_group("shared", SHARED)
             for module, others in ONBOARD.items()}
SERVICES["daemon/shim"] = set()  # a program of its own, without a C library
SERVICES["daemon"] = in_group("shared", SHARED) | in_group("daemon", set(DAEMON) - {"shim"})  # all other files of that directory
SERVICES["main.cpp"] = set(SERVICES)  # joins the daemon and the command line into one program
SERVICES["client_main.cpp"] = in_group("client", CLIENT)

PLATFORM_MAY_INCLUDE = {"base", "model", "wire", "dns", "ports"}
PURE_TESTS = ("scenario", "sim", "linearizability")
DOCTEST = "doctest/doctest.h"

# The pure part of the standard library, and {fmt}: no clock, thread, lock, file, stream or entropy.
PURE_HEADERS = set("""algorithm any array bit bitset cctype cerrno cfloat charconv cinttypes climits cmath compare concepts
cstdarg cstddef cstdint cstdio cstdlib cstring deque exception forward_list functional initializer_list iterator limits
list map memory new numeric optional queue ranges ratio set source_location span stack stdexcept string string_view tuple
type_traits typeindex typeinfo unordered_map unordered_set utility valarray variant vector version fmt/format.h""".split())

# Only the thread pool and the store start threads, and a job may start the stages of its pipeline.
THREAD_START = r"\b(std::j?thread\b(?!::)|std::async\b|pthread_create\b|uv_thread_create\w*|uv_queue_work\b)"
COPY_STATE = r"(\.|->)state = [^;]*CopyState::"
EXEMPT = {COPY_STATE: ("core/volumes/transitions.",),
          THREAD_START: ("platform/linux/loop/jobs.", "platform/linux/store/sqlite_store.",
                         "platform/linux/os/background_thread.")}

# Words that are not allowed in code (except in comments and strings), where, and the reason or the
# replacement.
BANNED = [
    (r"\b(std::)?random_device\b", ("core", "tests/scenario", "tests/sim"), "entropy is a seed handed in (core/base/prng.h)"),
    (r"\b(system|steady|high_resolution)_clock\b", ("core", "tests/scenario", "tests/sim"), "an event carries the time"),
    (r"\bstd::(thread|jthread|mutex|atomic\w*|async|condition_variable)\b", ("core",), "the core is one function on one thread"),
    (THREAD_START, ("platform", "services"), "run blocking work with loop::Jobs (platform/linux/loop/jobs.h)"),
    (COPY_STATE, ("core",), "change the state of a copy with a transition (core/volumes/transitions.h)"),
    (r"\b(throw|try|catch)\b(?!\w)", ("core",), "core returns Result or a value, it throws nothing"),
    (r"\b(rand|srand|time|clock_gettime|gettimeofday)\s*\(", ("core",), "time and entropy are inputs"),
    (r"\b(getaddrinfo|uv_getaddrinfo|gethostbyname|getpwnam|getpwuid|getgrnam|getgrgid)(_r)?\s*\(", ("core", "platform", "services"),
     "glibc's name service dies in a static binary (toolchains/third_party/no_nss.c)"),
    (r"<(sstream|fstream|iostream|istream|ostream|iomanip|filesystem|regex|locale)>", ("core", "platform", "services"),
     "streams cost the product 1 MB (docs/internals/design/code.md#libraries)"),
]

MAX_FILE_LINES = 800
PREFERRED_FILE_LINES = 400
MAX_FUNCTION_LINES = 70
MAX_DATA_MEMBERS = 20
# A class that is one algorithm may have more: its variables are those of its paper, and every rule reads most of them.
MAX_DATA_MEMBERS_OF_ALGORITHM = {"Raft": 35, "Gossip": 30}
# These classes were over the limit when members in private structs began to count. They may only shrink.
MAX_DATA_MEMBERS_OF_UNSPLIT = {"ImageDownload": 29, "PathMonitor": 26, "Connection": 27}
PREFERRED_COLUMNS = 100
SOURCE_DIRECTORIES = ("core", "platform", "services", "tests")
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
UNFINISHED = re.compile(r"\b(TO" + r"DO|FIX" + r"ME|XX" + r"X)\b")


def source_files(root):
    for top in SOURCE_DIRECTORIES:
        for directory, directories, names in os.walk(os.path.join(root, top)):
            directories.sort()
            for name in sorted(names):
                if name.endswith((".h", ".cpp")):
                    yield os.path.relpath(os.path.join(directory, name), root)


def core_module_of_test(parts):
    """The directory of core that tests/unit/<directory> tests, or None."""
    is_unit_test = parts[:2] == ["tests", "unit"] and len(parts) > 3
    return parts[2] if is_unit_test and parts[2] in CORE and parts[2] not in DAEMON else None


def core_include_violation(path, module, target):
    """Why a file in core/`module` may not include `target`, another file of core, or None."""
    other = target.split("/")[1]
    if module not in CORE:
        return f"core/{module} is not a module of core; add it to tests/check/rules.py"
    if other != module and other not in CORE[module]:
        return f"core/{module} may not include core/{other}"
    return None


def services_module_of(path):
    """The key of SERVICES that a file below services must have."""
    parts = path.split("/")
    return "daemon" if parts[1] == "daemon" and parts[2] not in DAEMON else "/".join(parts[1:3])


def services_include_violation(module, target):
    """Why a file in services/`module` may not include `target`, another file of services, or None."""
    other = services_module_of(target)
    if module not in SERVICES:
        return f"services/{module} is not a module of services; add it to tests/check/rules.py"
    if other != module and other not in SERVICES[module]:
        return f"services/{module} may not include services/{other}"
    return None


def include_violation(path, kind, target, exists):
    """Why `path` may not include `target`, or None. kind is '<' or '"'."""
    parts = path.split("/")
    ours = target.split("/")[0] in SOURCE_DIRECTORIES
    if kind == "<" and not ours:
        is_calendar = (path, target) == ("core/model/gregorian.h", "chrono")  # Another rule forbids its clocks.
        if parts[0] == "core" and target not in PURE_HEADERS and not is_calendar:
            return f"core includes the pure part of the standard library only, not <{target}>"
        return None
    if kind == "<":
        return f'our own files are included as "{target}"'
    if not ours:
        if parts[0] == "tests" and target == DOCTEST:
            return None
        if parts[0] == "core":
            return f'core includes nothing foreign, not "{target}"'
        return None if exists is None else f'"{target}": includes start at the root of the repository'
    if exists is False:
        return f'"{target}" does not exist'
    return layering_violation(path, parts, target)


def layering_violation(path, parts, target):
    top = target.split("/")[0]
    if parts[0] == "core":
        return core_include_violation(path, parts[1], target) if top == "core" else f"core may not include {top}"
    if parts[0] == "platform":
        if top == "core" and target.split("/")[1] not in PLATFORM_MAY_INCLUDE:
            return f"platform may not include core/{target.split('/')[1]}, only base, model, wire, dns and ports"
        return None if top in ("core", "platform") else f"platform may not include {top}"
    if parts[0] == "services":
        if top == "services":
            return services_include_violation(services_module_of(path), target)
        return f"services may not include {top}" if top == "tests" else None
    # tests
    pure = parts[1] in PURE_TESTS or core_module_of_test(parts)
    if pure and top in ("platform", "services"):
        return f"{'/'.join(parts[:-1])} links only core and may not include {top}"
    return None


def without_comments_and_strings(text):
    """The text with blanks instead of comments and literals. Line breaks stay."""
    def blank(match):
        return re.sub(r"[^\n]", " ", match.group(0))
    pattern = r'//[^\n]*|/\*.*?\*/|R"(\w*)\((?:.|\n)*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<![0-9A-Fa-f])\'(?:\\.|[^\'\\\n])+\''
    return re.sub(pattern, blank, text, flags=re.S)


NOT_A_FUNCTION = re.compile(r"^\s*(if|for|while|switch|do|else|namespace|class|struct|enum|union|extern)\b")


def long_functions(code):
    """(line, length) of each function over the limit. A lambda is part of its function."""
    stack, head_start, found = [], 0, []
    for match in re.finditer(r"[{};]|^[ \t]*#(?:\\\n|[^\n])*", code, flags=re.M):
        token, position = match.group(0), match.start()
        if token == "{":
            head = code[head_start:position]
            in_function = any(is_function for _, is_function in stack)
            is_function = not in_function and ")" in head and not NOT_A_FUNCTION.match(head) and "=" not in head.split("(")[0]
            stack.append((position, is_function))
        elif token == "}" and stack:
            start, is_function = stack.pop()
            length = code.count("\n", start, position) + 1
            if is_function and length > MAX_FUNCTION_LINES:
                found.append((code.count("\n", 0, start) + 1, length))
        head_start = match.end()
    return found


CLASS_HEAD = re.compile(r"(?<!enum )\b(?:class|struct)\s+(?:\[\[\w+\]\]\s*)?(?:\w+::)*(\w+)[^;{}()]*\{")
DATA_MEMBER = re.compile(r"\b[a-z]\w*_(?=\s*(?:\[[^\]]*\]\s*)*(?:$|,))")


def class_body(code, start):
    """The text of the class that begins at `start`, without what its braces and parentheses contain."""
    depth, body = 1, []
    for character in code[start:]:
        depth += (character in "{(") - (character in "})")
        if depth == 0:
            break
        if depth == 1:
            body.append(";" if character == "}" else character)
    return "".join(body)


def declarations_of(body):
    """The declarations of data members in the result of class_body()."""
    declarations = [one.split("=")[0] for one in body.split(";") if ")" not in one.split("=")[0].split(">")[-1]]
    return [one for one in declarations if not re.search(r"\bstatic\b", one)]


def data_members(code):
    """(line, name, count) of each class. Only private members count, whose names end in an underscore: a plain struct is data.

    A private struct without functions only wraps members, so a member of that type counts as all of them.
    """
    for head in CLASS_HEAD.finditer(code):
        body, count = class_body(code, head.end()), 0
        for declaration in declarations_of(body):
            names = DATA_MEMBER.findall(declaration)
            kind = (["", ""] + declaration.split())[-2] if names else "?"
            is_private = kind and re.search(rf"\bstruct {re.escape(kind)}\s*;", body.partition("private:")[2])
            wrapped = class_body(code, re.compile(rf"\bstruct {kind}\s*{{").search(code, head.end()).end()) if is_private else ")"
            count += len(names) if ")" in wrapped else wrapped.count(";")
        yield code.count("\n", 0, head.start()) + 1, head.group(1), count


def namespace_violations(path, code):
    """(line, what is wrong) of each namespace that does not agree with the place of a file in services."""
    parts = path.split("/")
    if parts[0] != "services" or len(parts) < 3:
        return
    expected = "es::" + {"shared": parts[2], "onboard": "client"}.get(parts[1], parts[1])  # onboard is a part of the command line
    for match in re.finditer(r"^namespace (es\b[\w:]*) \{", code, flags=re.M):
        # A specialisation of a template of es::json must stand in that namespace.
        if not f"{match[1]}::".startswith(f"{expected}::") and match[1] != "es::json":
            yield code.count("\n", 0, match.start()) + 1, f"the namespace of this directory is {expected}, or one inside it"


def file_violations(root, path):
    with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
        text = file.read()
    lines = text.split("\n")
    code = without_comments_and_strings(text)
    if len(lines) - 1 > MAX_FILE_LINES:
        yield len(lines) - 1, f"a file has at most {MAX_FILE_LINES} lines, this one {len(lines) - 1}"
    if path.endswith(".h") and "#pragma once" not in text:
        yield 1, "a header starts with #pragma once"
    for number, line in enumerate(lines, 1):
        include = INCLUDE.match(line)
        if include:
            target = include.group(2)
            exists = os.path.isfile(os.path.join(root, target))
            if not exists and target.split("/")[0] not in SOURCE_DIRECTORIES:
                # Foreign, unless it is a file in the same directory that is named without the directory.
                exists = False if os.path.isfile(os.path.join(root, os.path.dirname(path), target)) else None
            why = include_violation(path, include.group(1), target, exists)
            if why:
                yield number, why
        if UNFINISHED.search(line):
            yield number, "unfinished work is an issue, not a comment"
    yield from namespace_violations(path, code)
    for pattern, directories, instead in BANNED:
        if not any(path.startswith(directory + "/") for directory in directories):
            continue
        if path.startswith(EXEMPT.get(pattern, ())):
            continue
        for match in re.finditer(pattern, code):
            yield code.count("\n", 0, match.start()) + 1, f"'{match.group(0).strip()}' is banned here: {instead}"
    if not path.startswith("tests/"):
        for number, length in long_functions(code):
            yield number, f"a function has at most {MAX_FUNCTION_LINES} lines, this one {length}"
        for number, name, count in data_members(code):
            limit = (MAX_DATA_MEMBERS_OF_ALGORITHM | MAX_DATA_MEMBERS_OF_UNSPLIT).get(name, MAX_DATA_MEMBERS)
            if count > limit:
                yield number, f"a class has at most {limit} data members, {name} has {count}; split the class, not its file"


def build_files(root):
    for top in SOURCE_DIRECTORIES:
        for directory, directories, names in os.walk(os.path.join(root, top)):
            directories.sort()
            if "CMakeLists.txt" in names:
                yield os.path.relpath(os.path.join(directory, "CMakeLists.txt"), root)


def linked_libraries(text):
    """(line, library) of all libraries that targets link; DEPS become es_<name>."""
    text = re.sub(r"#[^\n]*", "", text)
    for call in re.finditer(r"\b(es_module|es_unit_test|es_program|target_link_libraries)\s*\(([^)]*)\)", text):
        function, words = call.group(1), list(re.finditer(r"\S+", call.group(2)))
        named = 2 if function == "es_program" else 1  # es_program(NAME DIRECTORY LIBS...)
        kind = None if function in ("es_module", "es_unit_test") else "LIBS"
        for word in words[named:]:
            name = word.group(0)
            if name in ("DEPS", "LIBS", "ONLY", "EXCEPT", "SOURCES"):
                kind = name
            elif name not in ("PUBLIC", "PRIVATE", "INTERFACE") and kind in ("DEPS", "LIBS"):
                line = text.count("\n", 0, call.start(2) + word.start()) + 1
                yield line, "es_" + name if kind == "DEPS" else name


def libraries_of_tests(root):
    """Libraries that tests/ defines for several tests. They may link only core, too."""
    names = set()
    for path in build_files(root):
        if path.startswith("tests/"):
            with open(os.path.join(root, path), encoding="utf-8") as file:
                text = file.read()
            names |= set(re.findall(r"\badd_library\(\s*(es_\w+)", text))
            names |= {"es_" + name for name in re.findall(r"\bes_module\(\s*(\w+)", text)}
    return names


def build_file_violations(root, path, test_libraries):
    """The rules for includes also apply to the libraries that a target links."""
    parts = path.split("/")
    module = parts[1] if parts[0] == "core" and len(parts) == 3 else None
    pure = parts[0] == "tests" and (parts[1] in PURE_TESTS or core_module_of_test(parts))
    if not (module in CORE or pure):
        return
    with open(os.path.join(root, path), encoding="utf-8") as file:
        text = file.read()
    for line, library in linked_libraries(text):
        other = library[len("es_"):] if library.startswith("es_") else None
        # If services has a module with the same name, the library of core has a prefix.
        other = None if other is None or other in DAEMON else other.removeprefix("core_")
        if library == "tp_fmt":
            continue
        if other not in CORE and not (pure and library in test_libraries):
            yield line, f"{'/'.join(parts[:-1])} links only core, not {library}"
        elif module and other != module and other not in CORE[module]:
            yield line, f"core/{module} may not link core/{other}"


def missing_sources(root, path):
    """The quick tier does not configure the fuzz targets, which name their sources one by one."""
    with open(os.path.join(root, path), encoding="utf-8") as file:
        for number, line in enumerate(file, 1):
            for source in re.findall(r"(?<![^\s(])(?:core|platform|services|tests)/[\w/]+\.cpp", line):
                if not os.path.exists(os.path.join(root, source)):
                    yield number, f"{source} does not exist"


def violations(root):
    """[(path, line, what is wrong)] of the whole tree."""
    found = [(path, line, why) for path in source_files(root) for line, why in file_violations(root, path)]
    test_libraries = libraries_of_tests(root)
    for path in build_files(root):
        found += [(path, line, why) for line, why in build_file_violations(root, path, test_libraries)]
        found += [(path, line, why) for line, why in missing_sources(root, path)]
    for path in documents(root):
        found += [(path, line, why) for line, why in document_violations(root, path)]
    return found


def notes(root):
    """Things that need a reason but are not a violation, one line each."""
    wide, wide_files = 0, 0
    for path in source_files(root):
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
            lines = file.read().split("\n")
        count = sum(len(line) > PREFERRED_COLUMNS for line in lines)
        wide, wide_files = wide + count, wide_files + (count > 0)
        if len(lines) > PREFERRED_FILE_LINES:
            yield f"note: {path} has {len(lines)} lines; one concept a file"
    if wide:
        yield f"note: {wide} lines in {wide_files} files are wider than {PREFERRED_COLUMNS} columns; ./dev format wraps them"


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else "."
    found = violations(root)
    for path, line, why in found:
        print(f"{path}:{line}: {why}")
    for note in notes(root):
        print(note)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
