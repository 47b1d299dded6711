"""The scripts of the Debian package, and the example for cloud-init, with Debian's programs and their default files."""
import pytest

from lib.host_programs import HostPrograms
from lib.lab import ROOT

EXCLUDE_DEVICES = f"sh {ROOT}/toolchains/package/exclude-devices"
SHOW_FILES = "cat /etc/dhcpcd.conf /etc/connman/main.conf"


@pytest.fixture(scope="module")
def host(lab):
    return HostPrograms(lab.board("m1"))


def test_exclusions_undone(host):
    """A second installation adds nothing, and a removal leaves the files of dhcpcd and ConnMan as they were."""
    for own_list, wanted in (("", "vb-,es-,edgeswarm"), ("NetworkInterfaceBlacklist=docker", "=docker,es-,edgeswarm")):
        host.shell('sed -i "1a $1" /etc/connman/main.conf' if own_list else ":", own_list)
        before = host.shell(SHOW_FILES)
        host.add_exclusions()
        host.shell(f"{EXCLUDE_DEVICES} add")
        after = host.shell(SHOW_FILES)
        assert (after.count("denyinterfaces es-* edgeswarm*"), after.count(wanted + "\n")) == (1, 1)
        host.shell(f"{EXCLUDE_DEVICES} remove")
        assert host.shell(SHOW_FILES) == before


@pytest.mark.parametrize("machine, is_refused", [("armv6l", True), ("armv7l", False), ("aarch64", False)])
def test_armv6_refused(host, machine, is_refused):
    script = f"uname() {{ echo {machine}; }}; . {ROOT}/toolchains/package/preinst"
    result = host.board.machine.run("sh", "-c", script, "preinst", "install", check=False)
    assert (result.returncode, "ARMv6" in result.stderr) == (int(is_refused), is_refused)


def test_cloud_init_example(host):
    """cloud-init's validator accepts the example, and refuses it with a wrong key."""
    example = f"{ROOT}/config/cloud-init/user-data"
    assert "Valid" in host.shell(f"cloud-init schema --config-file {example}")
    host.shell(f"sed s/permissions/permission/ {example} >/run/wrong; ! cloud-init schema --config-file /run/wrong")
