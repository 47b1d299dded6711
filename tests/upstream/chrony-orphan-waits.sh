#!/bin/bash
# After `local stratum N orphan`, chronyd 4.3 (Debian 12) serves its time at once. 4.9 (sid) first waits 300 s for another source,
# the default of "waitunsynced" for orphans since 4.7. With "waitunsynced 0", it serves at once, also after a source was added or
# lost. 4.3 refuses that option, and goes on serving. services/daemon/time/chrony.cpp therefore sends both commands.
#
# Seen:  4.3: orphan=10 option=refused then=10 dead-source=10 source=4 deleted=10 source=4 lost=10
#        4.9: orphan=none option=taken then=10 dead-source=10 source=4 deleted=10 source=4 lost=10
#        (the stratum that a client gets)
#
# Run it as root on Debian 12. It never sets the clock, and uses its own network namespace. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p 4.3 4.9 lists/partial
# shellcheck disable=SC2016 # apt expands these
mirror=$(apt-get indextargets --format '$(RELEASE) $(REPO_URI)' | awk '$1 == "bookworm" && !seen++ { print $2 }')
echo "deb [arch=$(dpkg --print-architecture) signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" >sid.list
apt=(apt-get -qq -o APT::Sandbox::User=root)
sid=("${apt[@]}" -o "Dir::Etc::SourceList=$work/sid.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work")
"${sid[@]}" update
(cd 4.3 && "${apt[@]}" download chrony=4.3-2+deb12u3 libc6 libedit2 libbsd0)
(cd 4.9 && "${sid[@]}" download chrony=4.9-2 libc6 libedit2 libbsd0 libgnutls30t64 libnettle8t64 libhogweed6t64 libgmp10 \
  libp11-kit0 libunistring5 libseccomp2)
for package in */*.deb; do dpkg -x "$package" "${package%/*}"; done

cat >probe.py <<'END'
import glob, os, socket, subprocess, sys, time
root = os.path.abspath(sys.argv[1])
loader = glob.glob(f"{root}/**/*-linux-*/ld-linux*", recursive=True)[0]
run = [loader, "--library-path", ":".join(glob.glob(f"{root}/**/lib/*-linux-*", recursive=True))]
os.mkdir(f"{root}/run", 0o700)

def start(port, *lines):
    return subprocess.Popen([*run, f"{root}/usr/sbin/chronyd", "-x", "-d", "-L", "2", "-u", "root", f"port {port}", "allow", "cmdport 0",
                             f"pidfile {root}/run/{port}.pid", f"bindcmdaddress {root}/run/{port}.sock", *lines])

def command(text):
    user = ["-u", "root"] if sys.argv[1] != "4.3" else []
    return subprocess.call([*run, f"{root}/usr/bin/chronyc", *user, "-m", "-h", f"{root}/run/123.sock", text], stdout=subprocess.DEVNULL) == 0

def stratum():
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(b"\x23" + bytes(39) + os.urandom(8), ("127.0.0.1", 123))
        reply = client.recv(48)
    return "none" if reply[0] >> 6 == 3 else reply[1]

def after(old, seconds):
    """Returns the first other answer, so a gap shows."""
    end = time.monotonic() + seconds
    while (now := stratum()) == old and time.monotonic() < end:
        time.sleep(0.05)
    return now

subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
start(123)
source, add = start(124, "local stratum 3"), "add server 127.0.0.2 port 124 minpoll -2 maxpoll -2"
for _ in range(60):
    if command("tracking"):
        break
    time.sleep(0.25)
assert command("local stratum 10 orphan")
seen = [f"orphan={after('none', 5)}", "option=" + ("taken" if command("local stratum 10 orphan waitunsynced 0") else "refused"), f"then={stratum()}"]
for name, text, old, seconds in (("dead-source", "add server 127.0.0.3 port 125 iburst", 10, 3), ("source", add, 10, 30),
                                 ("deleted", "delete 127.0.0.2", 4, 5), ("source", add, 10, 30)):
    assert command(text)
    seen.append(f"{name}={after(old, seconds)}")
source.kill()
print(*seen, f"lost={after(4, 10)}")
END
# The daemons end with the namespace of processes.
old=$(unshare --net --pid --fork --kill-child python3 probe.py 4.3)
new=$(unshare --net --pid --fork --kill-child python3 probe.py 4.9)
echo "4.3: $old"
echo "4.9: $new"
[[ $old == "orphan=10 option=refused then=10 "* && $new == "orphan=none option=taken then=10 "* && "$old ${new#* }" != *none* ]]
[[ $old == *" source=4 "* && $new == *" source=4 "* ]]
