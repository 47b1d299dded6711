"""The life of a cluster that plain `node add` has made, with the real ssh, sshd, systemd and dpkg."""
import os

import pytest

from lib.laptop import FreshBoard, laptop_or_skip, make_key
from lib.waiting import wait_for

pytestmark = pytest.mark.story

ADD = "edgeswarm node add --package ."


@pytest.fixture(scope="module")
def laptop(lab):
    with laptop_or_skip(lab) as laptop:
        lab.package = laptop.build_package()
        for name in ("pi-1", "pi-2", "pi-3", "pi-4"):
            FreshBoard(lab, name, laptop).power_on()
        yield laptop


def managers(board):
    return sorted(node["Description"]["Hostname"] for node in board.get("/nodes") if node.get("ManagerStatus"))


def test_second_board_needs_keys_on_both(lab, laptop):
    """The shared login to the first board is still open, and must not count."""
    assert "omit --worker" in laptop.error_of(f"{ADD} --worker pi@pi-1")
    laptop.sh(f"{ADD} pi@pi-1")
    for name in ("pi-1", "pi-2"):
        lab[name].sh("mv /etc/ssh/authorized_keys /etc/ssh/aside")
        error = laptop.error_of(f"{ADD} pi@pi-2")
        lab[name].sh("mv /etc/ssh/aside /etc/ssh/authorized_keys")
        assert f"`ssh-copy-id pi@{name}`" in error and error.endswith("nothing was changed")
    assert lab["pi-2"].sh("cat /var/lib/dpkg/status") == ""


def test_changed_host_key(lab, laptop):
    """The command that the error names helps."""
    board = lab["pi-2"]
    board.sh("rm /etc/ssh/host_key*")
    make_key(f"{board.directory}/etc/ssh/host_key")
    board.systemctl("restart", "ssh")
    error = laptop.error_of(f"{ADD} pi@pi-2")
    assert "its host key has changed" in error
    laptop.sh(error.split("`")[1])
    assert "as a candidate" in laptop.sh(f"{ADD} pi@pi-2")


def test_copied_card(lab, laptop):
    board, data = lab["pi-4"], "/var/lib/edgeswarm"
    os.link(lab.package, f"{board.directory}/tmp/a.deb")
    board.sh(f"dpkg -i /tmp/a.deb && systemctl stop edgeswarm && rm -r {data}/*")
    lab["pi-2"].sh(f"systemctl stop edgeswarm && tar -C {data} -cf /tmp/card.tar . && systemctl start edgeswarm")
    wait_for("the original", lambda: lab["pi-2"].get("/edgeswarm/v1/admission")["Admitted"], 30)
    os.link(f"{lab['pi-2'].directory}/tmp/card.tar", f"{board.directory}/tmp/card.tar")
    board.sh(f"tar -C {data} -xf /tmp/card.tar && systemctl start edgeswarm")
    assert "flash it anew" in laptop.error_of(f"{ADD} root@pi-4")
    assert "pi-4" not in laptop.sh("edgeswarm context ls --format '{{.Endpoints}}'")
    board.es("leave")


def test_three_managers_at_once(lab, laptop):
    assert "as a worker" in laptop.sh(f"{ADD} --worker pi@pi-3")
    assert managers(lab["pi-1"]) == ["pi-1"]
    laptop.sh("edgeswarm -H ssh://pi@pi-3 leave && edgeswarm node rm --force pi-3")
    assert "has its 3 managers" in laptop.sh(f"{ADD} pi@pi-3")
    assert "as a worker" in laptop.sh(f"{ADD} pi@pi-4")
    assert managers(lab["pi-1"]) == ["pi-1", "pi-2", "pi-3"]


def test_flags_change_a_role(laptop):
    assert "node demote" in laptop.error_of("edgeswarm node add --worker pi@pi-3")
    for flag, result in (("--manager", "now a candidate"), ("--worker", "now a worker"), ("", "already a worker"),
                         ("--manager", "now a candidate")):
        assert result in laptop.sh(f"edgeswarm node add {flag} pi@pi-4")


def test_board_gets_the_root_key_of_the_cluster(lab, laptop):
    line = laptop.sh("edgeswarm bundle key root && edgeswarm bundle key new && "
                     "edgeswarm bundle key-list --root-key root -k new.pub keys.list | tail -1").splitlines()[-1]
    lab["pi-1"].sh(f"echo '{line}' >>/etc/edgeswarm.conf")
    text = laptop.sh("cat keys.list")
    assert lab["pi-1"].request("POST", "/edgeswarm/v1/key-list", {"Text": text})[0] < 300
    assert ["key list" in laptop.sh("edgeswarm node add pi@pi-4") for _ in range(2)] == [True, False]
    wait_for("the list", lambda: lab["pi-4"].sh("cat /var/lib/edgeswarm/bundles/keys.list || true") == text, 30)


def test_context_accepts_a_promoted_spare(lab, laptop):
    """The laptop has not seen the promotion, and asks no other manager."""
    lab["pi-1"].es("node", "demote", "pi-3")
    wait_for("the spare", lambda: managers(lab["pi-4"]) == ["pi-1", "pi-2", "pi-4"], 30)
    laptop.sh("edgeswarm context update cluster ssh://pi@pi-4 && edgeswarm node ls")


@pytest.mark.parametrize("has_daemon", [True, False])
def test_package_removal(lab, laptop, has_daemon):
    """Nothing of the task stays in the kernel. Its volume does, and serves again after the next installation."""
    board, volume = lab["pi-3"], "/var/lib/edgeswarm/volumes/notes/_data"
    if has_daemon:
        os.link(lab.package, f"{board.directory}/tmp/a.deb")
        board.es("image", "load", "-i", lab.image())
        lab["pi-1"].es("service", "create", "--name", "web", "--constraint", "node.hostname==pi-3", "-p", "8080:80", "--no-resolve-image",
                       "--mount", "source=notes,target=/notes", "busybox", "sh", "-c",
                       "trap 'echo stopped >/notes/end; exit' TERM; echo hello >/notes/index.html; httpd -f -h /notes & wait")
    else:
        board.sh(f"rm {volume}/end; dpkg -i /tmp/a.deb")
    wait_for("the page", lambda: lab.lan.page_at(board.ip, 8080) == "hello", 60)
    if not has_daemon:
        board.systemctl("stop", "edgeswarm")
    assert volume in board.sh("dpkg --remove edgeswarm" if has_daemon else "dpkg --purge edgeswarm")
    assert board.sh(f"cat {volume}/end") == "stopped"
    assert board.sh("pgrep -l 'httpd|edgeswarm' || true; nft list tables; systemctl list-units --no-legend 'edgeswarm*'") == ""
    assert board.sh("{ cut -d' ' -f2 /proc/mounts; ip -br link; } | grep -e edgeswarm -e ^es- || true") == ""


def test_removal_frees_the_floating_address(lab, laptop):
    address = lab["pi-1"].ip.rpartition(".")[0] + ".200/"

    def holders():
        return [board for board in lab.boards.values() if address in board.sh("ip -br address")]
    lab["pi-1"].es("swarm", "update", "--floating-addr", address + "24")
    holder = wait_for("a holder", holders, 30)[0]
    holder.sh("dpkg --remove edgeswarm")
    wait_for("another holder", lambda: (now := holders()) and holder not in now)
