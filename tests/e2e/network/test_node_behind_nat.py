"""A worker behind NAT has a session, but no data path (docs/internals/design/networks.md#data-paths)."""
from lib.lan import SWITCH_ADDRESS
from lib.outside import Outside
from lib.programs import HOSTNAME_SERVER
from lib.tasks import start_everywhere
from lib.waiting import wait_for

ROUTER, PRIVATE = "192.168.77.1", "192.168.77.2"
NAT = f"""
ip addr add {ROUTER}/24 dev br0
echo 1 >/proc/sys/net/ipv4/ip_forward
for setting in /proc/sys/net/ipv4/conf/*/send_redirects /proc/sys/net/bridge/bridge-nf-call-iptables; do
  [ ! -e $setting ] || echo 0 >$setting
done
nft 'table ip router {{
  chain outbound {{ type nat hook postrouting priority 100; ip saddr {PRIVATE} snat to {SWITCH_ADDRESS}; }}
  chain inbound {{ type filter hook forward priority 0; ip daddr {PRIVATE} ct state new drop; }}
}}'
"""


def test_reported_and_avoided(lab):
    """`node ls` and the manager's own probe name the node, and no connection to a published port goes there."""
    board = lab.board("w2")
    lab.lan.machine.run("sh", "-ec", NAT)
    board.machine.run("sh", "-ec", f"ip -4 addr flush eth0; ip addr add {PRIVATE}/24 dev eth0; ip route add default via {ROUTER}")
    board.ip = PRIVATE
    manager = lab.form(managers=("m1",), workers=("w1", "w2"))
    outside = Outside(lab)
    tasks = start_everywhere(lab, "web", "--publish", "8080:80", *HOSTNAME_SERVER)
    wait_for("the warning", lambda: "gets no new tasks" in manager.call("node", "ls").stderr, 60)
    reached = {tasks[name]["ID"][:12] for name in ("m1", "w1")}
    wait_for("only m1 and w1", lambda: {outside.fetch(manager.ip, 8080) for _ in range(6)} == reached, 30)
    doctor = manager.on_board("doctor", "--config", "/dev/null")
    assert doctor.returncode != 0 and f"no data path to node w2 at {PRIVATE}" in doctor.stdout
