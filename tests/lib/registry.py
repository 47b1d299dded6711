"""Debian's docker-registry with TLS, on the switch of the LAN."""
import json
import os
import re
import subprocess

from .lan import SWITCH_ADDRESS
from .waiting import wait_for

USER, PASSWORD = "anna", "open-sesame"
PASSWORD_HASH = "$2b$04$4.NR7Z3IFsQYDVJnLKOTEean//pCFIzWPq.EuLgY/Ttxhuahqd5ga"  # bcrypt


class Registry:
    def __init__(self, lab, is_private=True, port=5000, key=("rsa:2048",), certified=SWITCH_ADDRESS):
        self.address = f"{SWITCH_ADDRESS}:{port}"
        self.daemon_flags = ("--certs-dir", f"{lab.directory}/certs.d")
        self.certificate = lab.write(f"certs.d/{self.address}/ca.crt", "")
        self._machine = lab.lan.machine
        self._log_path = lab.write(f"registry-{port}/log", "")
        directory = os.path.dirname(self._log_path)
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", *key, "-subj", "/CN=registry",
                        "-addext", f"subjectAltName=IP:{certified}", "-keyout", f"{directory}/key",
                        "-out", self.certificate], check=True, capture_output=True)
        settings = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": directory}},
                    "http": {"addr": self.address, "tls": {"certificate": self.certificate, "key": f"{directory}/key"}}}
        if is_private:
            users = lab.write(f"{directory}/users", f"{USER}:{PASSWORD_HASH}\n")
            settings["auth"] = {"htpasswd": {"realm": "lab", "path": users}}
        with open(self._log_path, "ab") as log:
            self._machine.start("docker-registry", "serve", lab.write(f"{directory}/settings", json.dumps(settings)),
                                output=log)
        wait_for("the registry", lambda: "listening on" in self._log())

    def _log(self):
        with open(self._log_path) as log:
            return log.read()

    def push(self, archive, name, *flags):
        """Returns the full name."""
        self._machine.run("skopeo", "--insecure-policy", "copy", "--dest-tls-verify=false", "--dest-creds",
                          f"{USER}:{PASSWORD}", *flags, f"oci-archive:{archive}", f"docker://{self.address}/{name}")
        return f"{self.address}/{name}"

    def log_in(self, client):
        """`client`: `board.es` or `board.docker`."""
        return client("login", "-u", USER, "--password-stdin", self.address, input=PASSWORD)

    def sent_blobs(self):
        """The bytes of each response with a blob, from the access log."""
        return [int(size) for size in re.findall(r'"GET /v2/\S+/blobs/\S+ \S+" 20\d (\d+)', self._log())]
