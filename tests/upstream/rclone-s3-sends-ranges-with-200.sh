#!/bin/bash
# `rclone serve s3` 1.73.3 responds to a request for a range with only that range, and with Content-Range, but with status 200
# instead of 206. A client that goes by the status takes the part for the whole file. `rclone serve http` sends 206.
# services/onboard/updater/remote_bundle.cpp therefore also looks at Content-Range.
#
# Seen:  s3: 200 bytes 2-5/10 2345
#        http: 206 bytes 2-5/10 2345
#
# It needs root, curl and micromamba, and fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
micromamba create -qy -p "$work/env" -c conda-forge rclone=1.73.3 >/dev/null
mkdir -p root/bucket
printf 0123456789 >root/bucket/file
PATH=$work/env/bin:$PATH HOME=$work unshare --net --pid --fork bash -eu >seen <<'INSIDE'
ip link set lo up
port=8000
for kind in s3 http; do
  port=$((port + 1))
  rclone serve $kind --addr 127.0.0.1:$port root 2>/dev/null &
  curl -s --noproxy '*' --retry 30 --retry-delay 1 --retry-connrefused -r 2-5 -o body -w "$kind: %{http_code} %header{content-range} " \
    http://127.0.0.1:$port/bucket/file
  cat body
  echo
done
INSIDE
cat seen
[ "$(cat seen)" = $'s3: 200 bytes 2-5/10 2345\nhttp: 206 bytes 2-5/10 2345' ]
