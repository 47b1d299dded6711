"""--adopt and the networks of a Docker on the same board (docs/guide/start/migrate.md)."""
import os
import re
import shutil
import subprocess

import pytest

from lib.archives import busybox_layer
from lib.docker_engine import engine_environment
from lib.lab import CACHE
from lib.waiting import wait_for

FILE = """
services:
  app:
    image: busybox
    command: sleep 1d
    stop_grace_period: 0s
    volumes: [/cache]
    networks: {default: {}, front: {ipv4_address: 172.29.0.9}}
networks:
  default: {ipam: {config: [{subnet: 172.28.0.0/24}]}}
  front: {external: true}
"""


@pytest.fixture
def sh(lab):
    """Runs a script on the board, in the project's directory, and returns all that it prints."""
    if shutil.which("docker-compose", path=f"{CACHE}/bin") is None:
        pytest.skip("no Docker Compose here (./dev tools e2e; it needs micromamba)")
    board = lab.form(("m1",), (), with_image=False)
    project = os.path.dirname(lab.write("wiki/compose.yaml", FILE))
    home = f"{lab.directory}/docker"
    environment = [*engine_environment(os.path.realpath(f"{CACHE}/host-programs"), home), f"DOCKER_HOST=unix://{home}/socket"]
    board.machine.start(*environment, "dockerd", "--data-root", f"{home}/data", "--exec-root", f"{home}/run", "-p", f"{home}/pid",
                        "-H", f"unix://{home}/socket", "--storage-driver", "vfs", output=subprocess.DEVNULL)

    def run(script, code=0):
        start = f'exec 2>&1; cd {project}; PATH=$PATH:{CACHE}/bin; edgeswarm() {{ {lab.binary} -H unix://{board.socket_path} "$@"; }}; '
        result = board.machine.run(*environment, "bash", "-ec", start + script, check=False)
        assert result.returncode == code, result.stdout
        return result.stdout
    wait_for("Docker", lambda: "bridge" in run("docker network ls || true"), 60, 0.5)
    run(f"docker import {lab.write('busybox.tar.gz', busybox_layer(lab)[0])} busybox")
    return run


def test_named_commands_let_the_project_in(sh):
    sh("docker network create --subnet 172.29.0.0/24 front; docker-compose up -d; docker-compose exec -T app touch /cache/index")
    sh("docker run -d --name proxy --network front busybox sleep 1d; docker run -d --name stranger busybox sleep 1d; docker-compose stop")
    probe = "edgeswarm network create --subnet 172.28.0.0/24 probe && edgeswarm network rm probe || true"
    wait_for("the node to notice Docker's bridge", lambda: "overlaps" in sh(probe), 30, 1)
    for flag in ("--dry-run", ""):
        refusal = sh(f"edgeswarm stack deploy --adopt {flag}", 1)
        assert "proxy, in network front" in refusal and "stranger" not in refusal, refusal
    assert sh("edgeswarm volume ls -q; edgeswarm image ls -q") == ""
    removal, creation = re.findall("`(.*?)`", refusal.splitlines()[-1])
    assert "also cuts proxy off" in refusal, refusal
    way_back = "\n".join(re.findall("^  (docker .*)", refusal, re.M)).replace("docker compose", "docker-compose")
    sh(f"{removal}\n{way_back}\ndocker-compose stop; docker network connect front proxy")
    sh(removal)
    wait_for("the subnet, before the node's next poll", lambda: "overlaps" not in sh(f"{creation} || true"), 3)
    sh("edgeswarm stack deploy --adopt")
    assert sh("edgeswarm exec wiki_app ls /cache") == "index\n"
