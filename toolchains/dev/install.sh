# usage: ./dev install [--prefix DIR] [--arch arm64|armhf|amd64]...
#
# Build the client for this machine and the package for the boards (default: arm64). Install them as DIR/bin/edgeswarm and in
# DIR/share/edgeswarm, where `edgeswarm node add` finds the package. DIR is ~/.local by default. On other systems than Debian 12
# and 13, the build runs in a container of Docker or Podman. See docs/guide/start/install.md.
# shellcheck shell=sh
set -eu

die() {
  printf 'dev: %s\n' "$*" >&2
  exit 1
}

# This script runs on any system, such as macOS, so it uses no extensions of bash or GNU.
prefix=${HOME:?}/.local
architectures=
while [ $# -gt 0 ]; do
  case $1:${2:-} in
    -h:* | --help:*) awk '!/^#/ || /shellcheck/ { exit } { print substr($0, 3) }' "$0"; exit ;;
    --prefix:?*) prefix=$2 ;;
    --arch:arm64 | --arch:armhf | --arch:amd64) architectures="$architectures $2" ;;
    *) die "invalid arguments '$*'; use --prefix DIR, and --arch arm64, armhf or amd64" ;;
  esac
  shift 2
done

case $(uname -s):$(uname -m) in
  Linux:x86_64) client=linux-amd64 ;;
  Linux:aarch64) client=linux-arm64 ;;
  Linux:armv[78]l) client=linux-armhf ;;
  Darwin:x86_64) client=macos-amd64 ;;
  Darwin:arm64) client=macos-arm64 ;;
  *) die "there is no client for $(uname -sm); use Linux, macOS or WSL" ;;
esac

# The build takes long, so a wrong directory must show before it.
for directory in "$prefix/bin" "$prefix/share/edgeswarm"; do
  { mkdir -p "$directory" 2>/dev/null && [ -w "$directory" ]; } ||
    die "cannot write to $directory; use another --prefix, or sudo"
done
prefix=$(CDPATH='' cd "$prefix" && pwd)

results=$ES_ROOT/build/packages
for architecture in ${architectures:=arm64}; do
  echo "Building the client for $client, and the package for $architecture."
  "$ES_ROOT/dev" package --arch "$architecture" --client "$client" >/dev/null
done

# A client that runs keeps its file, and an interrupted copy replaces nothing. The original goes, because `node add` asks
# before it takes a package from the current directory.
put() { # result, mode, path
  cp "$results/$1" "$3.new"
  chmod "$2" "$3.new"
  mv -f "$3.new" "$3"
  rm -f "$results/$1"
  echo "Installed $3"
}
# A package of an earlier version would not match the new client.
for architecture in arm64 armhf amd64; do
  package=edgeswarm_$architecture.deb
  case " $architectures " in
    *" $architecture "*) put "$package" 644 "$prefix/share/edgeswarm/$package" ;;
    *) rm -f "$prefix/share/edgeswarm/$package" ;;
  esac
done
put "edgeswarm-$client" 755 "$prefix/bin/edgeswarm"

[ "$(command -v edgeswarm)" = "$prefix/bin/edgeswarm" ] ||
  echo "Your shell does not find it yet. Add this to its profile: export PATH=\"$prefix/bin:\$PATH\""
echo "Next, add a board: edgeswarm node add pi@pi-1"
