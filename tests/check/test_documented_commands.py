"""Every command and flag of edgeswarm in docs/guide exists. The reference is help.txt, which a unit test keeps current."""
import pathlib
import re

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = sorted(str(path.relative_to(ROOT / "docs/guide")) for path in (ROOT / "docs/guide").rglob("*.md"))
OPTION = re.compile(r"^  (?:(-\w),? |    )(--[\w-]+)?( ?[^ \n])?", re.M)
# Flags that a page rightly names although the help lacks them: a hidden one, those of zstd, and those that only Docker has.
NOT_IN_HELP = {"data/mirrors.md": ["--label-add"], "reference/limits.md": ["--long", "--ultra"],
               "reference/service-flags.md": ["--credential-spec", "--isolation"]}


def read_commands():
    """{name or alias: (usage, {flag: whether it takes a value})}. The name "" has the global flags."""
    commands = {}
    text = (ROOT / "tests/unit/cli/help.txt").read_text(encoding="utf-8")
    for name, body in re.findall(r"^\$ edgeswarm (.*?) ?--help\n((?:(?!\$ ).*\n)*)", text, re.M):
        flags = {flag: bool(value) for short, long, value in OPTION.findall(body) for flag in (short, long) if flag}
        aliases = re.findall(r"edgeswarm (.*)", "".join(re.findall(r"^Alias:\n((?:.+\n)+)", body, re.M)))
        if not name or "\nCommands:\n" not in body or "\nOptions:\n" in body:  # `backup` is both
            commands.update(dict.fromkeys([name, *aliases], (body.split("\n\n")[0], {**flags, "--help": False})))
    commands[""] = ("", commands["node unfence"][1])  # This command has only the global flags.
    keys = re.findall(r"^#([a-z-]+) = ", (ROOT / "config/edgeswarm.conf").read_text(encoding="utf-8"), re.M)
    commands["daemon"] = ("", {"--config": True, "--help": False, **{f"--{key}": True for key in keys}})
    return commands


COMMANDS = read_commands()
NOUNS = {name.split()[0] for name in COMMANDS if " " in name} - set(COMMANDS)


def take_flags(words, name, stops_at_argument):
    """Removes the flags of a command from `words`, and yields what is wrong with them."""
    flags = COMMANDS[name][1]
    while words and (words[0].startswith("-") or not stops_at_argument):
        word = words.pop(0)
        if not re.match(r"--?[a-zA-Z]", word):
            continue
        given = [word.split("=")[0]] if word.startswith("--") else [f"-{letter}" for letter in word[1:]]
        yield from (f"`edgeswarm {name}` has no flag {flag}" for flag in given if flag not in flags)
        if flags.get(given[-1]) and "=" not in word:
            del words[:1]


def name_in(words):
    return next((name for name in (" ".join(words[:2]), *words[:1]) if name and name in COMMANDS), None)


def faults_of(arguments):
    """What is wrong with the text after "edgeswarm"."""
    words = re.sub(r"'[^']*'|\"[^\"]*\"", "TEXT", arguments).split()
    yield from take_flags(words, "", True)
    if not words or not words[0][0].islower() or (words[0] in NOUNS and not "".join(words[1:2])[:1].islower()):
        return  # `edgeswarm COMMAND`, `edgeswarm node --help`
    if words[0] == "is":
        return  # a message, such as `edgeswarm is not installed`
    if (name := name_in(words)) is None:
        yield f"there is no command `edgeswarm {' '.join(words[:2])}`"
    else:
        yield from take_flags(words[len(name.split()):], name, "[ARG...]" in COMMANDS[name][0])


def faults_in(page):
    """What is wrong in the code blocks and code spans of a page."""
    page = page.replace("\\\n", " ")
    fenced = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
    lines = [line for language, block in fenced.findall(page) for line in block.splitlines()
             if language in ("", "sh") or re.match(r"[\w-]*\$ ", line)]
    prose = fenced.sub("", page)
    lines += re.findall(r"^ {4,}(\S.*)", prose, re.M)
    spans = [" ".join(span.split()) for span in re.findall(r"`([^`]+)`", prose)]
    for code in lines + spans:
        for arguments in re.findall(r"(?:^|\$ |\| |&& |\$\(|sudo |ssh \S+ )edgeswarm ([^|;&<>#)]*)", code):
            yield from faults_of(arguments)
    for span in spans:  # `service update --force`, `--force`
        if name_in(span.split()):
            yield from faults_of(span)
        elif (flag := re.match(r"--[\w-]+", span)) and not any(flag[0] in flags for _, flags in COMMANDS.values()):
            yield f"no command has the flag {flag[0]}"


@pytest.mark.parametrize("page", PAGES)
def test_page(page):
    faults = list(faults_in((ROOT / "docs/guide" / page).read_text(encoding="utf-8")))
    assert [fault.rpartition(" flag ")[2] for fault in faults] == NOT_IN_HELP.get(page, []), faults


def test_index():
    """The index links to every page."""
    index = (ROOT / "docs/guide/README.md").read_text(encoding="utf-8")
    assert [page for page in PAGES if f"]({page})" not in index] == ["README.md"]


@pytest.mark.parametrize("text, fault", [
    ("Run `edgeswarm service restart web`.", "no command `edgeswarm service restart`"),
    ("    sudo edgeswarm node ls --all\n", "has no flag --all"),
    ("    edgeswarm -H unix:///x service create --name a \\\n        --nosuch busybox\n", "has no flag --nosuch"),
    ("```console\npi-1$ docker save a | edgeswarm image load -z\n```\n", "has no flag -z"),
    ("Use `volume\nabandon --all`.", "has no flag --all"),
    ("Use `--nosuch`.", "no command has the flag --nosuch"),
    ("    edgeswarm service create --name a busybox httpd --its-own-flag\n", None),
    ("    journalctl -u edgeswarm -p warning\n", None),
])
def test_faults_are_found(text, fault):
    faults = list(faults_in(text))
    assert len(faults) == (fault is not None) and all(fault in one for one in faults), faults
