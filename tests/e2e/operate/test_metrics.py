"""The metrics of real daemons, their port, their page in the guide, and the alerts of the example in a real Prometheus."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time
import urllib.parse

import pytest

from lib.lab import ROOT
from lib.lan import PREFIX
from lib.programs import SLEEPER, shell
from lib.tasks import output_of
from lib.volume_copies import mount
from lib.waiting import Failed, wait_for

PORT = 9323
EXAMPLE = f"{ROOT}/config/examples/metrics"
GUIDE = pathlib.Path(ROOT, "docs/guide/reference/metrics.md").read_text()
DOCUMENTED = set(re.findall(r"^\| `(\w+)` \|", GUIDE, re.M))
NAME = r"\b(?:edgeswarm|process)_\w+"


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1", "m2", "m3"), ("w1",), flags=("--metrics-addr", "0.0.0.0"))
    return lab


def require_program(name):
    if shutil.which(name) is None:
        pytest.skip(f"no `{name}` here; `./dev tools e2e` fetches it")


def promtool(*args, **options):
    require_program("promtool")
    result = subprocess.run(["promtool", *args], capture_output=True, text=True, timeout=120, **options)
    assert result.returncode == 0, result.stdout + result.stderr


def connect(lab, ip, port=PORT):
    """A TCP connection from a machine on the LAN that is no board."""
    return lab.lan.machine.in_network(lambda: socket.create_connection((ip, port), 30))


def request(lab, ip, method="GET", path="/metrics", body=None, port=PORT):
    """Returns the status and the body."""
    try:
        with contextlib.closing(http.client.HTTPConnection(ip, port)) as connection:
            connection.sock = connect(lab, ip, port)
            connection.request(method, path, body)
            response = connection.getresponse()
            return response.status, response.read().decode()
    except OSError as error:
        raise Failed(f"{method} {path} at {ip}:{port}: {error!r}") from None


def samples(board):
    """The current value of each series, by its name with its labels."""
    lines = (line.rpartition(" ") for line in board.get("/metrics").splitlines() if not line.startswith("#"))
    return {series: float(value) for series, _, value in lines}


def total(lab, series):
    """What sum() gives in Prometheus."""
    return sum(samples(board).get(series, 0) for board in lab.boards.values() if board.is_running)


def test_rules():
    """The example's configuration is valid, and its rules fire when they should."""
    promtool("check", "config", f"{EXAMPLE}/prometheus.yml")
    promtool("check", "rules", f"{EXAMPLE}/alerts.yml")
    promtool("test", "rules", f"{ROOT}/tests/e2e/operate/alerts_test.yml")


@pytest.fixture(scope="module")
def services(lab):
    lab["m1"].es("service", "create", "-d", "--name", "web", "--replicas", "2", *SLEEPER)
    hog = shell("trap exit TERM; head -c 20000000 /dev/zero > /dev/shm/file; sleep 1d & wait")
    lab["m1"].es("service", "create", "-d", "--name", "hog", "--limit-memory", "64M", "--constraint", "node.hostname==m1", *hog)
    lab["m1"].wait_running("web", 2)
    lab["m1"].wait_running("hog", 1)


def test_tasks(lab, services):
    """A node reports the processor time and the memory of its tasks, and the leader their number."""
    (task,) = lab["m1"].wait_running("hog", 1)
    labels = f'{{service="hog",slot="1",task_id="{task["ID"]}"}}'
    wait_for("20 MB", lambda: 20e6 < samples(lab["m1"]).get(f"edgeswarm_task_memory_bytes{labels}", 0) < 30e6)
    assert samples(lab["m1"])[f"edgeswarm_task_memory_limit_bytes{labels}"] == 64 << 20
    assert 0 < samples(lab["m1"])[f"edgeswarm_task_cpu_seconds_total{labels}"] < 5
    wait_for("two replicas", lambda: total(lab, 'edgeswarm_service_running_replicas{service="web"}') == 2)
    assert total(lab, 'edgeswarm_service_desired_replicas{service="web"}') == 2
    assert total(lab, 'edgeswarm_nodes{state="ready"}') == total(lab, "edgeswarm_has_leader") == 4
    assert total(lab, 'edgeswarm_managers{state="reachable"}') == 3


def test_format(lab, services):
    """promtool has no complaint about what the port of any node sends."""
    for board in lab.boards.values():
        status, text = request(lab, board.ip)
        assert status == 200 and f'node="{board.name}"' in text
        promtool("check", "metrics", input=text)


def test_guide(lab, services):
    """The guide lists what the daemons have. Only sensors and the card image may be missing here; the sources show their names."""
    def served():
        return {name for board in lab.boards.values() for name in re.findall(r"^# TYPE (\w+)", board.get("/metrics"), re.M)}
    key, bundle = f"{lab.directory}/key", f"{lab.directory}/a.bundle"
    settings = lab.write("bundle.conf", lab["m1"].on_board("bundle", "key", key).stdout)
    lab["m1"].on_board("bundle", "create", "-k", key, "--sequence", "1798761600", "-i", lab.image(), bundle).check_returncode()
    lab["m1"].on_board("bundle", "apply", "--config", settings, bundle).check_returncode()
    assert 'edgeswarm_bundle_sequence{channel="default"} 1798761600\n' in lab.leader().get("/metrics")
    seen = served()
    lab["m1"].es("service", "create", "-d", "--name", "mirrored", "--constraint", "node.hostname==m1",
                 *mount("mirrored", "volume-label=edgeswarm.volume.mirror=3s"), *SLEEPER)
    wait_for("a mirror", lambda: seen.update(served()) or "edgeswarm_volume_mirror_age_seconds" in seen, 60, 0.3)
    lab["m1"].es("service", "rm", "mirrored")
    data = pathlib.Path(lab["m1"].data_dir, "volumes/mirrored/_data")
    data.rename(data.with_name("lost"))
    wait_for("a failed pass", lambda: seen.update(served()) or "edgeswarm_volume_mirror_failing" in seen, 60, 0.3)
    lab["m1"].es("volume", "update", "--label-rm", "edgeswarm.volume.mirror", "mirrored")
    source = pathlib.Path(ROOT, "services/daemon/backends/metrics.cpp").read_text()
    assert seen | set(re.findall(r'"(edgeswarm_(?:board|system)_\w+)"', source)) == DOCUMENTED
    used = re.findall(NAME, GUIDE + pathlib.Path(EXAMPLE, "alerts.yml").read_text())
    assert {name.removesuffix("_bucket") for name in used} <= DOCUMENTED


def test_node(lab):
    """The figures of the process, the disk and the certificate are those that others see."""
    board = lab["w1"]
    got = samples(board)
    status = pathlib.Path(f"/proc/{board.pid}/status").read_text()
    assert got["process_resident_memory_bytes"] == pytest.approx(int(re.search(r"VmRSS:\s*(\d+)", status)[1]) * 1024, rel=0.3)
    assert got["process_open_fds"] == pytest.approx(len(os.listdir(f"/proc/{board.pid}/fd")), abs=4)
    assert os.path.getmtime(f"{lab.directory}/owner") - 2 < got["process_start_time_seconds"] < time.time()
    assert 0 < got["process_cpu_seconds_total"] < time.time() - got["process_start_time_seconds"]
    disk = shutil.disk_usage(board.data_dir)
    assert got["edgeswarm_disk_size_bytes"] == disk.total
    assert got["edgeswarm_disk_available_bytes"] == pytest.approx(disk.free, abs=1 << 30)
    expiry = got['edgeswarm_certificate_expiry_timestamp_seconds{certificate="node"}']
    assert expiry == pytest.approx(time.time() + 90 * 86400, abs=86400)


def test_histograms(lab):
    """Each change adds a commit on the leader only, and a flush on each manager."""
    def counts(name):
        return [lab[board].metric(f"edgeswarm_{name}_duration_seconds_count") for board in ("m1", "m2", "m3")]
    leader = lab.leader()
    commits, flushes, began = counts("raft_commit"), counts("store_flush"), time.monotonic()
    spent = leader.metric("edgeswarm_raft_commit_duration_seconds_sum")
    for number in range(5):
        leader.es("config", "create", f"file{number}", "-", input="text")
    added = sorted(now - before for now, before in zip(counts("raft_commit"), commits))
    assert added[:2] == [0, 0] and added[2] >= 5
    assert 0 < leader.metric("edgeswarm_raft_commit_duration_seconds_sum") - spent < time.monotonic() - began
    wait_for("flushes", lambda: all(now > before for now, before in zip(counts("store_flush"), flushes)))


def test_failures(lab, services):
    """Restarts and OOM kills are counted once in the cluster. An update is no restart."""
    manager = lab["m1"]
    retry = ("--restart-delay", "100ms", "--restart-max-attempts", "2")
    manager.es("service", "create", "-d", "--name", "fails", *retry, *shell("exit 1"))
    manager.es("service", "create", "-d", "--name", "eats", "--limit-memory", "16M", *retry, *shell("exec tail /dev/zero"))
    manager.es("service", "update", "--force", "--update-monitor", "1s", "web")
    for service, expected in (("fails", [2, 0]), ("eats", [2, 3]), ("web", [0, 0])):
        if service != "web":
            wait_for("three failures", lambda: [task["Status"]["State"] for task in manager.tasks(service)] == ["failed"] * 3, 60)
        assert [total(lab, f'edgeswarm_task_{name}_total{{service="{service}"}}') for name in ("restarts", "oom_kills")] == expected
    manager.es("service", "rm", "fails", "eats", "hog")


def test_only_metrics(lab):
    """The port has nothing of the API. A task reaches it, as the example's Prometheus must, also on its own board."""
    ip = lab["m1"].ip
    for method, path, body, status in (("GET", "/info", None, 404), ("GET", "/v1.47/metrics", None, 404),
                                       ("POST", "/swarm/leave?force=1", None, 404), ("DELETE", "/metrics", None, 405),
                                       ("GET", "/metrics", b"x" * (8 << 20), 413)):
        assert request(lab, ip, method, path, body)[0] == status
    lab["m1"].es("network", "create", "-d", "overlay", "monitoring")
    script = f"for ip in {ip} {lab['w1'].ip}; do wget -q -O - http://$ip:{PORT}/metrics | grep ^edgeswarm_has; done"
    assert output_of(lab["m1"].es, "--network", "monitoring", "--constraint", "node.hostname==m1",
                     *shell(script)) == ["edgeswarm_has_leader 1"] * 2


def test_hostile_clients(lab):
    """Clients that never finish a request, or never read a response, use few descriptors, and not for long."""
    board = lab["m1"]
    descriptors = board.metric("process_open_fds")
    with contextlib.ExitStack() as stack:
        for number in range(100):
            client = stack.enter_context(connect(lab, board.ip))
            with contextlib.suppress(OSError):
                client.send(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n" * 1000 if number % 2 else b"GET /met")
        assert descriptors < board.metric("process_open_fds") < descriptors + 30
        assert len(board.nodes()) == 4
        wait_for("the end of all connections", lambda: board.metric("process_open_fds") <= descriptors + 1, 40, 0.5)
        assert request(lab, board.ip)[0] == 200


def test_late_address(lab):
    """The port is off by default. A daemon without its address starts, warns, and listens when the address is there."""
    board = lab.board("late")
    assert board.machine.run("ss", "-Hltn").stdout == ""
    board.stop_daemon()
    address = f"{PREFIX}.77"
    board.start_daemon(flags=("--metrics-addr", f"{address}:9000"))

    def warnings():
        return [text for text in board.get("/info")["Warnings"] or () if "metrics" in text]
    (warning,) = warnings()
    assert f"cannot listen on {address}:9000" in warning and f"cannot listen on {address}:9000" in board.log_tail()
    board.machine.run("ip", "addr", "add", f"{address}/24", "dev", "eth0")
    text = wait_for("the port", lambda: request(lab, address, port=9000)[1])
    assert warnings() == []
    assert "\nedgeswarm_has_leader 0\n" in text and "edgeswarm_raft_" not in text and "certificate" not in text
    board.stop_daemon()


@pytest.fixture
def query(lab):
    """Runs Prometheus on the LAN, with the example's files and a list of the boards. Returns the labels of each result."""
    require_program("prometheus")
    directory = shutil.copytree(EXAMPLE, f"{lab.directory}/prometheus")
    lab.write("prometheus/boards.yml", json.dumps([{"targets": [f"{lab[name].ip}:{PORT}" for name in ("m1", "m2", "m3", "w1")]}]))
    command = lab.lan.machine.inside("prometheus", f"--config.file={directory}/prometheus.yml",
                                     f"--storage.tsdb.path={directory}/data", new_process_tree=False)

    def run(expression):
        status, text = request(lab, "127.0.0.1", path=f"/api/v1/query?query={urllib.parse.quote(expression)}", port=9090)
        assert status == 200, text
        return [result["metric"] for result in json.loads(text)["data"]["result"]]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as server:
        yield run
        server.kill()


def test_alert(lab, query):
    """When the leader's board dies, Prometheus names it in an alert, which ends when the board returns."""
    wait_for("four scraped boards", lambda: len(query('up{job="edgeswarm"} == 1')) == 4, 60, 0.5)
    for example in re.findall(r"^\| .*\? \| `(.*)` \|$", GUIDE, re.M):
        query(example)
    down = 'ALERTS{alertname="EdgeswarmNodeDown"}'
    assert query(down) == []
    dead = lab.leader()
    dead.power_off()
    firing = wait_for("the alert", lambda: query(f'{down} and ALERTS{{alertstate="firing"}}'), 180, 1)
    assert [alert["node"] for alert in firing] == [dead.name]
    assert query('sum(edgeswarm_nodes{state="down"}) == 1 and sum(edgeswarm_nodes) == 4')
    assert query('ALERTS{alertname="EdgeswarmNoLeader"}') == []
    dead.power_on()
    wait_for("the end of the alert", lambda: query(down) == [] and len(query("edgeswarm_node_ready == 1")) == 4, 90, 1)


def test_without_a_quorum(lab, services):
    """A leader that is cut off stops reporting on the cluster. Without a quorum, no node has a leader or such figures."""
    cut_off = lab.leader()
    lab.lan.unplug(cut_off.port)
    wait_for("one report", lambda: not cut_off.metric("edgeswarm_has_leader") and total(lab, 'edgeswarm_nodes{state="down"}') == 1, 40)
    assert not [name for name in samples(cut_off) if name.startswith(("edgeswarm_nodes", "edgeswarm_service_"))]
    (leader,) = (lab[name] for name in ("m1", "m2", "m3") if lab[name].metric("edgeswarm_raft_leader"))
    leader.power_off()
    wait_for("no leader", lambda: total(lab, "edgeswarm_has_leader") == 0, 40)
    assert total(lab, 'edgeswarm_nodes{state="ready"}') == 0
