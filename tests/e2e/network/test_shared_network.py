"""A guest in the network of another service: `network_mode: service:NAME`."""
import json
import pathlib
import tarfile
import time

import pytest

from lib.archives import archive_of_layers, busybox_layer, gzip_layer, member, tar_of
from lib.name_server import replaced_resolv_conf
from lib.tasks import run_in_netns
from lib.waiting import wait_for

pytestmark = pytest.mark.story

# Only the subnets without a gateway, and replies from the first address, bypass the tunnel. A veth pair stands for that.
FIREWALL = """
first=$(ip -4 -o address show eth0 | awk -F'[ /]+' '{print $4; exit}')
for chain in input output; do
  nft "add table ip vpn; add chain ip vpn $chain { type filter hook $chain priority 0; policy drop; ct state established accept; }"
done
nft "add rule ip vpn input iif lo accept; add rule ip vpn output oif lo accept"
for subnet in $(ip route | awk '!/via/ {print $1}'); do
  nft "add rule ip vpn input ip daddr $subnet accept; add rule ip vpn output ip saddr $first ip daddr $subnet accept"
  ip rule add to $subnet lookup main priority 98
done
ip route add default via $(ip route | awk '/^default/ {print $3}') table 200
ip rule add from $first lookup 200 priority 100
ip link add tun0 up type veth
ip route add default dev tun0 table 201
ip rule add lookup 201 priority 101
echo done
"""


@pytest.fixture(scope="module")
def manager(lab):
    return lab.form(("m1",), ("w1",))


def deploy(manager, **guest):
    services = {"vpn": {"hostname": "tunnel", "ports": ["8000:80"], "cap_add": ["NET_ADMIN"],
                        "sysctls": {"net.ipv4.tcp_keepalive_time": 77}},
                "app": {"network_mode": "service:vpn", "restart": "no", "command": "httpd -f -h /etc",
                        "healthcheck": {"test": "wget -qO- 127.0.0.1/hostname", "interval": "1s"},
                        "deploy": {"placement": {"constraints": ["node.hostname==w1"]}}, **guest},
                "peer": {"command": "httpd -f -h /etc"}}
    services = {name: {"image": "busybox", "init": True, "command": "sleep 1d", **one} for name, one in services.items()}
    return manager.call("stack", "deploy", "-c", manager.lab.write("project/c.yaml", json.dumps({"services": services})), "s")


def answers(manager):
    return manager.es("exec", "s_peer", "timeout", "2", "wget", "-qO-", "vpn/hostname", check=False) == "tunnel"


def test_settings_of_the_owner_are_refused(manager):
    for key, value in {"ports": ["80:80"], "hostname": "a", "dns": "192.0.2.1", "extra_hosts": ["a:192.0.2.1"]}.items():
        assert f"cannot have its own {key}" in " ".join(deploy(manager, **{key: value}).stderr.split())


def test_guest_has_the_names_of_its_owner(lab, manager):
    result = deploy(manager)
    assert result.returncode == 0, result.stderr
    assert answers(manager)
    seen = manager.es("exec", "s_app", "sh", "-c", "hostname; echo $HOSTNAME; cat /proc/sys/net/ipv4/tcp_keepalive_time")
    assert seen.split() == ["tunnel", "tunnel", "77"]
    assert manager.es("stack", "run", "s_app", "wget", "-qO-", "127.0.0.1/hostname") == "tunnel"
    guest, owner = (manager.running(name)[0]["ID"] for name in ("s_app", "s_vpn"))
    assert lab["w1"].get(f"/containers/{guest}/json")["HostConfig"]["NetworkMode"] == f"container:{owner}"


def test_firewall_like_that_of_gluetun(lab, manager):
    assert run_in_netns(lab["w1"], manager.running("s_vpn")[0], "sh", "-ec", FIREWALL) == "done"
    assert answers(manager)
    manager.es("exec", "s_app", "timeout", "5", "wget", "-qO-", "peer/hostname")
    for board in lab.boards.values():
        assert lab.lan.machine.run("curl", "-sm5", f"http://{board.ip}:8000/hostname").stdout == "tunnel\n"


def test_docker_restart_stops_the_guest_first(lab, manager):
    lab["w1"].docker("restart", manager.running("s_vpn")[0]["ID"])
    wait_for("the guest in the new network", lambda: answers(manager), 40)
    events = lab["w1"].docker("events", "--since", "1", "--until", str(time.time()), "--filter", "event=die").splitlines()
    assert "s_app" in events[-2] and "s_vpn" in events[-1]


def test_queries_take_the_routes_of_the_owner(lab, manager):
    def closed_port_count():
        return int(manager.es("exec", "s_vpn", "grep", "^Udp: [0-9]", "/proc/net/snmp").split()[2])

    # Only the shared namespace has this address, so a query from the board would not arrive.
    manager.es("exec", "s_vpn", "ip", "address", "add", "192.0.2.53", "dev", "lo")
    assert closed_port_count() == 0
    with replaced_resolv_conf(lab["w1"], "nameserver 192.0.2.53\n"):
        manager.es("exec", "s_app", "nslookup", "-type=a", "example.org", check=False)
    assert closed_port_count() > 0
    manager.es("exec", "s_vpn", "sh", "-c", "echo nameserver 127.0.0.1 >/etc/resolv.conf")
    assert manager.es("exec", "s_app", "cat", "/etc/resolv.conf") == "nameserver 127.0.0.1"


def test_owner_ends_while_no_daemon_runs(lab, manager):
    (owner,) = manager.running("s_vpn")

    def routes():
        return run_in_netns(lab["w1"], owner, "ip", "route")

    lab["w1"].kill_daemon()
    assert routes()
    lab["w1"].machine.run("sh", "-c", f"kill -9 {owner['Status']['ContainerStatus']['PID']}")
    wait_for("the end of all routes", lambda: not routes())
    lab["w1"].start_daemon()
    wait_for("the guest in the new network", lambda: answers(manager), 40)
    assert len(manager.tasks("s_app")) == 1


def test_status_names_the_owner(lab, manager):
    manager.expect_refusal("only one task", "service", "scale", "s_vpn=2")
    manager.es("service", "scale", "s_vpn=0")
    wait_for("the reason", lambda: "waiting for service s_vpn" in " ".join(manager.call("status").stdout.split()))
    manager.es("stack", "rm", "s")
    wait_for("a clean board", lab["w1"].has_no_task_leftovers)


@pytest.mark.parametrize("target", ["/settings/marker", "/proc/sys/kernel/domainname"])
def test_owner_cannot_lead_its_guest_to_a_read_only_file(lab, manager, target):
    """Only a link in the image lets an owner without capabilities replace its /etc."""
    links = gzip_layer(tar_of([member("e", tarfile.DIRTYPE, mode=0o755), member("etc", tarfile.SYMTYPE, target="e")]))
    lab.load_everywhere(lab.write("linked.tar", archive_of_layers([busybox_layer(lab), links], "linked:1", {"Env": ["PATH=/bin"]})))
    marker = pathlib.Path(lab.write("host/marker", "unchanged"))
    relink = f"mkdir /f; cp /e/hostname /e/resolv.conf /f; ln -s {target} /f/hosts; rm /etc; ln -s f /etc; touch /ready; sleep 1d"
    confined = {"init": True, "cap_drop": ["ALL"], "stop_grace_period": "0s"}
    services = {"vpn": {**confined, "image": "linked:1", "volumes": [f"{marker.parent}:/settings:ro"], "command": ["sh", "-c", relink],
                        "healthcheck": {"test": "test -e /ready", "interval": "1s", "retries": 60}},
                "app": {**confined, "image": "busybox", "network_mode": "service:vpn", "command": "sh -c 'echo changed >/etc/hosts'",
                        "depends_on": {"vpn": {"condition": "service_healthy"}}}}
    manager.es("stack", "deploy", "-d", "-c", lab.write("project/c.yaml", json.dumps({"services": services})), "s")
    wait_for("the refusal", lambda: any("is a link" in task["Status"].get("Err", "") for task in manager.tasks("s_app")), 40)
    assert marker.read_text() == "unchanged"
    manager.es("stack", "rm", "s")


def test_guest_only_reads_what_its_owner_has_mounted(lab, manager):
    hosts = pathlib.Path(lab.write("host/hosts", "192.0.2.7 printer\n"))
    hosts.chmod(0o644)
    services = {"vpn": {"image": "busybox", "init": True, "command": "sleep 1d", "volumes": [f"{hosts}:/etc/hosts:ro"]},
                "app": {"image": "busybox", "init": True, "command": "sleep 1d", "network_mode": "service:vpn"}}
    manager.es("stack", "deploy", "-c", lab.write("project/c.yaml", json.dumps({"services": services})), "t")
    assert manager.es("exec", "t_app", "cat", "/etc/hosts") == "192.0.2.7 printer"
    assert "Read-only file system" in manager.call("exec", "t_app", "sh", "-c", "echo changed >/etc/hosts").stderr
