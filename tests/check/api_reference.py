#!/usr/bin/env python3
"""Writes docs/internals/formats/api.md from the routes of /edgeswarm/v1 and the field lists in services/shared/schema.

usage: api_reference.py

The descriptions are the comments of the structs and of their members. test_api_reference.py fails if the page is out of date.
"""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/internals/formats/api.md"
ACCESS = {"kAnyNode": "any node", "kManager": "a manager", "kLinearizable": "a manager"}
SCALARS = {"bool": "boolean", "std::string": "string", "double": "number", "WallTime": "time", "Labels": "object of strings",
           "Duration": "nanoseconds", "json::Json": "JSON", "Stack": "[stacks](bundle.md#stacks)"}
ALIASES = {"HostPaths": "std::vector<HostPath>"}
INTRODUCTION = """# The API at /edgeswarm/v1

<!-- tests/check/api_reference.py writes this page from the field lists in services/shared/schema. -->

The daemon serves these routes beside Docker's Engine API, on the same socket:

    curl --unix-socket /run/edgeswarm/docker.sock http://localhost/edgeswarm/v1/overview

A newer version may add members, so ignore those that you do not know. A member marked *optional* is absent if it has no
value. In the objects about boards and their readings, members that are zero, false or empty are absent, too. Times are in
RFC 3339 format. Not every route has a field list yet, so the bodies of some are not described here.

## Errors

An error has the members `message`, which is for people and may change, and `reason`. Scripts should use the HTTP status
and the [reason](#reason). Docker's routes have this member, too. It is absent if the error has no reason of its own.
"""


def headers(*directories):
    return [path.read_text() for directory in directories for path in sorted((ROOT / directory).glob("*.h"))]


def prose(comments):
    return " ".join(text.strip() for text in re.findall(r"//(.*)", comments or "")).replace("|", "\\|")


def definitions(texts):
    """The structs with a field list, and the enumerations with names: {name: (comment, body, text of the header)}."""
    pattern = r"^((?://.*\n)*)(?:struct|enum class) (\w+)\b[^;{\n]*\{((?s:.*?))(?:^\};|(?<=\w)\s?\};$)"
    return {found[2]: (prose(found[1]), found[3], text) for text in texts for found in re.finditer(pattern, text, re.M)}


class Page:
    def __init__(self):
        self.own = definitions(headers("services/shared/schema"))
        self.known = definitions(headers("core/base", "core/model", "core/wire")) | self.own
        self.pending = [name for name, (_, body, _) in self.own.items() if "kFields" in body] + ["Reason", "Channel", "UpdateChannel"]

    def type_text(self, kind):
        kind = ALIASES.get(kind, kind)
        if wrapper := re.fullmatch(r"std::(optional|vector|map)<(?:std::string, )?(.*)>", kind):
            texts = {"optional": "{}, optional", "vector": "list of {}", "map": "object of {}"}
            return texts[wrapper[1]].format(self.type_text(wrapper[2]))
        if re.fullmatch(r"u?int\d+_t", kind):
            return "integer"
        if kind.endswith("Id") and kind != "BundleId":
            return "ID"
        if kind in SCALARS:
            return SCALARS[kind]
        name = kind.split("::")[-1]
        if values := self.plain_values(name):
            return "one of " + ", ".join(f'`"{word}"`' for word in values)
        if name not in self.pending:
            self.pending.append(name)
        return f"[{name}](#{name.lower()})"

    def struct_rows(self, body):
        """Members of one type share a row if their names need no explanation."""
        rows = {}
        for name, member in re.findall(r'field\(\d+,\s*"(\w+)",\s*&\w+::(\w+)[,)]', body):
            found = re.search(rf"((?:^  //.*\n)*)^  ([\w:<>, ]+) {member}(?: = [^;]*)?;( *//.*)?", body, re.M)
            meaning = prose(found[1] + (found[3] or ""))
            rows.setdefault((self.type_text(found[2]), meaning, name if meaning else None), []).append(f"`{name}`")
        yield "| member | type | meaning |\n|---|---|---|"
        yield from (f"| {', '.join(names)} | {kind} | {meaning} |" for (kind, meaning, _), names in rows.items())

    def enum_values(self, name):
        """{value: meaning} of an enumeration."""
        _, body, text = self.known[name]
        names = re.search(rf"enum_names\({name}\) \{{(.*?)\n\}}", text, re.S)[1]
        return {word: prose((re.search(rf"\b{value}\b[^,\n]*,( *//.*)", body) or ("", ""))[1])
                for value, word in re.findall(r'EnumName\{(?:\w+::)?(\w+),\s*"(.*?)"\}', names)}

    def plain_values(self, name):
        """The values of an enumeration that explains none of them, and so needs no section. Empty for any other type."""
        values = {} if "kFields" in self.known[name][1] else self.enum_values(name)
        return [] if any(values.values()) else list(values)

    def enum_rows(self, name):
        yield "| value | meaning |\n|---|---|"
        yield from (f"| `{word}` | {meaning} |" for word, meaning in self.enum_values(name).items())

    def sections(self):
        for name in self.pending:  # grows with each type that a member has
            comment, body, _ = self.known[name]
            rows = self.struct_rows(body) if "kFields" in body else self.enum_rows(name)
            yield f"### {name}\n\n" + (comment + "\n\n" if comment else "") + "\n".join(rows) + "\n"


def route_lists():
    routes = [found for path in (ROOT / "services").rglob("*.cpp")
              for found in re.findall(r'Route\{"(\w+)",\s*"/edgeswarm/v1(.*?)",\s*(?:api::)?Access::(\w+)', path.read_text())]
    lists = dict.fromkeys(ACCESS.values(), "")
    for method, path, access in sorted(routes, key=lambda one: one[1::-1]):
        lists[ACCESS[access]] += f"    {method} {path.replace('{...}', '{}').replace('{}', 'NAME')}\n"
    return "## Routes\n" + "".join(f"\n{server.capitalize()} serves these:\n\n{lines}" for server, lines in lists.items())


def page_text():
    return "\n".join([INTRODUCTION, route_lists(), "## Documents\n", *Page().sections()])


if __name__ == "__main__":
    PAGE.write_text(page_text())
