#!/usr/bin/python3
"""Sets up a site, cuts its power, and writes it to tests/data/site-COMMIT, with the commit of the checkout.

usage: EDGESWARM=build/dev/edgeswarm tests/data/freeze_site.py

Run it as root on x86-64, with a build of that commit in the preset dev. The keys in the archive belong to no real cluster. To keep the
archive small, the images have only one file, and the tasks run the machine's busybox.
"""
import json
import os
import pathlib
import subprocess
import sys
import uuid

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from lib import frozen_site as site  # noqa: E402
from lib.archives import archive_of, member, tar_of  # noqa: E402
from lib.backups import back_up, key_flags  # noqa: E402
from lib.lab import ROOT, Lab  # noqa: E402
from lib.upgrades import upgrade_state  # noqa: E402
from lib.waiting import wait_for  # noqa: E402
from lib.wrong_clock import restart_with_clock  # noqa: E402

SHOP = """
services:
  db:
    image: app:1
    command: [/busybox, sh, -c, "trap exit TERM; echo $$(/busybox cat /greeting /run/secrets/password /settings) >>/data/starts;
              /busybox httpd -f -p 80 -h /data & wait"]
    volumes: [/bin/busybox:/busybox:ro, data:/data]
    labels: {edgeswarm.binds: shared}
    ports: ["8080:80"]
    secrets: [password]
    configs: [settings]
    healthcheck: {test: [CMD, /busybox, "true"], interval: 2s}
    deploy:
      labels: {edgeswarm.volume.mirror: 5m}
      update_config: {monitor: 1s}
volumes: {data: {}}
secrets: {password: {file: ./password}}
configs: {settings: {file: ./settings}}
"""
# This stack leaves as much as it can to defaults.
TOOLS = """
x-edgeswarm: {spread: true}
services:
  agent: &agent
    image: tools:1
    command: [/busybox, sh, -c, "trap exit TERM; /busybox sleep 1d & wait"]
    volumes: [/bin/busybox:/busybox:ro]
    labels: {edgeswarm.binds: shared}
    deploy: {mode: global}
  nightly:
    <<: *agent
    command: [/busybox, "true"]
    deploy: {mode: replicated-job, labels: {edgeswarm.schedule: 0 3 * * *, edgeswarm.schedule.timezone: Europe/Berlin}}
"""
# Its data lies outside of named volumes: in a host directory, and in an anonymous volume.
NOTES = """
services:
  app:
    image: tools:1
    command: [/busybox, sh, -c, "trap exit TERM; echo start | /busybox tee -a /host/starts >>/anonymous/starts; /busybox sleep 1d & wait"]
    restart: always
    volumes: [/bin/busybox:/busybox:ro, /mnt/notes:/host, /anonymous]
"""
# A later file is differential only if most of the data rests.
RESTING_BYTES = 48 << 10
# The daemons' clocks are this far behind. So the certificates have expired and the schedules are due from the first day, and the
# test is the same then as in ten years.
AGE_S = 200 * 86400


def image(lab, name, greeting):
    return lab.write("image.tar", archive_of(tar_of([member("greeting", data=f"{greeting}\n".encode())]), name))


def form_cluster(lab):
    flags = site.start_servers(lab)
    files = {"shop.yaml": SHOP, "tools.yaml": TOOLS, "notes.yaml": NOTES, "settings": "config\n",
             "alerts": f"team --url {lab.hooks.url}/team\n"}
    for name, text in files.items():
        lab.write(f"laptop/{name}", text)
    site.laptop(lab, "bundle", "key", "root")
    signing_key = site.laptop(lab, "bundle", "key", "signing")
    signed = site.laptop(lab, "bundle", "key-list", "--root-key", "root", "-k", "signing.pub", "--version", "1", "keys.list")
    root_key = signed.splitlines()[-1]
    lab.write("edgeswarm.conf",
              f"{signing_key}{root_key}\nsite-name = shop-7\nbundle-url = {site.CHANNEL_URL}\nengine-label = room=office\n")
    for name in ("m1", "w1"):
        # The test must see a reboot even if it runs on this machine, and today.
        board = lab.board(name, *flags)
        board.machine.run("mount", "--bind", lab.write(f"{name}/boot_id", f"{uuid.uuid4()}\n"), "/proc/sys/kernel/random/boot_id")
        restart_with_clock(board, -AGE_S)
    manager = lab.form(("m1",), ("w1",), with_image=False)
    lab.write("laptop/shop-7.pub", manager.es("site", "key") + "\n")
    return manager


def release(lab, sequence, *flags):
    site.publish(lab, site.create_bundle(lab, sequence, "-i", image(lab, "app:1", f"image-{sequence}"), *flags))
    site.wait_for_start(lab["m1"], f"image-{sequence} secret-{sequence} config")


def run_import(manager):
    """The job never runs again, so only the cluster's row keeps its peak. Returns a repair for its volume."""
    manager.es("service", "create", "--name", "import", "--mode", "replicated-job", "--container-label", "edgeswarm.binds=shared",
               "--mount", "type=bind,source=/bin/busybox,target=/busybox,readonly", "--mount", "source=imported,target=/data",
               "tools:1", "/busybox", "dd", "if=/dev/zero", "of=/dev/null", f"bs={site.IMPORT_MIB}M", "count=1")
    version = manager.get("/swarm")["Version"]
    wait_for("the stored peaks", lambda: manager.get("/swarm")["Version"] != version, 400, 5)
    marked, = (one["Name"] for one in manager.get("/edgeswarm/v1/channels/volumes") if one["Name"].startswith("imported@"))
    return f"move {marked} m1"


def set_up(lab):
    manager = form_cluster(lab)
    manager.es("node", "update", "--availability", "pause", "m1")  # so that the worker gets the volume
    release(lab, 1)
    manager.es("image", "load", "-q", "-i", image(lab, "tools:1", "tools"))
    site.mount_disk(lab["w1"])
    os.mkdir(f"{lab.directory}/disk/notes")
    manager.es("stack", "deploy", "-c", f"{lab.directory}/laptop/notes.yaml", "notes")
    anonymous, = set(lab["w1"].es("volume", "ls", "-q").split()) - {"shop_data"}
    wait_for("the tie of the anonymous volume", lambda: anonymous in manager.es("volume", "ls"), 30, 0.5)
    repair = run_import(manager)
    manager.es("node", "update", "--availability", "active", "--label-add", "power=ups", "m1")
    manager.es("stack", "deploy", "-c", f"{lab.directory}/laptop/tools.yaml", "tools")
    manager.es("service", "run", "tools_nightly")
    manager.es("volume", "create", "--label", "kept=yes", "unused")
    lab.write("w1/data/volumes/shop_data/_data/resting", os.urandom(RESTING_BYTES))

    manager.es("backup", "schedule", *key_flags(lab), "--node", "w1", "--dir", site.BACKUP_DIRECTORY, "--allow-system-disk", "@daily")
    release(lab, 2, "--repair", repair)
    wait_for("the repair", lambda: site.repair_outcomes(manager) == ["done"], 60, 0.5)
    manager.es("backup", "run")
    assert list(pathlib.Path(lab.directory).glob("disk/*/*-base-*")), "no backup is differential"
    back_up(manager, name="laptop/manual.backup")
    wait_for("a complete mirror", lambda: any(mirror.get("Complete") for copy in manager.get("/edgeswarm/v1/volumes/shop_data/copies")
                                              for mirror in copy.get("Mirrors", [])), 60)
    manager.es("volume", "verify", "shop_data")

    site.create_bundle(lab, 3, "-i", image(lab, "app:1", "image-3"), "--repair", repair)
    lab.write("laptop/reports/shop-7.json", manager.es("site", "report"))
    history = manager.json_lines("status", "--since", "1h")
    wait_for("both files of the history", pathlib.Path(manager.data_dir, "problem-history.2").exists, 90, 1)
    lab.write("frozen.json", json.dumps({"level": upgrade_state(manager)["FeatureLevel"], "specifications": site.specifications(manager),
                                         "command": next(one for one in history if one["Name"] == "import")}))


def main():
    commit = subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=ROOT, text=True).strip()
    directory = pathlib.Path(ROOT, f"tests/data/site-{commit}")
    if directory.exists():
        sys.exit(f"{directory} exists, and a frozen site must stay as it is")
    with Lab() as lab:
        set_up(lab)
        directory.mkdir()
        site.freeze_access(lab, directory)
        for board in lab.boards.values():
            board.power_off()
        subprocess.run([*site.TAR, "--sort=name", "-cJf", directory / "site.tar.xz", "-C", lab.directory,
                        "m1/data", "w1/data", "edgeswarm.conf", "disk", "laptop", "frozen.json"], check=True)
    with open(f"{ROOT}/tests/data/sites.sha256", "a") as digests:
        subprocess.run(["sha256sum", *sorted(f"{directory.name}/{name}" for name in os.listdir(directory))],
                       cwd=directory.parent, stdout=digests, check=True)


if __name__ == "__main__":
    main()
