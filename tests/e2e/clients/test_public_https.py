"""A reader follows docs/guide/run/https.md for a public domain. Pebble on the switch stands for Let's Encrypt, and really
checks the name."""
import json
import pathlib
import shutil
import socket
import ssl
import subprocess
import time

import pytest

from lib.debian_images import make_caddy_image
from lib.guide import Reader
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.status import status
from lib.waiting import wait_for

pytestmark = pytest.mark.story

PAGE = "run/https.md"
NAME, ADDRESS = "www.example.com", f"{PREFIX}.50"


class Pebble:
    """`certificate` is that of its own API, and `root` the one from which it issues."""
    url = f"https://{SWITCH_ADDRESS}:14000/dir"

    def __init__(self, lab, hosts_file):
        self.certificate, key, self._log = (lab.write(f"pebble/{name}", "") for name in ("api.crt", "api.key", "log"))
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=pebble", "-keyout", key,
                        "-addext", f"subjectAltName=IP:{SWITCH_ADDRESS}", "-out", self.certificate], check=True, capture_output=True)
        settings = lab.write("pebble/settings", json.dumps({"pebble": {
            "listenAddress": f"{SWITCH_ADDRESS}:14000", "managementListenAddress": f"{SWITCH_ADDRESS}:15000",
            "certificate": self.certificate, "privateKey": key, "httpPort": 80, "tlsPort": 443}}))
        with open(self._log, "ab") as log:
            lab.lan.machine.start("unshare", "--mount", "sh", "-ec", f"mount --bind {hosts_file} /etc/hosts; pebble -config {settings}",
                                  output=log, environment={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"})
        self.root = lab.write("pebble/root.crt", wait_for("Pebble", lambda: lab.lan.machine.run(
            "curl", "-sf", "--noproxy", "*", "--cacert", self.certificate, f"https://{SWITCH_ADDRESS}:15000/roots/0", check=False).stdout))

    def issued(self):
        return pathlib.Path(self._log).read_text().count("Issued certificate")


@pytest.fixture(scope="module")
def reader(lab):
    for program in ("caddy", "curl", "pebble"):
        if shutil.which(program) is None:
            pytest.skip(f"no `{program}` here (./dev tools e2e)")
    manager = lab.form(("m1", "m2", "m3"), ())
    made = Reader(lab, "laptop")
    with open(made.hosts_file, "a") as hosts:
        hosts.write(f"{ADDRESS} {NAME}\n")
    lab.pebble = Pebble(lab, made.hosts_file)
    lab.load_everywhere(make_caddy_image(lab, trusted=lab.pebble.certificate))
    made.environment = {"EDGESWARM_HOST": f"unix://{manager.socket_path}", "CURL_CA_BUNDLE": lab.pebble.root}
    made.replacements = {"192.168.1.50": ADDRESS}
    made.file_replacements = {"https://acme-v02.api.letsencrypt.org/directory": Pebble.url}
    return made


def served_certificate(lab):
    """Waits for the page, and returns the serial number of its certificate, which must be valid for the name."""
    def fetch():
        context = ssl.create_default_context(cafile=lab.pebble.root)
        try:
            with socket.create_connection((ADDRESS, 443), 2) as plain, context.wrap_socket(plain, server_hostname=NAME) as connection:
                serial = connection.getpeercert()["serialNumber"]
                connection.sendall(f"GET / HTTP/1.0\r\nHost: {NAME}\r\n\r\n".encode())
                return connection.makefile("rb").read().endswith(b"\r\n\r\nhello\n") and serial
        except OSError as error:
            raise AssertionError(repr(error)) from None
    return wait_for("the page", lambda: lab.lan.machine.in_network(fetch), 120, 0.3)


def test_certificate(lab, reader):
    reader.follow(PAGE, "Give the cluster an address")
    reader.before_command = lambda command: "logs" in command and served_certificate(lab)
    reader.follow(PAGE, "For a public domain")
    assert lab.pebble.issued() == 1


def test_new_task_keeps_the_certificate(lab, reader):
    before = served_certificate(lab)
    lab["m1"].es("service", "update", "--force", "public_caddy", timeout=120)
    assert served_certificate(lab) == before and lab.pebble.issued() == 1


def test_failover_keeps_the_certificate(lab, reader):
    def armed_owner():
        """Only once the mirror is newer than the certificate."""
        waited_s = time.monotonic() - served_at
        (volume,) = status(lab["m1"])["Volumes"]
        (copy,) = lab["m1"].get("/edgeswarm/v1/volumes/public_certificates/copies")
        return copy["FailoverArmed"] and volume.get("MirrorAgeSeconds", waited_s) + 1 < waited_s and lab[copy["Node"]]

    before, served_at = served_certificate(lab), time.monotonic()
    wait_for("an armed failover", armed_owner, 120, 0.5).power_off()
    assert served_certificate(lab) == before and lab.pebble.issued() == 1
