"""The files of `site create` on a stock system, with real cloud-init and no internet."""
import os
import pathlib
import shutil
import subprocess

import pytest

from lib.dhcp import DhcpServer
from lib.lan import PREFIX, SWITCH_ADDRESS
from lib.laptop import laptop_or_skip
from lib.published import copy_with_key, make_key
from lib.stock_board import STOCK_SYSTEM, StockBoard
from lib.waiting import wait_for

COMPOSE = """services:
  web:
    image: busybox:latest
    command: [sh, -c, 'echo open >/tmp/index.html; httpd -f -h /tmp']
    ports: ["8080:80"]
"""
PASSWORD = "hush: '$x' \"y"


@pytest.fixture(scope="module")
def laptop(lab):
    if not os.path.isdir(STOCK_SYSTEM):
        pytest.skip("needs the Debian 13 of `./dev tools e2e`")
    with laptop_or_skip(lab) as laptop:
        laptop.package = laptop.build_package()
        yield laptop


def create(laptop, arguments, settings):
    laptop.lab.write("laptop/all.conf", f"runtime = /usr/sbin/runc\n{settings}")
    laptop.sh(f"edgeswarm site create --ssh-key key.pub --settings all.conf {arguments}")


def wait_for_reboot(board):
    error = board.boot / "edgeswarm-error.txt"
    wait_for(f"the reboot of {board.name}", lambda: not board.is_running or error.exists(), 180, 0.2)
    assert not error.exists(), error.read_text()
    board.power_off()
    board.power_on()


def files_with(board, pattern):
    found = subprocess.run(["grep", "-rlE", pattern, "boot", "etc", "var/log", "var/lib/cloud", "daemon.log"],
                           cwd=board.root, capture_output=True, text=True, check=False)
    return set(found.stdout.split())


def test_site_forms_after_a_power_cut(lab, laptop):
    """The second board loses its power during the installation, and with it the contents of cloud-init's files."""
    lab.write("laptop/compose.yaml", COMPOSE)
    number = len(lab.boards)
    create(laptop, f"--package {laptop.package} -s shop=compose.yaml -i {lab.image()} -o shop shop "
                   f"a={PREFIX}.{number + 1}/24 b={PREFIX}.{number + 2}/24", f"gateway = {SWITCH_ADDRESS}\n")
    first, second = boards = [StockBoard(lab, name, laptop, f"{laptop.directory}/shop/{name}").power_on() for name in "ab"]
    wait_for("dpkg", lambda: list(second.root.glob("upper/bin/edgeswarm*")), 180, 0.01)
    second.power_off()
    for pattern in ("etc/hostname", "etc/ssh/ssh_host_*", "root/.ssh/*", "etc/NetworkManager/system-connections/*",
                    "var/lib/cloud/instances/**/*", "var/lib/cloud/data/*.json"):
        for path in second.root.glob(pattern):
            if path.is_file():
                path.write_text("")
    second.power_on()
    for board in boards:
        wait_for_reboot(board)
    wait_for("the stack", lambda: laptop.call(f"timeout 3 busybox wget -qO- http://{second.ip}:8080/").stdout == "open\n", 120, 0.5)
    assert len(laptop.sh("edgeswarm node ls -q").split()) == 2
    for board in boards:
        assert laptop.sh(f"ssh root@{board.ip} uname -n") == board.name
        wait_for("no secret", lambda board=board: not files_with(board, "ESWTKN|ESWSITE"))
    assert f"default via {SWITCH_ADDRESS}" in first.sh("ip route")
    assert "vfat    defaults,fmask=0077 " in first.sh("cat /etc/fstab")
    for board in boards:
        board.power_off()


def test_a_failed_download_writes_no_cards(lab, laptop):
    client = copy_with_key(lab.binary, make_key(f"{lab.directory}/release-key"), f"{lab.directory}/client")
    line = f"EDGESWARM_RELEASE_URL=http://{SWITCH_ADDRESS}:9 {client} site create --ssh-key key.pub -o shed"
    assert "--package none" in laptop.error_of(f"{line} shed a")
    assert "Flash the card image" in laptop.sh(f"{line} --package none shed a")


def test_wifi_and_a_late_package(lab, laptop):
    """A card without a package says so. NetworkManager gets the Wi-Fi, and cloud-init keeps no copy of its password."""
    create(laptop, "-o barn barn no=192.168.7.2/24", f"wifi-ssid = Café 1\nwifi-password = {PASSWORD}\nwifi-country = no\ndns = 9.9.9.9\n")
    DhcpServer(lab).start(110)  # The board has no radio, so it needs its cable.
    board = StockBoard(lab, "no", laptop, f"{laptop.directory}/barn/no").power_on()
    error = board.boot / "edgeswarm-error.txt"
    assert os.path.basename(laptop.package) in wait_for("the error", lambda: error.exists() and error.read_text(), 180, 0.2)
    board.sh("cd /boot/firmware; cloud-init schema -c user-data; cloud-init schema -t network-config -c network-config")
    board.power_off()
    error.unlink()
    shutil.copy(laptop.package, board.boot)
    wait_for_reboot(board.power_on())
    wait_for("the cluster", lambda: board.get("/info")["Swarm"]["ControlAvailable"], 90)
    fields = "802-11-wireless.ssid,802-11-wireless-security.psk,ipv4.addresses,ipv4.dns"
    shown = board.sh(f"LC_ALL=C.UTF-8 nmcli -s -e no -g {fields} connection show 'site-wlan0-Café 1'")
    assert shown.splitlines() == ["Café 1", PASSWORD, "192.168.7.2/24", "9.9.9.9"]
    assert board.sh("nmcli radio wifi; cat /raspi-config.log") == "enabled\nnonint do_wifi_country NO"
    assert {os.path.dirname(path) for path in files_with(board, "hush:")} == {"boot/firmware", "etc/NetworkManager/system-connections"}
    board.power_off()


def boot_with(board, settings):
    (board.boot / "edgeswarm.conf").write_text(settings)
    board.power_on()
    wait_for("NetworkManager", lambda: "wlan0" in board.run("nmcli", "connection").stdout and board.is_responding(), 90, 0.3)


def wifi_and_keys(board):
    """Also switches the board off."""
    fields = "802-11-wireless.ssid,802-11-wireless-security.psk"
    (profile,) = [name for name in board.sh("LC_ALL=C.UTF-8 nmcli -g NAME connection").splitlines() if "wlan0" in name]
    shown = board.sh(f"LC_ALL=C.UTF-8 nmcli -s -e no -g {fields} connection show '{profile}'").splitlines()
    keys = board.sh("cat /root/.ssh/authorized_keys").split("\n")
    board.power_off()
    return shown, [key for key in keys if key]


def test_edited_card(lab, laptop):
    """Only the lines that have changed act, and an empty file or a wrong line replaces nothing."""
    create(laptop, f"--package {laptop.package} -o yard yard y={PREFIX}.{len(lab.boards) + 1}/24", "")
    laptop.sh("ssh-keygen -qt ed25519 -N '' -f new; ssh-keygen -qt ed25519 -N '' -f guest")
    old, new, guest = (pathlib.Path(laptop.directory, f"{name}.pub").read_text().strip() for name in ("key", "new", "guest"))
    board = StockBoard(lab, "y", laptop, f"{laptop.directory}/yard/y").power_on()
    wait_for_reboot(board)
    wait_for("the cluster", lambda: board.get("/info")["Swarm"]["ControlAvailable"], 90)
    board.sh(f"echo '{guest}' >>/root/.ssh/authorized_keys")
    board.power_off()
    settings = (board.boot / "edgeswarm.conf").read_text().replace(old, new)
    settings += "disk-label = BACKUP\nwifi-country = DE\nwifi-ssid = Café 1\n"
    password = " back\\slash;"
    boot_with(board, f'{settings}wifi-password = "{password}"\n')
    assert board.sh("nmcli radio wifi; cat /raspi-config.log") == "enabled\nnonint do_wifi_country DE"
    # In a container, systemd ignores the lines for devices unless it is told otherwise.
    generator = "mkdir /tmp/units; SYSTEMD_SYSFS_CHECK=0 /usr/lib/systemd/system-generators/systemd-fstab-generator /tmp/units"
    assert board.sh(f"{generator}; grep ^What /tmp/units/media-BACKUP.mount") == "What=/dev/disk/by-label/BACKUP"
    wait_for("sshd", lambda: board.run("systemctl", "is-active", "ssh").returncode == 0, 60, 0.3)
    assert laptop.sh(f"ssh -o IdentitiesOnly=yes -i new root@{board.ip} uname -n") == "y"
    assert board.sh("nmcli -s -e no -g 802-11-wireless-security.psk connection show site-wlan0 | tr ' ' _") == password.replace(" ", "_")
    board.sh("nmcli connection modify site-wlan0 wifi-sec.psk set-by-hand")
    assert wifi_and_keys(board) == (["Café 1", "set-by-hand"], [guest, new])
    settings = settings.replace("Café 1", "12;34;")
    for text in ("", f"{settings}wifi-password = short\n"):
        boot_with(board, text)
        assert wifi_and_keys(board) == (["Café 1", "set-by-hand"], [guest, new])
    report = board.boot / "edgeswarm-error.txt"
    boot_with(board, f"{settings.replace(new, new[:60])}wifi-password = “my passphrase”\nssh-key = {old}\n")
    assert wifi_and_keys(board) == (["Café 1", "set-by-hand"], [guest, new, old])
    assert "lacks its end" in report.read_text() and "curly quotes" in report.read_text()
    boot_with(board, f'{settings}wifi-password = "{password}"\n')
    assert wifi_and_keys(board) == (["12;34;", "set-by-hand"], [guest, new]) and not report.exists()
    boot_with(board, f"{settings}wifi-password = none\n")
    assert wifi_and_keys(board)[0] == ["12;34;"]
