"""A bundle that is not sealed carries no value from `.env`, from an env_file or from the environment, unless a flag allows that."""
import json
import os
import subprocess

import pytest

PASSWORD = "tulip-7-anvil"
FILES = {".env": f"PASSWORD={PASSWORD}\nTAG=1\nPORT=8080\nDIRECTORY=/srv\nEMPTY=\n", "db.env": f"OTHER={PASSWORD}\n",
         "labels": "a=${PASSWORD}\n", "conf/.env": f"INNER={PASSWORD}\n", "plain/file": "text",
         "tls/key.pem": "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----\n" % ("A" * 64)}
PRIVATE = {
    "environment": {"environment": {"A": "${PASSWORD}"}},
    "list": {"environment": ["A=x${PASSWORD:-none}"]},
    "shell": {"environment": {"A": "${FROM_SHELL}"}},
    "passed on": {"environment": ["PASSWORD"]},
    "nested default": {"command": "run ${MISSING:-${PASSWORD}}"},
    "health check": {"healthcheck": {"test": ["CMD", "login", "$PASSWORD"]}},
    "label": {"deploy": {"labels": {"a": "${PASSWORD}"}}},
    "env_file": {"env_file": "db.env"},
    "label_file": {"label_file": "labels"},
    "bound project": {"volumes": [".:/app:ro"]},
    "bound file": {"volumes": ["./.env:/app/settings:ro"]},
    "bound directory": {"volumes": ["./conf:/conf"]},
    "config of a variable": {"/configs": {"c": {"environment": "PASSWORD"}}},
    "config with content": {"/configs": {"c": {"content": "a=${PASSWORD}"}}},
    "config of the file": {"/configs": {"c": {"file": ".env"}}},
    "volume option": {"volumes": ["v:/v"], "/volumes": {"v": {"driver_opts": {"type": "nfs", "device": ":/a", "o": "addr=${PASSWORD}"}}}},
    "literal password": {"environment": {"DB_PASSWORD": PASSWORD}},
    "bound private key": {"volumes": ["./tls:/tls:ro"]},
    "config with a private key": {"/configs": {"c": {"file": "tls/key.pem"}}},
    "job": {"/jobs": {"j": {"image": "busybox", "triggers": {"manual": True}, "command": "echo ${PASSWORD}"}}},
}
PUBLIC = {
    "image, port and path": {"image": "busybox:${TAG}", "ports": ["${PORT}:80"], "volumes": ["${DIRECTORY}/data:/data"]},
    "defaults": {"environment": {"A": "${MISSING:-none}", "B": "${EMPTY}", "C": "${PASSWORD:+set}", "D": "$$PASSWORD", "MISSING": None}},
    "no passwords": {"environment": {"DB_PASSWORD_FILE": "name", "TOKEN": "/run/token", "USE_SECRET": "true", "PASSWORD": ""}},
    "other files": {"volumes": ["./plain:/plain:ro"]},
    "service that is off": {"profiles": ["debug"], "environment": ["PASSWORD"]},
}


@pytest.fixture(scope="module")
def create(lab):
    """Returns a function that bundles a service with these keys; those that begin with / are at the top level."""
    def run(*args):
        return subprocess.run([lab.binary, *args], cwd=f"{lab.directory}/shop", capture_output=True, text=True, check=False,
                              env={"HOME": lab.directory, "PATH": os.environ["PATH"], "FROM_SHELL": PASSWORD})

    def create(keys, *flags):
        service = {"image": "busybox", **{key: value for key, value in keys.items() if key[0] != "/"}}
        top = {key[1:]: value for key, value in keys.items() if key[0] == "/"}
        lab.write("shop/compose.yaml", json.dumps({"services": {"web": service, "other": {"image": "busybox"}}, **top}))
        return run("bundle", "create", "-s", "shop=compose.yaml", *flags, "../shop.bundle")
    for name, text in FILES.items():
        lab.write(f"shop/{name}", text)
    assert run("bundle", "key").returncode == 0
    return create


@pytest.mark.parametrize("name", PRIVATE)
def test_refused_without_the_flag(create, name):
    refused = create(PRIVATE[name])
    assert refused.returncode != 0 and "--public-env" in refused.stderr and PASSWORD not in refused.stderr, refused.stderr
    allowed = create(PRIVATE[name], "--public-env")
    assert allowed.returncode == 0, allowed.stderr


@pytest.mark.parametrize("name", PUBLIC)
def test_needs_no_flag(lab, create, name):
    made = create(PUBLIC[name])
    assert made.returncode == 0, made.stderr
    with open(f"{lab.directory}/shop.bundle", "rb") as bundle:
        assert PASSWORD.encode() not in bundle.read()
