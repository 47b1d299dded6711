"""docs/guide/run/https.md with Caddy from conda-forge: what a client at the floating address sees of an update and of power cuts."""
import contextlib
import http.client
import os
import pathlib
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.guide import Reader
from lib.lab import CACHE, ROOT
from lib.lan import PREFIX
from lib.waiting import TIMEOUT_SCALE, wait_for

CADDY = f"{CACHE}/bin/caddy"
SITE = f"{PREFIX}.50"
MAX_GAP_S = 5


@pytest.fixture(scope="module")
def lab(lab):
    if not os.path.exists(CADDY):
        pytest.skip("no Caddy here (./dev tools e2e; it needs micromamba)")
    manager = lab.form(("m1", "m2", "m3"), ())
    manager.es("swarm", "update", "--floating-addr", f"{SITE}/24")
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7300 -subj /CN=site "
                   "-keyout root.key -out root.crt".split(), cwd=lab.directory, check=True, capture_output=True)
    for name in ("root.crt", "root.key"):
        manager.es("secret", "create", name, f"{lab.directory}/{name}")
    loader = "/lib64/ld-linux-x86-64.so.2"
    program = lab.write("program.yaml", "services: {caddy: {image: busybox, volumes: "
                        f"['{CADDY}:/bin/caddy:ro', '{os.path.realpath(loader)}:{loader}:ro']}}}}")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SITE", SITE)
        manager.es("stack", "deploy", "-c", f"{ROOT}/config/examples/https/compose.yaml", "-c", program, "site", timeout=120)
    return lab


class Client:
    """Sends requests as long as its `with` block runs, each on a new connection, and checks the certificates."""

    def __init__(self, lab, timeout_s):
        self._lab, self._timeout_s = lab, timeout_s
        self._tls = ssl.create_default_context(cafile=f"{lab.directory}/root.crt")
        self._is_over, self._thread = threading.Event(), ThreadPoolExecutor(1)
        self.answered_at, self.failures = [], []
        self._in_a_row = 0

    def _send(self):
        while not self._is_over.wait(0.03):
            try:
                with contextlib.closing(http.client.HTTPSConnection(SITE, timeout=self._timeout_s, context=self._tls)) as connection:
                    connection.request("GET", "/")
                    if (body := connection.getresponse().read()) != b"hello\n":
                        raise OSError(body)
                self.answered_at.append(time.monotonic())
                self._in_a_row += 1
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))
                self._in_a_row = 0

    def wait_for_answers(self):
        self._in_a_row = 0
        wait_for("30 answers in a row", lambda: self._in_a_row >= 30, 60)

    def __enter__(self):
        self._thread.submit(self._lab.lan.machine.in_network, self._send)
        try:
            self.wait_for_answers()
        except BaseException:
            self.__exit__()
            raise
        self.answered_at, self.failures = self.answered_at[-1:], []
        return self

    def __exit__(self, *_):
        self._is_over.set()
        self._thread.shutdown()


def test_the_page_shows_the_example():
    for _, block in Reader.sections("run/https.md")["On a LAN, with your own root"]:
        name, text = block.removeprefix("# ").split("\n", 1)
        assert pathlib.Path(ROOT, "config/examples/https", name).read_text().endswith(text), name


@pytest.mark.parametrize("service", ["site_web", "site_caddy"])
def test_update(lab, service):
    with Client(lab, 10) as client:
        lab["m1"].es("service", "update", "--force", service, timeout=120)
        client.wait_for_answers()
    assert not client.failures


@pytest.mark.parametrize("name", ["m1", "m2", "m3"])
def test_power_cut(lab, name):
    with Client(lab, 1) as client:
        lab[name].power_off()
        client.wait_for_answers()
    gap_s = max(later - earlier for earlier, later in zip(client.answered_at, client.answered_at[1:]))
    print(f"without {name}, the longest gap was {gap_s:.1f} s")
    lab[name].power_on()
    lab.wait_ready(list(lab.boards), 3)
    lab[name].wait_running("site_caddy", 3, 90)
    lab[name].wait_running("site_web", 2, 90)
    assert gap_s <= MAX_GAP_S * TIMEOUT_SCALE
