"""A year at a site to which nobody logs in. The owner sees only what a stick brings home; the test also reads the LEDs and the LAN."""
import json
import os
import pathlib
import re
import shutil
import stat
import time

import pytest

from lib.advice import site_findings
from lib.backup_disk import YEARLY, BackupDisk
from lib.laptop import Laptop
from lib.usb_stick import UsbStick
from lib.waiting import wait_for

pytestmark = pytest.mark.story

MANAGERS = ("pi-1", "pi-2", "pi-3")
FILES = ".config/edgeswarm"
SERVE = "trap exit TERM; httpd -h /data; sleep 1d & wait"


class Site:
    def __init__(self, lab, laptop, stick):
        self.lab, self.laptop, self.stick = lab, laptop, stick
        self.serial = f"{lab.directory}/dev/ttyPUMP"
        self.disk = None
        self.sequence = 0
        os.mkdir(os.path.dirname(self.serial))

    def flash(self, name, files):
        settings = pathlib.Path(self.laptop.directory, FILES, files, "edgeswarm.conf").read_text()
        return self.lab.write(f"{name}/edgeswarm.conf", f"{settings}\nrun-dir = {self.lab.directory}/{name}/run\n")

    def wire(self, board):
        """Gives the board its LED, and pi-3 its serial device. The daemon finds the LED when it starts."""
        board.machine.run("sh", "-ec", f"mount -t tmpfs t {os.path.dirname(self.serial)}; cd {board.directory}; rm -rf class;"
                          "mkdir -p class/leds/ACT; touch class/leds/ACT/trigger class/leds/ACT/brightness;"
                          "cp -a /sys/class/net class; mount --bind class /sys/class")
        if board.name == "pi-3":
            os.mknod(f"/proc/{board.machine.pid}/root{self.serial}", stat.S_IFCHR | 0o666, os.makedev(1, 3))
        board.stop_daemon()
        board.start_daemon()

    def blinks(self, name):
        seen = set()
        for _ in range(10):
            seen.add(pathlib.Path(self.lab[name].directory, "class/leds/ACT/brightness").read_text())
            time.sleep(0.25)
        return seen >= {"0", "1"}

    def pack(self, version, flags="", command=None):
        stop = {"image": "busybox", "stop_grace_period": "0s"}
        services = {
            "db": {**stop, "command": ["sh", "-c", f"[ -f /data/born ] || date +%s%N >/data/born; {SERVE}"], "volumes": ["data:/data"],
                   "ports": ["8081:80"], "devices": [self.serial]},
            "web": {**stop, "command": ["sh", "-c", command or f"mkdir /data; echo {version} >/data/version; {SERVE}"],
                    "ports": ["8080:80"], "restart": "always"}}
        self.lab.write("laptop/compose.yaml", json.dumps({"services": services, "volumes": {"data": {}}}))
        self.sequence += 1
        self.laptop.sh(f"edgeswarm bundle create --site {FILES}/farm.pub --sequence {self.sequence} -s pump=compose.yaml "
                       f"-i {self.lab.image()} {flags} farm.bundle")
        self.stick.write("farm.bundle", pathlib.Path(self.laptop.directory, "farm.bundle").read_bytes())

    def visit(self, name):
        """Plugs the stick in, and does what udev then does. Returns the text on the stick."""
        board = self.lab[name]
        self.stick.plug(board)
        done = board.on_board("bundle", "apply", "--scheduled", *board.daemon_flags)
        self.stick.pull()
        text = self.stick.read("farm.txt")
        assert text, done
        return text.decode()

    def visit_until(self, name, words):
        def says():
            text = self.visit(name)
            assert words in text, text
            return text
        return wait_for(f"{words!r} on the stick", says, 120, 2)

    def report(self):
        return json.loads(self.stick.read("farm.json"))

    def fetch(self, port, path):
        return self.laptop.call(f"timeout 3 busybox wget -qO- http://{self.lab['pi-1'].ip}:{port}/{path}").stdout.strip()


@pytest.fixture(scope="module")
def site(lab):
    laptop = Laptop(lab)
    with UsbStick(lab) as stick:
        yield Site(lab, laptop, stick)
    laptop.close()


def test_cards(lab, site):
    site.laptop.sh(f"edgeswarm site create --package none --ssh-key key.pub --managers 3 farm {' '.join(MANAGERS)} pi-4")
    assert "takes the place of pi-3" in site.laptop.sh("edgeswarm site spare farm pi-3")
    spare = pathlib.Path(site.laptop.directory, FILES, "farm-spare-pi-3/edgeswarm.conf").read_text()
    assert "ESWTKN" in spare and "ESWSITE" not in spare and "first-board" not in spare
    for name in (*MANAGERS, "pi-4"):
        lab.board(name, "--config", site.flash(name, f"farm-cards/{name}"))
    shutil.rmtree(f"{site.laptop.directory}/{FILES}/farm-cards")
    lab.wait_ready(list(lab.boards), 3)
    lab["pi-1"].es("swarm", "update", "--manager-replace-delay", "10s")  # in place of ten minutes
    for board in lab.boards.values():
        site.wire(board)
    site.disk = BackupDisk(lab["pi-3"])
    site.disk.mount()
    lab.wait_ready(list(lab.boards), 3)


def test_update_through_a_worker(lab, site):
    site.pack("v1")
    site.visit_until("pi-4", "The update has worked.")
    wait_for("the first version", lambda: site.fetch(8080, "version") == "v1")
    site.born = wait_for("the database", lambda: site.fetch(8081, "born"))
    lab.write("laptop/passphrase", "correct horse battery staple\n")
    site.backup = f'--backup "{YEARLY} --node pi-3 --dir {site.disk.mount_point} --key-file passphrase"'
    site.old_bundle = site.stick.read("farm.bundle")
    site.pack("v2", site.backup)
    site.visit_until("pi-2", "The update has worked.")
    wait_for("the second version", lambda: site.fetch(8080, "version") == "v2")
    wait_for("the first backup", site.disk.numbers, 90, 0.5)
    wait_for("lights that say well", lambda: site.blinks("pi-4") and site.blinks("pi-1"), 60)


def test_site_needs_no_alerts(lab, site):
    (updates,), (alerts,) = (site_findings(lab["pi-1"], topic) for topic in ("updates", "alerts"))
    assert updates.startswith("ok") and not alerts.startswith("WRONG") and not site_findings(lab["pi-1"], "heartbeat")


def test_worker_gets_no_report_for_an_old_bundle(lab, site):
    with UsbStick(lab) as old:
        old.write("farm.bundle", site.old_bundle)
        old.plug(lab["pi-4"])
        assert lab["pi-4"].on_board("bundle", "apply", "--scheduled", *lab["pi-4"].daemon_flags).returncode == 1
        assert old.read("farm.json") is None and b"newer bundle" in old.read("farm.txt")


def test_bad_update(lab, site):
    site.pack("v3", site.backup, command="exit 3")
    site.visit_until("pi-1", "The update has FAILED")
    wait_for("the second version", lambda: site.fetch(8080, "version") == "v2", 60)
    wait_for("a steady light", lambda: not site.blinks("pi-4"), 60)
    site.pack("v4", site.backup)
    site.visit_until("pi-1", "The update has worked.")


def test_dead_card(lab, site):
    lab["pi-3"].power_off()
    text = site.visit_until("pi-4", "STRANDED on pi-3")
    assert "pi-3 NEEDS ATTENTION" in text and "pi-2 is well" in text
    site.mark = re.search(r"pump_data@\S+", text)[0]
    (site.old_id,) = [node["ID"] for node in site.report()["Nodes"] if node["Name"] == "pi-3"]
    wait_for("a steady light", lambda: not site.blinks("pi-1"), 60)


def test_one_visit_brings_the_board_and_its_data_back(lab, site):
    site.pack("v4", f'{site.backup} --repair "restore latest {site.mark}"')
    board = lab["pi-3"]
    shutil.rmtree(board.data_dir)
    site.flash("pi-3", "farm-spare-pi-3")
    board.power_on()
    site.wire(board)
    site.disk.mount()
    assert f"The repair `restore latest {site.mark}` has worked." in site.visit_until("pi-1", "The repair")
    assert wait_for("the database", lambda: site.fetch(8081, "born"), 60) == site.born
    (task,) = lab["pi-1"].running("pump_db")
    assert task["NodeID"] == board.get("/info")["Swarm"]["NodeID"] != site.old_id


def test_repair_runs_only_once(lab, site):
    lab["pi-1"].es("exec", "pump_db", "sh", "-c", "echo new >/data/later")  # This stands for the program's own writes.
    site.pack("v5", f'{site.backup} --repair "restore latest {site.mark}" --remove-node {site.old_id}')
    site.visit_until("pi-4", "The update has worked.")
    assert site.fetch(8081, "later") == "new"
    (channel,) = site.report()["Channels"]
    assert [repair["Outcome"] for repair in channel["Repairs"]] == ["done"]
    wait_for("lights that say well", lambda: site.blinks("pi-3") and site.blinks("pi-4"), 120)


def test_hung_daemon_is_never_well(lab, site):
    with lab["pi-4"].frozen():
        assert not site.blinks("pi-4")
