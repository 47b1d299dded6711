"""Test edgeswarm on real boards, in about 20 minutes, and write a report without
addresses, names or keys. The command says what it will do, and asks first.
It removes what it has made, also after Ctrl-C.

Each board needs Raspberry Pi OS or Debian, and a user who can log in with your
key and use sudo. See docs/guide/start/install.md#test-your-boards."""
import argparse
import contextlib
import functools
import ipaddress
import itertools
import pathlib
import shutil
import sys
import tempfile

from . import terminal
from .board import Board
from .cluster import PORT, Cluster
from .installation import clean_up
from .outcomes import Failed, Refused
from .report import FAILED, Report
from .steps import run_steps
from .survey import survey
from .terminal import say

EXIT_INTERRUPTED = 130


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev acceptance", usage="%(prog)s [OPTION]... USER@BOARD...", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("logins", nargs="+", metavar="USER@BOARD", help="as for ssh; a failover needs three boards")
    add("--package", type=pathlib.Path, metavar="PATH", help="the package, or its directory (default: . or build/packages)")
    add("--pull-plug", action="store_true", help="also ask you to cut the power of one board")
    add("--floating-addr", type=ipaddress.IPv4Interface, metavar="CIDR", help="also test this free address, such as 192.168.1.50/24")
    add("--duration", type=int, default=180, metavar="SECONDS", help="of the full load, and of the idle time (default: %(default)s)")
    add("--report", type=pathlib.Path, metavar="FILE", help="where to write the report (default: acceptance-report.md)")
    add("-y", "--yes", action="store_true", help="do not ask first")
    options = parser.parse_intermixed_args()
    if options.duration < 1:
        parser.error("--duration must be at least 1")
    if options.package and not options.package.exists():
        parser.error(f"--package: there is no {options.package}")
    if options.floating_addr and options.floating_addr.network.prefixlen == 32:
        parser.error("--floating-addr needs the length of the subnet, as in 192.168.1.50/24")
    options.report = options.report or unused_report_path()
    return options


def unused_report_path():
    paths = (pathlib.Path(f"acceptance-report{f'-{number}' if number > 1 else ''}.md") for number in itertools.count(1))
    return next(path for path in paths if not path.exists())


def show_plan(boards, options):
    for board in boards:
        program = f"gets {board.package}" if board.package else f"is tested with its own {board.facts['version']}, and gets no package"
        say(f"{board.label}: {board.login} {program}", 2)
    say("\nIn about 20 minutes, and as root, this test will:")
    for action in (
            any(board.package for board in boards) and "install the package;",
            "run `edgeswarm doctor --fix`, which may change cmdline.txt and the firewall;",
            f"form a cluster, and deploy a small web server at port {PORT};",
            f"load the network, and keep all processors busy for {options.duration} s;",
            "REBOOT the boards, some of them several times;",
            options.floating_addr and f"give the cluster the address {options.floating_addr};",
            options.pull_plug and "ask you to pull a plug, which can damage any data on that board's card;",
            "remove what it has made and undo its changes, also after Ctrl-C;",
            f"write {options.report}, and send it nowhere."):
        if action:
            say(f"  - {action}", 4)
    say()


def prepare(boards, options):
    """Changes no board. Returns the open file for the report. Raises Refused."""
    if not shutil.which("ssh"):
        raise Refused("there is no ssh here; install OpenSSH's client")
    try:
        survey(boards, options)
        show_plan(boards, options)
        if not options.yes and input("Continue? [y/N] ").strip().lower() not in ("y", "yes"):
            raise Refused("cancelled")
    except Failed as failure:
        raise Refused(f"{failure}\n{failure.output}".strip()) from None
    except EOFError:
        say()
        raise Refused("there was no answer; in a script, use --yes") from None
    try:
        return options.report.open("w", encoding="utf-8")
    except OSError as error:
        raise Refused(f"cannot write {options.report}: {error.strerror}; name another file with --report") from None


def run(boards, options, file):
    report = Report(boards)
    try:
        run_steps(Cluster(boards, options), report)
    finally:
        say("\nCleaning up.")
        for board in reversed(boards):
            if board.is_changed:
                report.run("clean-up", board, functools.partial(clean_up, board))
        file.write(report.markdown())
    say(f"\n{report.summary()}\nWrote {options.report}. Please paste it into a new issue of edgeswarm, with the form "
        '"Acceptance report", whatever the result.')
    return EXIT_INTERRUPTED if report.is_interrupted else 1 if report.count(FAILED) else 0


def main():
    options = parse_options()
    terminal.handle_signals(terminal.interrupt)
    with contextlib.ExitStack() as stack:
        # The default directory of macOS leaves too little room for the path of a socket.
        socket_dir = stack.enter_context(tempfile.TemporaryDirectory(prefix="acceptance.", dir="/tmp"))
        boards = [stack.enter_context(contextlib.closing(Board(login, number, socket_dir)))
                  for number, login in enumerate(options.logins, 1)]
        try:
            file = stack.enter_context(prepare(boards, options))
        except Refused as refusal:
            say(f"dev: {refusal}\nNothing was changed.", descriptor=2)
            return 1
        except KeyboardInterrupt:
            say("\nNothing was changed.", descriptor=2)
            return EXIT_INTERRUPTED
        return run(boards, options, file)


sys.exit(main())
