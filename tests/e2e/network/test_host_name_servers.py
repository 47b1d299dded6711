"""Tasks in the host's network get the name servers that the board gets after their start."""
import os

import pytest

from lib.name_server import replaced_resolv_conf
from lib.outside import Outside
from lib.programs import shell
from lib.waiting import wait_for

PLAIN, OWN_SERVER, EDITED = 5001, 5002, 5003  # ports at which tasks send their resolv.conf


@pytest.fixture(scope="module")
def lab(lab):
    board = lab.form(managers=("m1",), workers=())
    lab.outside = Outside(lab)
    # The board gets an /etc of its own.
    lab.scratch = os.path.join(lab.directory, "scratch")
    os.mkdir(lab.scratch)
    on_board(lab, "mount -t tmpfs none $S; mkdir $S/upper $S/work;"
                  "mount -t overlay none -o lowerdir=/etc,upperdir=$S/upper,workdir=$S/work /etc;"
                  "rm -f /etc/resolv.conf")
    for port, flags, first in ((PLAIN, (), ":"), (OWN_SERVER, ("--dns", "192.0.2.53"), ":"),
                               (EDITED, (), "echo nameserver 192.0.2.99 > /etc/resolv.conf")):
        board.es("service", "create", "-d", "--name", f"at{port}", "--network", "host", *flags, *shell(
            f"trap exit TERM; {first}; nc -ll -p {port} -e cat /etc/resolv.conf & sleep 1d & wait"))
        board.wait_running(f"at{port}", 1)
    wait_for("the edited file", lambda: lab.outside.fetch(board.ip, EDITED))
    return lab


def on_board(lab, script):
    lab["m1"].machine.run("sh", "-ec", f"S={lab.scratch}; {script}")


def text(number):
    return f"nameserver 192.0.2.{number}\nsearch site{number}.example"


def expect(lab, number):
    wanted = {PLAIN: text(number), OWN_SERVER: f"nameserver 192.0.2.53\nsearch site{number}.example",
              EDITED: "nameserver 192.0.2.99"}

    def has_all():
        assert {port: lab.outside.fetch(lab["m1"].ip, port) for port in wanted} == wanted
        return True
    wait_for("the new name server", has_all)


def test_ways_to_change_the_file(lab):
    """Each step builds on the one before."""
    for number, script in enumerate((
            "write /etc/resolv.conf",  # created
            "write /etc/resolv.conf",  # in place
            "write /etc/new; mv /etc/new /etc/resolv.conf",
            "write $S/file; ln -sf $S/file /etc/resolv.conf",
            "write $S/new; mv $S/new $S/file",
            "write $S/file"), 1):
        on_board(lab, f"write() {{ echo '{text(number)}' > $1; }}; {script}")
        expect(lab, number)


def test_link_to_a_missing_directory(lab):
    """As before systemd-resolved has started. The daemon has been restarted, too."""
    lab["m1"].kill_daemon()
    on_board(lab, "ln -sf ..$S/run/resolve/stub /etc/resolv.conf")
    lab["m1"].start_daemon()
    lab["m1"].wait_running(f"at{PLAIN}", 1)
    on_board(lab, f"mkdir -p $S/run/resolve; echo '{text(10)}' > $S/run/resolve/stub")
    expect(lab, 10)


def test_change_without_a_daemon(lab):
    lab["m1"].kill_daemon()
    on_board(lab, f"rm -f /etc/resolv.conf; echo '{text(11)}' > /etc/resolv.conf")
    lab["m1"].start_daemon()
    expect(lab, 11)


def test_mounted_file(lab):
    on_board(lab, "touch /etc/resolv.conf")
    with replaced_resolv_conf(lab["m1"], text(12) + "\n"):
        expect(lab, 12)
