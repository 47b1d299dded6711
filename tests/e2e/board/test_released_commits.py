"""A running site of a released commit takes this program, and keeps everything. ES_PREVIOUS names the commit."""
import os
import pathlib
import random
import shutil
import subprocess
import tarfile

import pytest

from lib.advice import commands_in
from lib.archives import archive_of_layers, busybox_layer, config_and_manifest, digest, gzip_layer, member, tar_of
from lib.backup_disk import YEARLY, BackupDisk
from lib.backups import back_up, extract, key_flags, restore
from lib.card import cut_power, mount_card
from lib.lab import Lab
from lib.programs import SLEEPER
from lib.scripted_registry import ScriptedRegistry
from lib.status import problems, wait_problem
from lib.upgrades import UPGRADE_TIMEOUT, Builds, board_on_trial, released_program, upgrade_state
from lib.waiting import wait_for

COMMIT = os.environ.get("ES_PREVIOUS", "0b7c5728")
HAS_OBJECTS = COMMIT == "0b7c5728"
SHOP = """
name: shop
services:
  web:
    image: app:1
    init: true
    command: httpd -f -p 80 -h /
    ports: ["8080:80"]
    deploy: {update_config: {monitor: 1s}}
"""
# It is large enough for a pack that is mounted, and all builds share it.
LIBRARY = [member(f"lib/{number}", data=random.Random(number).randbytes(40_000)) for number in range(150)]


@pytest.fixture
def site():
    """A lab whose boards and client begin with the old program. `new` is the path of the program under test."""
    with Lab() as lab:
        lab.builds = Builds(lab, trial="8s")
        lab.new = lab.binary
        lab.binary = lab.old = shutil.copy(released_program(COMMIT), f"{lab.directory}/old-edgeswarm")
        try:
            yield lab
        finally:
            for board in lab.boards.values():
                print(f"--- {board.name}\n{board.log_tail(30)}")


def form(lab, managers=("m1",), workers=(), has_card=False):
    for name in (*managers, *workers):
        board = lab.board(name, "--config", lab.write(f"{name}.conf", lab.builds.settings))
        if has_card:
            mount_card(board, 300)
    return lab.form(managers, workers, with_image=False)


def layer_of(version):
    return tar_of([*LIBRARY, member("version", data=version.encode()), member("current", tarfile.SYMTYPE, target="version")])


def image_of(lab, version, name="app:1"):
    return lab.write(f"{version}.tar", archive_of_layers([busybox_layer(lab), gzip_layer(layer_of(version))], name))


def release(board, version, text=SHOP):
    board.es("image", "load", "-q", "-i", image_of(board.lab, version))
    board.es("stack", "deploy", "-c", board.lab.write("shop.yaml", text), "shop", timeout=120)


def expect_page(board, version):
    def serves():
        page = board.lab.lan.machine.run("curl", "-sm2", "--noproxy", "*", f"http://{board.ip}:8080/current", check=False)
        assert page.stdout == version, page
        return True
    wait_for(f"the page of the {version} build", serves, 60, 0.2)


def expect_whole_image(board, version, name="app:1"):
    """The board can rebuild the archive of the layer byte for byte."""
    board.es("image", "save", "-o", f"{board.directory}/saved.tar", name)
    with tarfile.open(f"{board.directory}/saved.tar") as saved:
        assert digest(layer_of(version)) in {digest(saved.extractfile(one).read()) for one in saved if one.isreg()}


def install(board):
    """As `dpkg -i` does. The tasks keep running."""
    board.stop_daemon()
    os.replace(shutil.copy(board.lab.new, f"{board.binary}.new"), board.binary)
    board.start_daemon()


def runs_old_program(board):
    return board.get("/version")["GitCommit"] == COMMIT[:7]


def upgrade(lab, *flags):
    lab.binary = lab.new
    return lab["m1"].call("upgrade", *flags, lab.builds.bundle(lab.new), timeout=UPGRADE_TIMEOUT)


def reboot(*boards):
    for board in boards:
        board.power_off()
    for board in boards:
        board.power_on()


def old_files(board):
    """The names of the steps of old layers, and of the directories that only the old store has."""
    images = f"{board.data_dir}/images"
    names = board.machine.run("ls", images, f"{images}/recipes").stdout.split()
    return [name for name in names if len(name) == 64 or name in ("objects", "conversion")]


def is_converted(board):
    assert [name for name in old_files(board) if len(name) == 64] == []
    return True


def test_upgrade_keeps_both_releases(site):
    """The old layers stay for as long as a task mounts them. Afterwards, the way back is refused."""
    manager = form(site, workers=("w1",))
    for version in ("first", "second"):
        release(manager, version)
    tasks = manager.running("shop_web")
    assert upgrade(site).returncode == 0
    for board in site.boards.values():
        wait_for("the conversion", lambda: is_converted(board), 60, 0.5)
    expect_page(manager, "second")
    assert [task["ID"] for task in manager.running("shop_web")] == [task["ID"] for task in tasks]
    assert ("objects" in old_files(site[manager.node_names()[tasks[0]["NodeID"]]])) == HAS_OBJECTS
    manager.expect_refusal("has raised the cluster's feature level", "upgrade", "--rollback")
    assert not any(map(runs_old_program, site.boards.values()))

    reboot(*site.boards.values())
    expect_page(manager, "second")
    manager.es("stack", "rollback", "shop", timeout=120)
    expect_page(manager, "first")
    wait_for("the end of the old store", lambda: not any(map(old_files, site.boards.values())), 90, 0.5)
    expect_whole_image(manager, "second")


def test_upgrade_pins_the_build_that_runs(site):
    """No deploy is needed for that, and the task keeps running. The tag has moved meanwhile."""
    registry, layer = ScriptedRegistry(site, 6000), busybox_layer(site)

    def push(build):
        config, manifest = config_and_manifest([layer], {"Env": [f"BUILD={build}"], "Cmd": ["sleep", "1d"]})
        return registry.publish("db", manifest, config, layer[0]), digest(manifest)

    image, pin = push("first")
    manager = site.form(("m1",), (), with_image=False, flags=("--insecure-registry", registry.address))
    manager.es("service", "create", "--name", "db", "--init", "--no-resolve-image", image)
    tasks = [task["ID"] for task in manager.running("db")]
    push("second")
    install(manager)
    site.binary = site.new
    wait_for("the pin", lambda: manager.get("/services/db")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"] == f"{image}@{pin}", 60)
    assert [task["ID"] for task in manager.running("db")] == tasks
    reboot(manager)
    assert wait_for("the task", lambda: manager.call("exec", "db", "sh", "-c", "echo $BUILD").stdout.strip(), 60) == "first"


@pytest.mark.parametrize("mode", ["replicated", "global"])
def test_old_schedule_asks_before_it_takes_a_large_directory(site, mode):
    """Its disk was chosen when backups had no host directories."""
    manager = site.form(("m1",), ())
    for name, size in (("films", 1_100_000_000), ("notes", 1000)):
        with open(site.write(f"host/{name}/file", ""), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, size)
        manager.es("service", "create", "--name", name, "--mode", mode,
                   "--mount", f"type=bind,src={site.directory}/host/{name},dst=/data", *SLEEPER)
    disk = BackupDisk(manager)
    disk.mount()
    assert disk.schedule(manager, "--no-images", YEARLY).returncode == 0
    install(manager)
    site.binary = site.new
    wait_for("a higher level", lambda: upgrade_state(manager)["FeatureLevel"] > 13, 30)
    manager.es("backup", "run", timeout=120)
    extract(site, str(disk.files()[-1]), f"{site.directory}/host/notes").close()
    cause = wait_problem(manager, "backup-warning")["Cause"]
    assert "host/films" in cause and "host/notes" not in cause
    manager.es(*(word.replace("true", "false") for word in commands_in(cause)[0]), "--detach")
    manager.es("backup", "run", timeout=120)
    assert ("backup-warning", "") not in problems(manager)


def test_failed_trial_keeps_each_image(site):
    """That includes one that is loaded during the trial."""
    manager = form(site)
    release(manager, "first")
    site.write("m1.conf", site.builds.settings + "upgrade-trial = 10m\n")
    manager.stop_daemon()
    manager.start_daemon()
    site.wait_ready(site.boards, 1)
    upgrade(site, "--detach")
    board_on_trial(manager)
    site.wait_ready(site.boards, 1)
    release(manager, "second")
    reboot(manager)
    site.binary = site.old
    assert runs_old_program(manager)
    expect_page(manager, "second")
    expect_whole_image(manager, "second")
    if not HAS_OBJECTS:
        assert manager.get("/edgeswarm/v1/stacks/shop/releases")[-1]["Origin"]["Project"] == "shop"
    manager.es("stack", "rollback", "shop", timeout=120)
    expect_page(manager, "first")


def test_rollback_of_a_stopped_upgrade(site):
    """The manager has the new program, and the worker refuses it. Each gets its image from the other."""
    manager, worker = form(site, workers=("w1",)), site["w1"]
    on_worker = SHOP.replace("deploy: {", "deploy: {placement: {constraints: [node.hostname==w1]}, ")
    manager.es("image", "load", "-q", "-i", image_of(site, "early", "early:1"))
    site.write("w1.conf", "")
    assert "does not trust" in upgrade(site).stderr
    assert upgrade_state(manager)["FeatureLevel"] == 11 and not runs_old_program(manager)
    manager.es("service", "create", "--name", "early", "--init", "--constraint", "node.hostname==w1", "early:1", "sleep", "1d")
    expect_whole_image(worker, "early", manager.get("/images/early:1/json")["Id"])
    release(manager, "first", on_worker)
    expect_page(worker, "first")

    manager.es("upgrade", "--rollback", timeout=UPGRADE_TIMEOUT)
    site.binary = site.old
    reboot(manager, worker)
    site.wait_ready(site.boards, 1)
    assert runs_old_program(manager)
    expect_whole_image(manager, "first")
    manager.es("stack", "deploy", "-c", site.write("shop.yaml", on_worker.replace("==w1", "==m1")), "shop", timeout=120)
    assert manager.placement("shop_web") == {"m1": 1}
    expect_page(manager, "first")


def test_worker_that_was_behind_ends_the_way_back(site):
    """The managers have got the program as a package. The worker converts its layers as soon as it has it, too."""
    manager = form(site, workers=("w1",))
    install(manager)
    wait_for("a higher level", lambda: upgrade_state(manager)["FeatureLevel"] > 11, 30)
    assert upgrade(site).returncode == 0
    manager.expect_refusal("has raised the cluster's feature level", "upgrade", "--rollback")


def test_new_leader_beside_old_followers(site):
    """The followers stay in service, and the leader keeps the fields that they know."""
    names = ("m1", "m2", "m3")
    new = form(site, names)
    release(new, "first")
    install(new)
    site.binary = site.new

    def leads():
        site.wait_ready(names, 3)
        if (leader := site.leader()) is not new:
            leader.stop_daemon()
            site.leader(30)
            leader.start_daemon()
        return leader is new
    wait_for("m1 to lead", leads, 300)
    release(new, "second")
    for name in names:
        site[name].es("secret", "create", f"from-{name}", "-", input="x")
        projects = [one["Origin"].get("Project", "") for one in site[name].get("/edgeswarm/v1/stacks/shop/releases")]
        assert projects == ["" if HAS_OBJECTS else "shop"] * 2
    assert site.leader() is new and upgrade_state(new)["FeatureLevel"] == 11
    assert bool(old_files(new)) == HAS_OBJECTS

    for name in names[1:]:
        install(site[name])
        site.wait_ready(names, 3)
    wait_for("a higher level", lambda: upgrade_state(new)["FeatureLevel"] > 11, 30)
    new.es("stack", "rollback", "shop", timeout=120)
    expect_page(new, "first")


def test_delta_for_unconverted_layers(site):
    """A bundle that omits the files of its base may come while the base still has its old form."""
    manager = form(site, ("m1", "m2"))
    base = site.builds.bundle(None, "-i", image_of(site, "first"))
    delta = site.builds.bundle(None, "-i", image_of(site, "second"), "--base", base)
    assert os.path.getsize(delta) < 0.1 * os.path.getsize(base)
    for path in (base, delta):
        applied = manager.on_board("bundle", "apply", "--config", f"{site.directory}/m1.conf", path)
        assert applied.returncode == 0, applied.stdout + applied.stderr
        install(manager)
        site.wait_ready(site.boards, 2)
    expect_whole_image(manager, "second")


def test_full_card_and_power_cuts(site):
    """Without room, tasks run from the old layers. With room, the power fails again and again during their conversion."""
    manager = form(site, has_card=True)
    versions = [f"build-{number}" for number in range(8)]
    for version in versions:
        manager.es("image", "load", "-q", "-i", image_of(site, version, f"kept:{version}"))
        manager.es("service", "create", "-d", "--name", version, "--replicas", "0", f"kept:{version}")
    release(manager, "first")
    filler = f"{manager.data_dir}/filler"
    free_bytes = int(manager.machine.run("df", "-B1", "--output=avail", manager.data_dir).stdout.split()[1])
    manager.machine.run("fallocate", "-l", str(free_bytes - (20 << 20)), filler)
    install(manager)
    site.binary = site.new
    if HAS_OBJECTS:
        wait_for("a refusal", lambda: "a layer keeps its old form" in manager.log_tail(100), 60)
    before = old_files(manager)
    manager.es("service", "update", "--force", "shop_web", timeout=120)
    expect_page(manager, "first")
    assert old_files(manager) == before

    manager.machine.run("sh", "-c", f"rm {filler}; sync -f {manager.data_dir}")
    while any(len(name) == 64 for name in before):
        wait_for("a step of the conversion", lambda: old_files(manager) != before, 120, 0.01)
        cut_power(manager)
        mount_card(manager.power_on(), 300)
        before = old_files(manager)
    expect_page(manager, "first")
    for version in versions:
        expect_whole_image(manager, version, f"kept:{version}")


def test_damaged_layer_is_named_and_loaded_again(site):
    manager = form(site)
    release(manager, "first")
    content = LIBRARY[7][1]
    for path in pathlib.Path(manager.data_dir, "images").glob("objects/*/*" if HAS_OBJECTS else "packs/*"):
        if content[:32] in (stored := path.read_bytes()):
            with open(path, "r+b") as file:
                file.seek(stored.index(content[:32]) + 9)
                file.write(bytes([content[9] ^ 1]))
    install(manager)
    site.binary = site.new
    manager.request("POST", "/edgeswarm/v1/layers?rehash=1", {})
    wait_for("the problem", lambda: "damaged" in manager.call("status").stdout, 60, 0.5)
    expect_page(manager, "first")
    manager.es("image", "load", "-q", "-i", image_of(site, "first"))
    expect_whole_image(manager, "first")


def test_restore_needs_a_client_that_fits(site):
    """A refusal leaves the board as it was."""
    manager = form(site)
    release(manager, "first")
    path = back_up(manager)
    manager.power_off()
    fresh = site.board("m2")
    words = "restore", *key_flags(site), "--wait", "0s", path
    if HAS_OBJECTS:
        refused = subprocess.run([site.new, "--run-dir", fresh.run_dir, *words], capture_output=True, text=True, check=False)
        assert refused.returncode == 1 and "is older than this client" in refused.stderr, refused
    install(fresh)
    fresh.expect_refusal("this client is older than the board's edgeswarm", *words)
    assert fresh.get("/info")["Swarm"]["LocalNodeState"] == "inactive"
    site.binary = site.new
    restore(fresh, path, wait_s=0)
    expect_page(fresh, "first")
