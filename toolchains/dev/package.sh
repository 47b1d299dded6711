# usage: ./dev package [--arch arm64|armhf|amd64 [--client linux-ARCH|macos-ARCH]]
#
# Build the product, and pack it as build/packages/edgeswarm_ARCH.deb, with crun, the systemd unit, /etc/edgeswarm.conf,
# completion and manual pages. Without --arch, do this for all three architectures. See docs/guide/sites/boards.md.
# With --client, also build the command line for that system, as build/packages/edgeswarm-SYSTEM; `./dev install` uses this.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/debian.bash
client=
if [[ $# == 4 && $3 == --client ]]; then
  [[ $4 =~ ^(linux-(amd64|arm64|armhf)|macos-(amd64|arm64))$ ]] || die "there is no client for '$4'; see ./dev package --help"
  client=$4
  set -- "$1" "$2"
fi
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
[[ -n $client ]] || exit 0
# On Linux, the static program of the boards is the client, because Debian has all that it takes to build it.
preset=client-$client
[[ $client != linux-* ]] || preset=$(preset_of "${client#linux-}")
./dev build "$preset" edgeswarm >&2
install "build/$preset/edgeswarm" "build/packages/edgeswarm-$client"
say "build/packages/edgeswarm-$client"
