"""Debian's Podman as the engine of a laptop, with all its state in the directory of a lab."""
import json
import os
import shlex
import subprocess

from .archives import busybox_layer
from .lab import CACHE

# Since Linux 6.7, a user namespace has its own binfmt_misc, so this machine stays as it is.
WITH_EMULATION = ["unshare", "--map-root-user", "--mount", "sh", "-ec", """
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    for processor in arm aarch64; do cat /usr/lib/binfmt.d/qemu-$processor.conf >/proc/sys/fs/binfmt_misc/register; done
    BUILDAH_ISOLATION=rootless exec "$@"
    """, "sh"]


def can_emulate():
    return subprocess.run([*WITH_EMULATION, "true"], capture_output=True, check=False).returncode == 0


def install_podman(lab, emulates=False):
    """Returns a directory whose only program is `podman`. It has the image busybox, and no network.

    With `emulates`, it runs programs for ARM, is on the lab's LAN, and has no image.
    """
    root, home = f"{CACHE}/podman", f"{lab.directory}/podman-home"
    settings = "podman-home/.config/containers"
    lab.write(f"{settings}/policy.json", json.dumps({"default": [{"type": "insecureAcceptAnything"}]}))
    storage = lab.write(f"{settings}/storage.conf", f'[storage]\ndriver="vfs"\ngraphroot="{home}/data"\nrunroot="{home}/run"\n')
    containers = lab.write(f"{settings}/containers.conf", f"""
        [containers]
        default_ulimits=["nofile=1024:1024", "nproc=1024:1024"]
        [engine]
        runtime="runc"
        conmon_path=["{root}/usr/bin/conmon"]
        cgroup_manager="cgroupfs"
        events_logger="none"
        lock_type="file"
        tmp_dir="{home}/tmp"
        [network]
        network_backend="cni"
        network_config_dir="{home}/networks"
        """)
    on_lan = ["nsenter", f"--net=/proc/{lab.lan.machine.pid}/ns/net"]
    namespaces = on_lan + WITH_EMULATION if emulates else ["unshare", "--net", "--mount"]
    program = lab.write("podman-home/bin/podman", f"""#!/bin/sh
        export PATH={os.environ["PATH"]} HOME={home} LD_LIBRARY_PATH={root}/usr/lib/{os.uname().machine}-linux-gnu
        export CONTAINERS_CONF={containers} CONTAINERS_STORAGE_CONF={storage}
        exec {shlex.join(namespaces)} {root}/usr/bin/podman "$@"
        """)
    os.chmod(program, 0o755)
    if not emulates:
        layer = lab.write("podman-home/busybox.tar.gz", busybox_layer(lab)[0])
        subprocess.run([program, "import", "--quiet", layer, "docker.io/library/busybox:latest"], check=True)
    return os.path.dirname(program)
