"""What `cmake --install --prefix /opt/edgeswarm` has put below DESTDIR, where $EDGESWARM is."""
import pathlib
import re
import subprocess

from lib.lab import binary_path

PREFIX = pathlib.Path(binary_path()).parents[1]
DESTDIR = PREFIX.parents[1]


def test_units_run_the_installed_programs():
    units = "".join(path.read_text() for path in PREFIX.glob("lib/systemd/system/*"))
    programs = set(re.findall(r"^Exec\w+=-?/(\S+)", units, re.M)) - {"bin/sh"}  # The shell belongs to the system.
    assert programs == {"opt/edgeswarm/bin/edgeswarm", "opt/edgeswarm/lib/edgeswarm/mount-disk"}
    assert all((DESTDIR / program).stat().st_mode & 0o777 == 0o755 for program in programs)


def test_documents():
    for name in ("man/man1/edgeswarm-daemon.1", "bash-completion/completions/edgeswarm", "edgeswarm/edgeswarm.conf"):
        assert "edgeswarm" in (PREFIX / "share" / name).read_text()


def test_links_the_libraries_of_the_system():
    dynamic = subprocess.check_output(["readelf", "--dynamic", binary_path()], text=True)
    needed = set(re.findall(r"NEEDED.*\[lib(\S+)\.so", dynamic))
    assert needed >= {"archive", "crypto", "curl", "mbedtls", "sqlite3", "uv", "zstd"}
