"""Finds structs, enumerations and constants in the text of the sources. It relies on the layout that clang-format gives them."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
TYPE = re.compile(r"^( *)(struct|class|enum)(?: class)? (\w+)(?: : \w+)? \{(?:(.*)\};|((?s:.*?))^\1\};)", re.M)


def product_sources():
    """{path: text}"""
    return {str(path.relative_to(ROOT)): path.read_text() for top in ("core", "platform", "services")
            for path in sorted((ROOT / top).rglob("*")) if path.suffix in (".h", ".cpp")}


def one_line(code):
    return " ".join(code.split())


class Declarations:
    """The name of a type has its namespaces, except for `es` and anonymous ones."""

    def __init__(self, sources):
        self.code = {path: re.sub(r"(?m)(^| +)//( .*)?$", "", text) for path, text in sources.items()}
        self.structs, self.enums, self.paths = {}, {}, {}
        for path, code in self.code.items():
            for scope, text in re.findall(r"^namespace es(?:::(\S+))? \{(.*?)(?=^namespace es\b|\Z)", code, re.M | re.S):
                self._add_types(path, scope and scope + "::", text)

    def _add_types(self, path, scope, text):
        for _, kind, name, short_body, body in TYPE.findall(text):
            if "kFields" in self.structs.get(scope + name, ""):  # Another file has a private type of the same name.
                continue
            (self.enums if kind == "enum" else self.structs)[scope + name] = short_body or TYPE.sub("", body)
            self.paths[scope + name] = path
            self._add_types(path, f"{scope}{name}::", body)

    def fields(self, struct):
        """[(number, name in JSON, member)]"""
        found = re.findall(r'\bfield\(\s*(\d+),\s*([^,]+),\s*&\w+::(\w+)', self.structs[struct.split("<")[0]])
        return [(int(number), one_line(name).replace('"', ""), member) for number, name, member in found]

    def members(self, struct):
        """{member: (type, initializer)}. The initializer is empty if it is zero or absent."""
        found = re.findall(r"^ +(?!static |return |using )(\w[\w:<>, ]*)\s+(\w+)(?: =\s([^;]*)|(\{[^;]*))?;", self.structs[struct], re.M)
        return {member: (kind.strip(), "" if value in ("0", "false", "{}") else one_line(value or braces))
                for kind, member, value, braces in found}

    def values(self, enum):
        """[(number, enumerator, name in JSON or None)]"""
        names = re.search(rf"enum_names\({enum.split('::')[-1]}\) \{{(.*?)\}};", self.code[self.paths[enum]], re.S)
        words = dict(re.findall(r'\{(?:\w+::)*(k\w+),\s*(".*?")\}', names[1] if names else ""))
        values, number = [], -1
        for enumerator, given in re.findall(r"(\w+)(?: =\s+([^,]+))?", self.enums[enum]):
            number = number + 1 if not given else ord(given[1]) if given[0] == "'" else int(given, 0)
            values.append((number, enumerator, words.get(enumerator)))
        return values

    def resolve(self, name, user):
        """The full name of the type that the struct `user` calls `name`, or None."""
        scopes = user.split("::")
        candidates = ("::".join([*scopes[:count], name]) for count in range(len(scopes), -1, -1))
        return next((one for one in candidates if one in self.paths), None)

    def constants(self, pattern, directories):
        """[(name, expression)] of those whose name matches."""
        return [(name, one_line(value)) for path, code in self.code.items() if path.startswith(directories)
                for name, value in re.findall(rf"^constexpr [^=(\n]* ({pattern}) =\s([^;]*);", code, re.M)]
