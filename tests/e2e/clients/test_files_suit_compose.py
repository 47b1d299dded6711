"""Docker Compose accepts each Compose file of the documents and the examples, so that people can develop with it."""
import os
import pathlib
import re
import subprocess
import textwrap

import pytest

from lib.lab import CACHE, ROOT

COMPOSE = f"{CACHE}/bin/docker-compose"
# A fenced or an indented block with the key `services`, or with `jobs` unless it is a workflow of GitHub.
BLOCK = re.compile(r"^```yaml\n(.*?)^```|^\n((?:(?:    [^\n]*)\n)+)", re.M | re.S)


def documented_files():
    for page in sorted(page for pattern in ("README.md", "docs/*.md", "docs/guide/**/*.md") for page in pathlib.Path(ROOT).glob(pattern)):
        for number, found in enumerate(BLOCK.finditer(page.read_text())):
            text = textwrap.dedent(found[1] or found[2])
            if re.search(r"^(services|jobs):", text, re.M) and "runs-on" not in text:
                yield pytest.param(text, id=f"{page.name}-{number}")


def check(directory, text):
    if not os.path.exists(COMPOSE):
        pytest.skip("Docker Compose is not installed")
    variables = {name: "/value" for name in re.findall(r"\$\{(\w+):\?", text)}
    done = subprocess.run([COMPOSE, "-p", "example", "-f", "-", "config", "-q", "--no-env-resolution"], input=text, cwd=directory,
                          env={"PATH": os.environ["PATH"], **variables}, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("text", documented_files())
def test_document(tmp_path, text):
    check(tmp_path, text)


@pytest.mark.parametrize("path", sorted(pathlib.Path(ROOT, "config/examples").glob("*/compose.yaml")), ids=lambda path: path.parent.name)
def test_example(path):
    check(path.parent, path.read_text())
