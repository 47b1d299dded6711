# usage: ./dev package [--arch arm64|armhf|amd64]
#
# Build the product, and pack it as build/packages/edgeswarm_ARCH.deb, with crun, the systemd unit, /etc/edgeswarm.conf,
# completion and manual pages. Without --arch, do this for all three architectures. See docs/guide/sites/boards.md.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/debian.bash
case $#:${1:-}:${2:-} in
  *:-h:* | *:--help:*) help_and_exit "${BASH_SOURCE[0]}" ;;
  0::) architectures=(arm64 armhf amd64) ;;
  2:--arch:arm64 | 2:--arch:armhf | 2:--arch:amd64) architectures=("$2") ;;
  *) die "invalid arguments '$*'; use --arch arm64, armhf or amd64, or none" ;;
esac
for architecture in "${architectures[@]}"; do
  ./dev build "$(preset_of "$architecture")" edgeswarm crun >&2
  toolchains/package/build "$architecture" "build/packages/edgeswarm_$architecture.deb"
  say "build/packages/edgeswarm_$architecture.deb"
done
