"""The rows of tests/data/fields.txt: all that the product stores or sends.

Numbers, types and defaults of the binary encoding come from the codec's tables in a program of the preset dev. So the list has
exactly what is encoded, also the types of anonymous namespaces, and none of the product is compiled again. The sources give the rest.
"""
import json
import re
import subprocess
import tempfile

from compiler import CLANG, LINK_FLAGS
from declarations import ROOT

ONLY_IN_TESTS = ("Sample", "CreateSample")  # core/state/sample.h
# Code writes these enumerations and constants without the codec, or as plain integers.
PLAIN_ENUMS = ("Errc", "layers::DeltaRecord", "layers::TarEntry::Kind", "mirrors::Record::Kind", "node::HolderPriority",
               "transport::FrameKind", "wire::WireType")
FORMAT_CONSTANTS = r"k\w*(?:Record|RecordPrefix|Field|AssociatedData)|k(?:Delta|Backup|KeyList|BootState)?Magic|k(?:Query|Reply)Kind"
# The field lists here are documents in JSON. Those of services/daemon are Docker's.
JSON_DIRECTORIES = ("services/shared/", "services/client/", "services/onboard/")
JSON_FORMS = {"Stack": "std::vector<specs::StackObject>"}  # The JSON of these types is that of another one.


def read_layouts(program):
    """{address: (name in C++, feature level, form, parts)}; print_layouts.cpp describes the last three."""
    table = subprocess.check_output(["nm", "--defined-only", "--no-sort", program], text=True)
    symbols = dict(re.findall(r"^(\w+) . (_ZN2es4wire8LayoutOfI\w*5valueE)$", table, re.M))
    assert symbols, f"{program} has no symbols; use the preset dev"
    names = subprocess.check_output(["c++filt", "--no-recurse-limit"], input="\n".join(symbols.values()), text=True)
    names = re.findall(r"LayoutOf<(.*?) ?>::value", re.sub(r"\bes::|\(anonymous namespace\)::", "", names))
    with tempfile.TemporaryDirectory() as directory:
        library = f"{directory}/print_layouts.so"
        subprocess.run([*CLANG, "-shared", "-fPIC", "-I.", "tests/check/print_layouts.cpp", *LINK_FLAGS, "-o", library],
                       cwd=ROOT, check=True)
        lines = subprocess.check_output([program], input="\n".join(symbols), env={"LD_PRELOAD": library}, text=True).splitlines()
    return {int(address, 16): (name, level, form, parts)
            for address, name, (level, form, *parts) in zip(symbols, names, map(json.loads, lines), strict=True)}


def type_text(layouts, address):
    """A variant has no name of its own, so its first two alternatives stand for it."""
    name, _, form, parts = layouts[address]
    if form == "shared":
        return type_text(layouts, parts[0])
    if form == "variant":
        return f"variant<{','.join(type_text(layouts, part) for part in parts[:2])},...>"
    if form in ("optional", "list", "map"):
        return f"{form}<{','.join(type_text(layouts, part) for part in parts)}>"
    return form if form == "string" or re.fullmatch(r"((un)?signed |long )*(char|short|int|long)", name) else name


def described(text, default="", level=0):
    return text + (f" = {default}" if default else "") + (f" since {level}" if level else "")


def enum_rows(declared, enum):
    for number, enumerator, word in declared.values(enum):
        yield f"{enum} {number}", f"{enumerator} {word or ''}".strip()


def binary_rows(declared, layouts):
    for address, (name, _, form, parts) in layouts.items():
        if form == "struct" and name not in ONLY_IN_TESTS:
            listed = declared.fields(name)
            assert [one[0] for one in listed] == [one[0] for one in parts], f"{name} differs from the program; run ./dev build"
            for (number, level, kind, default), (_, field, _) in zip(parts, listed):
                yield f"{name} {number}", described(f"{field} {type_text(layouts, kind)}", default, level)
        elif form == "variant":
            for number, part in enumerate(parts, 1):
                if layouts[part][0] not in ONLY_IN_TESTS:
                    yield f"{type_text(layouts, address)} {number}", described(type_text(layouts, part), level=layouts[part][1])
        elif "int" in form and type_text(layouts, address) not in (form, "bool", "Duration", "Instant", "WallTime"):
            yield from enum_rows(declared, name)


def json_rows(declared, encoded):
    """In JSON, a name takes the place of a number. `encoded`: the types that binary_rows() lists, with their names."""
    pending = [name for name in declared.structs if declared.paths[name].startswith(JSON_DIRECTORIES)]
    for name in pending:  # grows with each type that a member has
        if name in encoded:
            continue
        if name in declared.enums:
            yield from ((f"{name} {word}", "") for _, _, word in declared.values(name) if word)
            continue
        for _, field, member in declared.fields(name):
            kind, default = declared.members(name)[member]
            kind = re.sub(r"\w+", lambda word: JSON_FORMS.get(word[0], word[0]), kind)
            yield f'{name} "{field}"', described(re.sub(r"std::|_t\b| ", "", kind).replace("vector<", "list<"), default)
            pending += {declared.resolve(word, name) for word in re.findall(r"[\w:]+", kind)} - {None, *pending}


def field_rows(declared, layouts):
    """Yields (key, description)."""
    yield from binary_rows(declared, layouts)
    yield from json_rows(declared, {name for name, *_ in layouts.values()})
    for enum in PLAIN_ENUMS:
        yield from enum_rows(declared, enum)
    for name, value in declared.constants(f"{FORMAT_CONSTANTS}|kMinFeatureLevel", ""):
        yield f"constant {name}", value
