#!/usr/bin/env python3
"""Records the requests that a client makes of the examples and of the differential projects (README.md). Run it as root.

usage: tests/data/record_requests.py PROGRAM
"""
import json
import lzma
import pathlib
import random
import sys
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from differential import projects  # noqa: E402
from lib.lab import ROOT  # noqa: E402
from lib.recorded_requests import RECORDING, request_of  # noqa: E402

# The examples ask for these.
VARIABLES = ("SITE=192.0.2.9\nDB_PASSWORD=tulip\nBACKUP_DIR=/srv/backups\nBACKUP_NODE=pi-1\nMETER=/dev/ttyUSB0\nPORT=2201\n"
             "SERVER=anna@192.0.2.8\nBOARD=pi-1\n")
OWNERS_FILES = {".env": VARIABLES, "key": "a key", "known_hosts": "a host"}


def all_projects() -> Iterator[tuple[str, dict[str, str]]]:
    for example in sorted(pathlib.Path(ROOT, "config/examples").glob("*/compose.yaml")):
        paths = sorted(path for path in example.parent.rglob("*") if path.is_file())
        yield example.parent.name, OWNERS_FILES | {str(path.relative_to(example.parent)): path.read_text() for path in paths}
    fragments = projects.PROCESS + projects.LIFE + projects.NAMES + projects.PORTS + projects.FILES
    dice = random.Random(0)
    choices = [[[one]] * 3 for one in fragments] + [[dice.sample(fragments, 6) for _ in range(3)] for _ in range(60)]
    for number, choice in enumerate(choices):
        files = projects.files_of({"document": projects.document_of(choice), "edition": 1})
        yield f"drawn-{number}", {name: text.replace("PROJECT", "shop").replace('"IMAGE"', '"app:1"') for name, text in files.items()}


def main(program: str) -> None:
    recorded = {}
    for name, files in all_projects():
        try:
            recorded[name] = {"files": files, "request": request_of(str(pathlib.Path(program).resolve()), files)}
        except AssertionError as refusal:
            print(f"{name} is left out: {str(refusal).strip().splitlines()[-1]}")
    RECORDING.write_bytes(lzma.compress(json.dumps(recorded).encode()))


if __name__ == "__main__":
    main(*sys.argv[1:])
