"""A site fetches only what its cluster lacks (docs/guide/sites/bundles.md#what-a-site-downloads)."""
import contextlib
import http.server
import json
import os
import pathlib
import random
import shutil
import socketserver
import subprocess
import threading

import pytest

from lib.archives import archive_of_layers, busybox_layer, damage_pack
from lib.lan import SWITCH_ADDRESS
from lib.programs import SLEEPER
from lib.releases import release_layer
from lib.waiting import wait_for
from lib.web_servers import PASSWORD, USER, WebServers

FILE_BYTES = 20_000  # an image has a hundred files, and each build changes one
SMALL_BYTES = 8_000  # for the header, a stack, and the documents of the images


@pytest.fixture(scope="module")
def lab(lab):
    lab.www = WebServers(lab)
    lab.form(with_image=False, workers=())
    lab.key = f"{lab.directory}/key"
    lab.settings = bundle(lab, "key", lab.key)
    lab.sequence = 0
    return lab


def bundle(lab, *args):
    return subprocess.run([lab.binary, "bundle", *args], check=True, capture_output=True, text=True).stdout


def files_of(seed):
    noise = random.Random(seed)
    return [(f"app/{number}", noise.randbytes(FILE_BYTES)) for number in range(100)]


def image(lab, name, build, seed=None, runs=False):
    layers = [busybox_layer(lab)] * runs + [release_layer(files_of(seed or name), build)]
    return "-i", lab.write(f"{name}.tar", archive_of_layers(layers, f"{name}:{build}"))


def stack(lab, name, **more):
    web = {"image": name, "command": SLEEPER, "environment": [f"V={lab.sequence}"], "stop_grace_period": "0s",
           "deploy": {"placement": {"constraints": ["node.hostname==m1"]}}, **more}
    secrets = {one: {"external": True} for one in more.get("secrets", ())}
    return "-s", "shop=" + lab.write("project/shop.json", json.dumps({"services": {"web": web}, "secrets": secrets}))


def publish(lab, *flags):
    lab.sequence += 1
    path = pathlib.Path(lab.www.root, "sites/a.bundle")
    path.parent.mkdir(exist_ok=True)
    bundle(lab, "create", "-k", lab.key, "--sequence", str(lab.sequence), *flags, path)
    lab.www.publish("sites/a.bundle", path.read_bytes())
    return path


def settings(lab, base):
    return lab.write("conf", f"{lab.settings}bundle-url = {base}/sites/a.bundle\n")


def tick(lab, on="m1", text="Applied bundle", base=WebServers.nginx):
    """Returns the size of each response."""
    lab.www.requests()
    result = lab[on].on_board("bundle", "apply", "--config", settings(lab, base), "--scheduled")
    assert text in result.stdout + result.stderr, result
    return [one[2] for one in lab.www.requests()]


def await_report(lab, name):
    wait_for(f"the report of {name}", lambda: lab["m3"].get(f"/edgeswarm/v1/loaded-images?names={name}"))


def flip(path, offset):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 1]), offset)


@pytest.mark.parametrize("name", ["app", "renamed"])
def test_whichever_manager_asks(lab, name):
    """A rebuild after a missed one, and then a changed variable, each on a manager that runs no task."""
    size = publish(lab, *image(lab, "app", 1, name, True), *stack(lab, "app:1")).stat().st_size
    first = tick(lab)
    assert len(first) <= 7 and sum(first) < size + SMALL_BYTES
    rebuilt = image(lab, name, 3, name, True)
    publish(lab, *rebuilt, *stack(lab, f"{name}:3"))
    lacking, other = sorted(("m2", "m3"), key=lambda one: len(lab[one].get("/images/json")))
    assert sum(tick(lab, lacking)) < 2 * FILE_BYTES
    assert lab["m1"].es("exec", "shop_web", "head", "-n1", "/app/99") == "release 3"
    publish(lab, *rebuilt, *stack(lab, f"{name}:3"))
    last = tick(lab, other)
    assert len(last) == 3 and sum(last) < SMALL_BYTES


def test_two_programs_in_one_repository(lab):
    """The manager copies the earlier images of both, but not that of another repository."""
    def release(*tags, build):
        services, flags = {}, []
        for name, tag in zip(("api", "web", "unrelated"), tags):
            flags += "-i", lab.write(f"{name}.tar", archive_of_layers([release_layer(files_of(name), build)], tag))
            services[name] = {"image": tag, "command": SLEEPER, "deploy": {"replicas": 0}}
        publish(lab, *flags, "-s", "firm=" + lab.write("firm/firm.json", json.dumps({"services": services})))

    def lacking(image_id):
        return {name for name in ("m2", "m3") if all(one["Id"] != image_id for one in lab[name].get("/images/json"))}
    release("firm:api-1", "firm:web-1", "unrelated:1", build=1)
    tick(lab)
    api, unrelated = (lab["m1"].get(f"/images/{tag}/json")["Id"] for tag in ("firm:api-1", "unrelated:1"))
    wait_for("the second copies", lambda: len(lacking(api)) < 2 and len(lacking(unrelated)) < 2)
    before = lacking(unrelated)
    release("firm:api-2", "firm:web-2", build=2)
    assert sum(tick(lab, min(lacking(api), default="m2"))) < 4 * FILE_BYTES
    assert lacking(unrelated) >= before


def test_copied_base_outlasts_a_slow_download(lab):
    """No service needs the copy, and the download takes longer than the ten seconds between two collections."""
    new = random.Random("patient").randbytes(5_000_000)
    publish(lab, *image(lab, "app", 1, runs=True), *image(lab, "patient", 1), *stack(lab, "app:1"))
    tick(lab)
    await_report(lab, "patient:1")
    layers = [release_layer([*files_of("patient"), ("new", new)], 2)]
    publish(lab, "-i", lab.write("patient.tar", archive_of_layers(layers, "patient:2")))
    base = lab["m1"].get("/images/patient:1/json")["Id"]
    assert sum(tick(lab, "m2", base=f"{lab.www.nginx}/slow")) < len(new) + 4 * FILE_BYTES
    wait_for("the removal of the copy", lambda: all(one["Id"] != base for one in lab["m2"].get("/images/json")))


def test_platforms_and_bound_directory(lab):
    for name, content in files_of("bound"):
        lab.write(f"project/{name}", content)
    images = ("-i", lab.image("both:1"), "-i", lab.image("both:1", "arm/v7"))
    pins = set()
    for board in ("m1", "m2", "m3"):
        publish(lab, *images, *stack(lab, "both:1", volumes=["./app:/app:ro"]))
        assert sum(tick(lab, board)) < SMALL_BYTES or board == "m1"
        pins.add(lab[board].get("/services/shop_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"])
    assert len(pins) == 1


def test_archives_with_the_same_files(lab):
    size = publish(lab, *image(lab, "one", 1), *image(lab, "two", 2, "one")).stat().st_size
    assert sum(tick(lab)) < 0.55 * size


def test_missing_secret(lab):
    publish(lab, *image(lab, "waits", 1, runs=True), *stack(lab, "waits:1", secrets=["key"]))
    tick(lab, text="secret create")
    lab["m1"].es("secret", "create", "key", "-", input="hush")
    assert tick(lab) == [0]


def test_damaged_file_on_the_card(lab):
    publish(lab, *image(lab, "worn", 1))
    tick(lab)
    damage_pack(lab["m1"], files_of("worn")[7][1])
    publish(lab, *image(lab, "worn", 2))
    assert 4 * FILE_BYTES < sum(tick(lab)) < 5 * FILE_BYTES  # the changed file, and the three of the damaged block


def test_damaged_block_on_the_server(lab):
    flip(publish(lab, *image(lab, "changed", 1)), 1_000_000)
    tick(lab, text="is damaged or was changed")
    assert tick(lab, text="") == [0] and "changed" not in lab["m1"].es("image", "ls")


def test_bytes_changed_on_the_way(lab):
    """Every second response of a connection is from a copy in which the stack and the last blocks are wrong."""
    content = publish(lab, *image(lab, "noisy", 1, runs=True), *stack(lab, "noisy:1")).read_bytes()
    lab.www.publish("noise", content[:-3000].replace(b'"V=', b'"W=', 1) + b"x" * 3000)
    tick(lab, base=f"{lab.www.nginx}/noisy")


def test_file_replaced_in_the_middle(lab):
    """It is overwritten in place, which is no reason to refuse the new one."""
    old = publish(lab, *image(lab, "old", 1)).read_bytes()
    path = publish(lab, *image(lab, "new", 1))
    new, board = path.read_bytes(), lab["m1"]
    lab.www.publish("sites/a.bundle", old)
    run = board.machine.start(board.binary, "--run-dir", board.run_dir, "bundle", "apply", "--scheduled",
                              "--config", settings(lab, f"{lab.www.nginx}/slow"), output=subprocess.PIPE)
    wait_for("the download", lambda: list(pathlib.Path(board.data_dir).glob("bundles/*.download/*")))
    with open(path, "r+b") as file:
        file.write(new)
        file.truncate()
    assert b"cannot fetch" in b"".join(run.communicate())
    tick(lab, text="Loaded image: new:1")


def test_server_without_ranges(lab):
    """One request is for the header, and one for all parts."""
    publish(lab, *image(lab, "whole", 1), *image(lab, "more", 1))
    assert len(tick(lab, base=f"{lab.www.nginx}/whole")) == 2


class WholeFiles(http.server.BaseHTTPRequestHandler):
    """Each response is the next of the server's `bodies`, and all have the same ETag."""

    def do_GET(self):
        status, body = (304, b"") if self.headers["If-None-Match"] else (200, self.server.bodies.pop(0))
        with contextlib.suppress(ConnectionError):
            self.wfile.write(b'HTTP/1.0 %d X\r\nETag: "1"\r\nContent-Length: %d\r\n\r\n%s' % (status, len(body), body))


def test_wrong_bytes_without_ranges(lab):
    """One wrong header and one wrong part do no harm. A file that is really damaged costs two downloads."""
    path = publish(lab, *image(lab, "unlucky", 1))
    good = path.read_bytes()
    flip(path, 1_000_000)
    assert sum(size > 1_000_000 for size in tick(lab, text="is damaged", base=f"{lab.www.nginx}/whole")) <= 3  # one is for the header
    assert tick(lab, text="", base=f"{lab.www.nginx}/whole") == [0]
    with lab.lan.machine.in_network(lambda: socketserver.ThreadingTCPServer((SWITCH_ADDRESS, 80), WholeFiles)) as server:
        server.bodies = [good.replace(b"Sequence", b"sequence", 1), good, path.read_bytes(), good]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        tick(lab, text="signature does not match", base=f"http://{SWITCH_ADDRESS}")
        tick(lab, base=f"http://{SWITCH_ADDRESS}")
        server.shutdown()


def test_long_header(lab):
    publish(lab, *30 * image(lab, "long", 1), "--shared", f"{lab.www.root}/sites")
    tick(lab)


def test_shared_images(lab):
    """A file that is missing or damaged is asked for again. The requests have the password, and follow redirects."""
    base = lab.www.nginx.replace("//", f"//{USER}:{PASSWORD}@") + "/moved"
    directory = pathlib.Path(lab.www.root, "images")
    path = publish(lab, *image(lab, "shared", 1), "--shared", directory)
    [file] = directory.glob("[!.]*")
    assert path.stat().st_size < 1000 and f"../images/{file.name}" in bundle(lab, "inspect", path)
    hidden = file.rename(directory / "hidden")
    tick(lab, text="404 for its shared file", base=base)
    flip(hidden.rename(file), 1_000_000)
    tick(lab, text="is damaged", base=base)
    flip(file, 1_000_000)
    assert sum(tick(lab, base=base)) < 1_100_000
    await_report(lab, "shared:1")
    publish(lab, *image(lab, "shared", 2), "--shared", directory)
    assert sum(tick(lab, "m2")) < 2 * FILE_BYTES

    publish(lab, *image(lab, "shared", 3), "--shared", directory)
    stick = shutil.copytree(path.parent, f"{lab.directory}/stick/sites")
    words = ("bundle", "apply", "--config", settings(lab, base), f"{stick}/a.bundle")
    assert "without its shared file" in lab["m3"].on_board(*words).stderr
    shutil.copytree(directory, f"{lab.directory}/stick/images")
    assert "Loaded image: shared:3" in lab["m3"].on_board(*words).stdout


def test_cache_of_shared_images(lab):
    directory = pathlib.Path(lab.www.root, "cached")

    def share(archive):
        """`inspect` verifies the file."""
        return directory / bundle(lab, "inspect", publish(lab, "-i", archive, "--shared", directory)).split("/")[-1].strip()
    archive = image(lab, "cached", 1)[1]
    first = share(archive)
    written = first.stat().st_mtime_ns
    assert share(archive).stat().st_mtime_ns == written
    flip(first, 99)
    os.utime(first, ns=(written, written))
    assert share(archive) == first

    entry, before = next(directory.glob(".cache/*")).read_bytes(), os.stat(archive)
    pathlib.Path(archive).write_bytes(pathlib.Path(archive).read_bytes().replace(b"cached:1", b"cached:2"))
    os.utime(archive, ns=(before.st_atime_ns, before.st_mtime_ns))
    second = share(archive)
    assert second != first
    for path in directory.glob(".cache/*"):
        path.write_bytes(entry)
    assert share(archive) == second


def test_shared_images_from_a_pipe(lab):
    """A command that fails leaves no file behind."""
    archive = pathlib.Path(image(lab, "piped", 1)[1]).read_bytes()
    for name, content, is_valid in (("cut", archive[:1_500_000], False), ("a b", archive, False), ("piped", archive, True)):
        directory = pathlib.Path(lab.www.root, name)
        words = ("bundle", "create", "-k", lab.key, "-i", "/dev/stdin", "--shared", directory, f"{lab.www.root}/piped.bundle")
        result = subprocess.run([lab.binary, *words], input=content, capture_output=True)
        assert (result.returncode == 0) == is_valid == any(one.is_file() for one in directory.rglob("*")), result
