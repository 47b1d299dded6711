"""`doctor --site` warns of a failover to a board with other pages. The boards of a lab share a kernel, so a proxy changes the size."""
import http.server
import json
import socketserver
import threading

from lib.programs import SLEEPER
from lib.waiting import wait_for


def test_failover_between_page_sizes(lab):
    manager = lab.form(("m1", "m2", "m3"), ())
    manager.es("service", "create", "--name", "db", "--mount", "source=data,target=/data", "--failover", "30s", *SLEEPER)
    (owner,) = [task["NodeID"] for task in manager.running("db")]

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, body = manager.request("GET", self.path)
            for node in body["Nodes"] if self.path.partition("?")[0].endswith("/overview") else ():
                node["Board"]["PageBytes"] = 4096 if node["ID"] == owner else 16384
            data = json.dumps(body).encode()
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(data)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(data)

    def report(*options):
        return " ".join(manager.on_board(*options, "doctor", "--site").stdout.split())
    wait_for("the mirror", lambda: "each volume has a mirror" in report(), 60, 1)
    assert "pages of" not in report()
    with socketserver.ThreadingUnixStreamServer(f"{lab.directory}/proxy.sock", Proxy) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        text = report("-H", f"unix://{server.server_address}")
        server.shutdown()
    assert "volume data fails over from" in text and "with pages of 16 KiB" in text and "kernel=kernel8.img" in text
