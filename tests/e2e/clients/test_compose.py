"""`edgeswarm stack` does what `docker stack` does. Shells and groff accept the generated files."""
import glob
import os
import shutil
import subprocess

import pytest

from lib.documents import flatten
from lib.lab import ROOT
from lib.waiting import wait_for

pytestmark = pytest.mark.docker(26)


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    lab.write("variables", "# a comment\nZ=0\nM=from a file\n")
    lab.file = shutil.copy(f"{ROOT}/tests/lib/every_key.yaml", lab.directory)
    return lab


def specifications(board):
    return flatten({one["Spec"]["Name"]: one["Spec"] for kind in ("services", "secrets", "configs") for one in board.get("/" + kind)})


@pytest.fixture(scope="module")
def stack(lab):
    """Docker's client has deployed the stack `s`, which has every key."""
    lab["m1"].docker("stack", "deploy", "-d", "-c", lab.file, "s")


def test_same_specs_as_docker(lab, stack):
    """Both clients make the same of every key, and so does the output of `stack config`."""
    board = lab["m1"]
    wanted, tasks = specifications(board), board.wait_running("s_small", 1)
    for path in (lab.file, lab.write("ours.yaml", board.es("stack", "config", "-c", lab.file)),
                 lab.write("theirs.yaml", board.docker("stack", "config", "--skip-interpolation", "-c", lab.file))):
        result = board.call("stack", "deploy", "-d", "-c", path, "s")
        assert result.returncode == 0, result.stderr
        assert path != lab.file or "which a deployed service keeps" in result.stdout, result.stdout
        seen = specifications(board)
        kept = {one for one in seen - wanted if "KeepSource" in str(one)}  # Only our client keeps the addresses of clients.
        assert kept and seen - kept == wanted, (f"{sorted(wanted - seen)} from {path}", sorted(seen - wanted))
    # Not the version: a manager shows the status of its own tasks before it is committed.
    assert [(task["ID"], task["Status"]) for task in board.running("s_small")] == [(task["ID"], task["Status"]) for task in tasks]
    for args in (("ls",), ("services", "-q", "s"), ("ps", "-q", "s")):
        assert sorted(board.es("stack", *args).split()) == sorted(board.docker("stack", *args).split())


def test_incomplete_stack_refused(lab, stack):
    """A stack that lacks something changes nothing."""
    board = lab["m1"]
    before = specifications(board), board.es("network", "ls")
    for kind in ("secrets", "configs", "networks"):
        text = f"services: {{a: {{image: busybox}}, b: {{image: busybox, {kind}: [x]}}}}\n{kind}: {{x: {{external: true}}}}"
        board.expect_refusal(f":2: {kind}.x: ", "stack", "deploy", "-c", "-", "t", input=text)
    board.expect_refusal("/dev/zero", "stack", "deploy", "-c", "/dev/zero", "t")
    assert (specifications(board), board.es("network", "ls")) == before


def test_replace(lab):
    """--prune waits for the new services, unless they need a port; a service may run only once."""
    board, args = lab["m1"], ("stack", "deploy", "--prune", "--detach=false", "-c", "-", "once")
    text = "services: {NAME: {image: busybox, command: 'true', restart: on-failure, ports: [81:80/TCP]}}\n---\n"
    for name in "ab":
        board.es(*args, input=text.replace("NAME", name))
    board.expect_refusal("fluentd", *args, input="services: {c: {image: busybox, logging: {driver: fluentd}}}")
    assert [one["Name"] for one in board.json_lines("stack", "services", "once")] == ["once_b"]
    board.es("stack", "rm", "once")


def test_prune(lab, stack):
    """.env, several files, --prune and rm."""
    board = lab["m1"]
    lab.write("two/.env", "export COUNT='2' # tasks\n")
    first = lab.write("two/a.yaml", "services: {new: {image: busybox, init: true, command: sleep 1d}}")
    second = lab.write("two/b.yaml", "services: {new: {deploy: {replicas: $COUNT}}}")
    board.es("stack", "deploy", "--prune", "--detach=false", "--resolve-image", "never", "-c", first, "-c", second, "s")
    assert [(one["Name"], one["Replicas"]) for one in board.json_lines("stack", "services", "s")] == [("s_new", "2/2")]
    board.es("stack", "rm", "s")
    assert specifications(board) == set()
    assert board.es("network", "ls", "-q", "-f", "label=com.docker.stack.namespace") == ""
    wait_for("the end of all tasks", lambda: not board.task_ids())


def test_completion(lab):
    """Bash, fish and zsh complete commands, flags and names."""
    board = lab["m1"]
    board.es("service", "create", "-d", "--replicas", "0", "--name", "weather", "busybox")
    board.es("volume", "create", "wares")
    assert board.es("completion", "words", "volume", "rm", "wa") == "wares"
    environment = {"PATH": f"{lab.directory}:{os.environ['PATH']}", "HOME": lab.directory, "EDGESWARM_HOST": f"unix://{board.socket_path}"}
    for line, wanted in (("stack dep", "deploy"), ("service create --with", "--with-registry-auth"), ("service ps wea", "weather")):
        for shell, script in (
                ("bash", f"source <(edgeswarm completion bash); COMP_LINE='edgeswarm {line}'; COMP_POINT=${{#COMP_LINE}}; "
                         f"COMP_WORDS=($COMP_LINE); COMP_CWORD={len(line.split())}; "
                         f"_edgeswarm edgeswarm {line.split()[-1]}; echo $COMPREPLY"),
                ("fish", f"edgeswarm completion fish | source; complete -C 'edgeswarm {line}'"),
                ("zsh", "zmodload zsh/zpty; zpty z zsh -f; "
                        "zpty -w z 'bindkey -e; autoload compinit; compinit -u; source <(edgeswarm completion zsh); echo REA\"\"DY'; "
                        f"zpty -r z out '*READY*'; zpty -w z $'edgeswarm {line}\\t EN\"\"D\\001echo '; "
                        "zpty -r z out '*END*'; echo $out")):
            assert wanted in subprocess.run([shell, "-c", script], env=environment, capture_output=True, text=True,
                                            timeout=60, check=False).stdout


def test_manual(lab):
    """Groff reads every manual page without a warning."""
    subprocess.run([lab.binary, "manual", f"{lab.directory}/man"], check=True)
    result = subprocess.run(["groff", "-k", "-man", "-ww", "-Tutf8", "-P-cbou", *glob.glob(f"{lab.directory}/man/*")],
                            capture_output=True, text=True, check=True)
    assert result.stderr == ""
    for text in ("--compose-file", "--registry-mirror"):
        assert text in result.stdout
    with open(f"{lab.directory}/man/edgeswarm.1", encoding="utf-8") as overview:
        assert "edgeswarm-daemon" not in overview.read()
