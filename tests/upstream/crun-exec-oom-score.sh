#!/bin/bash
# `crun exec` 1.8.1 (Debian 12) ignores oomScoreAdj, both that of the container and that of the file for --process. The command
# keeps the score of crun's caller. runc 1.1.5 gives it the container's score. crun 1.21 behaves like 1.8.1. So under a daemon with a
# low score, the kernel kills a container's main process when such a command exceeds the memory limit.
# services/daemon/shim/runtime_call.cpp sets the score before it starts the runtime.
#
# Seen:  runc: main 500, exec 500
#        crun: main 500, exec 100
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

process() { echo '{"user": {"uid": 0, "gid": 0}, "cwd": "/", "oomScoreAdj": 500, "args": ["/bin/busybox", '"$1"']}'; }
process '"cat", "/proc/1/oom_score_adj", "/proc/self/oom_score_adj"' >process.json
cat >config.json <<END
{"ociVersion": "1.0.2", "root": {"path": "root"}, "process": $(process '"sleep", "60"'),
 "mounts": [{"destination": "/proc", "type": "proc", "source": "proc"},
            {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"}],
 "linux": {"namespaces": [{"type": "mount"}, {"type": "pid"}, {"type": "network"}]}}
END

scores() { # runtime and its options
  "$@" run --detach "oom-$$" <config.json >output 2>&1
  "$@" exec --process process.json "oom-$$" <config.json | xargs printf 'main %s, exec %s'
  "$@" delete --force "oom-$$"
}

echo 100 >/proc/self/oom_score_adj
by_runc=$(scores root/usr/sbin/runc --root "$work/runc")
# crun refuses hosts that have cgroup v2 beside v1.
by_crun=$(scores unshare --mount sh -c 'umount /sys/fs/cgroup/unified 2>/dev/null; exec "$@"' sh \
  root/usr/bin/crun --cgroup-manager=disabled --root "$work/crun")
echo "runc: $by_runc"
echo "crun: $by_crun"
[[ $by_runc == "main 500, exec 500" && $by_crun == "main 500, exec 100" ]]
