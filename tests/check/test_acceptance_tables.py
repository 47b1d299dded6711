"""What `./dev acceptance` makes of the output of real Raspberry Pis, which no other test has."""
import ast
import pathlib
import sys

import pytest

from acceptance import readings
from acceptance.board import Board, values_of
from acceptance.image import libraries_in
from acceptance.outcomes import Failed, Refused
from acceptance.report import Report
from acceptance.survey import find_package, refusal_of
from lib.lab import ROOT

PI_4 = "model=Raspberry Pi 4 Model B Rev 1.4"
FRESH_BOARD = "architecture=arm64; free_mib=25000; ports=0016; memory_kib=3885000"


def values(text):
    return values_of(text.replace("; ", "\n"))


def outcome(judge, text, *arguments):
    report = Report([])
    report.run("check", None, lambda: judge(values(text), *arguments))
    return f"{report.rows[0].result}: {report.rows[0].details}"


@pytest.mark.parametrize("text, is_shown_low, expected", (
    ("firmware=throttled=0x0; voltage_alarm=0; logged_alarms=0", False, "passed"),
    ('firmware=throttled=0x0; supply=error=1 error_msg="Command not registered"', False, "passed"),
    ("firmware=throttled=0x0; supply=   EXT5V_V volt(24)=5.11344000V", False, "passed: no undervoltage since the boot (5.11 V"),
    ("firmware=throttled=0xe0000", False, "passed"),
    ("firmware=; voltage_alarm=0", False, "passed"),
    ("firmware=throttled=0x50005", True, "FAILED: undervoltage since the boot;"),
    ("firmware=throttled=0x50000", False, "FAILED: undervoltage since the boot, which edgeswarm does not show"),
    ("voltage_alarm=1", True, "FAILED: undervoltage"),
    ("voltage_alarm=0; logged_alarms=2", True, "FAILED: undervoltage"),
    ("firmware=throttled=0x0", True, "FAILED: edgeswarm shows"),
    ("firmware=; logged_alarms=0", False, "not tested"),
    ("firmware=Can't open device file: /dev/vcio_gencmd", False, "not tested"),
    ("firmware=VCHI initialization failed", False, "not tested"),
    ("model=Raspberry Pi Zero 2 W Rev 1.0; firmware=throttled=0x0; voltage_alarm=0", False, "not tested"),
))
def test_voltage(text, is_shown_low, expected):
    assert outcome(readings.voltage, text, is_shown_low).startswith(expected)


@pytest.mark.parametrize("text, shown, expected", (
    ("temperature=64757; firmware=throttled=0x0", 63783, "passed: 65 °C"),
    ("temperature=61224; firmware=throttled=0x80008", 61224, "passed"),  # the soft limit of a 3B+
    ("temperature=55000; firmware=throttled=0x50005", 55000, "passed"),  # the voltage slows it down
    ("temperature=-5000", -5000, "passed: -5 °C"),
    ("temperature=82289", 82289, "FAILED: 82 °C"),
    ("temperature=78000; firmware=throttled=0xe0000", 78000, "FAILED: 78 °C under load, and too hot"),
    ("temperature=50000", None, "FAILED: 50 °C under load, but edgeswarm shows no"),
    ("temperature=50000", 50, "FAILED: 50 °C under load, but edgeswarm shows 0 °C"),
    ("temperature=; firmware=throttled=0x0", None, "not tested"),
    ("temperature=0", 0, "not tested"),
))
def test_temperature(text, shown, expected):
    assert outcome(readings.temperature, f"{PI_4}; {text}", shown).startswith(expected)


@pytest.mark.parametrize("text, expected", (
    ("watchdog=present; watchdog_state=active; watchdog_timeout=60", "passed: armed, with a timeout of 60 s"),
    ("watchdog=present; watchdog_state=; watchdog_holder=/proc/1/fd/9", "passed"),
    ("watchdog=present; watchdog_state=inactive; watchdog_timeout=15", "FAILED: not armed"),
    ("watchdog=present; watchdog_state=; watchdog_holder=", "FAILED: not armed"),
    ("watchdog=present; watchdog_state=active; watchdog_identity=Software Watchdog", "not tested"),
    ("watchdog_state=", "not tested"),
))
def test_watchdog(text, expected):
    assert outcome(readings.watchdog, text).startswith(expected)


def disk(*sectors):
    line = "   14823     6120  1091634    98211     5310     7402 {:8}   301877        0    61240   400088    0    0    0    0    0    0"
    return f"first_disk={line.format(sectors[0])}; last_disk={line.format(sectors[1])}"


@pytest.mark.parametrize("judge, text, expected", (
    (readings.card_writes, disk(200_000, 200_400), "passed: all programs wrote 205 kB in 180 s, or 98 MB a day"),
    (readings.card_writes, disk(2**32 - 100, 300), "passed: all programs wrote 205 kB"),
    (readings.card_writes, disk(0, 50_000), "FAILED: all programs wrote 25600 kB"),
    (readings.card_writes, "first_disk=; last_disk=", "not tested"),
    (readings.daemon_writes, "first_daemon=8192; last_daemon=8192", "passed"),
    (readings.daemon_writes, "first_daemon=8192; last_daemon=12288", "FAILED: the daemon wrote 4096 bytes"),
    (readings.daemon_writes, "first_pid=500; last_pid=900", "FAILED: the daemon has ended"),
    (readings.daemon_writes, "first_daemon=; last_daemon=", "not tested"),
))
def test_writes(judge, text, expected):
    assert outcome(judge, f"first_uptime=100.25; last_uptime=280.25; {text}").startswith(expected)


def test_libraries_of_the_32_bit_system():
    assert libraries_in("""\tlinux-vdso.so.1 (0xbefe7000)
        /usr/lib/arm-linux-gnueabihf/libarmmem-${PLATFORM}.so => /usr/lib/arm-linux-gnueabihf/libarmmem-v7l.so (0xb6f1a000)
        /lib/ld-linux-armhf.so.3 (0xb6f2f000)""") == ["/usr/lib/arm-linux-gnueabihf/libarmmem-v7l.so", "/lib/ld-linux-armhf.so.3"]


@pytest.mark.parametrize("text, expected", (
    ("", "None"),
    ("version=edgeswarm 0.1.0; daemon=inactive; package_state=installed", "None"),
    ("version=edgeswarm 0.1.0; daemon=pending", "is in a cluster"),
    ("version=edgeswarm 0.1.0", "has edgeswarm, but"),
    ("site_setting=join-token", "is set up for a cluster"),
    ("container=conmon; container=", "runs containers"),
    ("package_state=half-installed", "has a broken package"),
    ("architecture=riscv64", "has no dpkg for"),
    ("ports=0016 46A0", "has a program at port 18080"),
    ("free_mib=  90", "has less than"),
))
def test_refusal(text, expected):
    assert str(refusal_of(values(f"{FRESH_BOARD}; {text}"))).startswith(expected)


def test_built_and_downloaded_packages(tmp_path):
    for name in ("arm64", "0.1.0_armhf", "0.1.0_amd64", "0.2.0_amd64"):
        (tmp_path / f"edgeswarm_{name}.deb").touch()
    assert [find_package(tmp_path, one).name for one in ("arm64", "armhf")] == ["edgeswarm_arm64.deb", "edgeswarm_0.1.0_armhf.deb"]
    with pytest.raises(Refused, match="several"):
        find_package(tmp_path, "amd64")
    with pytest.raises(Refused, match="is not for armhf"):
        find_package(tmp_path / "edgeswarm_arm64.deb", "armhf")


def test_report_has_no_text_of_the_owner():
    def fail():
        raise Failed("a command has failed", "cannot reach alice-pi")

    board = Board("alice@alice-pi", 1, "/tmp")
    board.facts = values(f"{FRESH_BOARD}; {PI_4}; kernel=6.12.47+rpt-rpi-v8-alice; card=SC32G 03/2021; wireless=/sys/class/net/alice")
    report = Report([board])
    assert not report.run("one", board, fail) and not report.run("two", board, lambda: int("alice"))
    assert "| Raspberry Pi 4 Model B Rev 1.4 | 3794 MiB | SC32G 03/2021 | Wi-Fi |" in report.markdown()
    assert "alice" not in report.markdown()


def test_laptop_needs_only_an_old_python():
    for path in (*pathlib.Path(ROOT, "tests/acceptance").glob("*.py"), pathlib.Path(ROOT, "tests/lib/waiting.py")):
        nodes = list(ast.walk(ast.parse(path.read_text(), feature_version=(3, 8))))
        modules = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
        modules |= {node.module for node in nodes if isinstance(node, ast.ImportFrom) and not node.level}
        assert {name.split(".")[0] for name in modules - {"lib.waiting"}} <= sys.stdlib_module_names, path
