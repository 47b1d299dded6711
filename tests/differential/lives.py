"""Draws the life of a project whose programs write markers into each kind of mount. Compose's markers must be ours, too."""
import json
import random
from collections.abc import Callable, Iterable
from typing import Any

from lib.archives import archive_of_layers, busybox_layer
from lib.waiting import Failed, wait_for

from .comparison import Comparison
from .sides import Compose, Edgeswarm

MOUNTS = {"named": "NAME:/m/named", "anonymous": "/m/anonymous", "relative": "./DIRECTORY:/m/relative", "pwd": "${PWD}/pwd-NAME:/m/pwd",
          "host": "/srv/PROJECT-NAME:/m/host"}
EVENTS = ("edit", "scale", "stop and prune", "prune", "crash", "reboot", "power cut", "rename", "stop and start", "drain")
# The image's VOLUME is /m/image. Each replica has anonymous volumes of its own, so only those of the first are compared.
PRIVATE = ("/m/anonymous/", "/m/image/")

Side = Compose | Edgeswarm
Services = dict[str, list[str]]  # the kinds of mounts of each
Markers = dict[str, set[str]]  # the paths that each service shows


def draw(seed: int) -> tuple[Services, list[tuple[str, str]]]:
    """Returns the mounts of each service, and the events with the service that each concerns."""
    dice = random.Random(seed)
    services = {name: dice.sample(sorted(MOUNTS), dice.randint(0, 3)) for name in ("db", "web")[:dice.randint(1, 2)]}
    return services, [(dice.choice(EVENTS), dice.choice(sorted(services))) for _ in range(4)]


class Life:
    """One project on one side."""

    def __init__(self, side: Side, project: str, image: str, services: Services) -> None:
        side.begin(project, image)
        self.side, self.services, self.is_compose = side, services, isinstance(side, Compose)
        self.edition, self.directories = 0, {name: f"data-{name}" for name in services}
        self.replicas = dict.fromkeys(services, 1)

    def deploy(self) -> None:
        def mount(name: str, kind: str) -> str:
            return (MOUNTS[kind].replace("DIRECTORY", self.directories[name]).replace("PROJECT", self.side.project).replace("NAME", name)
                    .replace("${PWD}", str(self.side.directory)))
        document = {"services": {name: {"image": self.side.image, "init": True, "command": "sleep 9999", "restart": "unless-stopped",
                                        "environment": {"EDITION": self.edition}, "volumes": [mount(name, kind) for kind in kinds]}
                                 for name, kinds in self.services.items()},
                    "volumes": {name: {} for name, kinds in self.services.items() if "named" in kinds}}
        self.side.directory.mkdir(exist_ok=True)
        (self.side.directory / "compose.yaml").write_text(json.dumps(document))
        self.side.run("up")
        self.replicas = dict.fromkeys(self.services, 1)

    def either(self, of_compose: str, ours: str) -> None:
        result = (self.side.call(*of_compose.split()) if isinstance(self.side, Compose)
                  else self.side.first.call(*ours.split(), timeout=120))
        if result.returncode != 0:
            raise Failed(result.stderr.strip()[-300:])

    def prune(self) -> None:
        for board in self.side.boards:
            board.request("POST", "/v1.41/volumes/prune")

    def rename(self, service: str) -> None:
        old = self.directories[service]
        self.directories[service] += "x"
        if (self.side.directory / old).exists():
            (self.side.directory / old).rename(self.side.directory / self.directories[service])
        try:
            self.deploy()
        except Failed:
            self.directories[service] = old  # as the refusal advises
            self.deploy()
            raise

    def take(self, event: str, service: str) -> None:
        """Raises Failed if a command is refused."""
        full_name = f"{self.side.project}_{service}"
        if event == "edit":
            self.edition += 1
            self.deploy()
        elif event == "scale":
            self.either(f"up -d --no-recreate --scale {service}=3 {service}", f"service scale -q {full_name}=3")
            self.replicas[service] = 3
        elif event == "stop and prune":
            self.either(f"stop {service}", f"service scale -q {full_name}=0")
            self.prune()
            self.either(f"start {service}", f"service scale -q {full_name}={self.replicas[service]}")
        elif event == "prune":
            self.prune()
        elif event == "crash":
            for container in (one for one in self.side.containers() if one.service == service):
                container.board.docker("exec", container.id, "killall", "-9", "sleep", check=False)
        elif event == "rename":
            self.rename(service)
        elif event == "drain" and not self.is_compose:
            self.drain(service)
        elif event in ("reboot", "power cut"):
            self.side._cause(event, None)
        elif event == "stop and start":
            self.side.run("stop")
            self.side.run("start")

    def drain(self, service: str) -> None:
        """Compose has no second machine, so its data simply stays. Further replicas may start elsewhere with empty anonymous volumes."""
        board = next(one.board for one in self.side.containers() if one.service == service)
        if max(self.replicas.values()) > 1:
            return
        self.side.first.es("node", "update", "--availability", "drain", board.name)
        try:
            if all("host" not in kinds for kinds in self.services.values()):
                wait_for("the move", lambda: len(found := self.side.containers()) == len(self.services) and
                         all(one.board is not board for one in found), 40)
        finally:
            self.side.first.es("node", "update", "--availability", "active", board.name)

    def redeploy_after_rollback(self) -> None:
        """Two crashes undo a release on trial, and with it the number of replicas. Compose undoes nothing."""
        if isinstance(self.side, Compose) or self.side.is_busy():
            return
        wanted = sum(one["Spec"]["Mode"]["Replicated"]["Replicas"] for one in self.side.first.get("/services"))
        if wanted > sum(self.replicas.values()):
            self.deploy()

    def markers(self, new: int) -> Markers:
        """Returns the markers that each service shows, and then has one of its containers write a new one into each mount."""
        def look() -> tuple[Markers, list[Any]] | None:
            self.redeploy_after_rollback()
            containers, found = self.side.containers(), {}
            if self.side.is_busy() or len(containers) != sum(self.replicas.values()):
                return None
            for service in self.services:
                shown = [one.board.docker("exec", one.id, "find", "/m", "-name", "marker-*", check=False)
                         for one in containers if one.service == service]
                if any(result.returncode != 0 for result in shown):
                    return None
                lists = [set(result.stdout.split()) for result in shown]
                found[service] = set.intersection(*lists) | {path for path in set.union(*lists) if path.startswith(PRIVATE)}
            return found, containers
        found: Markers
        found, containers = wait_for("the programs", look, 60, 0.3)
        for service, count in self.replicas.items():
            one = next(one for one in containers if one.service == service)
            mounts = "/m/*" if count == 1 else "/m/named /m/relative /m/pwd /m/host"
            one.board.docker("exec", one.id, "sh", "-c", f"for m in {mounts}; do [ ! -d $m ] || touch $m/marker-{new}; done; sync")
        return found


def live(comparison: Comparison, number: int, seed: int) -> tuple[list[str], int, list[str]]:
    """Returns the markers that we have lost, the number of steps, and our refusals."""
    services, events = draw(seed)
    project = f"life{number}"
    archive = archive_of_layers([busybox_layer(comparison.lab)], settings={"Env": ["PATH=/bin"], "Volumes": {"/m/image": {}}})
    image = comparison.registry.push(comparison.lab.write("image.tar", archive), "store:1")
    lives: dict[Side, Life] = dict(comparison.on_both(lambda side: (side, Life(side, project, image, services))))
    refusals: list[str] = []

    def step(side: Side, index: int, event: str, service: str) -> Markers:
        try:
            lives[side].deploy() if event == "deploy" else lives[side].take(event, service)
        except Failed as failure:
            if lives[side].is_compose or event == "deploy":
                raise
            refusals.append(f"{event}: {failure}")
        return lives[side].markers(index)
    try:
        for index, (event, service) in enumerate([("deploy", ""), *events]):
            theirs, ours = comparison.on_both(lambda side, these=(index, event, service): step(side, *these))
            if lost := sorted(f"{name}:{path}" for name in services for path in theirs[name] - ours[name]):
                return [f"after {event} of {service}: {path}" for path in lost], index, refusals
    finally:
        comparison.on_both(lambda side: side.end())
    return [], len(events), refusals


def explore_lives(comparison: Comparison, seeds: Iterable[int], is_late: Callable[[], bool]) -> bool:
    """Returns True if no marker was lost."""
    played = steps = refused = failed = 0
    for seed in seeds:
        if is_late():
            break
        lost, count, refusals = live(comparison, played, seed)
        played, steps, refused, failed = played + 1, steps + count, refused + len(refusals), failed + bool(lost)
        print(f"seed {seed}: {draw(seed)}", *(f"  LOST {line}" for line in lost), *(f"  refused {line}" for line in refusals), sep="\n",
              flush=True)
    print(f"{played} lives, {failed} with lost markers; {refused} of {steps} steps were refused")
    return failed == 0
