"""A site from a stack of cards. The boards run the real units under systemd, and a directory is their boot partition."""
import glob
import os
import pathlib
import re
import shutil
import stat
import subprocess

import pytest

from lib.archives import archive_of_layers, random_layer
from lib.lab import ROOT
from lib.lan import PREFIX
from lib.laptop import FreshBoard, Laptop, missing_for_logins
from lib.status import problems, wait_problem
from lib.waiting import expect_unchanged, wait_for

ADDRESS = f"{PREFIX}.50"
COMPOSE = """services:
  web:
    image: busybox:latest
    environment: {BOARD: "{{.Node.Hostname}}"}
    command: [sh, -c, 'trap exit TERM; echo VERSION $$BOARD >/tmp/index.html; httpd -h /tmp; sleep 1d & wait']
    ports: ["8080:80"]
    deploy: {mode: global}
"""
WITH_SECRET = COMPOSE + "    secrets: [wifi]\nsecrets: {wifi: {file: all.conf}}\n"
PROVISION = "[Unit]\nBefore=edgeswarm.service ssh.service\n[Service]\nType=oneshot\nExecStart=/usr/bin/edgeswarm provision\n"
WIFI = "wifi-ssid = Shop\nwifi-password = hush hush\n"
CLOUD_INIT = ("user-data", "meta-data", "network-config")
SECRET = re.compile("ESWTKN|ESWSITE")


class CardBoard(FreshBoard):
    """Has only what is in `files`, as a board with the card image has."""

    def __init__(self, lab, name, laptop, files):
        super().__init__(lab, name, laptop)
        laptop.learn_name(f"{name}.local", self.ip)
        self.boot = pathlib.Path(self.directory, "boot/firmware")
        self.settings = self.boot / "edgeswarm.conf"
        self.flash(files)

    def _install(self):
        super()._install()
        for path in ("upper/bin/edgeswarm", "etc/edgeswarm.conf"):
            os.remove(f"{self.directory}/{path}")
        os.link(self.binary, f"{self.directory}/upper/bin/edgeswarm")
        os.symlink("/boot/firmware/edgeswarm.conf", f"{self.directory}/etc/edgeswarm.conf")
        for path in glob.glob(f"{ROOT}/config/systemd/*"):
            shutil.copy(path, f"{self.directory}/units")
        self._write("units/provision.service", PROVISION)
        self._write("etc/systemd/system.conf", "")
        self._write("etc/ssh/sshd_config",
                    "HostKey /etc/ssh/host_key\nAuthorizedKeysFile /run/edgeswarm-board/authorized_keys\nStrictModes no\n")
        self._enable("provision.service")
        self._enable("edgeswarm.service")

    def _wait_for_boot(self):
        pass

    def flash(self, files):
        for path in (self.boot, self.data_dir):
            shutil.rmtree(path, ignore_errors=True)
        shutil.copytree(files, self.boot, ignore=shutil.ignore_patterns(*CLOUD_INIT))

    def swarm(self):
        return self.get("/info")["Swarm"]

    def wait_for_log(self, text, since=0):
        wait_for(f"{text!r} from {self.name}", lambda: text in self.log_tail(1000, since), 120, 0.002)

    def wait_until_used(self):
        def is_used():
            text = self.settings.read_text()
            assert not SECRET.search(text) and "\nsite-bundle" not in text, text
            return True
        wait_for(f"no secret on the card of {self.name}", is_used, 90)


@pytest.fixture(scope="module")
def laptop(lab):
    if reason := missing_for_logins():
        pytest.skip(reason)
    laptop = Laptop(lab)
    # With its defaults, ssh does not accept an unknown host by itself.
    lab.write("laptop/ssh_config", f"IdentityFile {laptop.directory}/key\nUserKnownHostsFile {laptop.directory}/known_hosts\n")
    lab.write("laptop/.ssh/id_ed25519.pub", pathlib.Path(laptop.directory, "key.pub").read_text())
    for version, text in (("v1", WITH_SECRET), ("v2", COMPOSE)):
        lab.write(f"laptop/{version}.yaml", text.replace("VERSION", version))
    yield laptop
    laptop.close()


def make_site(lab, laptop, site, names, flags="", settings=""):
    """Ends the site before it. Returns the output of the command, and the boards, which are off."""
    for board in lab.boards.values():
        board.power_off()
    lab.write("laptop/all.conf", f"runtime = {shutil.which('runc')}\n{WIFI}{settings}")
    output = laptop.sh(f"edgeswarm site create --settings all.conf --floating-addr {ADDRESS}/24 -s shop=v1.yaml -i {lab.image()} "
                       f"{flags} {site} {' '.join(names)}")
    return output, [CardBoard(lab, name, laptop, f"{laptop.directory}/.config/edgeswarm/{site}-cards/{name}") for name in names]


def fetch(laptop):
    return laptop.call(f"timeout 3 busybox wget -qO- http://{ADDRESS}:8080/").stdout.strip()


def wait_serving(laptop, names, version="v1"):
    """Each of these boards has answered at the floating address, so each has got the image."""
    missing = {f"{version} {name}" for name in names}

    def have_answered():
        missing.discard(fetch(laptop))
        assert not missing, missing
        return True
    wait_for("an answer from each board", have_answered, 180, 0.3)


def wait_managers(laptop, expected):
    def reached():
        lines = laptop.sh("edgeswarm node ls --format '{{.Hostname}} {{.ManagerStatus}}'").splitlines()
        assert sorted(line.split()[0] for line in lines if line.endswith(("Leader", "Reachable"))) == expected, lines
        return True
    wait_for("the managers", reached, 60, 0.5)


def test_files(lab, laptop):
    """The command needs no root and no network. A second run changes nothing, and a later site keeps the key."""
    home = pathlib.Path(lab.write("user/compose.yaml", COMPOSE + "    secrets: [tls]\nsecrets: {tls: {external: true}}\n")).parent
    lab.write("user/wifi.conf", WIFI)
    shutil.copy(f"{laptop.directory}/key.pub", home)
    program = shutil.copy(f"{laptop.directory}/bin/edgeswarm", home)
    os.chown(home, 65534, 65534)
    os.chmod(lab.directory, 0o711)

    def run(line):
        return subprocess.run(["unshare", "--net", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", program, *line.split()],
                              cwd=home, env={"HOME": str(home), "PATH": os.environ["PATH"]}, capture_output=True, text=True, check=False)

    def files():
        return {str(path.relative_to(home)): path.read_bytes() for path in home.rglob("*") if path.is_file() and path.name != "edgeswarm"}

    before = files()
    for flags, reason in (("", "nobody could log in"), ("--ssh-key wifi.conf", "must have one public key"),
                          ("--ssh-key key.pub -s shop=none.yaml", "none.yaml"), ("--ssh-key key.pub --managers 3", "fewer boards")):
        refused = run(f"site create {flags} shop a b")
        assert (refused.returncode, reason in refused.stderr, files()) == (1, True, before), refused.stderr
    create = "site create --ssh-key key.pub --settings wifi.conf -s shop=compose.yaml shop a b=10.0.0.2/24"
    made = run(create)
    assert made.returncode == 0, made.stderr
    assert "waits until you create the secret tls" in made.stderr and "does not contain busybox" in made.stderr
    assert not SECRET.search(made.stdout) and "hush" not in made.stdout
    first = files()
    key, cards = ".config/edgeswarm/shop.key", ".config/edgeswarm/shop-cards"
    assert set(first) - set(before) == {key, ".config/edgeswarm/contexts.json", f"{cards}/a/edgeswarm.conf", f"{cards}/a/shop.bundle",
                                        f"{cards}/b/edgeswarm.conf", ".config/edgeswarm/shop.pub",
                                        *(f"{cards}/{board}/{name}" for board in "ab" for name in CLOUD_INIT)}
    assert "the cards get no package" in made.stderr
    assert [(home / path).stat().st_mode & 0o777 for path in (key, cards)] == [0o600, 0o700]
    assert "ssh://root@a.local ssh://root@10.0.0.2" in run("context ls").stdout
    assert "the context shop exists" in run(f"{create} -o other").stderr and files() == first
    run("context rm shop")
    assert "shop-cards exists" in run(create).stderr
    assert "shop.pub exists" in run(f"{create} -o other").stderr
    (home / ".config/edgeswarm/shop.pub").unlink()
    again = run(f"{create} -o other")
    assert again.returncode == 0 and "new signing key" in made.stderr and "new signing key" not in again.stderr
    # The new context is for another cluster, so its managers have another proof, and the site another key.
    assert {path for path in first if files()[path] != first[path]} == {".config/edgeswarm/contexts.json", ".config/edgeswarm/shop.pub"}


@pytest.mark.story
def test_first_card_last(lab, laptop):
    """The cluster forms and serves, no card keeps a secret of it, and the laptop can operate it."""
    names = ["a1", "a2", "a3", "a4"]
    _, boards = make_site(lab, laptop, "a", names)
    for board in boards[:0:-1]:
        board.power_on()
    for board in boards[1:]:
        board.wait_for_log("waiting to join the cluster")
    boards[0].power_on()
    wait_serving(laptop, names)
    for board in boards:
        board.wait_until_used()
        assert not SECRET.search(board.log_tail(1000)) and "hush" not in board.log_tail(1000)
    wait_managers(laptop, names[:3])
    assert laptop.sh("edgeswarm node ls -q --filter node.label=edgeswarm.manager-candidate=true") == ""
    assert ("site-pending", "default") not in problems(boards[0])


@pytest.mark.story
def test_update_with_the_laptops_key(laptop):
    assert laptop.sh("edgeswarm site key") == laptop.sh("cat .config/edgeswarm/a.pub")
    laptop.sh("edgeswarm bundle create -k .config/edgeswarm/a.key -s shop=v2.yaml v2.bundle")
    laptop.sh("edgeswarm -H ssh://root@a2.local bundle apply v2.bundle")
    wait_serving(laptop, ["a1", "a2", "a3", "a4"], "v2")


@pytest.mark.story
def test_first_card_flashed_again(lab, laptop):
    """It creates nothing while the managers are off, also beside a worker and a new board. Then it joins, and deploys nothing."""
    first, cluster = lab["a1"], lab["a2"].swarm()["Cluster"]["ID"]
    for name in ("a1", "a2", "a3"):
        lab[name].power_off()
    late = CardBoard(lab, "a5", laptop, f"{laptop.directory}/.config/edgeswarm/a-cards/a4").power_on()
    first.flash(f"{laptop.directory}/.config/edgeswarm/a-cards/a1")
    since = first.log_size()
    first.power_on().wait_for_log("only 2 of its 4 boards are on and new", since)
    assert first.swarm()["LocalNodeState"] == "inactive"
    late.power_off()
    for name in ("a2", "a3"):
        lab[name].power_on()
    first.wait_until_used()
    assert "creating the site's cluster" not in first.log_tail(1000, since) and "Loaded image" not in first.log_tail(1000, since)
    node = first.swarm()["NodeID"]
    wait_for("the new node", lambda: lab["a2"].get(f"/nodes/{node}")["Status"]["State"] == "ready", 60)
    assert lab["a2"].swarm()["Cluster"]["ID"] == cluster
    wait_serving(laptop, ["a1"], "v2")


def test_first_card_first(lab, laptop):
    """The first board waits for a majority, and the stack for the last board."""
    names = ["b1", "b2", "b3"]
    _, (first, second, third) = make_site(lab, laptop, "b", names)
    first.power_on().wait_for_log("only 1 of its 3 boards are on and new")
    second.power_on()
    first.wait_for_log("waiting for b3\n")
    wait_for("the problem", lambda: "waiting for b3" in str(wait_problem(first, "site-pending", "default")))
    expect_unchanged("the services", lambda: first.es("service", "ls", "-q"), 3)
    assert first.es("service", "ls", "-q") == ""
    third.power_on()
    wait_serving(laptop, names)
    wait_managers(laptop, names)


def test_power_cuts(lab, laptop):
    """The whole site loses its power at each stage, and once in the middle of erasing."""
    names = ["c1", "c2", "c3"]
    _, boards = make_site(lab, laptop, "c", names)
    first = boards[0]
    originals = [board.settings.read_text() for board in boards]
    # A stage may be over before the power is gone. The card then shows that.
    for stage, key in (("creating the site's cluster", "site-secret"), ("key=site-secret", "site-secret"), ("Loaded image", "site-bundle"),
                       ("Creating ", "site-bundle")):
        since = first.log_size()
        for board in boards[::-1]:
            board.power_on()
        wait_for(stage, lambda stage=stage, key=key, since=since:
                 stage in first.log_tail(1000, since) or f"\n{key}" not in first.settings.read_text(), 120, 0.002)
        for board in boards:
            board.power_off()
        if stage == "key=site-secret":
            first.settings.write_text(originals[0].replace("\nsite-secret", "\n#ite-secret"))
    boards[1].settings.write_text(originals[1])
    for board in boards:
        board.power_on()
    wait_serving(laptop, names)
    for board in boards:
        board.wait_until_used()
    wait_managers(laptop, names)
    assert laptop.sh("edgeswarm service ls --format '{{.Name}}'") == "shop_web"


def test_copy_of_the_first_card(lab, laptop):
    """Two boards have the first card, and start together. One cluster results, with its one manager."""
    _, (first, worker) = make_site(lab, laptop, "d", ["d1", "d2"])
    copy = CardBoard(lab, "d3", laptop, first.boot)
    copy.settings.write_text(copy.settings.read_text().replace("hostname = d1", "hostname = d3"))
    worker.power_on().wait_for_log("waiting to join the cluster")
    for board in (copy, first):
        board.power_on()
    wait_serving(laptop, ["d1", "d2", "d3"])
    for board in (copy, first):
        board.wait_until_used()
    assert sorted(board.swarm()["ControlAvailable"] for board in (first, copy, worker)) == [False, False, True]


def test_usb_stick_and_a_dead_board(lab, laptop):
    """A large bundle comes from a stick that is plugged in later. After site-wait, a board that stays off delays nothing."""
    if shutil.which("mkfs.ext4") is None or not os.path.exists("/dev/loop-control"):
        pytest.skip("needs mkfs.ext4 and loop devices")
    large = lab.write("large.tar", archive_of_layers([random_layer(49 << 20)], "other:latest"))
    output, (first, second, _) = make_site(lab, laptop, "e", ["e1", "e2", "e3"], f"-i {large} --managers 1", "site-wait = 2s\n")
    assert "does not fit on a card" in output and os.listdir(first.boot) == ["edgeswarm.conf"]
    for board in (first, second):
        board.power_on()
    first.wait_for_log("e.bundle is not on the card; plug in a USB stick")
    os.mkdir(f"{lab.directory}/stick")
    shutil.move(f"{laptop.directory}/.config/edgeswarm/e-cards/e.bundle", f"{lab.directory}/stick")
    subprocess.run(["mkfs.ext4", "-q", "-d", f"{lab.directory}/stick", f"{lab.directory}/stick.img", "80M"], check=True)
    device = subprocess.check_output(["losetup", "--find", "--show", f"{lab.directory}/stick.img"], text=True).strip()
    try:
        os.mknod(f"/proc/{first._init}/root/dev/sda1", stat.S_IFBLK | 0o600, os.stat(device).st_rdev)
        wait_serving(laptop, ["e1", "e2"])
        first.wait_until_used()
        assert "usb.sticks" not in first.sh("cat /proc/mounts")
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)


def test_one_board(lab, laptop):
    """A floating address in another network is a problem. A later cluster of the board does not have the site's CA."""
    _, (board,) = make_site(lab, laptop, "f", ["f1"], "--floating-addr 192.168.1.50/24")
    board.power_on().wait_for_log("not in the network of the floating address")
    assert "--floating-addr" in str(problems(board)["site-pending", "default"])
    laptop.sh(f"edgeswarm swarm update --floating-addr {ADDRESS}/24")
    wait_serving(laptop, ["f1"])
    board.wait_until_used()
    assert ("site-pending", "default") not in problems(board)
    authority = laptop.sh("edgeswarm swarm ca")
    board.es("leave", "--force")
    board.es("init")
    assert board.es("swarm", "ca") != authority


def test_stranger_at_the_address_gets_nothing(lab, laptop):
    """The board of the test above has the address of a new site's only board, and accepts the laptop's key."""
    stranger = lab["f1"]
    laptop.sh(f"rm known_hosts; edgeswarm site create --package none --settings all.conf paris p1={stranger.ip}/24")
    for command in ("secret create canary -", "volume create canary", "status"):
        assert "is in another cluster" in " ".join(laptop.error_of(f"echo canary | edgeswarm {command}").split())
    assert stranger.es("secret", "ls", "-q") == "" and "canary" not in stranger.es("volume", "ls", "-q")
    stranger.es("leave", "--force")
    assert "cannot prove that it belongs" in " ".join(laptop.error_of("echo key | edgeswarm unlock").split())
