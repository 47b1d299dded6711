"""An owner follows docs/guide/sites/fleet.md with nginx and three sites.

Nobody logs in: each site drops all connections from outside, and only the command of its timer changes it. The test starts that command,
and uses the socket of a site only to check on it.
"""
import json
import os
import shutil
import subprocess
import time

import pytest

from lib.guide import Reader
from lib.lan import SWITCH_ADDRESS
from lib.usb_stick import UsbStick
from lib.waiting import wait_for
from lib.web_servers import NGINX

PAGE = "sites/fleet.md"
HUGE = 2**63 - 1
SERVER = """daemon off; master_process off; user root; pid pid; events {}
http {
  access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen 443 ssl; ssl_certificate %s; ssl_certificate_key key; %s }
}"""
WALL = "add table inet wall; add chain inet wall c { type filter hook prerouting priority 0; }; add rule inet wall c iifname eth0 %s drop"


class Fleet:
    def __init__(self, lab, stick):
        self.lab, self.stick = lab, stick
        self.reader = Reader(lab, "laptop")
        self.home = self.reader.home("laptop")
        self.reader.replacements = {"/media/safe": str(self.reader.home("safe"))}
        self.reader.before_command = self._let_time_pass
        shutil.copy(lab.image(), self.home / "app.tar")
        (self.home / ".ssh").mkdir()
        subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", self.home / ".ssh/id_ed25519"], check=True)

    def follow(self, heading):
        self.reader.follow(PAGE, heading)

    def start_server(self):
        certificate = self.lab.write(f"certs.d/{SWITCH_ADDRESS}/ca.crt", "")
        site = (self.home / "fleet.conf").read_text().replace("/srv", str(self.home))
        directory = os.path.dirname(self.lab.write("nginx/settings", SERVER % (certificate, site)))
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=www", "-addext",
                        f"subjectAltName=IP:{SWITCH_ADDRESS}", "-keyout", f"{directory}/key", "-out", certificate],
                       check=True, capture_output=True)
        self.lab.lan.machine.start(NGINX, "-p", directory, "-c", "settings", output=None)
        wait_for("nginx", lambda: ":443 " in self.lab.lan.machine.run("ss", "-ltn").stdout)

    def card(self, site):
        return self.home / f".config/edgeswarm/{site}-cards/{site}-1/edgeswarm.conf"

    def switch_on(self, site):
        if board := self.lab.boards.get(f"{site}-1"):
            board.power_on()
        else:
            card = self.card(site)
            card.write_text(card.read_text().replace("example.com", SWITCH_ADDRESS) + f"certs-dir = {self.lab.directory}/certs.d\n")
            board = self.lab.board(f"{site}-1", "--config", str(card))
        board.machine.run("nft", WALL % ("" if site == "farm" else "ct state new"))
        wait_for(f"the cluster of {site}", board.has_leader, 60)

    def run_timer(self, site):
        result = self.lab[f"{site}-1"].on_board("bundle", "apply", "--scheduled", "--config", self.card(site))
        print(f"timer of {site}: {result.stdout}{result.stderr}")

    def _let_time_pass(self, command):
        if command.startswith("cp /media/usb/"):
            with self.stick.mounted() as top:
                shutil.copytree(self.reader.home("usb"), top, dirs_exist_ok=True)
            self.stick.plug(self.lab["farm-1"])
            self.run_timer("farm")
            self.stick.pull()
            (self.reader.home("usb") / "farm.json").write_bytes(self.stick.read("farm.json"))
        for site in ("berlin", "paris"):
            if "site ls" in command and self.lab[f"{site}-1"].is_running:
                self.run_timer(site)

    def report(self, site):
        return json.loads((self.home / f"www/reports/{site}.json").read_text())

    def has_current_secret(self, site):
        """Whether the site's one task runs, and has what the laptop has."""
        (task,) = self.lab[f"{site}-1"].get("/containers/json")
        return self.lab[f"{site}-1"].es("exec", task["Id"], "cat", "/run/secrets/token").strip() == self.token(site)

    def token(self, site):
        return (self.home / f"{site}.token").read_text().strip()

    def publish_as_thief(self, site, sequence):
        subprocess.run([self.lab.binary, "bundle", "create", "-k", "stolen/laptop.key", "--key-list", "stolen/keys.list",
                        "--sequence", str(sequence), "-i", "app.tar", f"www/{site}.bundle"], cwd=self.home, check=True)
        self.run_timer(site)
        return self.report(site)


@pytest.mark.skipif(not os.path.exists(NGINX), reason="needs the nginx of `./dev tools e2e`")
def test_guide(lab):
    with UsbStick(lab) as stick:
        fleet = Fleet(lab, stick)
        sites = ("berlin", "paris", "farm")
        fleet.follow("The server")
        fleet.start_server()
        fleet.follow("Keys and cards")
        for site in sites:
            fleet.switch_on(site)
            knock = lab.lan.machine.run("timeout", "0.5", "bash", "-c", f": </dev/tcp/{lab[f'{site}-1'].ip}/2377", check=False)
            assert knock.returncode == 124, "the site has answered"
        fleet.follow("Publish a release")
        assert fleet.report("farm")["SiteKey"] == (fleet.home / ".config/edgeswarm/farm.pub").read_text().strip()
        password = (fleet.home / "berlin.password").read_text().strip()
        forged = lab.lan.machine.run("curl", "-sk", "--noproxy", "*", "-u", f"berlin:{password}", "-T", fleet.home / "users",
                                     f"https://{SWITCH_ADDRESS}/reports/paris.json")
        assert "403 Forbidden" in forged.stdout
        lab["paris-1"].power_off()

        fleet.follow("Try a release at one site")
        assert fleet.has_current_secret("berlin")
        os.utime(fleet.home / "www/reports/paris.json", (time.time() - 5 * 3600,) * 2)
        fleet.follow("Change a secret")
        assert fleet.has_current_secret("berlin") and not fleet.has_current_secret("farm")
        assert subprocess.run(["grep", "-r", "-e", fleet.token("berlin"), "-e", password, fleet.home / "www"], check=False).returncode == 1

        for name in ("laptop.key", "keys.list"):
            (fleet.home / "stolen").mkdir(exist_ok=True)
            shutil.copy(fleet.home / name, fleet.home / "stolen")
        robbed = fleet.publish_as_thief("berlin", HUGE - 1)
        assert robbed["Channels"][0]["Sequence"] == HUGE - 1
        fleet.follow("Revoke a stolen key")

        fleet.switch_on("paris")
        fleet.follow("Catch up")
        for site in sites:
            assert fleet.has_current_secret(site) and fleet.report(site)["KeyList"] > robbed["KeyList"]
        for site in ("berlin", "paris"):
            report = fleet.publish_as_thief(site, HUGE)
            assert report["Channels"][0]["Sequence"] == 4 and "bundle-refused" in [one["Kind"] for one in report["Problems"]]
        assert fleet.reader.followed == {(PAGE, heading) for heading in Reader.sections(PAGE)}
