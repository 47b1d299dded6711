"""A LAN that overlaps a network can cost the quorum, so a manager must find the overlap alone."""
from lib.outages import power_off_site
from lib.programs import SLEEPER
from lib.status import wait_problem


def test_after_a_power_cut(lab):
    """The manager starts alone, so no leader can tell it of the overlap."""
    first = lab.form(("m1", "m2"), ())
    first.es("network", "create", "--subnet", "192.168.9.0/24", "app")
    first.es("service", "create", "--name", "web", "--mode", "global", "--network", "app", *SLEEPER)
    power_off_site(lab)
    alone = lab["m2"].power_on()
    alone.machine.run("ip", "address", "add", "192.168.9.2/24", "dev", "eth0")
    assert "of m2, which can cost the quorum" in wait_problem(alone, "network-overlap", "app")["Cause"]
