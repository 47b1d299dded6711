"""A root key revokes a stolen signing key (docs/guide/sites/fleet.md#revoke-a-stolen-key). Each test goes on where the last one has
ended."""
import datetime
import itertools
import json
import pathlib
import subprocess

import pytest

from lib.backups import STATE_ONLY, destroy, key_flags
from lib.status import problems
from lib.upgrades import UPGRADE_TIMEOUT, Builds, years
from lib.usb_stick import UsbStick
from lib.waiting import wait_for
from lib.web_servers import WebServers

pytestmark = pytest.mark.story

HUGE = 2**64 - 1
RUNS_PER_POLL = 8
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.builds = Builds(lab, trial="1s")
    laptop(lab, "bundle", "key", "root")
    laptop(lab, "bundle", "key", "new")
    lab.settings = laptop(lab, "bundle", "key", "stolen") + f"upgrade-trial = 1s\nbundle-url = {lab.www.nginx}/card\n"
    for version, key in enumerate(["stolen.pub"] + ["new.pub"] * 5, 1):
        signed = laptop(lab, "bundle", "key-list", "--root-key", "root", "-k", key, "--version", version, f"{version}.list")
    lab.root_line = signed.splitlines()[-1] + "\n"
    lab.config = lab.write("card.conf", lab.settings + lab.root_line)
    lab.form(managers=("m1",), workers=("w1",), flags=("--config", lab.config))
    return lab


def laptop(lab, *args, refusal=None):
    done = subprocess.run([lab.binary, *map(str, args)], cwd=lab.directory, env={"HOME": lab.directory}, capture_output=True, text=True)
    assert (done.returncode != 0 and refusal in done.stderr) if refusal else done.returncode == 0, done.stderr
    return done.stdout


def create(lab, key, version, sequence, *flags):
    """Returns the path of a bundle with a stack, unless the flags have -p."""
    web = {"image": "busybox", "command": ["sleep", "9999"], "stop_grace_period": "0s", "environment": [f"V={version}.{sequence}"],
           "deploy": {"update_config": {"monitor": "1s"}}}
    stack = () if "-p" in flags else ("-s", "shop=" + lab.write("project/stack.json", json.dumps({"services": {"web": web}})))
    path = pathlib.Path(lab.directory, f"{next(NUMBERS)}.bundle")
    key_list = ("--key-list", f"{version}.list") if version else ()
    laptop(lab, "bundle", "create", "-k", key, *key_list, "--sequence", sequence, *stack, *flags, path)
    return path


def publish(lab, path, *names):
    for name in names:
        lab.www.publish(name, path.read_bytes())


def release_after(lab, runs):
    for _ in range(runs):
        print(lab["m1"].on_board("bundle", "apply", "--scheduled", "--config", lab.config))
    return lab["m1"].get("/services/shop_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"][0].partition("=")[2]


def expect_refused(board, path, reason):
    config = board.lab.write("own.conf", f"{board.lab.settings}{board.lab.root_line}data-dir = {board.data_dir}\n")
    done = board.on_board("bundle", "apply", "--config", config, str(path))
    assert done.returncode != 0 and reason in done.stderr, done


def await_list(board, version):
    path = pathlib.Path(board.data_dir, "bundles/keys.list")
    wait_for(f"list {version} on {board.name}", lambda: path.exists() and path.read_text().split()[1] == str(version), timeout=60)


def test_the_laptop_refuses_wrong_keys(lab):
    laptop(lab, "bundle", "create", "-k", "stolen", "--key-list", "2.list", "-i", lab.image(), "x", refusal="not on the key list")
    laptop(lab, "bundle", "key-list", "--root-key", "root", "-k", "root.pub", "x", refusal="is the root key")
    laptop(lab, "bundle", "key-list", "--root-key", "root.pub", "-k", "new.pub", "x", refusal="the file without .pub")
    laptop(lab, "bundle", "key-list", "--root-key", "root", "-k", "new.pub", "root", refusal="is not a key list")
    laptop(lab, "bundle", "create", "-k", "new", "-i", lab.image(), "root", refusal="root exists, and is not a bundle")
    for replaceable in (lab.write("damaged.bundle", "junk"), lab.write("first-empty", ""), "first-empty"):
        laptop(lab, "bundle", "create", "-k", "new", "-i", lab.image(), replaceable)
    subprocess.run(["ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", f"{lab.directory}/id"], check=True)
    site = ("site", "create", "--ssh-key", "id.pub", "-o", "cards", "barn", "pi-1", "pi-2")
    laptop(lab, *site, "--root-key", "root", refusal="is a private key")
    laptop(lab, *site, "--root-key", "root.pub")
    root = lab.root_line.split()[-1]
    assert root in pathlib.Path(lab.directory, "cards/pi-2/edgeswarm.conf").read_text()
    shown = laptop(lab, "bundle", "inspect", create(lab, "new", 2, 1))
    assert "Key list 2" in shown and root in shown


def test_a_thief_cannot_keep_a_newer_list_away(lab):
    publish(lab, create(lab, "stolen", 0, 5, "--url", f"{lab.www.nginx}/thief"), "card", "thief")
    assert release_after(lab, 2) == "0.5"
    hour = datetime.datetime.now(datetime.timezone.utc).hour
    publish(lab, create(lab, "stolen", 1, HUGE, "--window", f"{(hour + 5) % 24}-{(hour + 6) % 24}"), "thief")
    lab["m1"].on_board("bundle", "apply", "--config", lab.config)  # The timer would wait for the thief's window.
    assert release_after(lab, 0) == f"1.{HUGE}"
    lab["m1"].es("backup", "create", *STATE_ONLY, *key_flags(lab), f"{lab.directory}/old.backup")
    await_list(lab["w1"], 1)
    lab["w1"].shut_down()
    publish(lab, create(lab, "new", 2, 1), "card")
    assert release_after(lab, RUNS_PER_POLL) == "2.1"
    publish(lab, create(lab, "new", 2, 2), "thief")
    assert release_after(lab, 1) == "2.1"


def test_a_board_that_was_off_refuses_old_files_even_without_a_daemon(lab):
    lab["w1"].power_on()
    await_list(lab["w1"], 2)
    lab["w1"].stop_daemon()
    for board in (lab["m1"], lab["w1"]):
        expect_refused(board, create(lab, "stolen", 1, HUGE, "--name", "other"), "older key list")
        expect_refused(board, create(lab, "stolen", 0, HUGE), "no key list")
    lab["w1"].start_daemon()
    lab.wait_ready(["m1", "w1"], 1)


def test_a_site_whose_first_server_is_gone_is_not_stranded(lab):
    publish(lab, create(lab, "new", 2, 3, "--url", f"{lab.www.nginx}/second"), "card", "second")
    assert release_after(lab, 2) == "2.3"
    pathlib.Path(lab.www.root, "card").unlink()
    for sequence in (1, 2):
        publish(lab, create(lab, "new", 3, sequence), "second")
        assert release_after(lab, 1) == f"3.{sequence}"
    # The second server may be a thief's, with a copy of the owner's file.
    publish(lab, create(lab, "new", 3, 3), "card")
    assert release_after(lab, 1) == "3.3"


def test_a_stick_that_has_stayed_in_is_no_problem(lab):
    """But the visitor of a site without a server learns of the older list."""
    settings = f"{lab.root_line}site-name = barn\nbundle-usb = yes\n"
    with UsbStick(lab) as stick:
        stick.write("barn.bundle", create(lab, "new", 2, 9).read_bytes())
        stick.plug(lab["m1"])
        for more, is_refused in ((("--name", "offline"), True), ((), False)):
            done = lab["m1"].on_board("bundle", "apply", "--scheduled", "--config", lab.write("usb.conf", lab.settings + settings), *more)
            assert (b"older key list" in stick.read("barn.json")) == is_refused, done


def test_an_upgrade_needs_the_list_and_can_bring_one(lab):
    program = lab.builds.newer()
    lab["m1"].expect_refusal("older key list", "upgrade", str(create(lab, "stolen", 1, HUGE, "-p", program)))
    lab["m1"].es("upgrade", str(create(lab, "new", 4, 1, "-p", program)), timeout=UPGRADE_TIMEOUT)
    assert set(years(lab).values()) == {lab.builds.year}
    await_list(lab["w1"], 4)


def test_stacks_do_not_wait_for_a_program_that_all_nodes_have(lab):
    manager, program = lab["m1"], lab.builds.newer()
    publish(lab, create(lab, "new", 4, 2, "--program", program), "card")
    release_after(lab, 1)
    wait_for("the upgrade", lambda: manager.get("/edgeswarm/v1/channels")[0]["Outcome"] == "upgraded", UPGRADE_TIMEOUT, 0.5)
    manager.es("swarm", "update", "--autolock=true")
    publish(lab, create(lab, "new", 5, 1, "--program", program), "card")
    assert release_after(lab, 1) == "5.1"
    manager.es("swarm", "update", "--autolock=false")


def test_a_manager_that_cannot_store_a_list_passes_it_on(lab):
    manager, directory = lab["m1"], f"{lab['m1'].data_dir}/bundles"
    manager.machine.run("mount", "-o", "bind,ro", directory, directory)
    publish(lab, create(lab, "new", 6, 1), "card")
    release_after(lab, 1)
    await_list(lab["w1"], 6)
    wait_for("the problem", lambda: ("key-list-missing", "m1") in problems(manager))
    manager.machine.run("umount", directory)
    await_list(manager, 6)
    wait_for("its end", lambda: ("key-list-missing", "m1") not in problems(manager))
    assert release_after(lab, 1) == "6.1"


def test_a_spare_card_gets_the_list_when_it_has_the_root_key(lab):
    spare = lab.board("spare", "--config", lab.write("spare.conf", lab.settings))
    spare.es("join", lab["m1"].es("join-token", "-q", "worker"))
    wait_for("the problem", lambda: ("key-list-missing", "spare") in problems(lab["m1"]))
    lab.write("spare.conf", lab.settings + lab.root_line)
    await_list(spare, 6)
    wait_for("its end", lambda: ("key-list-missing", "spare") not in problems(lab["m1"]))
    spare.power_off()


def test_a_worker_brings_the_list_back_after_a_restore(lab):
    manager = lab["m1"]
    destroy(manager)
    manager.power_on()
    manager.es("restore", *key_flags(lab), f"{lab.directory}/old.backup", timeout=180)
    wait_for("the list in the cluster", lambda: manager.get("/edgeswarm/v1/key-list")["Version"] == 6, timeout=60)
    expect_refused(manager, create(lab, "stolen", 1, 1, "--name", "other"), "older key list")
