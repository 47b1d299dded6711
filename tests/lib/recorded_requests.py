"""The request that a client makes of a project for an empty cluster."""
import http.server
import json
import os
import pathlib
import re
import socketserver
import subprocess
import tempfile
import threading
from typing import Any

from .lab import ROOT

RECORDING = pathlib.Path(ROOT, "tests/data/requests.json.xz")
# The daemon reads each of these values like an absent member.
DEFAULTS = {"Condition": "any", "Mode": "vip", "Replicas": 1, "MaxConcurrent": 1, "TotalCompletions": 1, "ForceUpdate": 0,
            "MaxAttempts": 0, "MaxFailureRatio": 0, "PublishedPort": 0, "ReadOnly": False, "NoCopy": False, "Attachable": False,
            "Internal": False, "EnableIPv6": False}
# An empty object means something here.
MODES = ("Replicated", "Global", "ReplicatedJob", "GlobalJob")


class EmptyCluster(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    bodies: list[bytes] = []

    def respond(self, body: bytes) -> None:
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        self.respond(b"[]")

    def do_POST(self) -> None:
        self.bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.respond(b"{}")


def request_of(program: str, files: dict[str, str]) -> list[Any]:
    """Returns the objects of the stack, without the project's directory and the time of the deploy."""
    with tempfile.TemporaryDirectory() as top, socketserver.ThreadingUnixStreamServer(f"{top}/socket", EmptyCluster) as server:
        project = pathlib.Path(top, "project")
        for name, text in files.items():
            (project / name).parent.mkdir(parents=True, exist_ok=True)
            (project / name).write_text(text)
        for path in (project, *project.rglob("*")):
            path.chmod(0o755 if path.is_dir() else 0o644)
            os.utime(path, (1e9, 1e9))
        threading.Thread(target=server.serve_forever, args=(0.005,), daemon=True).start()
        done = subprocess.run([program, "-H", f"unix://{top}/socket", "stack", "deploy", "--dry-run", "shop"], cwd=project,
                              env={"HOME": top}, capture_output=True, text=True, check=False)
        server.shutdown()
    assert done.returncode == 0, done.stderr
    text = re.sub(r"(?<=\d-)\d{13}\b", "TIME", EmptyCluster.bodies.pop().decode().replace(top, ""))
    objects: list[Any] = json.loads(text)["Stacks"]["shop"]
    return objects


def without_defaults(value: Any) -> Any:
    if isinstance(value, list):
        return [without_defaults(one) for one in value]
    if not isinstance(value, dict):
        return value
    members = {key: one if key in ("Labels", "Options") else without_defaults(one) for key, one in value.items()}
    return {key: one for key, one in members.items()
            if key in (*MODES, "BuiltImages") or (one not in ("", None, [], {}) and one != DEFAULTS.get(key))}


def meaning_of(objects: list[Any]) -> list[Any]:
    """Only the order of the services matters."""
    return sorted(without_defaults(objects), key=lambda one: ("", "") if one["Kind"] == "service" else (one["Kind"], one["Name"]))
