#!/bin/bash
# crun 1.8.1 (Debian 12) cannot start a container if a bind mount of a regular file has the option "rro" of the OCI
# runtime specification: it opens the target with O_DIRECTORY. runc 1.1.5 runs the same bundle. Later versions of crun
# look at the type of the source first. services/daemon/shim/bind_sources.cpp leaves the option out for files.
#
# Seen:  open mount target `/file`: Not a directory
#
# Run it as root on Debian 12. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download crun=1.8.1-1+deb12u1 runc=1.1.5+ds1-1+deb12u1 libyajl2 busybox-static 2>/dev/null
for package in *.deb; do dpkg -x "$package" root; done
LD_LIBRARY_PATH=$(dirname root/usr/lib/*/libyajl.so.2)
export LD_LIBRARY_PATH=$work/$LD_LIBRARY_PATH

echo content >file
cat >config.json <<END
{"ociVersion": "1.0.2", "root": {"path": "root"},
 "process": {"user": {"uid": 0, "gid": 0}, "cwd": "/", "args": ["/bin/busybox", "cat", "/file"]},
 "mounts": [{"destination": "/proc", "type": "proc", "source": "proc"},
            {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"},
            {"destination": "/file", "type": "bind", "source": "$work/file", "options": ["rbind", "rro"]}],
 "linux": {"namespaces": [{"type": "mount"}, {"type": "pid"}, {"type": "network"}]}}
END

by_runc=$(root/usr/sbin/runc --root "$work/runc" run "rro-$$" 2>&1) || true
# crun refuses hosts that have cgroup v2 beside v1.
by_crun=$(unshare --mount sh -c 'umount /sys/fs/cgroup/unified 2>/dev/null; exec "$@"' sh \
  root/usr/bin/crun --cgroup-manager=disabled --root "$work/crun" run "rro-$$" 2>&1) || true
echo "runc: $by_runc"
echo "crun: $by_crun"
[[ $by_runc == content && $by_crun == *"open mount target"*"Not a directory"* ]]
