"""A node pulls from registries: real ones, and ones that are slow, broken or hostile."""
import base64
import json
import os
import ssl
import subprocess
import threading
import time
import unittest.mock

import pytest

from lib.archives import archive_of_layers, digest, config_and_manifest, random_layer, to_json
from lib.lan import SWITCH_ADDRESS
from lib.name_server import NAME_SERVER, replaced_resolv_conf
from lib.programs import SLEEPER
from lib.registry import PASSWORD, USER, Registry
from lib.scripted_registry import ScriptedRegistry
from lib.tasks import output_of
from lib.waiting import wait_for


@pytest.fixture(scope="module")
def lab(lab):
    lab.real = Registry(lab)
    lab.fake, lab.storage, lab.unlisted = (ScriptedRegistry(lab, port) for port in (6000, 6001, 6002))
    lab.form(("m1",), (), with_image=False, flags=(
        *lab.real.daemon_flags, "--insecure-registry", lab.fake.address, "--insecure-registry", lab.storage.address,
        "--registry-mirror", f"http://{lab.fake.address}"))
    return lab


@pytest.fixture(autouse=True)
def reset_registry(lab):
    lab.fake.reset()


def fresh_archive(lab):
    return lab.write("fresh.tar", archive_of_layers([random_layer(300_000)]))


def expect_no_pull(lab, reason, image):
    board = lab["m1"]
    before = board.get("/images/json")
    board.expect_refusal(reason, "pull", image)
    assert board.get("/images/json") == before


def test_login(lab):
    """A private image needs a login, which both clients share."""
    board = lab["m1"]
    image = lab.real.push(lab.image(), "busybox:1")
    expect_no_pull(lab, "pull access denied", image)
    board.expect_refusal("cannot log in", "login", "-u", USER, "--password-stdin", lab.real.address, input="wrong")
    assert "Login Succeeded" in lab.real.log_in(board.es)
    assert "No such image" in output_of(board.es, image, "true")[0]
    assert output_of(board.es, "--with-registry-auth", image, "echo", "here") == ["here"]
    assert "Image is up to date" in board.docker("pull", image)
    expect_no_pull(lab, "manifest unknown", image + "0")
    board.es("logout", lab.real.address)
    expect_no_pull(lab, "pull access denied", image)


@pytest.fixture(scope="module")
def logged_in(lab):
    lab.real.log_in(lab["m1"].docker)


def test_credentials_only_on_assigned_nodes(lab, logged_in):
    """A login goes only to the nodes of its tasks."""
    manager = lab["m1"]
    near, far = (lab.board(name, *lab.real.daemon_flags) for name in ("near", "far"))
    for board in (near, far):
        board.es("join", manager.es("join-token", "-q", "worker"))
    image = lab.real.push(lab.image(), "busybox:2")
    service = manager.es("service", "create", "-d", "--with-registry-auth", "--constraint", "node.hostname==near", image, *SLEEPER[1:])
    manager.wait_running(service, 1)
    assert [board.has_in_memory(PASSWORD) for board in (near, far)] == [True, False]
    manager.es("service", "rm", service)
    for board in (near, far):
        board.es("leave")
        manager.es("node", "rm", "--force", board.name)


def test_formats(lab, logged_in):
    """OCI and Docker manifests, gzip and zstd, by tag and by digest."""
    board = lab["m1"]
    for flags in (("--format", "v2s2"), ("--dest-compress-format", "zstd"), ()):
        image = lab.real.push(fresh_archive(lab), "formats:1", *flags)
        assert ": Pull complete" in board.docker("pull", image)
        (pinned,) = board.get(f"/images/{image}/json")["RepoDigests"]
        board.docker("rmi", image)
        assert "Downloaded newer image for " + pinned in board.es("pull", pinned)


def test_tls_verification(lab):
    """TLS: the certificate must have a trusted CA and the server's name; plain HTTP must be allowed."""
    other = Registry(lab, False, 5001, key=("ec", "-pkeyopt", "ec_paramgen_curve:P-384"))
    image = other.push(fresh_archive(lab), "open:1")
    lab["m1"].es("pull", image)
    os.remove(other.certificate)
    expect_no_pull(lab, "ca.crt", image)
    expect_no_pull(lab, "certificate", Registry(lab, False, 5002, certified="10.1.2.3").address + "/open:1")
    expect_no_pull(lab, "--insecure-registry", lab.unlisted.add("1", random_layer(10)))


CHAIN = """
new() { name=$1; shift; openssl req -x509 -nodes -subj /CN=$name -keyout $name.key -out $name.crt "$@"; }
new root -newkey rsa:4096
new middle -newkey ec -pkeyopt ec_paramgen_curve:P-384 -CA root.crt -CAkey root.key -sha384
new leaf -newkey rsa:2048 -CA middle.crt -CAkey middle.key -addext 'subjectAltName=DNS:*.docker.io'
cat leaf.crt middle.crt leaf.key >server.pem
cat /etc/ssl/certs/ca-certificates.crt root.crt >bundle.pem
"""


@pytest.fixture(scope="module")
def online(lab):
    """A board with a mirror, and the default registry on the switch with its TLS settings."""
    board, switch = lab.board("online", "--registry-mirror", f"http://{lab.fake.address}"), lab.lan.machine
    subprocess.run(["sh", "-ec", CHAIN], cwd=lab.directory, check=True, capture_output=True)
    board.machine.run("mount", "--bind", f"{lab.directory}/bundle.pem", "/etc/ssl/certs/ca-certificates.crt")
    switch.run("ip", "addr", "add", "192.0.2.1", "dev", "br0")
    switch.start("python3", "-c", NAME_SERVER, SWITCH_ADDRESS, output=subprocess.DEVNULL)
    wait_for("the name server", lambda: switch.run("ss", "-Huln", "sport = 53").stdout)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{lab.directory}/server.pem")
    return board, ScriptedRegistry(lab, 443, tls), tls


def test_public_ca_chain(online):
    """As on the web: a name from DNS, a chain to the system's CA certificates, TLS 1.3 and 1.2."""
    board, hub, tls = online
    with replaced_resolv_conf(board, f"nameserver {SWITCH_ADDRESS}\n"):
        for tls.maximum_version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2):
            hub.add("latest", random_layer(500_000))
            assert "Pull complete" in board.docker("pull", "alpine")
            board.expect_refusal("certificate", "pull", "ghcr.io/alpine")


@pytest.mark.parametrize("status", [404, 503])
def test_registry_has_the_layer_on_which_its_mirror_fails(lab, online, status):
    board, hub, _ = online
    stored, _ = layer = random_layer(50_000)
    for server in (lab.fake, hub):
        server.add(f"half{status}", layer)
    hub.reset()
    lab.fake.script = lambda request: request.content == stored and request.respond(status)
    with replaced_resolv_conf(board, f"nameserver {SWITCH_ADDRESS}\n"):
        assert "Pull complete" in board.docker("pull", f"alpine:half{status}")
    assert lab.fake.requests_for(stored) and [path for path, _ in hub.requests] == [f"/v2/library/alpine/blobs/{digest(stored)}"]


def self_signed(lab, certificate, key):
    """Writes both files below the lab's directory, and returns their paths."""
    certificate, key = lab.write(certificate, ""), lab.write(key, "")
    subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=lab", "-addext",
                    f"subjectAltName=IP:{SWITCH_ADDRESS}", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    return certificate, key


def test_client_certificate(lab):
    """A registry gets the client certificate from its directory."""
    directory = f"certs.d/{SWITCH_ADDRESS}:6003"
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*self_signed(lab, f"{directory}/ca.crt", "mutual.key"))
    certificate, key = self_signed(lab, f"{directory}/client.cert", f"{directory}/client.key")
    tls.load_verify_locations(certificate)
    tls.verify_mode = ssl.CERT_REQUIRED
    registry = ScriptedRegistry(lab, 6003, tls)
    lab["m1"].es("pull", registry.add("1", random_layer(10)))
    os.remove(key)
    expect_no_pull(lab, "cannot use the client certificate", registry.add("2", random_layer(10)))


def test_insecure_registry_with_tls(lab):
    """Only a node that lists a registry as insecure accepts its unknown certificate."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*self_signed(lab, "unknown.crt", "unknown.key"))
    registry = ScriptedRegistry(lab, 6004, tls)
    image = registry.add("1", random_layer(10))
    expect_no_pull(lab, "ca.crt", image)
    lab.board("trusting", "--insecure-registry", registry.address).es("pull", image)


def test_index(lab):
    """An index gives this node's platform, and a service gets all platforms."""
    lab.fake.add("amd64", random_layer(10))
    own = {"digest": digest(lab.fake.contents["amd64"]), "size": 1, "platform": {"os": "linux", "architecture": "amd64"}}
    arm = {"digest": digest(b""), "size": 1, "platform": {"os": "linux", "architecture": "arm", "variant": "v7"}}
    image = lab.fake.publish("both", to_json({"schemaVersion": 2, "manifests": [arm, own]}))
    assert digest(lab.fake.contents["both"]) in lab["m1"].docker("pull", image)
    for client in (lab["m1"].docker, lab["m1"].es):
        service = client("service", "create", "-d", "--replicas", "0", image)
        task = lab["m1"].get(f"/services/{service}")["Spec"]["TaskTemplate"]
        assert task["ContainerSpec"]["Image"] == image + "@" + digest(lab.fake.contents["both"])
        assert len(task["Placement"]["Platforms"]) == 2
    assert "linux/s390x" in lab["m1"].docker("pull", "--platform", "linux/s390x", image, check=False).stderr
    expect_no_pull(lab, "only for linux/arm/v7", lab.fake.publish("arm", to_json({"schemaVersion": 2, "manifests": [arm]})))


def test_token(lab):
    """A token is renewed when it expires, and is not sent along a redirect."""
    valid = []

    def as_docker_hub(request):
        if request.path.startswith("/token?"):
            valid.append("Bearer " + os.urandom(8).hex())
            return request.respond(200, to_json({"token": valid[-1][7:]}))
        if request.headers["Authorization"] not in valid:
            return request.respond(401, headers={
                "WWW-Authenticate": f'Bearer realm="http://{lab.fake.address}/token",service="lab"'})
        valid.clear()
        return "/blobs/" in request.path and request.respond(307, headers={
            "Location": f"http://{lab.storage.address}{request.path}"})
    lab.fake.script, lab.storage.contents = as_docker_hub, lab.fake.contents
    login = base64.urlsafe_b64encode(to_json({"username": "a", "password": "b"})).decode()
    _, response = lab["m1"].request("POST", "/images/create?fromImage=" + lab.fake.add("token", random_layer(10)),
                                    headers={"X-Registry-Auth": login})
    assert "Downloaded newer image" in response
    assert [headers["Authorization"] for path, headers in lab.fake.requests if "/token?" in path] == ["Basic YTpi"] * 3
    assert [headers["Authorization"] for _, headers in lab.storage.requests] == [None, None]


def challenge(registry):
    return {"WWW-Authenticate": f'Bearer realm="http://{registry.address}/token",service="lab"'}


@pytest.mark.parametrize("lifetime_s", [0, 3600])
def test_old_token(lab, lifetime_s):
    """A token is not used after `expires_in`, and one that is refused without a challenge is replaced."""
    valid, refused = [], []

    def once_only(request):
        if request.path.startswith("/token?"):
            valid.append("Bearer " + os.urandom(8).hex())
            return request.respond(200, to_json({"token": valid[-1][7:], "expires_in": lifetime_s}))
        if request.headers["Authorization"] is None:
            return request.respond(401, headers=challenge(lab.fake))
        if request.headers["Authorization"] in valid:
            return valid.clear()
        refused.append(request.path)
        return request.respond(400)
    lab.fake.script = once_only
    lab["m1"].es("pull", lab.fake.add(f"old{lifetime_s}", random_layer(10)))
    assert len(refused) == (2 if lifetime_s else 0)


def test_finished_layers_stay(lab):
    first, second = random_layer(1000), random_layer(1000)
    image = lab.fake.add("refused", first, second)
    lab.fake.script = lambda request: request.content == second[0] and request.respond(400)
    expect_no_pull(lab, "status 400", image)
    lab.fake.reset()
    lab["m1"].es("pull", image)
    assert not lab.fake.requests_for(first[0])


def test_moved_registry(lab):
    """A name that redirects to another registry works, and no login follows the redirect."""
    def wants_token(request):
        if request.path.startswith("/token?"):
            return request.respond(200, to_json({"token": "anybody"}))
        return request.headers["Authorization"] != "Bearer anybody" and request.respond(401, headers=challenge(lab.storage))
    lab.storage.reset()
    lab.storage.script, lab.storage.contents = wants_token, lab.fake.contents
    lab.fake.script = lambda request: (request.respond(307, headers={"Location": f"http://{lab.storage.address}{request.path}"})
                                       if request.headers["Authorization"] else request.respond(401, headers={"WWW-Authenticate": "Basic"}))
    login = base64.urlsafe_b64encode(to_json({"username": "a", "password": "b"})).decode()
    _, response = lab["m1"].request("POST", "/images/create?fromImage=" + lab.fake.add("moved", random_layer(10)),
                                    headers={"X-Registry-Auth": login})
    seen = {headers["Authorization"] for _, headers in lab.storage.requests}
    lab.storage.reset()
    assert "Downloaded newer image" in response and seen == {None, "Bearer anybody"}


def test_retry_after(lab):
    times = []

    def busy(request):
        if "/manifests/" in request.path:
            times.append(time.monotonic())
            return len(times) == 1 and request.respond(429, headers={"Retry-After": 3})
    lab.fake.script = busy
    lab["m1"].es("pull", lab.fake.add("busy", random_layer(10)))
    assert len(times) == 2 and times[1] - times[0] >= 3


def test_resume(lab):
    """A download continues after a broken link and a busy server."""
    stored, _ = layer = random_layer(500_000)
    faults = [lambda request: request.respond(200, stored[:200_000], length=len(stored)),
              lambda request: request.respond(503),
              lambda request: request.respond(200, stored[:300_000], length=len(stored))]  # ignores Range
    lab.fake.script = lambda request: request.content == stored and faults and faults.pop(0)(request)
    _, progress = lab["m1"].request("POST", "/images/create?fromImage=" + lab.fake.add("resume", layer))
    for step in ("Downloading", f'"total":{len(stored)}', "Pull complete"):
        assert step in progress
    assert [one["Range"] for one in lab.fake.requests_for(stored)] == [None, "bytes=200000-", "bytes=200000-", "bytes=300000-"]


def test_mirror(lab):
    """A mirror stands for Docker Hub."""
    lab.fake.add("mirrored", random_layer(10))
    lab["m1"].docker("pull", "alpine:mirrored")
    assert lab.fake.requests[0][0] == "/v2/library/alpine/manifests/mirrored"


def flood(request):
    request.respond(200, request.content, length=10 << 30)
    while True:
        request.wfile.write(bytes(1 << 16))


def test_hostile(lab):
    """A registry that lies, loops or sends 10 GB changes nothing."""
    stored, _ = layer = random_layer(1000)
    config, manifest = config_and_manifest([layer])
    image = lab.fake.add("hostile", layer)
    for reason, target, script in (
            ("does not match", stored, lambda request: request.respond(200, random_layer(900)[0])),
            ("does not match", config, lambda request: request.respond(200, config + b" ")),
            ("more than", stored, flood), ("more than", config, flood), ("manifest", manifest, flood),
            ("redirects more than", manifest, lambda request: request.respond(302, headers={"Location": request.path})),
            ("not valid HTTP", manifest, lambda request: request.respond(200, headers={"X": "x" * 1_000_000}))):
        lab.fake.script = lambda request: request.content == target and script(request)
        expect_no_pull(lab, reason, image)
    lab.fake.reset()
    lab.fake.contents[digest(b"other")] = manifest
    expect_no_pull(lab, "does not match", image + "@" + digest(b"other"))
    huge = json.loads(manifest)
    huge["layers"][0]["size"] = 10 << 30
    for reason, text in (("8 GiB", to_json(huge)), ("obsolete", b'{"schemaVersion":1}'), ("image", b"[" * 100_000),
                         ("digest", manifest.replace(digest(stored).encode(), b"sha256:../../etc"))):
        expect_no_pull(lab, reason, lab.fake.publish("bad", text))


def test_hang(lab):
    """A registry that hangs holds up nothing; a power cut meanwhile leaves no image."""
    board, release = lab["m1"], threading.Event()
    stored, _ = layer = random_layer(900_000)
    image = lab.fake.add("hang", random_layer(10), layer)
    lab.fake.script = lambda request: (request.content == stored
                                       and request.respond(200, stored[:600_000], length=len(stored)) and release.wait())
    service = board.es("service", "create", "-d", image)
    wait_for("the download", lambda: lab.fake.requests_for(stored))
    board.es("service", "rm", service)
    wait_for("its end", lambda: board.metric("edgeswarm_image_jobs") == 0, 5)
    threading.Thread(target=board.call, args=("pull", image)).start()
    wait_for("another download", lambda: len(lab.fake.requests_for(stored)) == 2)
    board.power_off()
    release.set()
    board.power_on().expect_refusal("No such image", "image", "inspect", image)
    lab.fake.reset()
    board.es("pull", image)


def test_proxy(lab):
    """The proxies of the environment carry HTTP and TLS."""
    url = f"http://a:b@{lab.fake.address}"
    with unittest.mock.patch.dict(os.environ, HTTPS_PROXY=url, HTTP_PROXY=url):
        board = lab.board("behind", *lab.real.daemon_flags, "--registry-mirror", "http://far.example")
    lab.real.log_in(board.es)
    board.es("pull", lab.real.push(fresh_archive(lab), "proxied:1"))
    lab.fake.add("proxied", random_layer(10))
    board.es("pull", "alpine:proxied")
    assert ({(path.split("/v2")[0], headers["Proxy-Authorization"]) for path, headers in lab.fake.requests}
            == {(lab.real.address, "Basic YTpi"), ("http://far.example", "Basic YTpi")})


def test_eviction(lab):
    """A full disk loses its oldest unused image, but none that a user has loaded."""
    board = lab.board("small", "--insecure-registry", lab.fake.address)
    board.stop_daemon()
    board.machine.run("mount", "-t", "tmpfs", "-o", "size=124m", "tmpfs", board.data_dir)
    board.start_daemon()
    board.es("load", "-i", lab.image())
    names = []
    while board.metric("edgeswarm_image_evictions_total") == 0:
        names.append(lab.fake.add(f"big{len(names)}", random_layer(20 << 20)))
        board.es("pull", names[-1])
    left = {tag for image in board.get("/images/json") for tag in image["RepoTags"]}
    assert len(names) > 2 and left == {"busybox:latest", *names[1:]}, left


@pytest.mark.parametrize("source", ["registry", "peer"])
def test_full_disk(lab, source):
    """A task whose image does not fit is rejected with the fault of the disk, not with a doubt about the image's name."""
    manager, board = lab["m1"], lab.board(f"full-{source}", "--insecure-registry", lab.fake.address)
    board.stop_daemon()
    board.machine.run("mount", "-t", "tmpfs", "-o", "size=70m", "tmpfs", board.data_dir)
    board.start_daemon()
    board.es("join", manager.es("join-token", "-q", "worker"))
    layer = random_layer(67 << 20)
    manager.es("load", "-i", lab.write("big.tar", archive_of_layers([layer], "big:latest")))
    image = "big" if source == "peer" else lab.fake.add("big", random_layer(67 << 20))
    error = output_of(manager.es, "--constraint", f"node.hostname==full-{source}", image, "true")[-1]
    assert error.startswith("cannot store image ") and "the disk is almost full" in error, error


def test_image_that_cannot_fit(lab):
    """Its layer is never downloaded, and the registry is asked again only when there is more room."""
    manager, board = lab["m1"], lab.board("tight", "--insecure-registry", lab.fake.address)
    board.stop_daemon()
    board.machine.run("mount", "-t", "tmpfs", "-o", "size=70m", "tmpfs", board.data_dir)
    board.start_daemon()
    board.es("join", manager.es("join-token", "-q", "worker"))
    stored, _ = layer = random_layer(67 << 20)
    service = manager.es("service", "create", "-d", "--restart-delay", "1s", "--constraint", "node.hostname==tight",
                         lab.fake.add("tight", layer))

    def errors():
        return [task["Status"]["Err"] for task in manager.tasks(service) if task["Status"]["State"] == "rejected"]
    assert "are missing" in wait_for("the first attempt", errors)[0]
    lab.fake.requests.clear()
    wait_for("two more", lambda: len(errors()) >= 3)
    assert not lab.fake.requests
    board.machine.run("mount", "-o", "remount,size=200m", board.data_dir)
    wait_for("the download", lambda: lab.fake.requests_for(stored), 60)
    manager.es("service", "rm", service)
