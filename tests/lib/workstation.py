"""A Workstation: a user's machine that calls itself Ubuntu, with Docker or Podman from `./dev tools engines`.

It has its own namespaces, so the engine's bridge, firewall rules and files never touch this machine.
"""
import os
import subprocess

from .lab import CACHE
from .namespaces import Machine, die_with_parent
from .waiting import wait_for

ENGINES = f"{CACHE}/engines"
USER_ID = 4321
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
INSTALL = f"""
    cd "$1"
    mkdir lib home
    for top in etc usr; do
      mkdir $top $top.work
      mount -t overlay -o lowerdir={ENGINES}/$top:/$top,upperdir=$top,workdir=$top.work overlay /$top
    done
    mount --bind lib /var/lib
    for path in /run /dev/shm /opt; do mount -t tmpfs tmpfs $path; done
    for name in iptables ip6tables; do ln -sf xtables-nft-multi /usr/sbin/$name; done
    rm -f /etc/os-release /etc/resolv.conf /etc/docker/daemon.json
    printf 'ID=ubuntu\\nVERSION_ID="24.04"\\n' >/etc/os-release
    echo nameserver 10.0.2.3 >/etc/resolv.conf
    echo "tester:x:{USER_ID}:{USER_ID}::$1/home:/bin/sh" >>/etc/passwd
    echo tester:x:{USER_ID}: >>/etc/group
    echo tester:200000:65536 | tee /etc/subuid >/etc/subgid
    install -d -m 700 -o tester home /run/user/{USER_ID}
    cat >/etc/containers/containers.conf <<END
[containers]
netns="host"
default_ulimits=["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=8192:8192"]
[engine]
runtime="runc"
cgroup_manager="cgroupfs"
events_logger="none"
END
"""


class Workstation:
    """Use it in a `with` statement. `directory`: empty, on a disk. `sudo`: whether the user runs each command with it."""

    def __init__(self, directory, engine, sudo):
        self.directory, self.engine, self.sudo = directory, engine, sudo
        self.variables = {"PATH": PATH, "TERM": "xterm", "TMPDIR": f"{directory}/home"}
        self.machine = Machine("workstation")
        # apt reaches its mirror through this program's ordinary sockets.
        self._uplink = subprocess.Popen(["slirp4netns", "--configure", "--mtu=65520", str(self.machine.pid), "tap0"],
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            # The engine removes their cgroups, which would outlast the machine.
            for container in self.run(self.engine, "ps", "--all", "--quiet").split():
                self.run(self.engine, "rm", "--force", container)
        finally:
            self.machine.power_off()
            self._uplink.kill()
            self._uplink.wait()

    def install_engine(self):
        os.chmod(self.directory, 0o755)
        wait_for("the uplink", lambda: self.machine.run("ip", "route", "show", "default").stdout)
        subprocess.run(self.machine.inside("sh", "-ec", INSTALL, "sh", self.directory), check=True)
        if self.engine == "docker":
            self.machine.start("dockerd", "--group", "tester", "--log-level", "error", output=None, environment={"PATH": PATH})
        wait_for(self.engine, lambda: self.run(self.engine, "info"), 120, interval=0.5)

    def as_user(self, *command):
        """The command line that runs `command` as the user would."""
        if self.sudo:
            user = [f"HOME={self.directory}", f"SUDO_UID={USER_ID}", f"SUDO_GID={USER_ID}"]
        else:
            user = [f"HOME={self.directory}/home", f"XDG_RUNTIME_DIR=/run/user/{USER_ID}",
                    "setpriv", "--reuid=tester", "--regid=tester", "--clear-groups"]
        variables = [f"{name}={value}" for name, value in self.variables.items()]
        return self.machine.inside("env", "--ignore-environment", "--default-signal", *variables, *user, *map(str, command))

    def run(self, *command, status=0, stdin=subprocess.DEVNULL):
        """Returns the output. The messages on standard error are then in `said`."""
        result = subprocess.run(self.as_user(*command), stdin=stdin, capture_output=True, text=True, check=False)
        self.said = result.stderr
        assert result.returncode == status, f"{command} ended with {result.returncode}:\n{result.stdout}{result.stderr}"
        return result.stdout.strip()
