#!/bin/bash
# Docker lets you remove the network of a stopped Compose project. `up` of Docker Compose 5.5.1 then creates the network again, but
# keeps the containers, which still have the old network's ID, and fails. Only --force-recreate starts the project.
# services/onboard/adoption/network_adoption.cpp therefore advises that flag.
#
# Seen with the engines 20.10.24 and 28:  Network p_default Created
#                                         Error response from daemon: ... network c23e2ba82c1f... not found
#
# It needs root, Debian 12 and micromamba, and fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
micromamba create -qy -p "$work/env" -c conda-forge docker-compose=5.5.1 >/dev/null
apt-get -q=2 download 'docker.io=20.10.24*' containerd runc busybox-static 2>/dev/null
for package in *.deb; do dpkg -x "$package" root; done
echo '{name: p, services: {a: {image: busybox, command: /busybox sleep 1d, stop_grace_period: 0s}}}' >compose.yaml
PATH=$work/root/usr/sbin:$work/root/usr/bin:$work/env/bin:$PATH unshare --mount --net --pid --fork --mount-proc bash -eu <<'INSIDE'
mount -t tmpfs none /run
dockerd --data-root "$PWD/data" --storage-driver vfs --iptables=false >log 2>&1 &
timeout 60 sh -c 'until docker version >/dev/null 2>&1; do sleep 1; done'
tar -C root/bin -c busybox | docker import - busybox
docker-compose up -d
docker-compose stop
docker network rm p_default
docker-compose up -d 2>&1 | grep 'network .* not found'
docker-compose up -d --force-recreate
docker-compose down
INSIDE
