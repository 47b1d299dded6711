"""A SmallPc: an emulated x86 board with 512 MB, a slow disk, systemd, cgroup v2, edgeswarm and Docker."""
import json
import os
import pathlib
import shlex
import shutil
import subprocess

from lib.archives import archive_of_layers, random_layer
from lib.lab import ROOT, Lab
from lib.lan import SWITCH_ADDRESS
from qemu.guests.guest import QUICK_EMULATION, Guest

LIBRARIES = "usr/lib/x86_64-linux-gnu"
LARGE_BYTES = 16_000_000  # An emulated core needs several seconds for so much.
KERNEL_OPTIONS = f"{QUICK_EMULATION} cryptomgr.notests init_on_alloc=0 no_timer_check transparent_hugepage=never tsc=reliable"


def make_disk(lab: Lab) -> None:
    """All guests of the lab start from it, and change only a copy."""
    files = pathlib.Path(lab.directory, "pc/files")
    for name in ("opt", "usr/bin", "card"):
        (files / name).mkdir(parents=True)
    for program in ("edgeswarm", "crun"):
        shutil.copy(f"{lab.directory}/{program}", files / "usr/bin")
    shutil.copy(lab.image(format="docker", compress="none"), files / "opt/busybox.tar")
    layer = random_layer(LARGE_BYTES)
    (files / "opt/large.tar").write_bytes(archive_of_layers([layer], "large:1"))
    (files / "opt/large.tar.gz").write_bytes(layer[0])
    subprocess.run(["gcc", "-O1", "-static", "-o", files / "opt/neighbour", f"{ROOT}/tests/bench/neighbour.c"], check=True)
    subprocess.run([f"{ROOT}/tests/qemu/guests/make-small-pc", files.parent], check=True, env={**os.environ, "ES_ROOT": ROOT})


class SmallPc(Guest):
    """`card`: a block device of this machine, which the guest has as /dev/vda. One engine runs at a time."""

    def __init__(self, lab: Lab, name: str, cores: int, card: str = "") -> None:
        super().__init__(lab, name)
        self.cores, self.card, self.engine = cores, card, ""

    def qemu_command(self) -> list[str]:
        parts = f"{self.lab.directory}/pc"
        qemu = f"{parts}/qemu"
        card = ["-drive", f"if=none,id=card,format=raw,cache=none,file={self.card}", "-device", "virtio-blk-pci,drive=card,num-queues=1"]
        # One thread runs all cores in turn, so they are equally fast on any host.
        return ["env", f"TMPDIR={self.directory}", f"{qemu}/{LIBRARIES}/ld-linux-x86-64.so.2", "--library-path", f"{qemu}/{LIBRARIES}",
                f"{qemu}/usr/bin/qemu-system-x86_64", "-L", f"{qemu}/usr/share/seabios", "-L", f"{qemu}/usr/share/qemu",
                "-accel", "tcg,thread=single", "-cpu", "Westmere", "-smp", str(self.cores), "-m", "512", "-serial", "stdio",
                "-kernel", f"{parts}/kernel", "-initrd", f"{parts}/initramfs",
                "-append", f"console=ttyS0 quiet panic=-1 system=/dev/nvme0n1 fstype=ext4 {KERNEL_OPTIONS}",
                "-device", "virtio-serial-pci", "-device", "virtconsole,chardev=shell",
                "-device", f"virtio-net-pci,netdev=lan,mac={self.mac},romfile=",
                "-drive", f"if=none,id=disk,format=raw,snapshot=on,file={parts}/disk,bps=40000000,iops=1500",
                "-device", "nvme,drive=disk,serial=disk", *(card if self.card else ())]

    def wait_for_api(self) -> None:
        self.sh(f"ip link set eth0 up; ip address add {self.ip}/24 dev eth0; ip route add default via {SWITCH_ADDRESS}; sysctl -qp")

    def start(self, engine: str) -> None:
        """Stops the other one. `engine` is edgeswarm or docker."""
        self.engine = engine
        self.sh(f"systemctl stop edgeswarm docker docker.socket containerd; systemctl start {engine}", 180)
        self.sh(f"{'edgeswarm init && ' * (engine == 'edgeswarm')}{engine} image load -q -i /opt/busybox.tar", 120)

    def deploy(self, **services: dict[str, object]) -> None:
        """Both engines get the same Compose file."""
        common = {"image": "busybox", "network_mode": "host", "restart": "no", "stop_grace_period": "0s",
                  "volumes": ["/opt:/opt:ro", "/card:/card"]}
        text = json.dumps({"services": {name: common | one for name, one in services.items()}, "volumes": {"data": {}}})
        up = "docker compose -p site -f /root/site.yaml up -d --remove-orphans" if self.engine == "docker" else \
            "edgeswarm stack deploy --prune -c /root/site.yaml site"
        self.sh(f"echo {shlex.quote(text)} >/root/site.yaml; {up}", 300)

    def remove_stack(self) -> None:
        self.sh("docker compose -p site down --volumes" if self.engine == "docker" else "edgeswarm stack rm site", 300)

    def use_zram(self, is_wanted: bool) -> None:
        """As on Raspberry Pi OS 13, the device is as large as the memory, and the kernel does not read ahead in it."""
        self.sh("modprobe zram; swapoff -a; echo 1 >/sys/block/zram0/reset" + is_wanted * (
            "; echo 480M >/sys/block/zram0/disksize; mkswap /dev/zram0 && swapon /dev/zram0 && sysctl -q vm.page-cluster=0"), 180)
