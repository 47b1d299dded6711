#!/usr/bin/env python3
"""Freezes a bundle with each kind of bound path, and the service that it makes (README.md). Run it as root.

usage: EDGESWARM=PROGRAM tests/data/freeze_bundle.py COMMIT
"""
import pathlib
import subprocess
import sys

DATA = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(DATA.parent))

from lib import frozen_bundle  # noqa: E402
from lib.lab import Lab  # noqa: E402


def main(commit: str) -> None:
    target = DATA / "bundles" / commit
    target.mkdir(parents=True)
    with Lab() as lab:
        def bundle(*words: str) -> str:
            return subprocess.check_output([lab.binary, "bundle", *words], text=True, cwd=lab.directory)
        for path, text in {**frozen_bundle.FILES, "compose.yaml": frozen_bundle.COMPOSE}.items():
            lab.write(f"paths/{path}", text)
        (target / "edgeswarm.conf").write_text(bundle("key", "key").lstrip())
        bundle("create", "--key", "key", "-s", "paths=paths/compose.yaml", str(target / "paths.bundle"))
        lab.form(("m1",), ())
        (target / "service.json").write_text(frozen_bundle.apply(lab["m1"], str(target)))


if __name__ == "__main__":
    main(*sys.argv[1:])
