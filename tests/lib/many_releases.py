"""Ships release after release to a manager and a worker, and measures what stays."""
import json
import os
import subprocess

from .archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from .waiting import wait_for

KEPT_RELEASES = 5
MAX_LOG_BYTES = 4 << 20  # the store's log grows to this size, and is then used again


class ManyReleases:
    def __init__(self, lab):
        self.lab, self.manager, self.count = lab, lab.form(("m1",), ("w1",), with_image=False), 0
        self.base = busybox_layer(lab)

    def ship(self, count):
        """Releases of `app` have a new tag each, those of `side` reuse one, and a project's file changes, too."""
        for self.count in range(self.count + 1, self.count + count + 1):
            services = {}
            for name in (f"app:{self.count}", "side:latest"):
                layer = gzip_layer(tar_of([member(f"file{number}", data=os.urandom(10_000)) for number in range(20)]))
                self.manager.es("image", "load", "-q", "-i", self.lab.write("app.tar", archive_of_layers([self.base, layer], name)))
                services[name[:3]] = {"image": name, "command": "sleep 1d", "stop_grace_period": "0s", "volumes": ["./conf:/conf"],
                                      "deploy": {"mode": "global", "update_config": {"monitor": "100ms", "parallelism": 0}}}
            self.lab.write("conf/version", str(self.count))
            self.manager.es("stack", "deploy", "-c", self.lab.write("compose.yaml", json.dumps({"services": services})), "shop")

    def sizes(self):
        """The bytes and inodes of each board without the store's log, and the bytes of a backup."""
        sizes = {}
        for name, board in self.lab.boards.items():
            wait_for("the old images to go", lambda board=board: len(board.get("/images/json")) == 2 * KEPT_RELEASES, 40, 0.5)
            assert os.path.getsize(f"{board.data_dir}/store/edge.log") <= MAX_LOG_BYTES
            for unit, flag in (("bytes", "-B1"), ("inodes", "--inodes")):
                said = subprocess.run(["du", "-s", flag, "--exclude=edge.log", board.data_dir], capture_output=True, text=True,
                                      check=False)
                sizes[f"{unit} on {name}"] = int(said.stdout.split()[0])
        backup = f"{self.lab.directory}/{self.count}.backup"
        self.manager.es("backup", "create", "--key-file", self.lab.write("key", "correct horse battery"), backup)
        return {**sizes, "bytes of a backup": os.path.getsize(backup)}
