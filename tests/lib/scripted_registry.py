"""A registry whose responses a test can replace. It also tunnels, as a proxy does."""
import contextlib
import http.server
import select
import socket
import threading

from .archives import digest, config_and_manifest
from .lan import SWITCH_ADDRESS


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(OSError):
            if self.rfile.peek(1)[:1] == b"\x16":  # TLS
                self.wfile.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            else:
                super().handle()

    def log_message(self, *_):
        pass

    def do_GET(self):
        registry = self.server.registry
        registry.requests.append((self.path, self.headers))
        self.content = registry.contents.get(self.path.rpartition("/")[2])
        if registry.script(self):
            return
        if self.content is None:
            self.respond(404, b'{"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}')
        elif start := int(self.headers.get("Range", "bytes=0-")[6:-1]):
            size = len(self.content)
            self.respond(206, self.content[start:], {"Content-Range": f"bytes {start}-{size - 1}/{size}"})
        else:
            self.respond(200, self.content)

    def do_CONNECT(self):
        registry = self.server.registry
        registry.requests.append((self.path, self.headers))
        with registry.machine.in_network(lambda: socket.create_connection(self.path.split(":"))) as upstream:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            other = {upstream: self.connection, self.connection: upstream}
            while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                other[ready].sendall(data)
        self.close_connection = True

    def respond(self, status, body=b"", headers=None, length=None):
        """Returns True. `length`: what to announce; the connection closes after the body then."""
        self.send_response(status)
        for name, value in {"Content-Length": length or len(body), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
        self.close_connection = length is not None
        return True


class ScriptedRegistry:
    """`script(request)` returns True if it has responded. All repositories have the same content."""

    def __init__(self, lab, port, tls=None):
        self.address = f"{SWITCH_ADDRESS}:{port}"
        self.machine = lab.lan.machine
        self.contents = {}  # by tag or digest
        self.reset()
        server = self.machine.in_network(lambda: http.server.ThreadingHTTPServer(("", port), Request))
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.registry = self
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def reset(self):
        self.script = lambda request: False
        self.requests = []

    def send_media_types(self):
        """Docker refuses a manifest without its Content-Type."""
        self.script = lambda request: "/manifests/" in request.path and request.content and request.respond(
            200, request.content, {"Content-Type": "application/vnd.oci.image.manifest.v1+json"})

    def publish(self, tag, manifest, *blobs):
        """Returns the full name."""
        self.contents.update({tag: manifest, **{digest(one): one for one in (manifest, *blobs)}})
        return f"{self.address}/app:{tag}"

    def add(self, tag, *layers):
        config, manifest = config_and_manifest(layers)
        return self.publish(tag, manifest, config, *(stored for stored, _ in layers))

    def requests_for(self, blob):
        return [headers for path, headers in self.requests if path.endswith(digest(blob))]
