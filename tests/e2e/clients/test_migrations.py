"""config/examples/notes, as docs/guide/run/deploy.md ships it: PostgreSQL, dbmate, and a client that loses no request."""
import contextlib
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

from lib.debian_images import make_image, make_node_image, make_python_image
from lib.docker_engine import laptop_engine
from lib.lab import ROOT
from lib.status import problems
from lib.tasks import stop
from lib.waiting import wait_for

pytestmark = pytest.mark.story

# Stores notes through each board, and prints each response, or what went wrong. The pause keeps a request open most of the time.
CLIENT = """
import http.client, itertools, signal, sys, time
stops = []
signal.signal(signal.SIGTERM, lambda *_: stops.append(1))
for address in itertools.takewhile(lambda _: not stops, itertools.cycle(sys.argv[1:])):
    try:
        connection = http.client.HTTPConnection(address, 8080, timeout=30)
        connection.request("POST", "/", headers={"Content-Length": "4"})
        time.sleep(0.1)
        connection.send(b"note")
        print(connection.getresponse().read().decode().strip(), flush=True)
    except (OSError, http.client.HTTPException) as error:
        print(f"{error!r} from {address} at {time.strftime('%X')}", flush=True)
        time.sleep(0.1)
"""


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ("w1",), with_image=False)
    lab.load_everywhere(make_image(lab, "library/postgres:15-alpine"))
    lab.project = pathlib.Path(shutil.copytree(f"{ROOT}/config/examples/notes", f"{lab.directory}/project"))
    with laptop_engine(lab) as environment, pytest.MonkeyPatch.context() as patch:
        for name, value in {**environment, "DB_PASSWORD": "hush", "USER": "ci"}.items():
            patch.setenv(name, value)
        patch.delenv("SUDO_USER", raising=False)
        subprocess.run(["docker", "import", make_python_image(lab), "python:3-slim"], check=True)
        subprocess.run(["docker", "import", make_node_image(lab), "node:22-alpine"], check=True)
        git(lab, "init")
        status, said = push(lab)
        assert status == 0 and said.count("Building") == 1, said
        yield lab


def git(lab, *args):
    return subprocess.check_output(["git", "-c", "user.name=ci", "-c", "user.email=ci@example.com", *args], cwd=lab.project, text=True)


def push(lab, *flags):
    """Commits the project, and runs the deploy command of the guide's job for CI."""
    git(lab, "add", ".")
    git(lab, "commit", "--allow-empty", "-m", "edit")
    (command,) = re.findall(r"run: edgeswarm (.*)", pathlib.Path(ROOT, "docs/guide/run/deploy.md").read_text())
    result = lab["m1"].call(*command.split(), *flags, cwd=lab.project, timeout=300)
    return result.returncode, result.stdout + result.stderr


def edit_server(lab, **constants):
    path = lab.project / "server.py"
    for name, value in constants.items():
        path.write_text(re.sub(f"(?m)^{name} = .*", f"{name} = {value}", path.read_text()))


def add_migration(lab, number, statements):
    (lab.project / f"migrations/{number:04}.sql").write_text(f"-- migrate:up\n{statements}\n-- migrate:down\n")


def query(lab, statement):
    """Returns the words of the result."""
    return lab["m1"].es("exec", "notes_db", "psql", "-h", "/tmp", "-U", "postgres", "-XAtqc", statement).split()


@contextlib.contextmanager
def client(lab, *versions):
    """All requests during the block must succeed, and come from these versions. The last one serves at the end."""
    path = pathlib.Path(lab.directory, "client.log")
    with path.open("w") as log:
        program = lab.lan.machine.start("python3", "-c", CLIENT, *(board.ip for board in lab.boards.values()), output=log)

    def seen():
        return [re.sub(r"^version (\d+): \d+$", r"\1", line) for line in path.read_text().splitlines()]
    try:
        wait_for("a response", seen)
        yield
        count = len(seen())
        wait_for("ten more responses", lambda: len(seen()) > count + 10, 60)
    finally:
        stop(program, signal.SIGTERM)
    assert set(seen()) == set(versions) and set(seen()[-10:]) == {versions[-1]}
    print(f"{len(seen())} requests")


def expect_failure(lab, *parts):
    with client(lab, "2"):
        status, said = push(lab)
    git(lab, "revert", "--no-edit", "HEAD")
    assert status == 1 and all(part in said for part in (*parts, "went back to release 2")), said
    assert not problems(lab["m1"])


def test_good_release(lab):
    edit_server(lab, VERSION=2)
    add_migration(lab, 2, "ALTER TABLE notes ADD COLUMN author text;")
    with client(lab, "1", "2"):
        status, said = push(lab)
    assert status == 0, said
    release = lab["m1"].json_lines("stack", "history", "notes")[-1]
    assert (release["User"], release["Commit"]) == ("ci", git(lab, "rev-parse", "--short", "HEAD").strip())


def test_failing_migration(lab):
    edit_server(lab, VERSION=3)
    add_migration(lab, 3, "ALTER TABLE ntoes ADD COLUMN title text;")
    expect_failure(lab, "notes_migrate", 'relation "ntoes" does not exist')


def test_crashing_build(lab):
    edit_server(lab, VERSION="four")
    expect_failure(lab, "notes_web", "NameError")


def test_unhealthy_build(lab):
    edit_server(lab, VERSION=5, PORT=8001)
    expect_failure(lab, "notes_web", "Connection refused")


def test_rollback(lab):
    with client(lab, "2", "1"):
        lab["m1"].es("stack", "rollback", "notes", "1", timeout=120)


def test_command_with_the_secrets_and_networks_of_a_service(lab):
    listing = lab["m1"].es("stack", "run", "notes_migrate", "dbmate", "status")
    assert "[X] 0001.sql" in listing and "0002.sql" not in listing, listing


def test_older_build_accepts_a_newer_schema(lab):
    lab["m1"].es("stack", "run", "notes_migrate", "dbmate", "--no-dump-schema", "migrate")
    assert query(lab, "SELECT version FROM schema_migrations ORDER BY 1") == ["0001", "0002"]


def test_migration_goes_on_after_a_power_cut(lab):
    def wait_for_the_middle():
        wait_for("a waiting migration", lambda: query(lab, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 120, 0.5)

    query(lab, "CREATE TABLE gate AS SELECT 'closed'")
    edit_server(lab, VERSION=6)
    add_migration(lab, 3, """
        CREATE TABLE halves AS SELECT 1 AS half;
        DO $$ BEGIN WHILE EXISTS (SELECT FROM gate) LOOP PERFORM pg_sleep(0.5); END LOOP; END $$;
        INSERT INTO halves VALUES (2);""")
    status, said = push(lab, "--detach")
    assert status == 0, said
    wait_for_the_middle()
    for board in lab.boards.values():
        board.power_off()
    for board in lab.boards.values():
        board.power_on()
    wait_for_the_middle()
    query(lab, "DELETE FROM gate")
    wait_for("the release to succeed", lambda: lab["m1"].json_lines("stack", "history", "notes")[-1]["Outcome"] == "succeeded", 120, 0.5)
    with client(lab, "6"):
        assert query(lab, "SELECT half FROM halves ORDER BY 1") == ["1", "2"]
        assert query(lab, "SELECT version FROM schema_migrations ORDER BY 1") == ["0001", "0002", "0003"]


def test_unchanged_build_sends_nothing(lab):
    status, said = push(lab)
    assert status == 0 and "Sent" not in said and "Updating" not in said, said
    assert "the step runs again" in said, said
