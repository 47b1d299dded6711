"""Projects that are shaped like public ones run on Docker Compose and on edgeswarm, and their programs see the same."""
import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.docker_engine import laptop_engine
from lib.lab import CACHE, ROOT
from lib.waiting import TIMEOUT_SCALE, wait_for

pytestmark = pytest.mark.story

STEPS = ("deploy", "edit", "crash", "update", "second board")


@dataclasses.dataclass
class Project:
    """The service `app` runs `start`, and `look` prints what it sees. In `start`, $VERSION is 1, and 2 after the update."""
    app: dict
    look: str
    start: str = "true"
    files: dict = dataclasses.field(default_factory=dict)
    edits: dict = dataclasses.field(default_factory=dict)
    others: dict = dataclasses.field(default_factory=dict)  # services
    top: dict = dataclasses.field(default_factory=dict)
    differs: tuple = ()  # the steps, and the words of docs/guide/run/compose.md about it


def once(path):
    return f"[ -s {path} ] || echo made by $VERSION >{path}"


def serving(directory, **keys):
    return {"image": "busybox", "stop_grace_period": "1s", "restart": "always", "command": f"httpd -f -h {directory}", **keys}


def fetch(url):
    return f"timeout 20 sh -c 'until wget -qO- {url}; do sleep 0.2; done'"


PROJECTS = {
    "broker": Project({"volumes": ["./config:/config", "./data:/data", "./log:/log"]}, "grep -r . /config /data /log | sort",
                      f"{once('/data/db')}; {once('/log/log')}", {"config/main.conf": "1"},
                      {"config/main.conf": "2", "config/conf.d/new.conf": "new"}),
    "bridge": Project({"volumes": ["./data:/app/data"]}, "grep -r . /app/data | sort", once("/app/data/state"),
                      {"data/configuration.yaml": "1"}, {"data/configuration.yaml": "2"}),
    "onefile": Project({"volumes": ["./settings.js:/settings.js"]}, "cat /settings.js",
                       "grep -q key /settings.js || echo key $VERSION >>/settings.js", {"settings.js": "port\n"}),
    "readonly": Project({"volumes": ["./site:/site:ro", "./app.conf:/etc/app.conf:ro"]},
                        "cat /site/* /etc/app.conf; touch /site/x 2>/dev/null || echo refused",
                        files={"site/a": "1", "app.conf": "1"}, edits={"site/a": "2", "site/b": "b", "app.conf": "2"}),
    "nested": Project({"volumes": ["./home:/home/app", "./plugins:/home/app/plugins"]}, "grep -r . /home/app | sort",
                      once("/home/app/plugins/cache"), {"home/a": "1", "plugins/p": "1"}, {"home/a": "2", "plugins/p": "2"}),
    "large": Project({"volumes": ["./www:/www"]}, "md5sum /www/*", once("/www/upload"),
                     {"www/video": os.urandom(5 << 20).hex(), "www/page": "1"}, {"www/page": "2"}),
    "database": Project({"volumes": ["data:/var/lib/db", "./init:/init.d:ro"]}, "cat /var/lib/db/*",
                        "[ -e /var/lib/db/schema ] || cp /init.d/schema /var/lib/db", {"init/schema": "1"}, {"init/schema": "2"},
                        top={"volumes": {"data": {}}}),
    "anonymous": Project({"volumes": ["/cache"]}, "cat /cache/id", once("/cache/id")),
    "environment": Project({"env_file": "app.env", "user": "1000:1000", "working_dir": "/tmp", "hostname": "station",
                            "labels": {"zone": "${ZONE}"}, "extra_hosts": ["meter:192.0.2.7"]},
                           "echo $TOKEN; id -u; id -g; pwd; hostname; grep -c meter /etc/hosts",
                           files={"app.env": "TOKEN='a b'\n", ".env": "ZONE=north\n"}, edits={"app.env": "TOKEN=c\n"}),
    "proxy": Project({"depends_on": ["backend"], "links": ["backend:api"]},
                     "; ".join(fetch(f"http://{name}/page") for name in ("backend", "api", "old-name")),
                     files={"html/page": "1"}, edits={"html/page": "2"},
                     others={"backend": serving("/html", container_name="old-name", volumes=["./html:/html"])}),
    "shared": Project({"volumes": ["./out:/out"]}, fetch("http://viewer/report"), once("/out/report"),
                      others={"viewer": serving("/in", volumes=["./out:/in:ro"])}),
    "migration": Project({"volumes": ["data:/data"], "depends_on": {"migrate": {"condition": "service_completed_successfully"}}},
                         "cat /tmp/found", "cp /data/schema /tmp/found", top={"volumes": {"data": {}}},
                         others={"migrate": {"image": "busybox", "command": "sh -c 'sleep 2; echo ready >/data/schema'",
                                             "volumes": ["data:/data"]}}),
    "secrets": Project({"secrets": ["password"], "tmpfs": ["/run/app"], "shm_size": "32m"},
                       "cat /run/secrets/password; stat -fc %T /run/app; df -m /dev/shm | awk 'NR > 1 { print $2 }'",
                       files={"password": "1"}, edits={"password": "2"}, top={"secrets": {"password": {"file": "./password"}}}),
    "layer": Project({}, "wc -l </starts", "echo >>/starts", differs=(("crash",), "starts from the image again")),
    "conflict": Project({"volumes": ["./etc:/etc/app"]}, "cat /etc/app/rules", "grep -q 1 /etc/app/rules && echo own >/etc/app/rules",
                        {"etc/rules": "1"}, {"etc/rules": "2"}),
}
# The file /tmp/ready has the version, and /tmp/crash ends the program.
PROGRAM = "{}; echo $VERSION >/tmp/ready; until [ -e /tmp/crash ]; do sleep 0.5; done; rm /tmp/ready /tmp/crash; exit 1"


class Side:
    def __init__(self, directory, name):
        self.name, self.project = name, PROJECTS[name]
        self.directory = pathlib.Path(directory, type(self).__name__, name)

    def write(self, files, version):
        app = {"image": "busybox", "stop_grace_period": "1s", "restart": "unless-stopped", "environment": {"VERSION": version},
               "command": ["sh", "-c", PROGRAM.format(self.project.start).replace("$", "$$")], **self.project.app}
        document = {"services": {"app": app, **self.project.others}, **self.project.top}
        for path, text in {**files, "compose.yaml": json.dumps(document)}.items():
            (self.directory / path).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / path).write_text(text)

    def take(self, step):
        """Returns what the program sees after the step."""
        version = "2" if step in STEPS[3:] else "1"
        if step == "crash":
            self.run("touch /tmp/crash")
        else:
            self.write({"deploy": self.project.files, "edit": self.project.edits}.get(step, {}), version)
            self.deploy(step)
        ready = f"[ ! -e /tmp/crash ] && grep -q {version} /tmp/ready && echo ready"
        seen = wait_for(f"{self.name} after the {step}", lambda: self.run(f"{ready} && {{ {self.project.look}; }}"), 90, 0.5)
        assert seen.split() != ["ready"]
        return seen


class Compose(Side):
    def call(self, *words):
        return subprocess.run(["docker-compose", *words], cwd=self.directory, capture_output=True, text=True, timeout=180 * TIMEOUT_SCALE,
                              stdin=subprocess.DEVNULL, check=False)

    def run(self, script):
        return (result := self.call("exec", "-T", "app", "sh", "-c", script)).stdout.strip() * (result.returncode == 0)

    def deploy(self, _):
        result = self.call("up", "-d")
        assert result.returncode == 0, result.stderr


class Edgeswarm(Side):
    board = None

    def run(self, script):
        return (result := self.board.call("exec", f"{self.name}_app", "sh", "-c", script)).stdout.strip() * (result.returncode == 0)

    def deploy(self, step):
        choice = ("--on-conflict", "project") if (self.name, step) == ("conflict", "edit") else ()
        if choice:
            self.board.expect_refusal(" ".join(choice), "stack", "deploy", self.name, cwd=self.directory, timeout=180)
        self.board.es("stack", "deploy", *choice, self.name, cwd=self.directory, timeout=180)
        if step == "second board":
            self.board.es("service", "update", "--force", f"{self.name}_app", timeout=180)


@pytest.fixture(scope="module")
def sides(lab):
    if shutil.which("docker-compose", path=f"{CACHE}/bin") is None:
        pytest.skip("no Docker Compose here (./dev tools e2e; it needs micromamba)")
    Edgeswarm.board = lab.form(("m1",), ())
    with laptop_engine(lab) as environment, pytest.MonkeyPatch.context() as patch:
        for name, value in environment.items():
            patch.setenv(name, value)
        yield [kind(lab.directory, name) for name in PROJECTS for kind in (Compose, Edgeswarm)]


@pytest.mark.parametrize("step", STEPS)
def test_step(lab, sides, step):
    if step == "second board":
        lab.board("w1").es("join", lab["m1"].es("join-token", "-q", "worker"))
        lab.wait_ready(("m1", "w1"), 1)
    with ThreadPoolExecutor(8) as pool:
        seen = list(pool.map(lambda side: side.take(step), sides))
    different = {name: pair for name, *pair in zip(PROJECTS, seen[::2], seen[1::2]) if pair[0] != pair[1]}
    documented = {name: project.differs[1] for name, project in PROJECTS.items() if project.differs and step in project.differs[0]}
    assert different.keys() == documented.keys(), different
    page = " ".join(pathlib.Path(ROOT, "docs/guide/run/compose.md").read_text().split())
    assert all(words in page for words in documented.values())
