"""Static web servers on the switch of the LAN, which all serve one directory."""
import os
import subprocess
import sys

import pytest

from .lab import CACHE
from .lan import SWITCH_ADDRESS
from .waiting import wait_for

NGINX = f"{CACHE}/examples/usr/sbin/nginx"
USER, PASSWORD = "site7", "open-sesame"

NGINX_SETTINGS = """
daemon off; master_process off; user root; pid {home}/pid; error_log {home}/errors;
events {{}}
http {{
  log_format short '$remote_addr $status $body_bytes_sent "$http_range"';
  access_log {home}/log short;
  client_body_temp_path {home}; proxy_temp_path {home}; fastcgi_temp_path {home}; uwsgi_temp_path {home}; scgi_temp_path {home};
  server {{
    listen 8080; listen 8443 ssl; ssl_certificate {certificate}; ssl_certificate_key {home}/key;
    root {root};
    location /slow/ {{ alias {root}/; limit_rate 300k; }}
    location /crawling/ {{ alias {root}/; limit_rate 10k; }}
    location /whole/ {{ alias {root}/; max_ranges 0; }}
    location /private/ {{ alias {root}/; auth_basic lab; auth_basic_user_file {home}/users; }}
    location /noisy/ {{ alias {root}/; if ($connection_requests ~ [02468]$) {{ rewrite ^ /noise last; }} }}
    location /reports/ {{ dav_methods PUT; create_full_put_path on; }}
    location ~ ^/redirected/(.*) {{ return 302 /$1; }}
    location ~ ^/downgraded/(.*) {{ return 302 http://$host:8080/$1; }}
    location ~ ^/moved/(.*) {{ return 302 /private/$1; }}
  }}
}}
"""


class WebServers:
    """nginx has HTTP and HTTPS. Python's server has neither ETags nor ranges."""
    nginx = f"http://{SWITCH_ADDRESS}:8080"
    python = f"http://{SWITCH_ADDRESS}:8000"
    secure_address = f"{SWITCH_ADDRESS}:8443"

    def __init__(self, lab):
        if not os.path.exists(NGINX):
            pytest.skip("needs the nginx of `./dev tools e2e`")
        self._machine = lab.lan.machine
        self._home = os.path.dirname(lab.write("nginx/users", f"{USER}:{{PLAIN}}{PASSWORD}\n"))
        self.root = os.path.dirname(lab.write("www/index.html", ""))
        self.certs_dir = f"{lab.directory}/certs.d"
        self._published = 0
        certificate = lab.write(f"certs.d/{self.secure_address}/ca.crt", "")
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=www", "-addext",
                        f"subjectAltName=IP:{SWITCH_ADDRESS}", "-keyout", f"{self._home}/key", "-out", certificate],
                       check=True, capture_output=True)
        settings = lab.write("nginx/settings", NGINX_SETTINGS.format(home=self._home, root=self.root, certificate=certificate))
        with open(f"{self._home}/output", "ab") as output:
            self._machine.start(NGINX, "-e", f"{self._home}/errors", "-c", settings, output=output)
            self._machine.start(sys.executable, "-m", "http.server", "-d", self.root, "8000", output=output)
        wait_for("the web servers", lambda: all(f":{port} " in self._machine.run("ss", "-ltn").stdout for port in (8000, 8080)))

    def publish(self, name, content):
        """Each file gets another time, because the ETag of nginx has only whole seconds."""
        self._published += 1
        with open(f"{self.root}/.new", "wb") as file:
            file.write(content)
        os.utime(f"{self.root}/.new", (self._published, self._published))
        os.replace(f"{self.root}/.new", f"{self.root}/{name}")

    def requests(self):
        """Of nginx, since the last call: the client, the status, the bytes sent, and the range asked for."""
        with open(f"{self._home}/log", "r+") as log:
            lines = [line.split() for line in log]
            log.truncate(0)
        return [(client, int(status), int(size), asked.strip('"')) for client, status, size, asked in lines]
