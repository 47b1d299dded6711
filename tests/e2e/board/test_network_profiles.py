"""The Imager's network profile becomes durable. netplan and nmcli are those of Debian 13, on which Raspberry Pi OS 13 is built."""
import os

import pytest

from lib.lab import ROOT
from lib.stock_board import STOCK_SYSTEM
from lib.waiting import wait_for

UUID = "1cdb3920-82f6-4a30-a05d-51bf770adb01"
GENERATED = f"/etc/netplan/90-NM-{UUID}.yaml"
LASTING = f"/etc/NetworkManager/system-connections/{UUID}.nmconnection"
WIFI = f"""network:
  version: 2
  wifis:
    wlan0:
      renderer: NetworkManager
      match: {{}}
      addresses: [192.168.7.20/24]
      routes: [{{to: default, via: 192.168.7.1}}]
      access-points:
        "Shop":
          auth: {{key-management: "psk", password: "my passphrase"}}
          networkmanager: {{uuid: "{UUID}", name: "netplan-wlan0-Shop"}}
"""

pytestmark = pytest.mark.skipif(not os.path.isdir(STOCK_SYSTEM), reason="no stock system here (./dev tools e2e)")


def stock_program(path):
    libraries = f"{STOCK_SYSTEM}/usr/lib/{os.uname().machine}-linux-gnu"
    return f"{libraries}/ld-linux-*.so.? --library-path {libraries} {STOCK_SYSTEM}{path}"


def board_with(lab, name, files):
    """Returns a board on which netplan has just made its profiles of these files."""
    board = lab.board(name)
    nmcli = lab.write("nmcli", f'#!/bin/sh\nexec {stock_program("/usr/bin/nmcli")} "$@"\n')
    installs = "\n".join(f"install -m 600 {lab.write(os.path.basename(path), text)} {path}" for path, text in files.items())
    board.machine.run("sh", "-ec", f"""cd {board.directory}
        for name in etc usr run; do
            mkdir -p over/$name/up over/$name/work
            mount -t overlay over -o lowerdir=/$name,upperdir=over/$name/up,workdir=over/$name/work /$name
        done
        mkdir -p /etc/netplan /etc/NetworkManager
        echo 'Raspberry Pi reference' >/etc/rpi-issue
        install -D -m 644 {ROOT}/config/network/NetworkManager.conf /usr/lib/NetworkManager/conf.d/edgeswarm.conf
        install {nmcli} /usr/bin/nmcli
        {installs}
        {stock_program("/usr/libexec/netplan/generate")}""")
    return board


def has(board, path):
    return board.machine.run("test", "-e", path, check=False).returncode == 0


def test_the_start_of_the_daemon_keeps_uuid_secret_and_address(lab):
    board = board_with(lab, "imaged", {GENERATED: WIFI})
    board.stop_daemon()
    board.start_daemon()
    wait_for("the end of netplan's file", lambda: not has(board, GENERATED))
    loaded = board.machine.run("sh", "-c", f"nmcli --offline connection modify <{LASTING}").stdout
    for part in (f"uuid={UUID}", "ssid=Shop", "psk=my passphrase", "192.168.7.20/24", "192.168.7.1"):
        assert part in loaded
    assert board.machine.run("stat", "-c", "%a", LASTING).stdout.strip() == "600"
    assert "my passphrase" not in board.log_tail(200)


def test_a_file_that_a_person_has_written_stays(lab):
    addition = "network:\n  version: 2\n  wifis:\n    wlan0:\n      nameservers: {addresses: [192.168.7.2]}\n"
    board = board_with(lab, "edited", {GENERATED: WIFI, "/etc/netplan/95-dns.yaml": addition})
    assert "/etc/netplan/95-dns.yaml" in board.on_board("doctor", "--fix").stdout
    assert has(board, GENERATED) and has(board, "/etc/netplan/95-dns.yaml") and not has(board, LASTING)
