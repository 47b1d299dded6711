"""A StockBoard: Debian 13 with its cloud-init, netplan, NetworkManager and sshd, set up as pi-gen sets up Raspberry Pi OS Lite.

It lacks Raspberry Pi's own packages and a radio, and its boot partition is a directory.
"""
import glob
import os
import pathlib
import shutil
import subprocess

from .lab import CACHE
from .laptop import FreshBoard
from .systemd_board import SYSTEM_UNITS

STOCK_SYSTEM = os.path.join(CACHE, "stock-system")
UNITS = (*SYSTEM_UNITS, "network-*.target", "sockets.target", "cloud-*", "dbus.s*", "NetworkManager*", "ssh.service")
ENABLED = ("cloud-init-main", "cloud-init-local", "cloud-init-network", "cloud-config", "cloud-final", "NetworkManager", "userconfig")
FILES = {
    "etc/cloud/cloud.cfg.d/99_raspberry-pi.cfg":
        "datasource_list: [NoCloud, None]\ndatasource: {NoCloud: {seedfrom: 'file:///boot/firmware'}}\n"
        "growpart: {mode: 'off'}\nresize_rootfs: false\nlocale: false\n",
    "etc/fstab": "PARTUUID=1234abcd-01  /boot/firmware  vfat    defaults          0       2\n",
    "etc/hostname": "raspberrypi\n",
    "etc/hosts": "127.0.0.1 localhost\n127.0.1.1 raspberrypi\n",
    "var/lib/NetworkManager/NetworkManager.state": "[main]\nWirelessEnabled=false\n",
    # The dialog that asks for a user.
    "units/userconfig.service": "[Service]\nType=oneshot\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n",
    "upper/bin/raspi-config": '#!/bin/sh\necho "$@" >/raspi-config.log\n',
    # The installation scripts of the packages have not run.
    "etc/pam.d/sshd": "auth required pam_permit.so\naccount required pam_permit.so\nsession required pam_permit.so\n",
    "etc/pam.d/other": "",
    "var/lib/dpkg/status": "",
    "etc/sysctl.d/60-edgeswarm.conf": "",  # the package's settings are those of the whole kernel
    "etc/systemd/system.conf": "",
}


class StockBoard(FreshBoard):
    """Has `files` in its boot partition, and no address until NetworkManager gives it one. It stays off after a reboot."""
    mount_usr = ("ip -4 address flush eth0; ip link set eth0 down; "
                 f"mount -t overlay overlay -o lowerdir={STOCK_SYSTEM}/usr,upperdir=upper,workdir=work usr; "
                 "mount --bind units usr/lib/systemd/system")
    unit_path = ":"  # the default

    def __init__(self, lab, name, laptop, files):
        super().__init__(lab, name, laptop)
        laptop.learn_name(f"{name}.local", self.ip)
        self.root = pathlib.Path(self.directory)
        self.boot = shutil.copytree(files, self.root / "boot/firmware")

    def _install(self):
        root = pathlib.Path(self.directory)
        subprocess.run(["cp", "-a", *(f"{STOCK_SYSTEM}/{name}" for name in ("etc", "var", "root")), root], check=True)
        for path in ("etc/edgeswarm.conf", "units/multi-user.target.wants/network.service"):
            (root / path).unlink()
        for pattern in UNITS:
            for path in glob.glob(f"{STOCK_SYSTEM}/usr/lib/systemd/system/{pattern}"):
                shutil.copy(path, root / "units")
        for path, text in FILES.items():
            self._write(path, text)
        # An empty file masks a generator. These would look at the disks and consoles of this machine.
        for path in glob.glob(f"{STOCK_SYSTEM}/usr/lib/systemd/system-generators/systemd-*"):
            self._write(f"etc/systemd/system-generators/{os.path.basename(path)}", "")
        (root / "work").mkdir()
        (root / "upper/bin/raspi-config").chmod(0o755)
        (root / "upper/bin/nc").symlink_to("nc.openbsd")
        shutil.copy(f"{STOCK_SYSTEM}/usr/share/openssh/sshd_config", root / "etc/ssh")
        shutil.copy(min(glob.glob(f"{STOCK_SYSTEM}/usr/share/ca-certificates/*/*")), root / "etc/ssl/certs/ca-certificates.crt")
        self._write("etc/passwd", "root:*:0:0::/root:/bin/sh\nsshd:*:99:99::/run/sshd:/bin/false\nmessagebus:*:98:98::/:/bin/false\n")
        self._write("etc/group", "root:x:0:\nadm:x:4:\ntty:x:5:\nsystemd-network:x:96:\nnetdev:x:97:\nmessagebus:x:98:\n")
        for name in ENABLED:
            wants = root / f"etc/systemd/system/{'cloud-init' if name.startswith('cloud') else 'multi-user'}.target.wants"
            wants.mkdir(parents=True, exist_ok=True)
            (wants / f"{name}.service").symlink_to(f"/usr/lib/systemd/system/{name}.service")

    def _wait_for_boot(self):
        pass
