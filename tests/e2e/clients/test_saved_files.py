"""Each kind of file that a user writes means the same in the forms that editors save, or is refused with its line."""
import pathlib
import subprocess

import pytest

from lib.backups import PASSPHRASE, STATE_ONLY
from lib.lab import ROOT

SAME_FORMS = {"CRLF": lambda text: text.replace("\n", "\r\n").encode(),
              "CR": lambda text: text.replace("\n", "\r").encode(),
              "mark": lambda text: text.encode("utf-8-sig"),
              "joined files": lambda text: b"".join(f"{line}\r\n".encode("utf-8-sig") for line in text.splitlines()),
              "no last line end": lambda text: text.rstrip("\n").encode()}
REFUSED_FORMS = {"utf-16": 1, "utf-16-le": 1, "cp1252": 2}  # with the line of the error
VARIABLES = "# shop\nPASSWORD=Grün42\nUSER=shop\n"
SERVICE = "services: {app: {image: busybox, init: true, command: sleep 1d, %s}}\n"
KINDS = {".env": SERVICE % 'environment: {PASSWORD: "${PASSWORD:-changeme}"}', "a.env": SERVICE % "env_file: a.env",
         "raw.env": SERVICE % "env_file: [{path: raw.env, format: raw}]", "a.labels": SERVICE % "label_file: a.labels"}
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me"
CARD = f'# für Anna\nwifi-ssid = "Café Nord"\nwifi-password = "my passphrase"\nssh-key = {KEY}\n'


@pytest.fixture(scope="module")
def manager(lab):
    return lab.form(("m1",), ())


@pytest.fixture
def project(lab, request):
    """Writes files into a new directory, and returns that."""
    directory = pathlib.Path(lab.directory, str(abs(hash(request.node.nodeid))))

    def write(files):
        for name, content in files.items():
            lab.write(f"{directory}/{name}", content)
        return directory
    return write


def config(lab, directory, **variables):
    return subprocess.run([lab.binary, "stack", "config"], cwd=directory, env=variables, capture_output=True, text=True, timeout=60)


def deployed(manager, directory, stack):
    manager.es("stack", "deploy", "-d", stack, cwd=directory)
    return manager.get(f"/services/{stack}_app")["Spec"]["TaskTemplate"]["ContainerSpec"]


@pytest.mark.parametrize("name", KINDS)
def test_files_of_variables(manager, project, name):
    stack = "s" + name.replace(".", "")
    directory = project({"compose.yaml": KINDS[name], name: VARIABLES})
    assert "Grün42" in str(deployed(manager, directory, stack))
    dry_run = ("stack", "deploy", "--dry-run", stack)
    clean = manager.es(*dry_run, cwd=directory)
    for form, save in SAME_FORMS.items():
        assert manager.es(*dry_run, cwd=project({name: save(VARIABLES)})) == clean, form
    assert manager.es(*dry_run, cwd=project({name: VARIABLES.replace("42", "43")})) != clean
    for encoding, line in REFUSED_FORMS.items():
        result = manager.call(*dry_run, cwd=project({name: VARIABLES.encode(encoding)}))
        assert result.returncode == 1 and f"{name}:{line}: " in result.stderr
        assert "as UTF-8" in result.stderr and "n42" not in result.stderr


def test_compose_file(lab, project):
    text = "services:\n  app:\n    image: busybox\n    command: echo Grün\n"
    clean = config(lab, project({"compose.yaml": text})).stdout
    for content in (text.encode("utf-16"), *(SAME_FORMS[form](text) for form in ("CRLF", "CR", "mark"))):
        assert config(lab, project({"compose.yaml": content})).stdout == clean != ""
    assert "compose.yaml:4: " in config(lab, project({"compose.yaml": text.encode("cp1252")})).stderr


@pytest.mark.parametrize("line", ("PASSWORD secret", '"PASSWORD=secret"', "\u00a0PASSWORD=secret", "PASSWORD='sec'ret!'",
                                  "PASSWORD#secret"))
def test_unreadable_line_of_dotenv(lab, project, line):
    result = config(lab, project({"compose.yaml": KINDS[".env"], ".env": f"A=1\n{line}\n"}))
    assert result.returncode == 1 and ".env:2: " in result.stderr and "secret" not in result.stderr


@pytest.mark.parametrize("volume", ('"${DATA}:/data"', '{type: volume, source: "${DATA}", target: /data}'))
def test_empty_source(lab, project, volume):
    result = config(lab, project({"compose.yaml": SERVICE % f"volumes: [{volume}]"}))
    assert result.returncode == 1 and "the source is empty" in result.stderr


def test_variables_name_the_files(lab, project):
    directory = project({"compose.yaml": SERVICE % 'user: "${WHO:-nobody}"', "compose.override.yaml": SERVICE % "hostname: development",
                         "prod.yaml": SERVICE % "hostname: production", "prod.env": "WHO=anna\n", "site/none": ""})

    def chosen(where=directory, **variables):
        result = config(lab, where, **variables)
        return [word for word in ("development", "production", "nobody", "anna", "ben") if word in result.stdout] or result.stderr
    assert chosen() == ["development", "nobody"]
    assert chosen(COMPOSE_FILE="compose.yaml:prod.yaml", COMPOSE_ENV_FILES="prod.env") == ["production", "anna"]
    assert "missing.yaml" in chosen(COMPOSE_FILE="missing.yaml")
    project({".env": "COMPOSE_FILE=compose.yaml:prod.yaml\nCOMPOSE_ENV_FILES=prod.env\n"})
    assert chosen() == chosen(directory / "site") == ["production", "anna"]
    assert chosen(COMPOSE_FILE="compose.yaml") == ["anna"]
    project({"site/.env": "COMPOSE_PATH_SEPARATOR=;\nCOMPOSE_FILE=../compose.yaml;../compose.override.yaml\nWHO=ben\n"})
    assert chosen(directory / "site") == ["development", "ben"]


def test_command_and_mode(manager, project):
    secrets = ", ".join(f"{{source: key, target: t{i}, mode: {mode}}}" for i, mode in enumerate(('"400"', "$MODE", "0440", "256")))
    text = "services:\n  app:\n    image: busybox\n" + r"""    command: echo "a\tb\n" 'c\n'""" + f"\n    secrets: [{secrets}]\n"
    spec = deployed(manager, project({"compose.yaml": text + "secrets: {key: {file: key}}", "key": "1", ".env": "MODE=440"}), "modes")
    assert spec["Args"] == ["echo", "a\tb\n", "c\\n"]
    assert [one["File"]["Mode"] for one in spec["Secrets"]] == [0o400, 0o440, 0o440, 0o400]


def test_large_files(lab, project):
    """The limit is on the processor's time, so that a busy machine does not matter."""
    many = "".join(f"VARIABLE_{n}=value\n" for n in range(20_000))
    base = "{image: busybox, environment: {" + ", ".join(f"KEY_{n}: value" for n in range(20)) + "}}"
    for files in ({"compose.yaml": SERVICE % "env_file: a.env", "a.env": many, ".env": many},
                  {"compose.yaml": SERVICE % f"volumes: [{', '.join(f'/srv/{n}:/{n}' for n in range(256))}]"},
                  {"base.yaml": "services:\n" + "".join(f"  s{n}: {base}\n" for n in range(100)),
                   "compose.yaml": "services:\n" + "".join(f"  s{n}: {{extends: {{file: base.yaml, service: s{n}}}}}\n"
                                                           for n in range(100))}):
        result = subprocess.run(["prlimit", "--cpu=10", lab.binary, "stack", "config"], cwd=project(files), capture_output=True, text=True)
        assert result.returncode == 0, result.stderr[-300:]


def test_passphrase(lab, manager):
    def create(content):
        return manager.call("backup", "create", *STATE_ONLY, "--key-file", lab.write("words.txt", content), f"{lab.directory}/a.backup")

    def opens(*flags, **options):
        return manager.call("backup", "inspect", *flags, f"{lab.directory}/a.backup", **options).returncode == 0
    assert create(f"{PASSPHRASE}\r\n\r\n".encode("utf-8-sig")).returncode == 0
    assert opens(input=PASSPHRASE + "\n") and opens("--key-file", f"{lab.directory}/words.txt") and not opens(input="other words\n")
    assert "words.txt:1: the text is in UTF-16" in create(PASSPHRASE.encode("utf-16")).stderr
    assert "white space" in create(f"{PASSPHRASE} \r\n").stderr


@pytest.mark.parametrize("encoding", ("utf-8-sig", "utf-16"))
def test_backup_with_the_raw_bytes_of_a_key_file(lab, manager, encoding):
    """An earlier version has made these files."""
    key = lab.write("old.txt", f"{PASSPHRASE}\r\n".encode(encoding))
    manager.es("backup", "inspect", "--key-file", key, f"{ROOT}/tests/data/raw-key-{encoding}.backup")


def test_token_and_docker_settings(lab, manager):
    token = lab.write("token.txt", f"{manager.es('join-token', '-q', 'worker')}\r\n".encode("utf-8-sig"))
    worker = lab.board("w1")
    worker.es("join", "--token-file", token)
    pathlib.Path(worker.directory, "config.json").write_text("")
    assert "damaged" not in worker.call("logout").stderr


def test_card(lab, manager, project):
    def provision(content):
        directory = project({"edgeswarm.conf": content})
        result = manager.on_board("provision", "--config", f"{directory}/edgeswarm.conf", "--output", str(directory))
        return result.stderr, {file.name: file.read_bytes() for file in (directory / "edgeswarm-board").iterdir()}
    said, clean = provision(CARD)
    assert said == "" and len(clean) == 2
    for form, save in SAME_FORMS.items():
        assert provision(save(CARD)) == ("", clean), form
    assert provision(CARD.replace("für", "f#r").encode().replace(b"f#r", b"f\xfcr")) == ("", clean)
    for content, message in ((CARD.replace('= "', "= “").replace('"\n', "”\n"), "line 3: the value has curly quotes"),
                             (CARD.encode("cp1252"), "line 2: the text is not in UTF-8"), (CARD.encode("utf-16"), "UTF-16"),
                             (CARD.encode("utf-16-le"), "UTF-16"),
                             (CARD.replace(KEY, KEY[:60]), "line 4: ssh-key: the key lacks its end")):
        said, files = provision(content)
        assert message in said and "my passphrase" not in said and files == clean
    other = KEY.replace("HR4f", "HR4g")
    _, files = provision(CARD.replace(KEY, other).replace('"my passphrase"', "short"))
    assert files == {**clean, "authorized_keys": f"{other}\n".encode()}
    project({"edgeswarm.conf.txt": CARD})
    assert "edgeswarm.conf.txt is not read" in provision(CARD)[0]


def test_card_image_keeps_access_across_a_boot(lab, manager, project):
    """Each call has an empty /run, as after a boot."""
    def boot(content):
        directory = project({"etc/edgeswarm.conf": content, "data/clock": ""})
        script = pathlib.Path(ROOT, "toolchains/image/provision").read_text().replace("/etc/", f"{directory}/etc/")
        script = script.replace(" /data", f" {directory}/data").replace("/boot/firmware", str(directory))
        lab.write(f"{directory}/provision", script.replace("$(edgeswarm ", f"$({lab.binary} "))
        line = f"mount -t tmpfs tmpfs /run && {{ sh {directory}/provision; cat /run/edgeswarm-board/*; }}"
        return manager.machine.run("unshare", "--mount", "--uts", "sh", "-c", line).stdout, (directory / "edgeswarm-error.txt").exists()
    clean, has_error = boot(CARD)
    assert "my passphrase" in clean and KEY in clean and not has_error
    assert boot(CARD.replace(KEY, KEY[:60]).replace('"my passphrase"', "“other words”")) == (clean, True)
    assert KEY not in boot(CARD.replace("ssh-key", "#ssh-key"))[0]


def test_logs_and_short_names(manager, project):
    """`logs` gives a pipe all lines, and `service logs` keeps the two streams apart."""
    directory = project({"compose.yaml": "name: daily\nservices:\n  report: {image: busybox, command: \"sh -c 'echo ERROR >&2'\", "
                                         "deploy: {mode: replicated-job, placement: {constraints: [node.hostname==m1]}, "
                                         "labels: {edgeswarm.schedule: manual}}}\n"})
    result = manager.call("stack", "deploy", cwd=directory)
    assert result.returncode == 0 and "Swarm" not in result.stdout + result.stderr
    manager.es("service", "run", "report", cwd=directory)
    for command, is_split in (("logs report", False), ("stack logs", False), ("service logs report", True)):
        result = manager.call(*command.split(), cwd=directory)
        assert ("ERROR" in result.stdout, "ERROR" in result.stderr) == (not is_split, is_split), command
