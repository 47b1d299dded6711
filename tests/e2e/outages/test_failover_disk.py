"""A volume fails over when its disk is gone, although its board is up, and without the registry of its image."""
import pathlib

from lib.archives import busybox_layer
from lib.scripted_registry import ScriptedRegistry
from lib.volume_copies import mount
from lib.waiting import wait_for


def test_disk_is_gone(lab):
    registry = ScriptedRegistry(lab, 6000)
    manager = lab.form(("m1", "m2", "m3"), (), with_image=False, flags=("--insecure-registry", registry.address))
    labels = ("volume-label=edgeswarm.volume.mirror=10s", "volume-label=edgeswarm.volume.failover=20s")
    manager.es("service", "create", "--name", "db", "--stop-grace-period", "0s", *mount("db", *labels),
               registry.add("1", busybox_layer(lab)), "sh", "-c", "echo opened >>/data/log; sleep 1d")

    def armed():
        (copy,) = manager.get("/edgeswarm/v1/volumes/db/copies")
        return copy["FailoverArmed"] and (lab[copy["Node"]], lab[copy["Mirrors"][0]["Node"]])
    owner, mirror = wait_for("an armed failover", armed, 60, 0.5)
    assert mirror.es("image", "ls", "-q")
    wait_for("the first line in the mirror", lambda: any(pathlib.Path(mirror.data_dir).glob("volumes/.mirrors/*/_data/log")), 30)
    registry.reset()
    owner.machine.run("mount", "-t", "tmpfs", "none", f"{owner.data_dir}/volumes")
    log = pathlib.Path(mirror.data_dir, "volumes/db/_data/log")
    wait_for("the task on the mirror's board", lambda: log.exists() and log.read_text().split() == ["opened", "opened"], 60, 0.5)
    assert owner.machine.run("pgrep", "-xf", "sleep 1d", check=False).returncode == 1
    assert "cannot copy a loaded image" not in mirror.log_tail(1000)
