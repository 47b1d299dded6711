"""Decides, without a change to any board, whether the test may run there, and with which package."""
import pathlib
import shlex

from .board import script_text, values_of
from .cluster import PORT
from .image import PLATFORMS
from .outcomes import Refused
from .readings import number

ROOT = pathlib.Path(__file__).parents[2]
MIN_FREE_MIB = 400
# If on_board/survey.sh prints one of these facts, the board is refused.
REFUSALS = {
    "earlier_run": "has another run of this test; if that has ended, run `sudo sh {}/undo.sh` there",
    "cluster": "is in a cluster ({}); use a spare board or card",
    "site_setting": "is set up for a cluster ({} in /etc/edgeswarm.conf); use a spare board or card",
    "container": "runs containers ({}); use a spare board or card",
    "volume": "has volumes ({}); use a spare board or card",
    "missing": "has no {}; use Raspberry Pi OS or Debian",
}


def refusal_of(facts):
    """Why the test must not run on a board, as the rest of a sentence, or None."""
    for name, reason in REFUSALS.items():
        if name in facts:
            return reason.format(facts[name])
    if facts.get("daemon", "inactive") != "inactive":
        return REFUSALS["cluster"].format(f"its node is {facts['daemon']}")
    if facts.get("architecture") not in PLATFORMS:
        return "has no dpkg for arm64, armhf or amd64; use Raspberry Pi OS or Debian"
    if "version" in facts and "daemon" not in facts:
        return "has edgeswarm, but its daemon does not answer; start it, or remove edgeswarm"
    if "version" not in facts and facts.get("package_state") not in (None, "not-installed", "config-files"):
        return "has a broken package of edgeswarm; remove it with `dpkg --remove edgeswarm`"
    if f"{PORT:04X}" in facts.get("ports", "").split():
        return f"has a program at port {PORT}, which the test needs; stop that program"
    if (number(facts, "free_mib") or 0) < MIN_FREE_MIB:
        return f"has less than {MIN_FREE_MIB} MiB of free space; make room on its card"
    return None


def find_package(given, architecture):
    """`given` is the path of --package, or None. Knows the names that `./dev package` and `./dev release` give. Raises Refused."""
    if given and given.is_file():
        if any(given.name.endswith(f"_{other}.deb") for other in PLATFORMS if other != architecture):
            raise Refused(f"{given} is not for {architecture}; give --package a directory with a package for each architecture")
        return given
    directories = [given] if given else [pathlib.Path.cwd(), ROOT / "build/packages"]
    matches = (sorted(directory.glob(f"edgeswarm*_{architecture}.deb")) for directory in directories)
    found = next(filter(None, matches), [])
    if not found:
        raise Refused(f"there is no package for {architecture} in {' or '.join(map(str, directories))}; download that of a release, "
                      f"or run `./dev package --arch {architecture}`, and name it with --package")
    if len(found) > 1:
        raise Refused(f"there are several packages for {architecture}: {', '.join(map(str, found))}; choose one with --package")
    return found[0]


def check_floating_address(board, address):
    """Any packet to an address makes its owner answer ARP, also behind a firewall."""
    found = board.run("the search for the floating address", f"""
        perl -e {shlex.quote(script_text('workload.pl'))} fetch {address} {PORT} 3 >/dev/null 2>&1 || true
        ip route get {address} || echo unreachable; ip neighbour show {address}""").split()
    if "via" in found or "unreachable" in found:
        raise Refused(f"{address} is not in the subnet of {board.login}; choose another for --floating-addr")
    if "lladdr" in found or "local" in found:
        raise Refused(f"{address} is in use; choose a free one for --floating-addr")


def survey(boards, options):
    """Logs in, and sets the facts and the package of each board. Raises Refused or Failed."""
    refusals, seen = [], {}
    for board in boards:
        board.log_in()
        board.facts = values_of(board.run("the survey", script_text("survey.sh")))
        if reason := refusal_of(board.facts):
            refusals.append(f"{board.login} {reason}")
        elif (first := seen.setdefault(board.facts["identity"], board)) is not board:
            refusals.append(f"{board.login} is the same board as {first.login}; name each board once")
    if refusals:
        raise Refused("\n".join(refusals))
    for board in boards:
        if "version" not in board.facts:
            board.package = find_package(options.package, board.facts["architecture"])
    if options.floating_addr:
        check_floating_address(boards[0], options.floating_addr.ip)
