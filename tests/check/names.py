"""The rows of tests/data/names.txt: the names and the defaults on which an unattended site depends.

The names come from the shipped files and from pages of the documentation, which other tests compare with the program.
"""
import hashlib
import re

from declarations import ROOT

# A site stores nothing for a setting or a label that it has not set. These structs and constants then decide.
DEFAULT_STRUCTS = ("config::Settings", "config::SiteSettings", "config::BoardSettings", "registry::Settings", "JobSchedule",
                   "ManagerPolicy", "TaskSettings", "DeviceMapping", "DeviceRule")
DEFAULT_CONSTANTS = r"k\w*Default\w+|kDockerDefault|kSiteSeries"
DAEMON_DIRECTORIES = ("core/", "platform/", "services/shared/", "services/daemon/")
# docs/guide/reference/stability.md promises none of these, and no label that only edgeswarm sets. The default of store-alignment
# stays in the list, because existing stores were written with it.
UNPROMISED = re.compile(r"setting (store-alignment|upgrade-trial)$|label edgeswarm\.reschedule\.|default config::Settings::upgrade_trial$")
# An upgrade of the program replaces none of these files.
CALLERS = ("config/systemd/*", "config/image/root/**/*", "config/cloud-init/*", "toolchains/image/provision")


def found_in(path, pattern):
    return re.findall(pattern, (ROOT / path).read_text(), re.M)


def called_commands():
    return {words.strip() for pattern in CALLERS for path in ROOT.glob(pattern) if path.is_file() and not path.is_symlink()
            for words in found_in(path, r"(?:^Exec\w+=\S*|^ *- |\$\()edgeswarm((?: [a-z/-][\w./-]*)+)")}


def name_rows(declared):
    """Returns (key, description) for all that is promised."""
    return [row for row in all_rows(declared) if not UNPROMISED.match(row[0])]


def all_rows(declared):
    for words in called_commands():
        yield f"command {words}", ""
    for key in found_in("config/edgeswarm.conf", r"^#([a-z-]+) = "):
        yield f"setting {key}", ""
    for label, place in found_in("docs/guide/reference/labels.md", r"^\| `(\S+)` \| ([^|]*) \| (?!\*only edgeswarm sets it)"):
        yield f"label {label} of a {place}", ""
    for kind in found_in("docs/guide/reference/problems.md", r"^\| `([a-z][a-z0-9-]+)` \|"):
        yield f"problem {kind}", ""
    for path in found_in("services/client/engine/download.sh", r"\}(\S*/download/\S*)\$1"):
        yield f"download {path}", ""
    for name in found_in("toolchains/dev/release.sh", r"^#   (\S+(?:(?:ARCH|CPU)\.tar\.gz|\.deb|\.system|\.sh|SUMS)) "):
        yield f"download {name}", ""
    # The tests boot each new system with this script, which proves something only if old cards have the same.
    script = "\n".join(found_in("config/image/u-boot/script", r"^\s*([^#\s].*)"))
    yield "card boot script", hashlib.sha256(script.encode()).hexdigest()
    for name, value in declared.constants(DEFAULT_CONSTANTS, DAEMON_DIRECTORIES):
        yield f"default {name}", value
    for struct in DEFAULT_STRUCTS:
        for member, (_, value) in declared.members(struct).items():
            yield f"default {struct}::{member}", value or "{}"
