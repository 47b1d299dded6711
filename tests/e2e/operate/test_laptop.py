"""A laptop turns fresh boards into a cluster, and operates it, with the real ssh, sshd, sudo, dpkg and Docker client."""
import os
import pathlib
import random
import signal
import subprocess

import pytest

from lib.archives import archive_of_layers, gzip_layer, member, tar_of
from lib.laptop import PASSWORD, FreshBoard, laptop_or_skip
from lib.releases import received_bytes
from lib.waiting import TIMEOUT_SCALE, wait_for

pytestmark = pytest.mark.story

NODES = "node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'"
CLUSTER = ["pi-1 Ready Leader", "pi-2 Ready Reachable", "pi-3 Ready"]


@pytest.fixture(scope="module")
def laptop(lab):
    with laptop_or_skip(lab) as laptop:
        for name in ("pi-1", "pi-2", "pi-3", "pi-4"):
            FreshBoard(lab, name, laptop).power_on()
        yield laptop


def nodes(laptop, client="edgeswarm"):
    return [line.strip() for line in laptop.sh(f"{client} {NODES}").splitlines()]


def daemon_pid(board):
    return board.sh("systemctl show --value -p MainPID edgeswarm")


def at_terminal(laptop, line, prompt, answer):
    """Runs a line at a terminal, answers its prompt, and returns all that the terminal has shown."""
    process = laptop.start(f'timeout 100 script -qec "{line}" /dev/null', stdin=subprocess.PIPE)
    shown = ""
    while prompt not in shown:
        character = process.stdout.read(1)
        assert character, (f"the prompt {prompt!r}", shown)
        shown += character
    process.stdin.write(answer + "\n")
    process.stdin.flush()
    shown += process.stdout.read()
    process.communicate()
    return shown


def test_errors_before_the_installation(lab, laptop):
    assert laptop.error_of("edgeswarm -H ssh://pi@pi-1 node ls") == \
        "edgeswarm: edgeswarm is not installed at ssh://pi@pi-1; `edgeswarm node add` does that"
    assert "is not installed" in laptop.error_of("edgeswarm -H ssh://pi@pi-1 doctor")
    assert laptop.error_of("edgeswarm -H ssh://pi-1:23 node ls") == \
        f"edgeswarm: cannot log in to ssh://pi-1:23: connect to host {lab['pi-1'].ip} port 23: Connection refused"
    assert "Permission denied (publickey)" in laptop.error_of("edgeswarm node add nobody@pi-1")
    assert "name the file with --package" in laptop.error_of("edgeswarm node add pi@pi-1")
    assert laptop.sh("edgeswarm context ls -q") == "default"


def test_three_commands(lab, laptop):
    """Each board gets the package of its architecture. The first creates the cluster and a context."""
    lab.package = laptop.build_package()
    lab.write("laptop/edgeswarm_armhf.deb", "for other boards")
    assert "name it with --package; nothing was changed" in laptop.error_of("edgeswarm node add pi@pi-1")
    output = at_terminal(laptop, "edgeswarm node add pi@pi-1", "from the current directory as root?", "y")
    assert "pi-1 is the first manager of a new cluster." in output and 'context "cluster"' in output
    laptop.sh("edgeswarm swarm update --managers 0")  # test_node_add.py has the default.
    assert "pi-3 joined the cluster as a worker." in laptop.sh("edgeswarm node add --package . root@pi-3")
    assert "pi-2 joined the cluster as a manager." in laptop.sh("edgeswarm node add --package . --manager pi@pi-2")
    wait_for("three nodes", lambda: nodes(laptop) == CLUSTER, 30)
    assert "cluster ssh://pi@pi-1 ssh://pi@pi-2 ssh://root@pi-3" in laptop.sh("edgeswarm context ls --format '{{.Name}} {{.Endpoints}}'")
    assert lab["pi-1"].sh("stat -c '%G %a' /run/edgeswarm/docker.sock; ls -A /home/pi").split() == ["edgeswarm", "660", ".bashrc"]


def test_repeating_is_harmless(lab, laptop):
    """Also after the loss of the context, which the first command then restores."""
    before = [daemon_pid(lab[name]) for name in ("pi-1", "pi-2", "pi-3")]
    laptop.sh("edgeswarm context rm cluster")
    for _ in range(2):
        assert "pi-1 is already a manager." in laptop.sh(f"edgeswarm node add --package {lab.package} pi@pi-1")
    assert "pi-2 is already a manager." in laptop.sh("edgeswarm node add --manager pi@pi-2")
    assert "pi-3 is already a worker." in laptop.sh("edgeswarm node add root@pi-3")
    assert [daemon_pid(lab[name]) for name in ("pi-1", "pi-2", "pi-3")] == before
    assert nodes(laptop) == CLUSTER


def test_sudo_with_a_password(lab, laptop):
    """It needs a terminal. A new name for the context makes another cluster."""
    add = "edgeswarm --context other node add --package . careful@pi-4"
    assert "use a terminal if sudo needs a password" in laptop.error_of(add)
    assert lab["pi-4"].sh("ls -A /home/careful") == ""
    assert "first manager of a new cluster" in at_terminal(laptop, add, "password for careful", PASSWORD)
    assert nodes(laptop) == ["pi-4 Ready Leader"]
    assert "is already a manager" in laptop.sh("edgeswarm node add careful@pi-4")
    assert "Wrote report.txt" in at_terminal(laptop, "edgeswarm doctor --report report.txt", "password for careful", PASSWORD)
    report = laptop.sh("cat report.txt")
    assert report.startswith("# edgeswarm") and "running as a manager" in report and "password for" not in report
    laptop.sh("edgeswarm context use cluster")
    assert "pi-4 is in another cluster" in laptop.error_of("edgeswarm node add pi@pi-4")


def test_group_of_the_socket(lab, laptop):
    """The advice works at once, although the login before it was shared."""
    assert laptop.error_of("edgeswarm -H ssh://guest@pi-1 node ls") == \
        ("edgeswarm: permission denied for the daemon's socket at ssh://guest@pi-1; "
         "on that board, run `sudo usermod -aG edgeswarm guest`")
    lab["pi-1"].sh("usermod -aG edgeswarm guest")
    assert nodes(laptop, "edgeswarm -H ssh://guest@pi-1") == CLUSTER
    assert "needs root" in laptop.error_of("edgeswarm -H ssh://guest@pi-1 doctor")


def test_group_setting(lab, laptop):
    board = lab["pi-4"]
    board.sh("echo socket-group = users >>/etc/edgeswarm.conf; systemctl restart edgeswarm")
    assert laptop.sh("EDGESWARM_HOST=ssh://guest@pi-4 edgeswarm info --format '{{.Name}}'") == "pi-4"
    refused = board.run("edgeswarm", "daemon", "--config=/etc/edgeswarm.conf", "--socket-group=staff", "--data-dir=/d", "--run-dir=/run/d")
    assert refused.returncode == 1 and "the group staff is not in /etc/group" in refused.stderr


def test_one_login(lab, laptop):
    """For all connections of several commands. Only the user can reach it."""
    before = lab["pi-1"].login_count()
    host = f"edgeswarm -H ssh://root@{lab['pi-1'].ip}"
    laptop.sh(f"{host} image load -i {lab.image()}")
    laptop.sh(f"{host} service create --name web --network host --constraint node.hostname==pi-1 busybox "
              "sh -c 'trap exit TERM; echo begun; while sleep 0.1; do cat /said && rm /said; done 2>/dev/null'")
    lab.container = laptop.sh(f"{host} ps -q")
    assert lab["pi-1"].login_count() == before + 1
    assert laptop.sh("stat -c %a /run/edgeswarm-ssh-0") == "700"


@pytest.mark.parametrize("client", ["edgeswarm", pytest.param("docker", marks=pytest.mark.docker(20))])
def test_streams(lab, laptop, client):
    """Bytes pass unchanged in both directions at once, and the end of the input arrives."""
    host = f"{client} -H ssh://root@pi-1"
    noise = random.Random(1).randbytes(5_000_000)
    lab.write("laptop/noise", noise)
    laptop.sh(f"{host} exec -i {lab.container} cat <noise >echoed")
    laptop.sh(f"{host} cp noise {lab.container}:/noise && {host} cp {lab.container}:/noise copied")
    assert all(pathlib.Path(laptop.directory, name).read_bytes() == noise for name in ("echoed", "copied"))
    result = laptop.call(f"{host} exec {lab.container} sh -c 'echo out; echo err >&2; exit 7'")
    assert (result.returncode, result.stdout, result.stderr) == (7, "out\n", "err\n")


def test_task_on_another_board(laptop):
    """The stream passes ssh, and then the connection between the nodes."""
    laptop.sh("edgeswarm service create --name far --network host --constraint node.hostname==pi-3 busybox "
              "sh -c 'trap exit TERM; sleep 1d & wait'")
    laptop.sh("edgeswarm exec -i far cat <noise | cmp - noise")
    assert "pi-3" in laptop.call("edgeswarm status").stdout
    laptop.sh("edgeswarm service rm far")


def test_volume_archive(laptop):
    """An archive goes from the laptop through a manager to another board, and back."""
    laptop.sh("tar -c noise | edgeswarm volume import --node pi-3 noise")
    laptop.sh("edgeswarm volume export --node pi-3 noise | tar -xO ./noise | cmp - noise")


def test_port_forward_and_dashboard(laptop):
    """Both listen on the laptop, and reach the cluster through ssh."""
    laptop.sh("edgeswarm service create --name site --network host --constraint node.hostname==pi-3 --stop-grace-period 0s busybox "
              "httpd -f -p 127.0.0.1:8099 -h /etc")
    laptop.sh("edgeswarm cp noise site:/etc/noise")
    programs = [laptop.start(f"exec edgeswarm {command}") for command in ("port-forward site 8080:8099", "dashboard")]
    try:
        _, url = (program.stdout.readline().strip() for program in programs)
        laptop.sh("curl -sS --noproxy '*' http://127.0.0.1:8080/noise | cmp - noise")
        wait_for("the cluster on the page", lambda: '"pi-3"' in laptop.sh(f"curl -sS --noproxy '*' {url}status"))
    finally:
        for program in programs:
            os.killpg(program.pid, signal.SIGKILL)
            program.communicate()
    laptop.sh("edgeswarm service rm site")


def test_terminal(lab, laptop):
    assert "/dev/pts/" in at_terminal(laptop, f"edgeswarm exec -it {lab.container} sh", "#", "tty; exit")


@pytest.mark.parametrize("command", ["service logs -f --tail 0 web", "attach --no-stdin {}"])
def test_following(lab, laptop, command):
    """New output arrives, and the relay on the board ends with a client that is killed or gets Ctrl-C."""
    follower = laptop.start("echo $$; exec edgeswarm " + command.format(lab.container))
    pid = follower.stdout.readline().strip()
    speaker = laptop.start(f"while edgeswarm exec {lab.container} sh -c 'echo news >/said; sleep 0.2'; do :; done")
    try:
        assert "news" in follower.stdout.readline()
    finally:
        os.killpg(speaker.pid, signal.SIGKILL)
        speaker.communicate()
    if "logs" in command:
        laptop.sh(f"kill -9 {pid}")
    else:
        os.killpg(follower.pid, signal.SIGINT)
    follower.communicate()
    wait_for("no relay", lambda: lab["pi-1"].run("pgrep", "-f", "dial-stdio").returncode == 1)


def test_load_sends_what_is_missing(lab, laptop):
    """From a file and from a pipe."""
    lower = gzip_layer(tar_of([member("lower", data=random.Random(2).randbytes(4_000_000))]))
    sent = []
    for version, line in enumerate(("edgeswarm load -i app.tar", "edgeswarm load -i app.tar", "cat app.tar | edgeswarm load")):
        upper = gzip_layer(tar_of([member("version", data=b"%d" % version)]))
        lab.write("laptop/app.tar", archive_of_layers([lower, upper], f"app:{version}"))
        before = received_bytes(lab["pi-1"].machine)
        assert f"app:{version}" in laptop.sh(line)
        sent.append(received_bytes(lab["pi-1"].machine) - before)
    assert sent[0] > 4_000_000 and max(sent[1:]) < 400_000, sent


def test_commands_on_the_board(lab, laptop):
    """doctor, bundle apply and shutdown act on the board, not on the laptop."""
    board, host = lab["pi-1"], "edgeswarm -H ssh://pi@pi-1"
    board.sh("cp /etc/edgeswarm.conf \"/etc/it's\"; echo no-such-key = 1 >>\"/etc/it's\"")
    result = laptop.call(f"{host} doctor --config \"/etc/it's\"")
    assert result.returncode == 1 and "no-such-key" in result.stdout and "running as a manager" in result.stdout

    line = laptop.sh("edgeswarm bundle key field.key")
    laptop.sh(f"edgeswarm bundle create -k field.key -i {lab.image('bundled:1')} 'a b.bundle'")
    assert "a b.bundle" in laptop.error_of(f"{host} bundle apply 'a b.bundle'")  # the board does not trust the key
    board.sh(f"echo '{line}' >>/etc/edgeswarm.conf")
    laptop.sh(f"{host} bundle apply 'a b.bundle'")
    assert "bundled" in board.es("image", "ls") and board.sh("ls -A /home/pi") == ".bashrc"
    assert "cannot fetch the file at http://127.0.0.1:9" in laptop.error_of(f"{host} bundle apply 'http://127.0.0.1:9/a?b&c'")
    assert "into bundle-url" in laptop.error_of(f"{host} bundle apply https://me:hush@example.com/a")

    assert "have stopped" in laptop.sh(f"{host} shutdown")
    assert board.es("ps", "-q") == ""
    laptop.sh(f"{host} shutdown --cancel")
    wait_for("the task", lambda: board.es("ps", "-q"), 30)


@pytest.mark.docker(20)
def test_docker_context(laptop):
    """The boards have no Docker, and the user is not root."""
    laptop.sh("docker context create boards --docker host=ssh://careful@pi-4")
    assert nodes(laptop, "docker --context boards") == ["pi-4 Ready Leader"]


def test_docker_name(lab, laptop):
    """A package with /usr/bin/docker wins in either order of installation, and so does a client later in the path."""
    board = lab["pi-4"]
    lab.write("pi-4/tmp/client/DEBIAN/control", "Package: docker-ce-cli\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n")
    os.chmod(lab.write("pi-4/tmp/client/usr/bin/docker", "#!/bin/sh\necho Docker\n"), 0o755)
    os.link(lab.package, f"{board.directory}/tmp/ours.deb")
    board.sh("dpkg-deb --build /tmp/client /tmp/theirs.deb")
    for step, expected in (("dpkg -i /tmp/theirs.deb", "Docker"), ("dpkg -r docker-ce-cli", "edgeswarm"),
                           ("PATH=$PATH:/tmp/client/usr/bin", "Docker"), ("dpkg -r edgeswarm", "none"),
                           ("dpkg -i /tmp/theirs.deb; dpkg -i /tmp/ours.deb", "Docker"), ("dpkg -P edgeswarm", "Docker")):
        script = f"PATH=/usr/sbin:/usr/bin; {{ {step}; }} >&2; docker --version || echo none"
        assert board.sh(script).split()[0] == expected, step


def open_login(laptop, board):
    """On a busy machine, a new login can take longer than a context waits when a worker has answered."""
    laptop.sh(f"edgeswarm -H ssh://pi@{board} version")


def test_context_awaits_a_slow_manager(lab, laptop):
    """A worker answers at once, and the login to the manager takes over two seconds, as on a busy board."""
    open_login(laptop, "pi-2")
    laptop.sh("mkdir slow; edgeswarm context create slow ssh://pi@pi-2 ssh://root@pi-3")
    ssh = laptop.sh("command -v ssh")
    os.chmod(lab.write("laptop/slow/ssh", f'#!/bin/sh\ncase "$*" in *pi-2*) sleep 2.2 ;; esac\nexec {ssh} "$@"\n'), 0o755)
    assert nodes(laptop, "PATH=$PWD/slow:$PATH edgeswarm -c slow") == CLUSTER
    laptop.sh("edgeswarm context rm slow")


def test_context_prefers_a_manager(laptop):
    open_login(laptop, "pi-2")
    laptop.sh("edgeswarm context create mixed ssh://root@pi-3 ssh://pi@pi-4 ssh://pi@pi-2")
    result = laptop.call("edgeswarm -c mixed info --format '{{.Name}}'")
    assert (result.stdout, result.stderr) == ("pi-2\n", "Showing ssh://pi@pi-2; -H selects another board.\n")
    assert "acts on one board" in laptop.error_of("EDGESWARM_CONTEXT=mixed edgeswarm leave")


def test_doctor_visits_all_boards(laptop):
    laptop.sh("edgeswarm context create pair ssh://root@pi-3 ssh://pi@pi-2")
    result = laptop.call("edgeswarm -c pair doctor")
    assert result.stdout.count("running as a worker") == result.stdout.count("running as a manager") == 1, result


def test_report_and_site(laptop):
    laptop.sh("edgeswarm -c pair doctor --report")
    assert laptop.sh("cat edgeswarm-report.txt").count("## Speed") == 2
    assert "WRONG  alerts" in laptop.call("edgeswarm -c pair doctor --site").stdout


def test_backup(laptop):
    laptop.sh("echo a long passphrase >phrase; edgeswarm backup create -k phrase site.backup")
    assert "busybox" in laptop.sh("edgeswarm backup inspect -k phrase site.backup")


def test_commands_outlive_their_manager(lab, laptop):
    """The commands begin on pi-1, whose daemon then stops."""
    laptop.sh("edgeswarm node promote pi-3")
    laptop.sh("edgeswarm service create --name talk --constraint node.hostname==pi-3 --stop-grace-period 0s busybox "
              "sh -c 'touch /said; httpd -p 8099 -h /; tail -f /said'")
    commands = {"logs": "logs -f talk", "events": "events", "forward": "port-forward talk 8081:8099", "watch": "status --watch"}
    programs = [laptop.start(f"exec edgeswarm {command} >{name}.out 2>&1") for name, command in commands.items()]

    def shows(word):
        laptop.sh(f"edgeswarm exec talk sh -c 'echo {word} >>/said'; edgeswarm node update --label-add {word}=$RANDOM$$ pi-3")
        laptop.sh(f"grep -q {word} logs.out && grep -q 'node update' events.out && "
                  f"curl -sS -m 5 --noproxy '*' http://127.0.0.1:8081/said | grep -q {word}")
        return True
    try:
        wait_for("the first output", lambda: shows("before"), 30, 0.5)
        lab["pi-1"].systemctl("stop", "edgeswarm")
        laptop.sh(": >events.out")
        wait_for("output from another manager", lambda: shows("after"), 15, 0.5)
        wait_for("the lost board", lambda: laptop.call("grep -aq 'pi-1.*[Dd]own' watch.out").returncode == 0, 30, 0.5)
        assert all(program.poll() is None for program in programs)
    finally:
        for program in programs:
            os.killpg(program.pid, signal.SIGKILL)
            program.communicate()
        lab["pi-1"].systemctl("start", "edgeswarm")
    wait_for("all boards", lambda: all(" Ready" in node for node in nodes(laptop)), 60, interval=0.5)
    laptop.sh("edgeswarm service rm talk; edgeswarm node demote pi-3")
    wait_for("two managers", lambda: nodes(laptop)[2] == "pi-3 Ready", 30, 0.5)


def test_dead_boards(lab, laptop):
    """The first board loses its link while its login is open. No command waits the 20 s until ssh gives up."""
    for board in ("pi-1", "pi-2"):
        open_login(laptop, board)
    lab.lan.unplug(lab["pi-1"].port)
    in_time = f"timeout {min(8 * TIMEOUT_SCALE, 15):g}"
    name = in_time + " edgeswarm info --format '{{.Name}}'"
    assert laptop.sh(name) == "pi-2"
    lab["pi-2"].power_off()
    assert laptop.sh(name) == "pi-3"
    error = laptop.error_of(f"{in_time} edgeswarm node ls")
    assert "no manager of the context cluster answers" in error and error.count("ssh://") == 3, error
    assert "nothing was changed" in laptop.error_of(f"{in_time} edgeswarm node add pi@pi-4")
    lab["pi-3"].systemctl("stop", "edgeswarm")
    error = laptop.error_of("edgeswarm node ls")
    assert error.startswith("edgeswarm: no board of the context cluster answers: ") and error.count("ssh://") == 3, error


def test_promotion(lab, laptop):
    """`node add --manager` promotes a worker. With -H, no context changes."""
    lab.lan.replug(lab["pi-1"].port)
    lab["pi-2"].power_on()
    lab["pi-3"].systemctl("start", "edgeswarm")
    wait_for("a quorum", lambda: all(" Ready" in node for node in nodes(laptop)), 90, interval=0.5)
    before = laptop.sh("edgeswarm context ls")
    assert "is now a manager" in laptop.sh("edgeswarm -H ssh://pi@pi-2 node add --manager pi@pi-3")
    wait_for("three managers", lambda: len(lab["pi-2"].es("node", "ls", "-q", "-f", "role=manager").split()) == 3)
    assert laptop.sh("edgeswarm context ls") == before
