"""Runs the commands of a page of docs/guide on the boards of a lab, as its reader would.

A block marked `console` has commands after a prompt, such as `pi-1$ `. The lines below a command are a part of its output; a
command must fail if they begin with "edgeswarm: ", a number of problems or a site in trouble, or have a WRONG of `doctor`, and
otherwise succeed. A block of code has a comment with a file name in its first line, and is saved. In a command, "…" stands for
the rest of a word that an earlier command has printed. /media/usb is one directory on all machines.
"""
import fcntl
import os
import pathlib
import pty
import re
import select
import struct
import subprocess
import termios

from .lab import ROOT
from .lan import PREFIX
from .waiting import TIMEOUT_SCALE, Failed

COMMAND_TIMEOUT_S = 120
MAX_BOARDS = 9
# What differs from run to run, and its replacement: IDs, ages, the board that the scheduler chooses for a task, and so the
# number of problems when a board is lost.
VARIABLE = ((r"\b[0-9a-z]{25}\b|^[0-9a-z]{12}\b", "ID"), (r"\b\d+[sm]$", "AGE"), (r"pi-\d(?= Running)", "NODE"),
            (r"^\d+ problems?", "PROBLEMS"),
            (r"^(\S+ [a-z]+) \d+[smh]\w* (\d+) \S+ (\d+/\d+)", r"\1 AGE \2 VERSION \3"))  # a row of `site ls`
FAILURE = re.compile(r"edgeswarm: |PROBLEMS|SITE STATE [A-Z ]+ \S+ (silent|broken) ")


def normalized(line):
    line = " ".join(line.split())
    for pattern, replacement in VARIABLE:
        line = re.sub(pattern, replacement, line)
    return line


def replaced(text, replacements):
    for old, new in replacements.items():
        text = text.replace(old, new)
    return text


def run_in_terminal(command, typed, environment):
    """Returns the exit status and the output of a command in a terminal of 80 columns. `typed` is its standard input."""
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
    output = b""
    with subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs, env=environment) as process:
        os.close(theirs)
        os.write(ours, typed.encode())
        try:
            while select.select([ours], [], [], COMMAND_TIMEOUT_S * TIMEOUT_SCALE)[0] and (chunk := os.read(ours, 4096)):
                output += chunk
            process.kill()  # it has been silent for too long
        except OSError:  # it has closed the terminal
            pass
        os.close(ours)
    return process.returncode, re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\r", "", output.decode())


class Reader:
    """Has a shell on each board of a lab, and on "laptop", which is another machine on their LAN."""

    def __init__(self, lab, file_host="pi-1"):
        self.lab = lab
        self.file_host = file_host  # where the files of a page are saved
        self.before_command = lambda command: None  # for what happens while the reader waits
        self.transcript = ""
        self.replacements = {}  # of texts in commands, such as the URLs of examples
        self.file_replacements = {}  # the same, in the files that are saved
        self.environment = {}  # further variables of each shell
        self.followed = set()  # (page, heading)
        self.hosts_file = lab.write("hosts", "".join(f"{PREFIX}.{number} pi-{number}\n" for number in range(1, MAX_BOARDS + 1)))
        os.chmod(lab.write("bin/sudo", '#!/bin/sh\nexec "$@"\n'), 0o755)
        os.symlink(lab.binary, os.path.join(lab.directory, "bin/edgeswarm"))

    @staticmethod
    def sections(page):
        """{heading: [(language, text) of each block]}. The title is the heading of the text below it."""
        found = {}
        text = pathlib.Path(ROOT, "docs/guide", page).read_text(encoding="utf-8")
        for language, block, heading in re.findall(r"^```(\w+)\n((?s:.*?))^```$|^#+ (.*)", text, re.M):
            if heading:
                blocks = found[heading] = []
            else:
                blocks.append((language, block))
        return {heading: blocks for heading, blocks in found.items() if blocks}

    def home(self, host):
        path = pathlib.Path(self.lab.directory, "home", host)
        path.mkdir(parents=True, exist_ok=True)
        return path

    def follow(self, page, heading, typed=""):
        """Runs the commands of a section, and returns the output of each. `typed`: what the reader enters if one asks."""
        outputs = []
        for language, block in self.sections(page)[heading]:
            if language not in ("console", "text"):
                self._save(re.match(r"# (\S+)\n", block)[1], replaced(block, self.file_replacements))
                continue
            for host, command, shown in re.findall(r"^([\w-]+)\$ (.*)\n((?:(?![\w-]+\$ ).*\n)*)", block, re.M):
                self.before_command(command)
                outputs.append(self._run(host, command, shown, typed))
        self.followed.add((page, heading))
        return outputs

    def _save(self, name, text):
        (self.home(self.file_host) / name).write_text(text)

    def _completed(self, match):
        printed = re.findall(re.escape(match[1]) + r"[\w-]+", self.transcript)
        assert printed, f"no command has printed {match[0]}"
        return printed[-1]

    def _shell(self, host, line):
        """The command line and the environment that run a line of a shell on a machine."""
        line = line.replace("/media/usb", str(self.home("usb")))
        environment = {"PATH": f"{self.lab.directory}/bin:{os.environ['PATH']}", "HOME": str(self.home(host))}
        machine = self.lab.lan.machine
        if host != "laptop":
            machine = self.lab[host].machine
            environment["EDGESWARM_HOST"] = f"unix://{self.lab[host].socket_path}"
            line = line.replace("/var/lib/edgeswarm", self.lab[host].data_dir)
        script = f"mount --bind {self.hosts_file} /etc/hosts && cd && {line}"
        return machine.inside("unshare", "--mount", "bash", "-c", script), environment

    def _run(self, host, command, shown, typed):
        line = replaced(re.sub(r"([\w.-]+)…", self._completed, command), self.replacements)
        shell, environment = self._shell(host, line)
        sanitizers = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        status, output = run_in_terminal(shell, typed, {**environment, **self.environment, **sanitizers, "TERM": "xterm"})
        self.transcript += output
        print(f"{host}$ {command}\n{output}", end="")
        if (status != 0) != (bool(FAILURE.match(normalized(shown))) or "\nWRONG " in shown):
            raise Failed(f"`{command}` on {host} ended with {status}: {output[-600:]}")
        lines = [normalized(one) for one in output.splitlines()]
        for expected in shown.splitlines():
            pattern = ".*".join(map(re.escape, normalized(expected).split("…")))
            assert any(re.fullmatch(pattern, one) for one in lines), f"`{command}` has not printed {expected!r}: {output[-900:]}"
        return output


class LaptopReader(Reader):
    """Has one shell on a Laptop (laptop.py), which keeps its directory. `environment`: further variables of that shell."""

    def __init__(self, laptop, environment):
        super().__init__(laptop.lab, "laptop")
        self._machine = laptop.machine
        self.environment = {**laptop.environment, **environment, "PATH": f"{laptop.directory}/bin:{environment['PATH']}"}
        self._directory_file = pathlib.Path(self.lab.write("reader-directory", laptop.directory))

    @property
    def directory(self):
        return pathlib.Path(self._directory_file.read_text().strip())

    def _save(self, name, text):
        (self.directory / name).write_text(text)

    def _shell(self, host, line):
        assert host == "laptop", host
        return self._machine.inside("bash", "-c", f"cd {self.directory} && {line} && pwd >{self._directory_file}"), {}
