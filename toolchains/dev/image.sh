# usage: ./dev image [--arch arm64|armhf] [--update]
#
# Make build/images/edgeswarm-ARCH.img, an image for the SD card of a Raspberry Pi (default: arm64), from the product and
# Debian's packages. This needs no root once the tools are installed. The packages are downloaded once; --update downloads
# their newest versions. config/image defines its content, and docs/guide/sites/boards.md explains how to use the image.
# The image is experimental until a real board has booted it.
#
# Also make build/images/edgeswarm-ARCH.system: the same system, for a bundle that updates cards in use.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/debian.bash
architecture=arm64
update=false
while [[ $# != 0 ]]; do
  case $1:${2:-} in
    -h:* | --help:*) help_and_exit "${BASH_SOURCE[0]}" ;;
    --arch:arm64 | --arch:armhf) architecture=$2; shift ;;
    --update:*) update=true ;;
    *) die "invalid arguments '$*'; use --arch arm64 or armhf, and --update" ;;
  esac
  shift
done
./dev setup "${system_tools[@]}" "${card_tools[@]}" >&2
package=$(./dev package --arch "$architecture")
if $update; then rm -rf "$debian_cache/$board_suite-$architecture"-*; fi
toolchains/image/build "$architecture" "$package" "build/images/edgeswarm-$architecture"
say "build/images/edgeswarm-$architecture.img"
