"""Docker on machines of a lab, to compare with."""
import contextlib
import os
import subprocess

from .archives import busybox_layer
from .lab import CACHE
from .namespaces import Machine, children_of
from .waiting import wait_for

NETWORK = "peers"


def engine_environment(root, directory):
    """The start of a command line that finds the programs in `root`. Creates `bin` in the directory."""
    os.makedirs(os.path.join(directory, "bin"))
    for name in ("iptables", "ip6tables"):
        os.symlink(f"{root}/usr/sbin/xtables-nft-multi", f"{directory}/bin/{name}")
    return [
        "env", f"PATH={directory}/bin:{root}/usr/sbin:{root}/usr/bin:{os.environ['PATH']}",
        f"LD_LIBRARY_PATH={root}/usr/lib/{os.uname().machine}-linux-gnu",
        f"XTABLES_LIBDIR={root}/usr/lib/{os.uname().machine}-linux-gnu/xtables"]


class DockerEngines:
    """`root`: an unpacked docker.io with what it needs (toolchains/dev/packages.bash).

    `flags`: of dockerd.
    """

    def __init__(self, lab, root, count=2, flags=("--storage-driver", "vfs")):
        self.flags = flags
        self.directory = os.path.join(lab.directory, "docker")
        self.environment = engine_environment(root, self.directory)
        self.lab, self.count = lab, count
        self.plug_in()

    def plug_in(self):
        """Makes the machines, also after power_off()."""
        self.machines = {number: Machine(f"docker{number}") for number in range(201, 201 + self.count)}
        self.processes = []
        for number, machine in self.machines.items():
            self.lab.lan.plug_in(machine, number)

    def __enter__(self):
        return self.start()

    def start(self):
        for number, machine in self.machines.items():
            home = f"{self.directory}/{number}"
            os.makedirs(home, exist_ok=True)
            machine.run("rm", "-rf", f"{home}/pid", f"{home}/run")  # a power cut empties /run
            with open(f"{home}/log", "w", encoding="utf-8") as log:
                self.processes.append(machine.start(
                    *self.environment, "dockerd", "--data-root", f"{home}/data", "--exec-root", f"{home}/run",
                    "-p", f"{home}/pid", "-H", f"unix://{home}/socket", *self.flags, output=log))
        for number in self.machines:
            wait_for("a Docker engine",
                     lambda number=number: self.docker(number, "network", "ls", check=False), 30)
        return self

    def __exit__(self, *_):
        self.power_off()

    def power_off(self):
        for machine in self.machines.values():
            machine.power_off()

    def docker(self, number, *args, **options):
        socket = f"unix://{self.directory}/{number}/socket"
        return self.machines[number].run(*self.environment, "docker", "-H", socket, *args, **options).stdout.strip()

    def manager_pid(self):
        return children_of(self.processes[0].pid)[0]

    def form_swarm(self):
        first, *others = self.machines
        self.docker(first, "swarm", "init", "--advertise-addr", f"10.88.0.{first}")
        token = self.docker(first, "swarm", "join-token", "-q", "worker")
        for other in others:
            self.docker(other, "swarm", "join", "--token", token, f"10.88.0.{first}:2377")

    def run_in_swarm(self):
        """Starts a container on each machine. Returns the address of the first one, and their processes."""
        self.form_swarm()
        first = next(iter(self.machines))
        self.docker(first, "network", "create", "-d", "overlay", "--attachable", NETWORK)
        image = f"{self.directory}/busybox.tar"
        subprocess.run(["tar", "-C", "/usr/bin", "-cf", image, "busybox"], check=True)
        processes = {}
        for number in self.machines:
            self.docker(number, "import", image, "busybox")
            self.docker(number, "run", "-d", "--name", f"c{number}", "--network", NETWORK, "busybox",
                        "/busybox", "sleep", "1d")
            processes[number] = self.docker(number, "inspect", "-f", "{{.State.Pid}}", f"c{number}")
        address = self.docker(first, "inspect", "-f",
                              f"{{{{.NetworkSettings.Networks.{NETWORK}.IPAddress}}}}", f"c{first}")
        return address, processes


@contextlib.contextmanager
def laptop_engine(lab):
    """Debian's Docker with busybox. Yields the environment in which `docker` and `docker-compose` reach it."""
    root = os.path.realpath(f"{CACHE}/host-programs")
    with DockerEngines(lab, root, 1) as engines:
        engines.docker(201, "import", lab.write("busybox.tar.gz", busybox_layer(lab)[0]), "busybox")
        yield {"PATH": f"{root}/usr/bin:{os.environ['PATH']}:{CACHE}/bin", "DOCKER_HOST": f"unix://{engines.directory}/201/socket"}
