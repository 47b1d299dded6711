"""A Laptop with OpenSSH's client, and FreshBoards, which have systemd, sshd, sudo and dpkg, but no edgeswarm."""
import contextlib
import os
import pathlib
import shutil
import stat
import subprocess

import pytest

from .lab import CACHE, ROOT
from .namespaces import Machine
from .systemd_board import SystemdBoard, missing_for_systemd
from .waiting import TIMEOUT_SCALE, wait_for

LOGIN_PROGRAMS = os.path.join(CACHE, "login-programs")
PASSWORD = "raspberry"

# pi may use sudo, careful needs the password for that, and guest may not.
USERS = {"pi": 1000, "careful": 1001, "guest": 1002}
FILES = {
    "etc/sudoers": "Defaults secure_path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin, !fqdn\n"
                   "pi ALL=(ALL) NOPASSWD: ALL\ncareful ALL=(ALL) ALL\n",
    "etc/pam.d/other": "auth required pam_unix.so\naccount required pam_permit.so\nsession required pam_permit.so\n",
    "etc/ssh/sshd_config": "HostKey /etc/ssh/host_key\nAuthorizedKeysFile /etc/ssh/authorized_keys\nStrictModes no\n"
                           "AuthenticationMethods publickey\n",
    "etc/sysctl.d/60-edgeswarm.conf": "",  # the package's settings are those of the whole kernel
    "units/ssh.service": "[Service]\nType=notify\nRuntimeDirectory=sshd\nExecStart=/usr/sbin/sshd -D -E /sshd.log\n",
    "var/lib/dpkg/status": "",
    "home/pi/.bashrc": "echo Welcome\n",
}
# What this machine may have in /usr, and a fresh board has not. policy-rc.d forbids packages to start services.
HIDDEN = ("bin/docker", "bin/edgeswarm", "local/bin/docker", "local/bin/edgeswarm", "sbin/policy-rc.d")


def missing_for_logins():
    """Why this machine cannot run a Laptop and FreshBoards, or None."""
    if not os.path.isdir(LOGIN_PROGRAMS) or shutil.which("ssh") is None:
        return "needs the ssh, sshd and sudo of `./dev tools e2e`"
    return missing_for_systemd()


def make_key(path):
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)


class Laptop:
    """Its user's home is `directory`, where commands also run. Its edgeswarm is $ES_CLIENT, or else that of the boards. Close it."""

    def __init__(self, lab):
        self.lab = lab
        self.directory = os.path.join(lab.directory, "laptop")
        # ssh ignores $HOME.
        os.chmod(lab.write("laptop/bin/ssh", f'#!/bin/sh\nexec {shutil.which("ssh")} -F {self.directory}/ssh_config "$@"\n'), 0o755)
        lab.write("laptop/ssh_config", f"IdentityFile {self.directory}/key\nUserKnownHostsFile {self.directory}/known_hosts\n"
                  "StrictHostKeyChecking accept-new\n")
        make_key(f"{self.directory}/key")
        os.symlink(os.environ.get("ES_CLIENT", lab.binary),  f"{self.directory}/bin/edgeswarm")
        self.environment = {"PATH": f"{self.directory}/bin:{os.environ['PATH']}", "HOME": self.directory,
                            "XDG_RUNTIME_DIR": "/run"}
        self.machine = Machine("laptop")
        self.machine.run("mount", "-t", "tmpfs", "tmpfs", "/run")
        lab.lan.plug_in(self.machine, 100)

    def close(self):
        self.machine.power_off()

    def learn_name(self, name, ip):
        with open(f"{self.directory}/ssh_config", "a") as file:
            file.write(f"Host {name}\nHostName {ip}\n")

    def build_package(self, program=None):
        """Packs a program, by default the one under test, as `./dev package` does, into the laptop's directory."""
        programs = os.path.dirname(self.lab.write("programs/crun", ""))  # the boards are set to use runc
        subprocess.run(["strip", "-o", f"{programs}/edgeswarm", program or self.lab.binary], check=True)
        build = "build/dev" if os.path.exists(f"{ROOT}/build/dev/edgeswarm") else "build/x86_64"  # for the other files
        architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
        path = f"{self.directory}/edgeswarm_{architecture}.deb"
        subprocess.run([f"{ROOT}/toolchains/package/build", architecture, path], check=True,
                       env={**os.environ, "ES_ROOT": ROOT, "ES_BUILD": build, "ES_PROGRAMS": programs})
        return path

    def start(self, line, **options):
        """Starts a line of a shell, and returns its Popen."""
        options.setdefault("stdin", subprocess.DEVNULL)
        return subprocess.Popen(self.machine.inside("sh", "-c", f"cd; {line}"), env=self.environment, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True, **options)

    def call(self, line):
        """Runs a line of a shell, and returns its CompletedProcess."""
        process = self.start(line)
        stdout, stderr = process.communicate(timeout=120 * TIMEOUT_SCALE)
        return subprocess.CompletedProcess(line, process.returncode, stdout, stderr)

    def sh(self, line):
        result = self.call(line)
        assert result.returncode == 0, (line, result.stdout + result.stderr)
        return result.stdout.strip()

    def error_of(self, line):
        result = self.call(line)
        assert result.returncode == 1, (line, result.returncode, result.stdout + result.stderr)
        return result.stderr.strip()


def laptop_or_skip(lab):
    """A context manager for a Laptop. Skips the test if this machine cannot run FreshBoards."""
    if reason := missing_for_logins():
        pytest.skip(reason)
    return contextlib.closing(Laptop(lab))


class FreshBoard(SystemdBoard):
    """Changes of /usr stay in its directory. Root and USERS log in with the key of `laptop`."""
    mount_usr = (f"mount -t overlay overlay -o lowerdir={LOGIN_PROGRAMS}/usr:/usr,upperdir=upper,workdir=work usr; "
                 "mount --bind units usr/lib/systemd/system")
    unit_path = "/etc/systemd/system:/usr/lib/systemd/system"

    def __init__(self, lab, name, laptop):
        super().__init__(lab, name)
        shutil.copy(f"{laptop.directory}/key.pub", f"{self.directory}/etc/ssh/authorized_keys")
        laptop.learn_name(name, self.ip)

    def _install(self):
        for path in ("upper", "work", "root", "var/log", "var/tmp", *(f"home/{name}" for name in USERS)):
            os.makedirs(f"{self.directory}/{path}")
        for path, text in FILES.items():
            self._write(path, text)
        password = subprocess.check_output(["openssl", "passwd", "-6", PASSWORD], text=True).strip()
        self._write("etc/passwd", "root:x:0:0::/root:/bin/sh\nsshd:x:99:99::/run/sshd:/bin/false\n" + "".join(
            f"{name}:x:{uid}:100::/home/{name}:/bin/bash\n" for name, uid in USERS.items()))
        self._write("etc/shadow", "".join(f"{name}:{password}:::::::\n" for name in ("root", *USERS)))
        self._write("etc/group", "root:x:0:\ntty:x:5:\nusers:x:100:\n")
        self._write("etc/hosts", f"127.0.0.1 localhost {self.name}\n")
        for name, uid in USERS.items():
            os.chown(f"{self.directory}/home/{name}", uid, 100)
        for path in HIDDEN:
            os.makedirs(os.path.dirname(f"{self.directory}/upper/{path}"), exist_ok=True)
            os.mknod(f"{self.directory}/upper/{path}", stat.S_IFCHR)  # a whiteout of overlayfs
        make_key(f"{self.directory}/etc/ssh/host_key")
        self._enable("ssh.service")

    def _wait_for_boot(self):
        wait_for(f"sshd on {self.name}", lambda: self.run("systemctl", "is-active", "ssh").returncode == 0, 30)

    def sh(self, script):
        result = self.run("sh", "-ec", script)
        assert result.returncode == 0, (script, result.stdout + result.stderr)
        return result.stdout.strip()

    def login_count(self):
        return pathlib.Path(self.directory, "sshd.log").read_text().count("Accepted publickey")
