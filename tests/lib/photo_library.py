"""Large volumes, and passes on request."""
import itertools
import os
import re
import time

from .waiting import wait_for

FILES_PER_DIRECTORY = 50
_AGES = itertools.count(600)


def add_photos(root, count, size_bytes, is_compressible=False):
    """Files without a size are made much faster."""
    for number in range(count):
        directory = f"{root}/upload/{number // FILES_PER_DIRECTORY:05x}"
        if number % FILES_PER_DIRECTORY == 0:
            os.makedirs(directory, exist_ok=True)
        path = f"{directory}/{number:08x}-5b1d-4c7e-9f20-6a3e8d41c0b7_thumbnail.webp"
        if size_bytes == 0:
            os.mknod(path)
            continue
        with open(path, "wb") as file:
            file.write((os.urandom(1000) * (size_bytes // 1000 + 1))[:size_bytes] if is_compressible else os.urandom(size_bytes))


def make_pass(manager, holder, volume, timeout=600):
    """Returns when the mirror on `holder` has all that was written before. A new age for the mirror makes its pass due."""
    began = time.monotonic()
    manager.es("volume", "update", "--mirror", f"{next(_AGES)}m", volume)

    def is_fresh():
        ages = re.findall(rf'^edgeswarm_volume_mirror_age_seconds\S*"{volume}"\S* (.*)$', holder.get("/metrics"), re.M)
        return any(float(age) < time.monotonic() - began for age in ages)
    wait_for(f"a pass of {volume}", is_fresh, timeout, 0.25)
