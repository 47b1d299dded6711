#!/bin/bash
# Podman's build cache can answer `podman build --platform` with the image of another platform if the Dockerfile begins with
# FROM scratch, and the command ends with 0. Podman 4.3.1 (Debian 12) ignores the whole platform, so a build for arm64 after
# one for amd64 gives the amd64 image. Podman 5.8.2 (conda-forge) compares the architecture, but not the variant, so a build
# for arm/v6 after one for arm/v7 gives the v7 image. With --no-cache, both give what was asked for. A site with several
# models of boards needs such builds; services/client/stack/local_engine.cpp checks the platform of each.
#
# Seen:  4.3.1: amd64, arm64 from the cache: amd64; without it: arm64
#        5.8.2: arm/v7, arm/v6 from the cache: arm/v7; without it: arm/v6
#
# Run it as root on Debian 12 for x86-64, with micromamba. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download podman=4.3.1+ds1-8+deb12u1+b3 conmon libsubid4 libgpgme11 libdevmapper1.02.1 2>/dev/null
mkdir 4.3.1
for package in *.deb; do dpkg -x "$package" 4.3.1/root; done
ln -s root/usr/bin 4.3.1/bin
micromamba create -q -y -p "$work/5.8.2" -c conda-forge podman=5.8.2 >/dev/null

mkdir context
echo content >context/file
printf 'FROM scratch\nCOPY file /\n' >context/Dockerfile
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >policy.json

podman() {
  local state=$work/$version/state
  printf '[engine]\nconmon_path=["%s"]\nevents_logger="none"\nlock_type="file"\n' "$work/4.3.1/bin/conmon" >containers.conf
  CONTAINERS_CONF=$work/containers.conf LD_LIBRARY_PATH=$work/$version/root/usr/lib/x86_64-linux-gnu \
    unshare --net --mount "$version/bin/podman" --log-level error --storage-driver vfs --root "$state/data" --runroot "$state/run" \
    --tmpdir "$state/tmp" --network-config-dir "$state/networks" --runtime "$work/5.8.2/bin/runc" --cgroup-manager cgroupfs "$@"
}

# Builds for the platform $1, and prints the platform in the configuration of the result.
built() {
  local id
  id=$(podman build --quiet --signature-policy policy.json --platform "linux/$1" "${@:2}" context)
  podman save --signature-policy policy.json "$id" | tar -xO "$id.json" |
    python3 -c 'import json, sys; c = json.load(sys.stdin); print("/".join(filter(None, (c["architecture"], c.get("variant")))))'
}

check() { # version, first platform, second platform
  local version=$1 first cached fresh
  first=$(built "$2")
  cached=$(built "$3")
  fresh=$(built "$3" --no-cache)
  echo "$version: $first, $3 from the cache: $cached; without it: $fresh"
  [[ $first == "$2" && $cached == "$2" && $fresh == "$3" ]]
}
check 4.3.1 amd64 arm64
check 5.8.2 arm/v7 arm/v6
