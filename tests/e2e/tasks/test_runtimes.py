"""What a task sees of the node's mounts and kernel settings is the same with crun and runc."""
import os
import shutil

import pytest

from lib.programs import SLEEPER, shell
from lib.tasks import output_of

PORT_START = "/proc/sys/net/ipv4/ip_unprivileged_port_start"


@pytest.fixture(scope="module", params=("crun", "runc"))
def board(lab, request):
    """A cluster of one node. With "crun", the daemon finds its own: the shipped one for a product."""
    flags = ()
    if request.param == "runc":
        flags = ("--runtime", shutil.which("runc") or pytest.skip("there is no runc on this machine"))
    board = lab.board(f"with-{request.param}", *flags)
    board.es("init")
    lab.load_everywhere(lab.image(), [board.name])
    return board


def mount_tmpfs(board, name, options="defaults"):
    path = os.path.join(board.directory, name)
    board.machine.run("mount", "--mkdir", "-t", "tmpfs", "-o", options, "tmpfs", path)
    return path


def test_any_user_listens_at_port_80_and_may_ping(board):
    script = "httpd -p 80 && echo listens; cat /proc/sys/net/ipv4/ping_group_range"
    assert output_of(board.es, "--user", "65534", *shell(script)) == ["listens", "0\t2147483647"]


def test_null_device_of_the_node_keeps_its_owner(board):
    """crun 1.8.1 and 1.21 give the standard streams of a container to its user, whatever they are. runc skips /dev/null."""
    user = 61234
    board.es("service", "create", "-d", "--name", "other-user", "--user", str(user), "--health-cmd", "true",
             "--health-interval", "100ms", *SLEEPER)
    (task,) = board.wait_running("other-user", 1)
    board.es("exec", "-d", task["ID"], "true")
    assert board.es("exec", task["ID"], "sh", "-c", "cat /proc/1/fd/0 && readlink /proc/1/fd/0") == "/dev/null"
    board.es("service", "rm", "other-user")
    assert os.stat("/dev/null").st_uid != user


def test_exec_and_health_check_have_the_oom_score_of_their_task(board):
    """With the daemon's score, one that takes too much memory would cost the task its main process."""
    board.es("service", "create", "-d", "--name", "scored", "--oom-score-adj", "321", "--health-interval", "100ms",
             "--health-cmd", "[ -s /score ] || cat /proc/self/oom_score_adj >/score", *SLEEPER)
    (task,) = board.wait_running("scored", 1)
    assert board.es("exec", task["ID"], "cat", "/score", "/proc/self/oom_score_adj").split() == ["321", "321"]
    board.es("service", "rm", "scored")


@pytest.mark.parametrize("separator", "./")
def test_sysctl_of_the_service_wins(board, separator):
    name = separator.join(("net", "ipv4", "ip_unprivileged_port_start"))
    assert output_of(board.es, "--sysctl", f"{name}=500", "busybox", "cat", PORT_START) == ["500"]


def test_network_of_the_node_stays_as_it_is(board):
    assert output_of(board.es, "--network", "host", "busybox", "cat", PORT_START) == ["1024"]


def test_read_only_bind_mount_includes_submounts(board):
    if "submounts of a read-only bind mount stay writable" in board.log_tail(1000):
        pytest.skip("needs Linux 5.12")
    top = os.path.dirname(mount_tmpfs(board, "top/below"))
    output = output_of(board.es, "--mount", f"type=bind,src={top},dst=/host,readonly",
                       *shell("touch /host/a /host/below/b 2>&1; true"))
    assert output == [f"touch: /host/{file}: Read-only file system" for file in ("a", "below/b")]


@pytest.mark.parametrize("mode", ("rw", "ro"))
def test_bind_mount_keeps_the_flags_of_its_source(board, mode):
    stick = mount_tmpfs(board, f"stick-{mode}", "nosuid,nodev,noexec")
    (line,) = output_of(board.es, "--mount", f"type=bind,src={stick},dst=/stick,readonly={int(mode == 'ro')}",
                        "busybox", "grep", " /stick ", "/proc/mounts")
    assert {mode, "nosuid", "nodev", "noexec"} <= set(line.split()[3].split(","))


@pytest.mark.parametrize("option", ("NonRecursive", "ReadOnlyNonRecursive", "ReadOnlyForceRecursive"))
def test_other_kinds_of_recursion_are_refused_and_not_ignored(board, option):
    mount = {"Type": "bind", "Source": "/tmp", "Target": "/mnt", "ReadOnly": True, "BindOptions": {option: True}}
    status, response = board.request("POST", "/services/create", {
        "Name": "refused", "TaskTemplate": {"ContainerSpec": {"Image": "busybox", "Mounts": [mount]}}})
    assert status == 501 and option in response["message"]
