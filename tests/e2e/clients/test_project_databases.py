"""A database in a project's directory runs on the laptop and on the board. A deploy brings the edits beside it, and none of its files."""
import glob
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.debian_images import POSTGRES, library_path
from lib.lab import CACHE

PYTHON = "/usr/bin/python3 -c"
REDIS = """redis-server --port 0 --unixsocket $SOCKET --appendonly yes --dir . & until redis-cli -s $SOCKET ping | grep PONG; do :; done
redis-cli -s $SOCKET set $ROW 1; [ $ROW != laptop ] || redis-cli -s $SOCKET bgrewriteaof
until redis-cli -s $SOCKET info | grep aof_rewrite_in_progress:0; do :; done; redis-cli -s $SOCKET shutdown; wait"""
# Each script adds $ROW to the database in the current directory.
WRITERS = {
    "sqlite": f"""{PYTHON} "import os, sqlite3; db = sqlite3.connect('app.db')
db.executescript('pragma journal_mode = wal; create table $ROW(a)'); os._exit(0) if '$ROW' == 'laptop' else db.close()" """,
    "leveldb": f"""{PYTHON} "import plyvel; plyvel.DB('.', create_if_missing=True).put(b'$ROW', b'1')" """,
    "redis": REDIS,
    "postgresql": """[ $ROW != first ] || initdb -N .; chmod 700 .
{ echo "create table $ROW()"; [ $ROW != laptop ] || printf '%s\\n' 'create database new' 'alter system set port = 1'; } |
postgres --single -F -D . postgres""",
}


@pytest.fixture(scope="module")
def board(lab):
    return lab.form(("m1",), ())


def write_row(kind, directory, row):
    """PostgreSQL refuses root, so the script is another user in a user namespace."""
    root = f"{CACHE}/examples"
    environment = {"PATH": f"{root}{POSTGRES}/bin:{root}/usr/bin:/usr/bin:/bin", "LD_LIBRARY_PATH": library_path(), "ROW": row,
                   "PYTHONPATH": f"{root}/usr/lib/python3/dist-packages", "SOCKET": "../socket"}
    script = f"redis-server() {{ exec -a redis-server redis-check-rdb \"$@\"; }}; {WRITERS[kind]}"
    subprocess.run(["unshare", "--net", "--map-user=65534", "bash", "-ec", script], cwd=directory, env=environment, check=True, timeout=120)


def contents(directory):
    return {str(path.relative_to(directory)): path.is_file() and hash(path.read_bytes()) for path in pathlib.Path(directory).rglob("*")}


@pytest.mark.parametrize("kind", WRITERS)
def test_database(lab, board, kind):
    app = {"image": "busybox", "command": "sleep 1d", "stop_grace_period": "0s", "volumes": ["./data:/data"]}
    deploy = ("stack", "deploy", "-c", lab.write(f"{kind}/compose.yaml", json.dumps({"services": {"app": app}})), kind)
    laptop = f"{lab.directory}/{kind}/data"
    os.mkdir(laptop)
    write_row(kind, laptop, "first")
    lab.write(f"{kind}/data/settings", "1")
    board.es(*deploy, timeout=120)
    (volume,) = glob.glob(f"{board.data_dir}/volumes/{kind}_data-*/_data")
    write_row(kind, volume, "board")
    write_row(kind, laptop, "laptop")
    lab.write(f"{kind}/data/settings", "2")
    shutil.copy("/bin/true", f"{laptop}/program")
    before = contents(volume)
    result = board.call(*deploy, timeout=120)
    assert result.returncode == 0 and "neither arrive nor go" in " ".join(result.stderr.split()), result
    assert contents(volume) == {**before, **{name: contents(laptop)[name] for name in ("settings", "program")}}
    board.es("stack", "rollback", kind, timeout=120)
    assert contents(volume) == before


def test_written_while_it_stops(lab, board):
    """Redis without a log writes only when it ends, which is after the deploy has first looked."""
    app = {"image": "busybox", "command": "sh -c 'trap \"cp /dev/null /data/dump; exit\" TERM; sleep 1d & wait'", "volumes": ["./d:/data"]}
    deploy = ("stack", "deploy", "-c", lab.write("late/compose.yaml", json.dumps({"services": {"app": app}})), "late")
    board.es(*deploy)
    lab.write("late/d/journal", "\0")
    assert "neither arrive nor go: ./d/journal" in " ".join(board.call(*deploy).stderr.split())
    assert board.es("exec", "late_app", "ls", "/data") == "dump"
