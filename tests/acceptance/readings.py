"""Judges the values of on_board/sensors.sh and on_board/idle.sh. Each judgement ends as outcomes.py describes."""
import re

from .outcomes import Failed, NotTested

# These bits of `vcgencmd get_throttled` mean "now" and "since the boot". A Pi 3B+ sets those of the soft limit at 60 °C, in normal use.
UNDERVOLTAGE = 0x10001
SLOWED_DOWN = 0x60006
MAX_CELSIUS = 80  # the firmware lowers the frequency from here on
MAX_SENSOR_DIFFERENCE_CELSIUS = 10
MAX_CARD_MB_PER_DAY = 10_000  # `status` warns from here on
SECTOR_BYTES = 512
WRITTEN_SECTORS_COLUMN = 6  # see Documentation/block/stat.rst of Linux


def number(values, name):
    """Returns None unless the value is a number."""
    return float(values[name]) if re.fullmatch(r"-?\d+(\.\d+)?", values.get(name, "")) else None


def firmware_flags(values):
    """Returns None for an error, which vcgencmd prints to standard output, too."""
    found = re.fullmatch(r"throttled=(0x[0-9a-fA-F]+)", values.get("firmware", ""))
    return int(found[1], 16) if found else None


def temperature(values, shown_millicelsius):
    """`shown_millicelsius` is the reading of edgeswarm, or None."""
    millicelsius, flags = number(values, "temperature"), firmware_flags(values) or 0
    if not millicelsius:
        raise NotTested("the board has no temperature sensor")
    text = f"{millicelsius / 1000:.0f} °C under load"
    if millicelsius >= MAX_CELSIUS * 1000 or (flags & SLOWED_DOWN and not flags & UNDERVOLTAGE):
        raise Failed(f"{text}, and too hot for full speed now or earlier; add a heat sink or a fan")
    if "model" not in values:  # edgeswarm reads the sensors only on ARM, where boards have a device tree
        return text
    if shown_millicelsius is None:
        raise Failed(f"{text}, but edgeswarm shows no temperature")
    if abs(shown_millicelsius - millicelsius) > MAX_SENSOR_DIFFERENCE_CELSIUS * 1000:
        raise Failed(f"{text}, but edgeswarm shows {shown_millicelsius / 1000:.0f} °C")
    return text


def voltage(values, is_shown_low):
    """`is_shown_low`: edgeswarm reports an undervoltage since the boot."""
    flags, alarm = firmware_flags(values), number(values, "voltage_alarm")
    if values.get("model", "").startswith("Raspberry Pi Zero"):
        raise NotTested("a Zero has no circuit that watches the voltage")
    if flags is None and alarm is None:
        raise NotTested("the board has no voltage sensor")
    found = re.search(r"EXT5V_V volt\(\d+\)=(\d+\.\d+)V", values.get("supply", ""))  # only a Pi 5 has it
    supply = f" ({float(found[1]):.2f} V under load)" if found else ""
    if (flags or 0) & UNDERVOLTAGE or alarm or number(values, "logged_alarms"):
        unnoticed = "" if is_shown_low else ", which edgeswarm does not show"
        raise Failed(f"undervoltage since the boot{supply}{unnoticed}; use a stronger power supply or a shorter cable")
    if is_shown_low:
        raise Failed("edgeswarm shows an undervoltage, but the firmware and the kernel do not")
    return f"no undervoltage since the boot{supply}"


def watchdog(values):
    if "watchdog" not in values or values.get("watchdog_identity") == "Software Watchdog":
        raise NotTested("the board has no hardware watchdog")
    # Raspberry Pi's kernels have the file `state` only since the middle of 2025. A watchdog runs while its device is open.
    is_armed = values["watchdog_state"] == "active" if "watchdog_state" in values else "watchdog_holder" in values
    if not is_armed:
        raise Failed("not armed, so a board that hangs stays down; set RuntimeWatchdogSec=15 in /etc/systemd/system.conf")
    timeout_s = number(values, "watchdog_timeout")
    return f"armed, with a timeout of {timeout_s:.0f} s" if timeout_s else "armed"


def idle_s(values):
    duration_s = number(values, "last_uptime") - number(values, "first_uptime")
    if duration_s < 1:
        raise NotTested("the measurement was too short; raise --duration")
    return duration_s


def card_writes(values):
    first, last = (values.get(name, "").split() for name in ("first_disk", "last_disk"))
    if min(len(first), len(last)) <= WRITTEN_SECTORS_COLUMN:
        raise NotTested("the data directory is on no disk with counters")
    # The counter of a 32-bit kernel wraps.
    written_bytes = (int(last[WRITTEN_SECTORS_COLUMN]) - int(first[WRITTEN_SECTORS_COLUMN])) % 2**32 * SECTOR_BYTES
    mb_per_day = written_bytes / 1e6 / idle_s(values) * 86_400
    text = f"all programs wrote {written_bytes / 1000:.0f} kB in {idle_s(values):.0f} s, or {mb_per_day:.0f} MB a day"
    if mb_per_day > MAX_CARD_MB_PER_DAY:
        raise Failed(f"{text}; see docs/guide/data/cards.md")
    return text


def daemon_writes(values):
    if values.get("first_pid") != values.get("last_pid") or values.get("last_pid") == "0":
        raise Failed("the daemon has ended while it was idle")
    first, last = number(values, "first_daemon"), number(values, "last_daemon")
    if first is None or last is None:
        raise NotTested("the kernel does not count the writes of a process")
    text = f"the daemon wrote {last - first:.0f} bytes in {idle_s(values):.0f} s"
    if last != first:
        raise Failed(f"{text}, and should write none")
    pss_kib = number(values, "pss_kib")
    return f"{text}, and has {pss_kib / 1024:.1f} MiB of memory" if pss_kib else text
