"""Logins in Docker's credential helpers: Debian's docker-credential-pass, and scripts that stand for other helpers."""
import base64
import json
import os
import pathlib
import subprocess
import tempfile

import pytest

from lib.lab import CACHE
from lib.registry import PASSWORD, USER, Registry


@pytest.fixture(scope="module")
def lab(lab):
    lab.private = Registry(lab)
    lab.form(("m1",), (), flags=lab.private.daemon_flags)
    lab.private_image = lab.private.push(lab.image(), "busybox:1")
    return lab


@pytest.fixture(autouse=True)
def helpers_in_path(lab, monkeypatch):
    monkeypatch.setenv("PATH", f"{lab.directory}/helpers:{CACHE}/pass/usr/bin:{os.environ['PATH']}")


@pytest.fixture
def password_store(monkeypatch):
    with tempfile.TemporaryDirectory() as home:  # the path of the agent's socket must be short
        monkeypatch.setenv("GNUPGHOME", home)
        monkeypatch.setenv("PASSWORD_STORE_DIR", f"{home}/store")
        subprocess.run("gpg --batch --passphrase '' --quick-gen-key anna future-default && pass init anna", shell=True, check=True)
        yield
        subprocess.run(["gpgconf", "--kill", "gpg-agent"], check=True)


def configure(lab, script="", **config):
    """Writes the helper `script` and config.json. Returns the path of the latter."""
    os.chmod(lab.write("helpers/docker-credential-script", f"#!/bin/sh\n{script}\n"), 0o755)
    path = pathlib.Path(lab["m1"].directory, "config.json")
    path.write_text(json.dumps(config))
    return path


def test_pass(lab, password_store):
    """Each client finds the login of the other one."""
    board = lab["m1"]
    config = configure(lab, credsStore="absent", credHelpers={lab.private.address: "pass"})
    for writer, reader in ((board.es, board.docker), (board.docker, board.es)):
        lab.private.log_in(writer)
        assert json.loads(config.read_text())["auths"] == {lab.private.address: {}}
        reader("pull", lab.private_image)
        board.es("logout", lab.private.address)
        board.expect_refusal("docker-credential-pass has none", "pull", lab.private_image)
    board.es("logout", lab.private.address)


@pytest.mark.parametrize("name, script, reason", [
    ("absent", "", "cannot find docker-credential-absent"),
    ("script", "echo credentials not found in native keychain; exit 1", "has none"),
    ("script", 'echo "$1 $(cat) is locked"; exit 1', "get https://index.docker.io/v1/ is locked"),
    ("script", """echo '{"Secret": "hush"}'; exit 3""", "exit code 3"),
    ("script", "echo hush", "is not JSON"),
    ("script", "exec yes hush", "more than 4 MiB")])
def test_failure_is_one_warning(lab, name, script, reason):
    configure(lab, script, credsStore=name)
    path = lab.write("public.yaml", "services: {a: {image: busybox}, b: {image: busybox}}")
    result = lab["m1"].call("stack", "deploy", "--dry-run", "--with-registry-auth", "-c", path, "public")
    assert result.returncode == 0 and result.stderr.count(reason) == 1 and "hush" not in result.stderr, result.stderr


def test_failure_stores_no_password(lab):
    config = configure(lab, "cat; exit 1", credsStore="script")
    result = lab.private.log_in(lab["m1"].call)
    assert result.returncode == 1 and "cannot store the login" in result.stderr and PASSWORD not in result.stderr, result.stderr
    assert "auths" not in config.read_text()


def test_login_in_the_file_still_counts(lab):
    configure(lab, credsStore="absent", auths={lab.private.address: {"auth": base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()}})
    lab["m1"].es("pull", lab.private_image)
