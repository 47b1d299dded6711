#!/bin/bash
# Yoyo 8.2.0 (Debian 12) locks a database with a committed row in the table yoyo_lock. One would expect the lock to end with its
# connection. But if Yoyo is killed during a migration, as by a power cut, the row stays, and each later `yoyo apply` gives up
# after 10 s, until somebody runs `yoyo break-lock`. This script uses SQLite. The guide's table of migration tools rests on this.
#
# Seen:  after the kill: status 1, has locked this database
#        after break-lock: status 0
#
# Run it on Debian 12. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq -o APT::Sandbox::User=root download {,python3-}yoyo=8.2.0+dfsg1-1 \
  python3-{importlib-metadata,more-itertools,pkg-resources,sqlparse,tabulate,typing-extensions,zipp}
for package in *.deb; do dpkg -x "$package" root; done
export PYTHONPATH=$work/root/usr/lib/python3/dist-packages
mkdir migrations
cat >migrations/0001.py <<'END'
import os, time, yoyo
def slow(_):
    open("begun", "w").close()
    time.sleep(int(os.environ.get("PAUSE", 0)))
steps = [yoyo.step("CREATE TABLE notes (text text)"), yoyo.step(slow)]
END
yoyo=root/usr/bin/yoyo options=(--batch --database sqlite:///notes.db)

PAUSE=30 $yoyo apply "${options[@]}" migrations &
until [[ -e begun ]]; do
  kill -0 $!
  sleep 0.1
done
kill -KILL $!
wait $! 2>/dev/null || true

killed=0 unlocked=0
$yoyo apply "${options[@]}" migrations >log 2>&1 || killed=$?
message=$(grep -m1 -o 'has locked this database' log || true)
echo "after the kill: status $killed, $message"
$yoyo break-lock "${options[@]}"
$yoyo apply "${options[@]}" migrations || unlocked=$?
echo "after break-lock: status $unlocked"
[[ $killed == 1 && -n $message && $unlocked == 0 ]]
