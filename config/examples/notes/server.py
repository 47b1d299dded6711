"""POST stores a note, and GET counts them."""
import contextlib
import http.server
import signal
import threading

import psycopg2

VERSION = "1"
PORT = 8000


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.respond("SELECT count(*) FROM notes")

    def do_POST(self):
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.respond("INSERT INTO notes (text) VALUES (%s) RETURNING id", text)

    def respond(self, statement, *values):
        with contextlib.closing(psycopg2.connect("")) as database, database, database.cursor() as cursor:
            cursor.execute(statement, values)
            (number,) = cursor.fetchone()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"version {VERSION}: {number}\n".encode())


# On SIGTERM, the server accepts no more requests, and finishes those that it has.
with http.server.ThreadingHTTPServer(("", PORT), Handler) as server:
    server.daemon_threads = False
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    server.serve_forever()
