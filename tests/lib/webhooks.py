"""Receivers of alerts on the LAN's switch, with HTTPS: one that records its requests, and a real ntfy."""
import collections
import http.server
import json
import os
import ssl
import subprocess
import threading
import time

from .lan import SWITCH_ADDRESS
from .waiting import wait_for

Request = collections.namedtuple("Request", "at method path headers body")
PORT, NTFY_PORT = 8443, 8444


class Webhooks:
    """Create it before the boards, and give them `daemon_flags`. A path that begins with /hang gets no response."""
    url = f"https://{SWITCH_ADDRESS}:{PORT}"
    ntfy_url = f"https://{SWITCH_ADDRESS}:{NTFY_PORT}"

    def __init__(self, lab):
        self.lab = lab
        self.requests = []
        self.certificate = lab.write(f"certs/{SWITCH_ADDRESS}:{PORT}/ca.crt", "")
        self._key = lab.write("webhooks.key", "")
        self.daemon_flags = ("--certs-dir", os.path.join(lab.directory, "certs"))
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=hooks", "-keyout", self._key,
                        "-addext", f"subjectAltName=IP:{SWITCH_ADDRESS}", "-out", self.certificate], check=True, capture_output=True)
        os.symlink(f"{SWITCH_ADDRESS}:{PORT}", os.path.join(lab.directory, f"certs/{SWITCH_ADDRESS}:{NTFY_PORT}"))
        requests, hooks = self.requests, self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                requests.append(Request(time.monotonic(), self.command, self.path, self.headers, body))
                if self.path.startswith("/hang"):
                    self.rfile.read()
                    return
                self.send_response(302 if self.path.startswith("/moved") else 200)
                self.send_header("Location", "/elsewhere")
                text = b"OK (not found)" if self.path.startswith("/deleted") else b""  # as Healthchecks documents
                self.send_header("Content-Length", len(text))
                self.end_headers()
                self.wfile.write(text)
            do_GET = do_POST

            def log_message(self, *_):
                pass

        class Server(http.server.ThreadingHTTPServer):
            def server_bind(self):  # the base class looks its name up
                self.socket.bind(self.server_address)

            def finish_request(self, request, address):
                super().finish_request(hooks.context.wrap_socket(request, server_side=True), address)

            def handle_error(self, *_):  # a board has lost its power
                pass

        self.use_certificate(self.certificate, self._key)
        self._server = lab.lan.machine.in_network(lambda: Server((SWITCH_ADDRESS, PORT), Handler))
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def use_certificate(self, chain, key):
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(chain, key)

    def close(self):
        self._server.shutdown()
        self._server.server_close()

    def at(self, path, since=0):
        return [one for one in self.requests if one.path.startswith(path) and one.at >= since]

    def texts(self, path, since=0):
        """The texts of the messages with the default body."""
        return [json.loads(one.body)["text"] for one in self.at(path, since)]

    def wait_for(self, path, text, since=0, timeout=60):
        """Returns the first request that has the text."""
        def find():
            found = [one for one in self.at(path, since) if text in one.path + one.body]
            assert found, [one.body or one.path for one in self.at(path, since)]
            return found[0]
        return wait_for(f"{text!r} at {path}", find, timeout)

    def start_ntfy(self):
        self.lab.lan.machine.start("ntfy", "serve", "--listen-http", "", "--listen-https", f"{SWITCH_ADDRESS}:{NTFY_PORT}",
                                   "--key-file", self._key, "--cert-file", self.certificate, output=subprocess.DEVNULL)
        wait_for("ntfy", lambda: self._ntfy("v1/health"))

    def ntfy_messages(self, topic):
        return [json.loads(line) for line in self._ntfy(f"{topic}/json?poll=1").splitlines()]

    def _ntfy(self, path):
        return self.lab.lan.machine.run("curl", "-sf", "--noproxy", "*", "--cacert", self.certificate, f"{self.ntfy_url}/{path}",
                                        check=False).stdout
