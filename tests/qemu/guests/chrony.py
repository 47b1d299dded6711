"""The chrony of the card image, with its configuration, as files for the root of a VirtGuest."""
import glob
import os
import re
import shutil
import subprocess

from lib.lab import ROOT


def chrony_files(lab, preset):
    system, directory = os.path.join(os.environ[f"ES_SYSTEM_{preset}"], "root"), os.path.join(lab.directory, "chrony-root")

    def add(source, path):
        target = os.path.join(directory, path)
        if os.path.exists(target):
            return
        os.makedirs(os.path.dirname(target), exist_ok=True)
        shutil.copy(source, target)
        headers = subprocess.run(["readelf", "-dl", source], capture_output=True, text=True, check=False).stdout
        needed = [f"lib/{name}" for name in re.findall(r"Shared library: \[(.*)\]", headers)]
        for one in needed + re.findall(r"interpreter: /(.*)\]", headers):
            add(glob.glob(f"{system}/usr/lib/*-linux-*/{os.path.basename(one)}")[0], one)

    for program in ("usr/sbin/chronyd", "usr/bin/chronyc"):
        add(f"{system}/{program}", program)
    add(f"{ROOT}/config/image/root/etc/chrony/chrony.conf", "etc/chrony/chrony.conf")
    add(f"{ROOT}/config/image/users", "etc/passwd")
    return {"/": directory}
