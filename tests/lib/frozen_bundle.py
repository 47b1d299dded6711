"""A project with each kind of bound path, for the bundles in tests/data/bundles."""
import hashlib
import json
import re

from .board import Board

FILES = {"plain.conf": "plain", "empty.conf": "", "conf/a": "directory", "data/a": "volume", "data/inner/a": "inner",
         "settings": "file-volume", "large/a": "large", "large/zeros": "0" * (2 << 20), "media/a": "media", "media/zeros": "0" * (2 << 20)}
MOUNTS = ["./plain.conf:/m/plain.conf:ro", "./empty.conf:/m/empty.conf:ro", "./conf:/m/conf:ro", "./data:/m/data",
          "./data/inner:/m/inner", "./settings:/m/settings", "./large:/m/large:ro", "./media:/m/media", "./absent:/m/absent",
          "./absent-ro:/m/absent-ro:ro"]
COMPOSE = json.dumps({"services": {"app": {"image": "busybox", "command": "sleep 1d", "stop_grace_period": "0s", "volumes": MOUNTS}}})


def apply(board: Board, directory: str) -> str:
    """Applies the bundle in the directory, and returns all that its paths have made of the service, without the serial numbers."""
    applied = board.on_board("bundle", "apply", "--config", f"{directory}/edgeswarm.conf", f"{directory}/paths.bundle")
    assert applied.returncode == 0, applied
    container = board.get("/services/paths_app")["Spec"]["TaskTemplate"]["ContainerSpec"]
    for config in container["Configs"]:
        config["ConfigID"] = hashlib.sha256(board.get(f"/configs/{config['ConfigID']}")["Spec"]["Data"].encode()).hexdigest()
    text = json.dumps({key: container[key] for key in ("Mounts", "Configs", "Labels")}, indent=1) + "\n"
    return re.sub(r"/0-\d+", "/0-SERIAL", text)
