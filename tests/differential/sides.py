"""The two sides on which a day is played: Docker Compose on one machine, and edgeswarm on two boards."""
import collections
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lib.board import Connection
from lib.lab import CACHE
from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

from .projects import SERVICES, files_of

Container = collections.namedtuple("Container", "service id board")


class Side:
    """Subclasses give `COMMANDS`, `call`, `containers` (those that run), `is_busy`, `stop_containers` and `remove_project`."""

    has_random_host_address = False  # Whether the host name of a program in several networks leads to any of its addresses.

    def __init__(self, *boards):
        self.boards, self.first = boards, boards[0]
        # A machine dies with the thread that has started it, so one thread does all the work of a side.
        self.thread = ThreadPoolExecutor(1)

    def begin(self, project, image):
        self.project, self.image = project, image
        self.directory = pathlib.Path(self.first.directory, project)
        for board in self.boards:
            pathlib.Path(board.directory, "srv", project, "disk").mkdir(parents=True)
        self.starts = set()  # They identify the processes that ran after the last step.

    def end(self):
        self.remove_project()
        shutil.rmtree(self.directory)

    def take(self, step):
        """Plays one step, and waits for its effects. Sets `error` to the message of a command that has failed, or to ""."""
        self.error, self._ending = "", set()
        self._write(files_of(step))
        try:
            self._cause(step["event"], step.get("service"))
        except Failed as failure:
            self.error = str(failure)
        with contextlib.suppress(Failed):  # The comparison shows what has not started.
            wait_for("the programs", self._has_settled, 25, 0.2)

    def mark(self, number):
        """Has each program write the number of the step into its directories, and remembers the processes."""
        self.starts = {self.ask(one, f"mark {number}")["start"] for one in self.containers()}

    def _write(self, files):
        for name, text in files.items():
            path, text = self.directory / name, text.replace("PROJECT", self.project).replace('"IMAGE"', f'"{self.image}"')
            path.parent.mkdir(parents=True, exist_ok=True)
            if not path.exists() or path.read_text() != text:
                path.write_text(text)

    def _cause(self, event, service):
        if event in ("reboot", "power cut"):
            for board in reversed(self.boards):
                (board.shut_down if event == "reboot" else board.power_off)()
            for board in self.boards:
                board.power_on()
        elif event == "stop container":
            self.stop_containers([one for one in self.containers() if one.service == service])
        elif service:
            for container in (one for one in self.containers() if one.service == service):
                self._end_program(event, container)
        else:
            for command in {"pull": ["pull"], "stop and start": ["stop", "start"], "remove and deploy": ["down", "up"]}.get(event, ["up"]):
                self.run(command)

    def _end_program(self, event, container):
        start = self.ask(container, "true")["start"]
        with contextlib.suppress(Failed):  # The program may end before it has answered.
            self.ask(container, f"kill -{'USR2' if event == 'crash' else 'USR1'} $PROBE_PID", timeout_s=3)
        self._ending.add(start)

    def _has_settled(self):
        containers = self.containers()
        if self.is_busy() or any(one.service not in SERVICES for one in containers):
            return False
        if any(self.ask(one, "true", timeout_s=3)["start"] in self._ending for one in containers):
            return False
        return containers == self.containers()

    def run(self, command):
        result = self.call(*self.COMMANDS[command].split())
        if result.returncode != 0:
            raise Failed(f"{command}: {result.stderr.strip()[-300:]}")

    def ask(self, container, line, timeout_s=20):
        """Has program.sh run a line of shell. Returns its output as key -> value, or raises Failed."""
        service, _, board = container
        command = ["sh", "-c", f'echo "$0" | nc 127.0.0.1 900{SERVICES.index(service)}', line]
        status, created = board.request("POST", f"/containers/{container.id}/exec", {"Cmd": command, "AttachStdout": True})
        if status != 201:
            raise Failed(f"exec in {service}: {created}")
        frames, output = b"", b""
        with contextlib.closing(Connection(board.socket_path, timeout_s)) as connection, contextlib.suppress(OSError):
            connection.request("POST", f"/exec/{created['Id']}/start", "{}", {"Content-Type": "application/json"})
            frames = connection.getresponse().read()
        while frames:
            end = 8 + int.from_bytes(frames[4:8], "big")
            output, frames = output + frames[8:end], frames[end:]
        answer = {key: " ".join(value.split()) for key, _, value in (one.partition("=") for one in output.decode().splitlines())}
        if "start" not in answer:
            raise Failed(f"{service} does not answer: {output}")
        return answer


class Compose(Side):
    COMMANDS = {"up": "up -d", "pull": "up -d --pull always", "stop": "stop", "start": "start", "down": "down"}
    has_random_host_address = True

    def call(self, *words):
        environment = {"PATH": os.environ["PATH"], "DOCKER_HOST": f"unix://{self.first.socket_path}", "HOME": self.first.directory}
        return subprocess.run([f"{CACHE}/bin/docker-compose", *words], cwd=self.directory, env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=120 * TIMEOUT_SCALE, check=False)

    def containers(self):
        return sorted(Container(one["Labels"]["com.docker.compose.service"], one["Id"], self.first)
                      for one in self.first.get("/containers/json"))

    def is_busy(self):
        return any(one["State"] == "restarting" for one in self.first.get("/containers/json"))

    def stop_containers(self, containers):
        for one in containers:
            self.first.docker("stop", one.id)

    def remove_project(self):
        for one in self.first.get("/containers/json?all=1"):
            self.first.request("DELETE", f"/containers/{one['Id']}?force=1")
        for kind in ("networks", "volumes"):
            self.first.request("POST", f"/v1.41/{kind}/prune")


class Edgeswarm(Side):
    COMMANDS = {"up": "deploy --wait-timeout 30s", "pull": "deploy --wait-timeout 30s --pull", "stop": "stop", "start": "start",
                "down": "rm --detach=false"}

    def call(self, *words):
        return self.first.machine.in_network(lambda: self.first.call("stack", *words, self.project, cwd=self.directory, timeout=120))

    def containers(self):
        tasks = [task for task in self.first.get("/tasks") if task["Status"]["State"] == "running"]
        names = {one["ID"]: one["Spec"]["Name"].removeprefix(f"{self.project}_") for one in self.first.get("/services")}
        boards = {node: self.first.lab[name] for node, name in self.first.node_names().items()}
        return sorted(Container(names[task["ServiceID"]], task["Status"]["ContainerStatus"]["ContainerID"], boards[task["NodeID"]])
                      for task in tasks)

    def is_busy(self):
        return any((task["DesiredState"] in ("ready", "running")) != (task["Status"]["State"] == "running")
                   for task in self.first.get("/tasks"))

    def stop_containers(self, containers):
        """Does what the refusal of `docker stop` says, so that the day can go on."""
        if not containers:
            return
        refusal = containers[0].board.docker("stop", containers[0].id, check=False).stderr
        if not (advice := re.search("`edgeswarm (.*?)`", refusal)):
            raise Failed(f"docker stop names no command: {refusal}")
        self.first.es(*advice[1].split())

    def remove_project(self):
        self.call("rm", "--detach=false")
        wait_for("the end of all tasks", lambda: not any(board.tasks_with_shims() for board in self.boards))
        for board in self.boards:
            board.request("POST", "/v1.41/volumes/prune")
