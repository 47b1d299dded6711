"""From an empty laptop to a running stack, and on to the next release, with the real nginx, curl, sshd, sudo and dpkg.

As at GitHub, each download has HTTPS and a redirect. The program under test is not that of a release, so it gets the URL
from its environment, and the key is written into its file.
"""
import os
import pathlib
import shutil
import signal

import pytest

from lib.laptop import FreshBoard, Laptop, missing_for_logins
from lib.published import ARCHITECTURE, Published, copy_with_key, later_build, make_key, marks, version_of
from lib.upgrades import Builds, upgrade_state
from lib.waiting import wait_for
from lib.web_servers import WebServers

pytestmark = pytest.mark.story

COMPOSE = """
services:
  web:
    image: busybox
    init: true
    command: [sh, -c, "echo hello >/index.html; exec httpd -f -p 8000 -h /"]
    ports: ["8080:8000"]
"""
CREATE_SITE = "site create --ssh-key {key}.pub -o cards shop pi-9"
OTHER_LAPTOP = "XDG_CONFIG_HOME=$HOME/other edgeswarm"


@pytest.fixture(scope="module")
def laptop(lab):
    if reason := missing_for_logins():
        pytest.skip(reason)
    lab.builds, lab.web = Builds(lab), WebServers(lab)
    lab.key, lab.other_key = make_key(f"{lab.directory}/release-key"), make_key(f"{lab.directory}/other-key")
    copy_with_key(lab.binary, lab.key, lab.binary)
    lab.client = copy_with_key(os.environ.get("ES_CLIENT", lab.binary), lab.key, f"{lab.directory}/client")
    lab.own_binaries = False  # They come from the package.
    lab.url = f"https://{lab.web.secure_address}/redirected"
    laptop = Laptop(lab)
    try:
        laptop.sh("rm bin/edgeswarm; mkdir tmp")
        laptop.environment.update(
            PATH=f"{laptop.directory}/.local/bin:{laptop.environment['PATH']}", TMPDIR=f"{laptop.directory}/tmp",
            CURL_CA_BUNDLE=f"{lab.web.certs_dir}/{lab.web.secure_address}/ca.crt", EDGESWARM_RELEASE_URL=lab.url)
        for name in ("pi-1", "pi-2", "pi-3"):
            FreshBoard(lab, name, laptop).power_on()
            lab[name].sh("printf 'upgrade-trial = 3s' >>/etc/edgeswarm.conf")  # An editor may omit the last line feed.
        lab.first = publish(laptop, lab.binary, version_of(lab.binary))
        yield laptop
    finally:
        laptop.close()


@pytest.fixture(autouse=True)
def no_download_is_left(laptop):
    yield
    assert laptop.sh("ls -A tmp") == ""


def publish(laptop, program, version):
    release = Published(laptop.lab.web.root, laptop.lab.url, version, laptop.lab.key)
    release.add_archive(f"client-linux-{ARCHITECTURE}", edgeswarm=laptop.lab.client)
    release.add_programs(laptop.lab, program)
    shutil.move(laptop.build_package(program), release.directory / f"edgeswarm_{version}_{ARCHITECTURE}.deb")
    return release.publish()


def versions(laptop):
    return laptop.sh("edgeswarm node ls --format '{{.EngineVersion}}'").split()


def trusted_keys(board):
    return board.sh("sed -n /^bundle-key/p /etc/edgeswarm.conf").splitlines()


def test_install_script(lab, laptop):
    laptop.sh(f"unset EDGESWARM_RELEASE_URL; curl -fsSL {lab.url}/latest/download/install.sh | sh")
    assert laptop.sh(".local/bin/edgeswarm --version").startswith(f"edgeswarm {lab.first.version} (")


def test_a_bad_download_changes_no_board(lab, laptop):
    add = "edgeswarm node add pi@pi-1"
    for content, reason in ((b"damaged", "does not match its checksum"), (None, "404")):
        with lab.first.replaced("*.deb", content):
            error = laptop.error_of(add).splitlines()[-1]
            assert reason in error and "--package" in error
    lab.first.publish(lab.other_key)
    assert "not a valid signature" in laptop.error_of(add)
    with lab.first.replaced("*.deb", None):
        lab.first.add_package(ARCHITECTURE, lab.write("old", marks("0.0.7", lab.key)))
        lab.first.publish()
        assert "has the version 0.0.7" in laptop.error_of(add)
    lab.first.publish()
    assert "is not secure" in laptop.error_of(f"EDGESWARM_RELEASE_URL={lab.web.nginx} {add}")
    assert '"http"' in laptop.error_of(f"EDGESWARM_RELEASE_URL=https://{lab.web.secure_address}/downgraded {add}")
    assert "certificate" in laptop.error_of(f"unset CURL_CA_BUNDLE; {add}")
    assert lab["pi-1"].sh("cat /var/lib/dpkg/status") == "" and trusted_keys(lab["pi-1"]) == []
    assert laptop.sh("edgeswarm context ls -q") == "default"


def test_the_package_is_that_for_the_board(lab, laptop):
    lab["pi-3"].sh("echo echo armhf >/usr/local/bin/dpkg; chmod +x /usr/local/bin/dpkg")
    error = laptop.error_of("edgeswarm node add pi@pi-3")
    lab["pi-3"].sh("rm /usr/local/bin/dpkg")
    assert f"cannot download {lab.url}/download/v{lab.first.version}/edgeswarm_{lab.first.version}_armhf.deb" in error


def test_ctrl_c_during_a_download(lab, laptop):
    process = laptop.start(f"EDGESWARM_RELEASE_URL=https://{lab.web.secure_address}/slow exec edgeswarm node add pi@pi-1")
    wait_for("a part of the package", lambda: list(pathlib.Path(laptop.directory).glob("tmp/*/*.deb")), 30)
    os.killpg(process.pid, signal.SIGINT)
    assert "interrupted" in process.communicate()[1]


def test_node_add_and_deploy(lab, laptop):
    """Only the laptop asks the server. A package in the current directory is not used."""
    lab.write(f"laptop/edgeswarm_{ARCHITECTURE}.deb", "of somebody else")
    lab.write("laptop/compose.yaml", COMPOSE)
    assert "first manager of a new cluster" in laptop.sh("edgeswarm node add pi@pi-1")
    laptop.sh(f"edgeswarm image load -i {lab.image()}")  # This stands in for Docker Hub.
    laptop.sh("edgeswarm stack deploy shop")
    wait_for("the page", lambda: lab.lan.page_at(lab["pi-1"].ip, 8080) == "hello", 30)
    assert trusted_keys(lab["pi-1"]) == [laptop.sh("edgeswarm bundle key")]
    [client] = {client for client, *_ in lab.web.requests()}
    assert client != lab["pi-1"].ip


def test_a_board_with_the_package_gets_only_the_key(lab, laptop):
    laptop.sh("edgeswarm node add --no-key pi@pi-2")
    assert trusted_keys(lab["pi-2"]) == [] and lab.web.requests()
    laptop.sh("edgeswarm node add pi@pi-2 && edgeswarm node add pi@pi-2")
    assert trusted_keys(lab["pi-2"]) == trusted_keys(lab["pi-1"]) and lab.web.requests() == []
    wait_for("both boards", lambda: versions(laptop) == [lab.first.version] * 2, 30)


def test_site_create_checks_its_packages(lab, laptop):
    release = Published(f"{lab.web.root}/arm", lab.url, lab.first.version, lab.key)
    create = f"XDG_CONFIG_HOME=$HOME/site EDGESWARM_RELEASE_URL={lab.url}/arm edgeswarm {CREATE_SITE.format(key=lab.other_key)}"
    for version, key, reason in (("0.0.7", lab.key, "has the version 0.0.7"), (release.version, lab.other_key, "not a valid signature")):
        for architecture in ("arm64", "armhf"):
            release.add_package(architecture, lab.write("program", marks(version, lab.key)))
        release.publish(key)
        assert reason in laptop.error_of(create)
    release.publish()
    laptop.sh(create)
    assert len(laptop.sh("find cards -name '*.deb'").split()) == 2


def test_a_build_without_a_key_downloads_nothing(lab, laptop):
    client = copy_with_key(lab.client, None, f"{lab.directory}/keyless")
    lab.web.requests()
    for command, status in (("-H ssh://pi@pi-1 upgrade", 1), ("node add pi@pi-3", 1), (CREATE_SITE.format(key=lab.other_key), 0)):
        result = laptop.call(f"mkdir -p empty; cd empty; XDG_CONFIG_HOME=$PWD {client} {command}")
        assert result.returncode == status and "has no release key" in result.stderr, result
    assert lab.web.requests() == []


def test_upgrades_that_do_not_begin(lab, laptop):
    assert "already runs" in laptop.sh("edgeswarm upgrade")
    mislabelled = Published(lab.web.root, lab.url, "8.5.0", lab.key)
    mislabelled.add_programs(lab, lab.binary)
    mislabelled.publish()
    assert f"has the version {lab.first.version}, not 8.5.0" in laptop.error_of("edgeswarm upgrade")
    mislabelled.publish(lab.other_key)
    assert "not a valid signature" in laptop.error_of("edgeswarm upgrade")
    lab.second = publish(laptop, *later_build(lab.builds))
    for pattern, content, reason in (("*-armhf.tar.gz", b"damaged", "does not match its checksum"), ("*-armhf.tar.gz", None, "404"),
                                     ("SHA256SUMS", b"<html>", "names no version"), ("SHA256SUMS.sig", None, "404")):
        with lab.second.replaced(pattern, content):
            [error] = laptop.error_of("edgeswarm upgrade").splitlines()
            assert reason in error
    assert "is not a version" in laptop.error_of("edgeswarm upgrade --to 1/../../other")
    assert "does not know where releases are" in laptop.error_of("unset EDGESWARM_RELEASE_URL; edgeswarm upgrade")
    assert upgrade_state(lab["pi-1"])["ID"] == "0"


def test_another_laptop_adds_its_key(lab, laptop):
    upgrade = f"{OTHER_LAPTOP} -H ssh://pi@pi-1 upgrade"
    assert "use --key, or `node add`" in laptop.error_of(upgrade)
    key = laptop.sh(f"{OTHER_LAPTOP} bundle key")
    assert "does not trust; run `edgeswarm node add`" in laptop.error_of(upgrade)
    laptop.sh(f"{OTHER_LAPTOP} node add pi@pi-1")
    assert trusted_keys(lab["pi-1"]) == [laptop.sh("edgeswarm bundle key"), key]


def test_one_command_upgrades_all_boards(lab, laptop):
    tasks = laptop.sh("edgeswarm service ps -q shop_web")
    output = laptop.sh("edgeswarm upgrade")
    assert "complete on 2 of 2 nodes" in output and "run the install script of" in output
    assert "keeps its old systemd units" in output
    assert versions(laptop) == [lab.second.version] * 2
    assert laptop.sh("edgeswarm service ps -q shop_web") == tasks and lab.lan.page_at(lab["pi-1"].ip, 8080) == "hello"
    assert "already runs" in laptop.sh("edgeswarm upgrade")


def test_a_repeated_upgrade_can_be_rolled_back(lab, laptop):
    laptop.sh(f"edgeswarm upgrade --to {lab.second.version}")
    laptop.sh("edgeswarm upgrade --rollback")
    assert versions(laptop) == [lab.first.version] * 2
    laptop.sh("edgeswarm upgrade")
    assert versions(laptop) == [lab.second.version] * 2


def test_no_downgrade(lab, laptop):
    before = upgrade_state(lab["pi-1"])["ID"]
    assert "which is newer than" in laptop.error_of(f"edgeswarm upgrade --to v{lab.first.version}")
    lab.first.publish()
    assert "which is newer than" in laptop.error_of("edgeswarm upgrade")
    assert upgrade_state(lab["pi-1"])["ID"] == before


def test_an_old_client_installs_the_version_of_the_cluster(lab, laptop):
    laptop.sh("edgeswarm node add pi@pi-3")
    assert lab["pi-3"].sh("dpkg-query -W -f '${Version}' edgeswarm") == lab.second.version
    wait_for("three boards", lambda: versions(laptop) == [lab.second.version] * 3, 30)


def test_node_add_renews_the_package(lab, laptop):
    """It takes only the running version, which is neither the client's nor the latest here, and restarts no task."""
    board, add = lab["pi-1"], "edgeswarm node add pi@pi-1"
    installed = "dpkg-query -W -f '${Version}' edgeswarm"
    tasks = board.es("ps", "-q")
    [old] = lab.first.directory.glob("*.deb")
    with lab.second.replaced("*.deb", None):
        for line, reason in ((add, "404"), (f"{add} --package {old}", "skipped the package")):
            result = laptop.call(line)
            assert result.returncode == 0 and "units of the older package" in result.stderr and reason in result.stderr, result
    assert board.sh(installed) == lab.first.version
    result = laptop.call(add)
    assert (result.returncode, "WARNING" in result.stderr, board.sh(installed)) == (0, False, lab.second.version)
    assert tasks and board.es("ps", "-q") == tasks
    assert "Installing" not in laptop.sh(add)
