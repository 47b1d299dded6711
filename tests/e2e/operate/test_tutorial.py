"""A reader follows docs/guide/start/tutorial.md on a laptop with ssh and Docker, and three boards that have only systemd and sshd.

A registry on the switch stands for Docker Hub, and a real ntfy there for ntfy.sh. HTTPS requests and the rows of the database
show whether each section has done what it says. The reader also follows secrets.md, which continues the tutorial.
"""
import contextlib
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.debian_images import make_caddy_image, make_image, make_python_image
from lib.docker_engine import laptop_engine
from lib.guide import LaptopReader
from lib.lan import PREFIX
from lib.laptop import FreshBoard, laptop_or_skip
from lib.registry import Registry
from lib.waiting import wait_for
from lib.webhooks import Webhooks

pytestmark = pytest.mark.story

PAGE, SECRETS = "start/tutorial.md", "run/secrets.md"
THREE = ("pi-1", "pi-2", "pi-3")
ADDRESS = f"{PREFIX}.50"
PASSPHRASE = "a long passphrase, kept elsewhere\n"
TOPIC = "topic"


@pytest.fixture(scope="module")
def hooks(lab):
    for program in ("caddy", "curl", "docker-registry", "ntfy"):
        if shutil.which(program) is None:
            pytest.skip(f"no `{program}` here (./dev tools e2e; it needs micromamba)")
    with contextlib.closing(Webhooks(lab)) as started:
        started.start_ntfy()
        yield started


@pytest.fixture(scope="module")
def reader(lab, hooks):
    with laptop_or_skip(lab) as laptop, laptop_engine(lab) as environment:
        shutil.move(laptop.build_package(), os.path.dirname(lab.binary))
        subprocess.run(["docker", "import", make_python_image(lab), "python:3-slim"], env=environment, check=True)
        hub = Registry(lab, is_private=False)
        for image in ("library/postgres:15-alpine", "library/busybox:latest"):
            hub.push(make_image(lab, image), image)
        hub.push(make_caddy_image(lab), "library/caddy:2")
        for name in THREE:
            board = FreshBoard(lab, name, laptop)
            for certificates in ("certs", "certs.d"):
                shutil.copytree(f"{lab.directory}/{certificates}", f"{board.directory}/etc/edgeswarm/certs.d", dirs_exist_ok=True)
            with open(f"{board.directory}/etc/edgeswarm.conf", "a") as settings:
                settings.write(f"registry-mirror = https://{hub.address}\n")
            board.power_on()
        made = LaptopReader(laptop, environment)
        made.replacements = {"192.168.1.50": ADDRESS, "https://ntfy.sh/YOUR-TOPIC": f"{hooks.ntfy_url}/{TOPIC}",
                             "psql -U": "psql -h /tmp -U"}  # the socket of the image's stand-in
        yield made


def request(reader, *flags):
    """The lines that another machine of the LAN gets; none after an error."""
    return reader.lab.lan.machine.run("curl", "-sf", "--noproxy", "*", "-m", "5", "--cacert", f"{reader.directory}/secrets/root.crt",
                                      *flags, f"https://{ADDRESS}/", check=False).stdout.splitlines()


def wait_for_page(reader, *lines, timeout=90):
    """Several requests in a row, so that they reach each replica."""
    def served():
        for _ in range(8):
            assert request(reader) == list(lines)
        return True
    wait_for(f"the page {lines}", served, timeout, 0.5)


def password_of(reader):
    return (reader.directory / "secrets/db_password").read_text().strip()


def query(lab, statement):
    return lab.manager().es("exec", "notes_db", "psql", "-h", "/tmp", "-U", "postgres", "-XAtqc", statement)


def armed_owner(lab):
    copies = lab.manager().get("/edgeswarm/v1/volumes/notes_data/copies")
    return next((lab[copy["Node"]] for copy in copies if copy.get("FailoverArmed")), None)


def mount_usb_disk(board):
    """The kernel frees the detached loop device when the mount ends."""
    image = f"{board.directory}/usb.img"
    subprocess.run(["mkfs.ext4", "-q", image, "1G"], check=True, capture_output=True)
    loop = subprocess.check_output(["losetup", "--find", "--show", image], text=True).strip()
    try:
        number = os.stat(loop).st_rdev
        board.sh(f"mknod /dev/sda1 b {os.major(number)} {os.minor(number)}; mkdir -p /media/usb; mount /dev/sda1 /media/usb")
    finally:
        subprocess.run(["losetup", "--detach", loop], check=True)


def follow_with(reader, heading, steps, **options):
    """`steps`: {a part of a command: what happens before the reader types it}."""
    reader.before_command = lambda command: [step() for part, step in steps.items() if part in command]
    try:
        return reader.follow(PAGE, heading, **options)
    finally:
        reader.before_command = lambda command: None


def test_cluster(lab, reader):
    """A board of the lab stays off after its shutdown. This thread boots it, because a board ends with the thread that has started it."""
    with ThreadPoolExecutor(1) as pool:
        reading = pool.submit(reader.follow, PAGE, "Create the cluster")
        for name in THREE:
            wait_for(f"the shutdown of {name}", lambda name=name: reading.done() or not lab[name].is_running, 240)
            if not lab[name].is_running:
                lab[name].power_off()
                lab[name].power_on()
        reading.result()
    lab.wait_ready(THREE, 3)


def test_deploy(lab, reader):
    """The note is in PostgreSQL, and the password is in no specification."""
    for heading in ("Write the program", "Describe the stack", "Make the secrets"):
        reader.follow(PAGE, heading)
    *_, logs = reader.follow(PAGE, "Deploy")
    assert '"POST / HTTP/1.1" 200' in logs
    assert query(lab, "SELECT text FROM notes") == "buy milk"
    assert password_of(reader) not in str(lab.manager().get("/services"))


def test_nightly_job(lab, reader):
    """It has a next run, and deletes only old notes."""
    reader.follow(PAGE, "Try the nightly job")
    assert lab.manager().get("/services/notes_cleanup")["JobStatus"]["NextExecution"][11:16] in ("00:00", "01:00")  # UTC
    query(lab, "INSERT INTO notes VALUES ('old', now() - interval '31 days')")
    wait_for_page(reader, "Notes", "old", "buy milk")
    lab.manager().es("service", "run", "notes_cleanup")
    wait_for_page(reader, "Notes", "buy milk")


def test_edit_and_undo(lab, reader):
    """Neither restarts the database or Caddy."""
    def others():
        return {task["ID"] for service in ("notes_db", "notes_caddy") for task in lab.manager().running(service)}
    before = others()
    reader.follow(PAGE, "Ship an edit")
    wait_for_page(reader, "My notes", "buy milk")
    reader.follow(PAGE, "Undo the edit")
    wait_for_page(reader, "Notes", "buy milk")
    assert others() == before


def test_backup_and_restore(lab, reader):
    mount_usb_disk(lab["pi-2"])
    reader.follow(PAGE, "Back up every night", typed=PASSPHRASE * 2)
    follow_with(reader, "Restore the backup", {
        "volume restore": lambda: wait_for_page(reader, "Notes"),
        "curl": lambda: wait_for_page(reader, "Notes", "buy milk")}, typed=PASSPHRASE)


def test_pulled_plug(lab, reader, hooks):
    """The database goes on with its rows on another board, the phone is told, and the board returns."""
    def wait_for_message(text, timeout):
        wait_for(f"a message with {text!r}", lambda: any(text in one["message"] for one in hooks.ntfy_messages(TOPIC)), timeout, 1)

    def cut_the_power():
        owner.power_off()
        wait_for_page(reader, "Notes", "buy milk", timeout=120)

    reader.follow(PAGE, "Get alerts on your phone")
    owner = wait_for("an armed failover", lambda: armed_owner(lab), 120, 0.5)
    follow_with(reader, "Pull a plug", {"curl": cut_the_power})
    assert owner.name not in lab.manager().placement("notes_db")
    assert request(reader, "-d", "buy a fuse") == ["saved"]
    wait_for_message("EVENT", 60)
    wait_for_message(f"ERROR node {owner.name}: down", 150)
    owner.power_on()
    lab.wait_ready(THREE, 3)
    assert wait_for("an armed failover", lambda: armed_owner(lab), 180, 0.5) is not owner
    wait_for_page(reader, "Notes", "buy milk", "buy a fuse")


def test_new_password(lab, reader):
    reader.follow(SECRETS, "Change the password of a database")
    wait_for_page(reader, "Notes", "buy milk", "buy a fuse")
    assert lab.manager().es("exec", "notes_web", "cat", "/run/secrets/db_password") == password_of(reader)


def test_removal(lab, reader):
    reader.follow(PAGE, "Remove the project")
    wait_for("no answer", lambda: not request(reader), 60)
    assert "notes_data" in lab.manager().es("volume", "ls")


def test_secrets(lab, reader):
    for heading in ("Add a secret", "Change a secret", "Share a secret between stacks", "Remove a secret"):
        reader.follow(SECRETS, heading)
    wait_for("no secrets", lambda: not lab.manager().get("/secrets"))


def test_no_section_is_left_out(reader):
    """The suite has built the program already, and the lab's boards have no USB (tests/qemu/test_usb_disks.py)."""
    left_out = {heading for page in (PAGE, SECRETS) for heading in reader.sections(page) if (page, heading) not in reader.followed}
    assert left_out == {"Get edgeswarm", "Mount the USB disk"}
