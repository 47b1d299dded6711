"""The way in and the way back of docs/guide/start/migrate.md, with Docker Compose and PostgreSQL."""
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.debian_images import make_image
from lib.docker_engine import laptop_engine
from lib.lab import CACHE, ROOT
from lib.waiting import TIMEOUT_SCALE, wait_for

pytestmark = pytest.mark.story

FILE = """
services:
  db:
    image: postgres:15-alpine
    environment: {POSTGRES_PASSWORD_FILE: /password}
    stop_signal: SIGINT
    restart: always
    volumes: [db:/var/lib/postgresql/data, ./password:/password:ro]
  papers: {image: busybox, command: sleep 1d, stop_grace_period: 0s, volumes: [./consume:/consume, /cache]}
volumes: {db: {}}
"""


@pytest.fixture(scope="module")
def sh(lab):
    """Runs a script in the project's directory. The boards see the files of Docker at its data-root."""
    if shutil.which("docker-compose", path=f"{CACHE}/bin") is None:
        pytest.skip("no Docker Compose here (./dev tools e2e; it needs micromamba)")
    board = lab.form(("m1",), ("w1",), with_image=False)
    project = os.path.dirname(lab.write("shop/compose.yaml", FILE))
    lab.write("shop/password", "hush")
    lab.write("etc/docker/daemon.json", json.dumps({"data-root": f"{lab.directory}/docker/201/data"}))
    lab["w1"].machine.run("mount", "-t", "overlay", "-o", f"lowerdir={lab.directory}/etc:/etc", "none", "/etc")
    with laptop_engine(lab) as environment:
        def run(script, code=0):
            script = f'edgeswarm() {{ {lab.binary} -H unix://{board.socket_path} "$@"; }}; ' + script
            script = script.replace("docker compose", "docker-compose")
            result = subprocess.run(["bash", "-ec", script.replace("sudo ", "")], cwd=project, env=environment, text=True,
                                    timeout=180 * TIMEOUT_SCALE,
                                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            assert result.returncode == code, result.stdout
            return result.stdout.strip()
        # This Docker cannot read OCI archives, but it can read what edgeswarm saves.
        run(f"edgeswarm image load -i {make_image(lab, 'library/postgres:15-alpine')}; "
            "edgeswarm image save postgres:15-alpine | docker load; "
            "edgeswarm image rm postgres:15-alpine; docker compose up -d")
        yield run


def sql(sh, runner, statement):
    wait_for("PostgreSQL", lambda: sh(f"{runner} pg_isready -h 127.0.0.1 || ! docker compose logs db"), 90, 0.5)
    return sh(f"{runner} env PGPASSWORD=hush psql -h 127.0.0.1 -U postgres -Atqc '{statement}'")


def restart_policy(sh):
    return sh("docker inspect -f {{.HostConfig.RestartPolicy.Name}} shop-db-1")


def commands_below(heading):
    section = pathlib.Path(ROOT, "docs/guide/start/migrate.md").read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
    return "\n".join(line for line in section.splitlines() if line.startswith("    "))


def test_refusals(lab, sh):
    sql(sh, "docker compose exec -T db", "create table t as select generate_series(1, 500)")
    sh("docker compose exec -T papers touch /cache/index")
    for stack in ("shop", "other"):
        assert "Docker has volume shop_db on w1" in sh(f"edgeswarm stack deploy {stack}", 1)
    assert "Docker is still running" in sh("edgeswarm stack deploy --adopt", 1)
    lab.write("shop/external.yaml", "volumes: {db: {external: true}}")
    assert "it is external" in sh("edgeswarm stack deploy -c compose.yaml -c external.yaml shop", 1)
    sh("docker compose stop")
    lab.write("shop/home.yaml", "services: {papers: {volumes: [%s/consume:/consume]}}" % lab.directory)
    assert "under Docker it binds" in sh("edgeswarm stack deploy --adopt -c compose.yaml -c home.yaml", 1)
    small = f"{lab['m1'].data_dir}/volumes"
    assert "no room" in sh(f"mkdir -p {small}; export -f edgeswarm; unshare -m bash -c "
                           f"'mount -t tmpfs -o size=8m none {small}; edgeswarm stack deploy --adopt'", 1)
    assert "Would copy" in sh("edgeswarm stack deploy --adopt --dry-run")
    assert restart_policy(sh) == "always"
    assert sh("edgeswarm volume ls -q; edgeswarm image ls -q; edgeswarm service ls -q") == ""


def test_way_in(lab, sh):
    state = f"find {lab.directory}/docker/201/data/volumes -printf '%p %C@\\n'; docker images -q; docker ps -aq"
    before = sh(state)
    sh(commands_below("The way in"))
    assert sql(sh, "edgeswarm exec shop_db", "insert into t values (0); select count(*) from t") == "501"
    assert sh(state) == before and restart_policy(sh) == "no"
    assert sh("edgeswarm stack deploy shop").count("is unchanged") == 2
    found = sh("touch consume/letter; edgeswarm exec shop_papers find /cache /consume -type f")
    assert found.split() == ["/cache/index", "/consume/letter"]
    assert "runs in place" in sh("cp -r . ../copy; cd ../copy; edgeswarm stack deploy shop", 1)


def test_way_back(sh):
    sh(commands_below("The way back"))
    assert sql(sh, "docker compose exec -T db", "select count(*) from t") == "501"
    assert restart_policy(sh) == "always"
