#!/bin/bash
# iproute2 6.15 (Debian 13) resolves `ip link add ... netns PID` through /proc/PID/ns/net. If /proc belongs to another PID
# namespace, as after `nsenter --mount` without `--pid`, it refuses a valid PID. iproute2 6.1 (Debian 12) passes the number to
# the kernel, and succeeds. tests/lib/lan.py therefore enters only the network namespace.
#
# Seen:  Error: argument "848" is wrong: Invalid "netns" value
#
# Run it as root on Debian 12 for amd64. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
# shellcheck disable=SC2016 # apt expands this
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Release: bookworm' | sed -n 1p)
mkdir -p lists/partial archives/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >sources.list
trixie=(-o Dir::State::Lists="$work/lists" -o Dir::Cache="$work" -o Dir::State::status=/dev/null -o APT::Sandbox::User=root
  -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=/nonexistent)
apt-get -qq "${trixie[@]}" update
apt-get -qq "${trixie[@]}" --download-only --no-install-recommends install iproute2=6.15.0-1 >/dev/null
for package in archives/*.deb; do dpkg -x "$package" new; done
apt-get -qq download iproute2=6.1.0-3 2>/dev/null
dpkg -x iproute2_*.deb old

# Creates a veth pair in a new network namespace, whose /proc is that of a PID namespace that has ended.
add_veth() {
  # shellcheck disable=SC2016 # the inner shell expands these
  unshare --net --mount sh -c 'unshare --pid --fork mount -t proc proc /proc && "$@" link add v0 type veth peer name v1 netns $$ &&
    echo created' sh "$@" 2>&1 || true
}
libraries=$work/new/usr/lib/x86_64-linux-gnu
by_old=$(add_veth old/bin/ip)
by_new=$(add_veth "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" --argv0 ip new/usr/bin/ip)
echo "6.1: $by_old"
echo "6.15: $by_new"
[[ $by_old == created && $by_new == *'Invalid "netns" value'* ]]
