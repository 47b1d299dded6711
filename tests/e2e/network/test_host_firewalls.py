"""`doctor` beside Debian's dockerd, ufw and firewalld (Debian 12: 20.10, 0.36 and 1.3): it prints the commands, `--fix` runs
them, they survive a restart of the program, and can be undone."""
import pytest

from lib.host_programs import HostPrograms
from lib.lan import SWITCH_ADDRESS
from lib.outside import PORT, Outside
from lib.programs import HOSTNAME_SERVER
from lib.tasks import address_of, fetch_from, start_everywhere, stop
from lib.waiting import wait_for

DROP_IN = "/etc/systemd/system/docker.service.d/edgeswarm.conf"


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=("m1",), workers=("w1",))
    lab.host = HostPrograms(lab["w1"])
    lab.outside = Outside(lab)
    lab["m1"].es("network", "create", "front")
    lab.tasks = start_everywhere(lab, "web", "--network", "front", "--publish", "8080:80", *HOSTNAME_SERVER)
    return lab


def firewall_findings(lab, *args, board="w1"):
    """The lines of doctor about the firewall, and the commands below them as a script."""
    lines = lab[board].on_board("doctor", "--config", "/dev/null", *args).stdout.splitlines()
    return ([line for line in lines if line[7:].startswith("firewall")],
            "\n".join(line.strip() for line in lines if line.startswith(" " * 23)))


def has_warning(lab):
    return any("drops forwarded" in text for text in lab["w1"].get("/info")["Warnings"] or ())


def expect_open(lab):
    board, task = lab["w1"], lab.tasks["w1"]
    wait_for("the LAN", lambda: fetch_from(board, task, SWITCH_ADDRESS, PORT) == board.ip)
    wait_for("the other task", lambda: fetch_from(board, task, address_of(lab.tasks["m1"])))
    wait_for("both tasks at the published port", lambda: len({lab.outside.fetch(board.ip, 8080) for _ in range(4)} - {""}) == 2, 60)
    (line,), _ = firewall_findings(lab)
    assert line.startswith("ok") and not has_warning(lab)


def expect_repair(lab, name, restart):
    """`restart` makes the program lose the rules that are not persistent."""
    assert has_warning(lab) and not fetch_from(lab["w1"], lab.tasks["w1"], SWITCH_ADDRESS, PORT)
    (wrong,), commands = firewall_findings(lab)
    assert wrong.startswith("WRONG") and f"{name} drops the packets of tasks" in wrong and has_warning(lab)
    (fixed,), undo = firewall_findings(lab, "--fix")
    assert fixed.startswith("fixed"), fixed
    expect_open(lab)
    restart()
    expect_open(lab)
    lab.host.shell(undo)
    assert firewall_findings(lab) == ([wrong], commands)
    lab.host.shell(commands)
    expect_open(lab)


def expect_avoided(lab, command):
    """After `command`, the ports of the cluster are open, but the packets of tasks are not forwarded."""
    lab.host.shell(command)
    wait_for("a failed data path", lambda: "data path failed" in lab["m1"].call("node", "ls").stdout, 30)
    own = {lab.tasks["m1"]["ID"][:12]}
    wait_for("only the task of m1", lambda: {lab.outside.fetch(lab["m1"].ip, 8080) for _ in range(4)} == own, 30)


def start_dockerd(host):
    host.start("dockerd", "--storage-driver", "vfs", "--exec-opt", "native.cgroupdriver=cgroupfs")
    host.wait_until("test -S /run/docker.sock && iptables -S FORWARD | grep DOCKER-USER && iptables -S | grep 'FORWARD DROP'")


def test_ufw(lab):
    lab.host.shell("ufw --force enable")
    expect_repair(lab, "ufw", lambda: lab.host.shell("ufw disable; ufw --force enable"))
    # It still forwards echo requests.
    expect_avoided(lab, "for d in es-+ edgeswarm+; do for way in in out; do ufw route delete allow $way on $d; done; done")
    lab.host.shell("ufw disable; nft delete table ip filter; nft delete table ip6 filter")


def test_firewalld(lab):
    lab.host.start_dbus()
    firewalld = lab.host.start("firewalld", "--nofork", "--nopid")
    lab.host.wait_until("nft list chain inet firewalld filter_FORWARD && firewall-cmd --state")
    expect_repair(lab, "firewalld", lambda: lab.host.shell("firewall-cmd --reload"))
    # It still forwards connections with DNAT.
    expect_avoided(lab, "firewall-cmd --zone=trusted --remove-interface=es-+ --remove-interface=edgeswarm+")
    stop(firewalld)
    lab.host.shell("nft delete table inet firewalld")


def test_docker(lab):
    """The lab has no systemd, so the test runs the commands of the drop-in."""
    start_dockerd(lab.host)

    def restart():
        lab.host.shell("iptables -F DOCKER-USER")
        command = lab.host.shell(f"grep -m1 ^ExecStartPost=- {DROP_IN}")
        lab.host.shell(command.split('"')[1].replace("$$", "$"))
    expect_repair(lab, "Docker's firewall", restart)


def test_iptables_legacy(lab):
    """Docker and ufw on one board, with rules that nftables does not show."""
    host = HostPrograms(lab["m1"])
    host.shell("for name in iptables ip6tables; do for suffix in '' -restore -save; do "
               "ln -sf xtables-legacy-multi /usr/sbin/$name$suffix; done; done")
    if lab["m1"].machine.run("iptables", "-S", check=False).returncode != 0:
        pytest.skip("the kernel has no iptables-legacy")

    def verdicts(*args):
        return [line.split()[0] for line in firewall_findings(lab, *args, board="m1")[0]]
    start_dockerd(host)
    assert verdicts() == ["WRONG"]
    host.shell("ufw --force enable")
    assert verdicts("--fix") == ["fixed", "fixed"]
    assert verdicts() == ["ok"]
    expect_open(lab)
