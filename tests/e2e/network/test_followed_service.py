"""Real servers, each in turn the service that the floating address follows (docs/guide/run/networks.md).

After an update, and after the death of its board, a client that keeps sending, and is restarted if it exits, works again.
"""
import glob
import json
import os
import subprocess
import time

import pytest

from lib.dhcp import DNSMASQ
from lib.lab import CACHE
from lib.lan import PREFIX
from lib.namespaces import Machine
from lib.status import problems
from lib.waiting import wait_for

ADDRESS = f"{PREFIX}.50"
NODES = ("m1", "m2", "m3")
MAX_OUTAGE_S = 30
WIREGUARD, VIDEO = f"{CACHE}/wireguard/usr/bin", f"{CACHE}/video/bin"
# The programs are those of this machine.
MOUNTS = [f"{path}:{path}:ro" for path in ("/usr", "/lib", "/lib64", CACHE) if os.path.exists(path)]
WIREGUARD_PEER = f"""
mkdir -p /var/run/wireguard /tmp; echo "$1" >/tmp/key.$$
$(ls {WIREGUARD}/wireguard*) wg0
{WIREGUARD}/wg set wg0 private-key /tmp/key.$$ $3; rm /tmp/key.$$
ip address add $2/24 dev wg0; ip link set wg0 up
"""


@pytest.fixture(scope="module")
def lab(lab):
    if not all(map(os.path.isdir, (WIREGUARD, VIDEO, DNSMASQ))):
        pytest.skip("needs WireGuard, MediaMTX, ffmpeg and dnsmasq of `./dev tools e2e`")
    lab.form(managers=NODES, workers=()).es("swarm", "update", "--floating-addr", f"{ADDRESS}/24")
    return lab


@pytest.fixture
def client(lab):
    machine = Machine("client")
    port = lab.lan.plug_in(machine, 100)
    yield machine
    machine.power_off()
    lab.lan.unplug_dead_machine(port)
    lab["m1"].es("stack", "rm", "--detach=false", "site")


def holders(lab):
    return [board for board in lab.boards.values()
            if board.machine.is_on and f" {ADDRESS}/" in board.machine.run("ip", "-o", "addr").stdout]


def board_with_both(lab):
    def found():
        (holder,) = holders(lab)
        assert holder.tasks_with_shims()
        return holder
    return wait_for("the address on the board of the task", found, 30, 0.3)


def deploy(lab, service, version):
    service = {"image": "busybox", "init": True, "volumes": MOUNTS, "x-edgeswarm": {"floating-addr": "follow"}, **service}
    service["environment"] = {"V": version, **service.get("environment", {})}
    text = json.dumps({"services": {"server": service}}).replace("$", "$$")
    lab["m1"].es("stack", "deploy", "-c", lab.write("site/compose.yaml", text), "site", timeout=120)


def play(lab, service, works):
    def recovers(event, cause):
        began = time.monotonic()
        cause()
        wait_for(f"the client after {event}", works, MAX_OUTAGE_S, 0.5)
        print(f"the client works {time.monotonic() - began:.1f} s after {event}")
        return board_with_both(lab)
    recovers("the deploy", lambda: deploy(lab, service, 1))
    holder = recovers("an update", lambda: deploy(lab, service, 2))
    recovers("the death of the board", holder.power_off)
    holder.power_on()
    lab.wait_ready(list(NODES), 3)
    assert works() and not [kind for kind, _ in problems(lab["m1"]) if kind.startswith("floating")]


def key_pair():
    private = subprocess.check_output([f"{WIREGUARD}/wg", "genkey"], text=True).strip()
    return private, subprocess.check_output([f"{WIREGUARD}/wg", "pubkey"], input=private, text=True).strip()


def test_wireguard(lab, client):
    """The server sends by itself, too, and the client takes the source of each datagram as the server's address."""
    (server_key, server_public), (client_key, client_public) = key_pair(), key_pair()
    client.run("sh", "-ec", "mount -t tmpfs none /run" + WIREGUARD_PEER.replace(" wg0\n", " wg0 >/dev/null 2>&1\n", 1), "sh", client_key,
               "10.99.0.2", f"peer {server_public} allowed-ips 10.99.0.1/32 endpoint {ADDRESS}:51820")
    client.start("busybox", "ping", "10.99.0.1", output=subprocess.DEVNULL)
    command = ["sh", "-ec", WIREGUARD_PEER + "while :; do ping -qc1 -W1 10.99.0.2 >/dev/null || :; sleep 1; done", "sh", server_key,
               "10.99.0.1", f"listen-port 51820 peer {client_public} allowed-ips 10.99.0.2/32"]

    def works():
        assert f"{ADDRESS}:51820" in client.run(f"{WIREGUARD}/wg", "show", "wg0", "endpoints").stdout
        return client.run("busybox", "ping", "-c1", "-W1", "10.99.0.1", check=False).returncode == 0
    play(lab, {"command": command, "ports": ["51820:51820/udp"], "cap_add": ["NET_ADMIN"], "devices": ["/dev/net/tun"]}, works)


def test_camera_pushes_rtsp_over_udp(lab, client):
    url = f"rtsp://{ADDRESS}:8554/gate"
    ffmpeg = f"{VIDEO}/ffmpeg -nostdin -loglevel error"
    client.start("sh", "-c", f"while :; do {ffmpeg} -re -f lavfi -i testsrc=size=64x64:rate=5 -c:v mpeg4 -g 2 -f rtsp -rtsp_transport udp "
                 f"-timeout 3000000 {url}; sleep 1; done", output=subprocess.DEVNULL)
    settings = "{rtmp: no, hls: no, webrtc: no, srt: no, rtspTransports: [udp, tcp], paths: {gate: {}}}"
    command = ["sh", "-c", f"echo '{settings}' >/mediamtx.yml; exec {VIDEO}/mediamtx /mediamtx.yml"]
    viewer = f"timeout -s KILL 5 {ffmpeg} -analyzeduration 0 -rtsp_transport udp -i {url} -frames:v 2 -f framecrc -"
    play(lab, {"command": command, "ports": ["8554:8554", "8000-8001:8000-8001/udp"]},
         lambda: "\n0," in client.run(*viewer.split(), check=False).stdout)


def test_name_server_in_the_hosts_network(lab, client):
    command = [f"{DNSMASQ}/usr/sbin/dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--address=/till.test/192.0.2.7"]
    libraries = ":".join(glob.glob(f"{DNSMASQ}/**/*-linux-gnu", recursive=True))
    question = ("dig", f"@{ADDRESS}", "+short", "+time=1", "+tries=1", "till.test")
    play(lab, {"command": command, "network_mode": "host", "environment": {"LD_LIBRARY_PATH": libraries}},
         lambda: client.run(*question, check=False).stdout == "192.0.2.7\n")
