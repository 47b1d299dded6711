# usage: ./dev image-sources [--components FILE] [SOURCE]...
#
# Download the sources of Debian's packages in the card images of a release to build/image-sources, in exactly the versions
# that the images have. Whoever passes an image on must offer them. FILE is the components.tsv of the release (default:
# build/release/components.tsv). Name source packages to download only those. A second run fetches what is still missing.
caller_directory=$PWD
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/debian.bash
components=build/release/components.tsv
case ${1:-}:${2:-} in
  -h:* | --help:*) help_and_exit "${BASH_SOURCE[0]}" ;;
  --components:?*) components=$(cd "$caller_directory" && realpath -m -- "$2"); shift 2 ;;
  -*) die "invalid arguments '$*'; use --components FILE, and the names of source packages" ;;
esac
[[ -f $components ]] || die "there is no $components; run ./dev release, or name that file of a release with --components"

mapfile -t packages < <(awk -v names="${*:+ $* }" '$6 == "image" && (!names || index(names, " " $3 " ")) { print $3 "=" $4 }' \
  "$components" | sort -u)
for name; do
  [[ " ${packages[*]}" == *" $name="* ]] || die "the images have no source package $name; see the third column of $components"
done
[[ ${#packages[@]} != 0 ]] || die "$components names no package of an image; use the components.tsv of a release"
mkdir -p build/image-sources
cd build/image-sources
download_sources "${packages[@]}"
say build/image-sources
