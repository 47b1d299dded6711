"""Receivers that refuse a message, that ignore a heartbeat, or that have unusual certificates."""
import contextlib
import pathlib
import subprocess

import pytest

from lib.lan import SWITCH_ADDRESS
from lib.status import problems
from lib.waiting import wait_for
from lib.webhooks import Webhooks

P256, P521 = (f"ec -pkeyopt ec_paramgen_curve:{name}" for name in ("P-256", "P-521"))
CONSTRAINED = f"{P256} -addext nameConstraints=critical,permitted;IP:10.0.0.0/255.0.0.0"
# Mbed TLS 3.6.7. The keys from the root to the server, the order in which they are sent, the one in certs.d, and the error.
CHAINS = {
    "self-signed": ([P256], [0], 0, ""),
    "only the server's own": ([P256, P256, P256], [2, 1], 2, ""),
    "intermediates": (4 * [P256], [3, 2, 1], 0, ""),
    "missing intermediate": (3 * [P256], [2], 0, "unknown authority"),
    "untrusted": (3 * [P256], [2, 1, 0], None, "unknown authority"),
    "out of order": (4 * [P256], [3, 1, 2], 0, "out of order"),
    "P-521 root": ([P521, P256], [1], 0, "P-521"),
    "P-521 intermediate": ([P256, P521, P256], [2, 1], 0, "P-521"),
    "P-521 server": ([P521], [0], 0, "P-521"),
    "Ed25519 root": (["ed25519", P256], [1], 0, "Ed25519"),
    "Ed25519 server": (["ed25519"], [0], 0, "Ed25519"),
    "RSA-PSS server": (["rsa-pss"], [0], 0, "RSA-PSS"),
    "name constraints": ([CONSTRAINED, P256], [1], 0, "name constraints"),
}


@pytest.fixture(scope="module")
def hooks(lab):
    with contextlib.closing(Webhooks(lab)) as started:
        lab.form(("m1",), (), started.daemon_flags)
        yield started


def test_unknown_check(lab, hooks):
    lab["m1"].es("alert", "add", "beat", "--heartbeat", "5m", "--url", f"{hooks.url}/deleted")
    lab["m1"].expect_refusal("no such check", "alert", "test")
    lab["m1"].es("alert", "rm", "beat")


def test_long_message(lab, hooks):
    """ntfy without attachments refuses 4,096 bytes."""
    hooks.start_ntfy()
    lab["m1"].es("alert", "add", "phone", "--after", "15s", "--url", f"{hooks.ntfy_url}/site")
    names = [f"service{letter}" for letter in "abcdefghijklmn"]
    for name in names:
        lab["m1"].es("service", "create", "-d", "--name", name, "--constraint", "node.labels.a==b", "busybox")
    wait_for("all names", lambda: all(name in said for said in [str(hooks.ntfy_messages("site"))] for name in names), 90, 1)
    lab["m1"].es("alert", "rm", "phone")
    lab["m1"].es("service", "rm", *names)


def test_job_has_failed_until_it_succeeds(lab, hooks):
    board = lab["m1"]
    board.es("service", "create", "-d", "--name", "job", "--mode", "replicated-job", "--restart-condition", "none", "--schedule", "@yearly",
             "busybox", "sh", "-c", "until [ -s /code ]; do sleep 0.1; done; exit $(cat /code)")
    for code in (1, 0):
        board.es("service", "run", "-d", "job")
        wait_for("the run", lambda: board.call("exec", "job", "true").returncode == 0)
        assert (("task-failed", "job") in problems(board)) == (code == 0)
        board.call("exec", "job", "sh", "-c", f"echo {code} >/code")
        wait_for("its outcome", lambda code=code: (("task-failed", "job") in problems(board)) == (code == 1))


def test_only_manager_keeps_losing_its_power(lab, hooks):
    board = lab["m1"]
    board.es("alert", "add", "power", "--url", f"{hooks.url}/power")
    starts = pathlib.Path(board.data_dir, "unclean-starts")
    for count in "123":
        wait_for("the count", lambda count=count: starts.exists() and starts.read_text() == count)
        board.power_off()
        board.power_on()
    hooks.wait_for("/power", "check its power supply")
    board.es("alert", "rm", "power")


@pytest.mark.parametrize("name", CHAINS)
def test_certificates(lab, hooks, name):
    keys, sent, trusted, error = CHAINS[name]
    for number, key in enumerate(keys):
        issuer = f"-CA {number - 1}.crt -CAkey {number - 1}.key" if number else ""
        subprocess.run(f"openssl req -x509 -nodes -config /dev/null -subj /CN={number} -newkey {key} -keyout {number}.key "
                       f"-out {number}.crt {issuer} -addext basicConstraints=CA:{str(number != sent[0]).upper()} "
                       f"-addext subjectAltName=IP:{SWITCH_ADDRESS}".split(),
                       cwd=lab.directory, check=True, capture_output=True)
    texts = [pathlib.Path(lab.directory, f"{number}.crt").read_text() for number in range(len(keys))]
    pathlib.Path(hooks.certificate).write_text("" if trusted is None else texts[trusted])
    hooks.use_certificate(lab.write("chain", "".join(texts[number] for number in sent)), f"{lab.directory}/{sent[0]}.key")
    lab["m1"].es("alert", "add", "tls", "--url", hooks.url)
    result = lab["m1"].call("alert", "test", "tls")
    lab["m1"].es("alert", "rm", "tls")
    assert result.returncode == bool(error) and error in result.stderr, result.stderr
