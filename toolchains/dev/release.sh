# usage: ./dev release
#
# Make the files of a release in build/release. The commit must have a tag vX.Y.Z, the working tree must be clean, and each
# third-party source must have its pinned version. Nothing is published. ARCH is amd64, arm64 or armhf:
#
#   edgeswarm-X.Y.Z-ARCH.tar.gz        edgeswarm and crun, with the licences
#   edgeswarm-X.Y.Z-ARCH-debug.tar.gz  the debug symbols; unpack them in the same place
#   edgeswarm_X.Y.Z_ARCH.deb           the Debian package
#   edgeswarm-X.Y.Z-ARCH.img.zst       the card image (not for amd64)
#   edgeswarm-X.Y.Z-ARCH.system        its system, for a bundle that updates cards
#   edgeswarm-X.Y.Z-client-OS-CPU.tar.gz  the command line for laptops: linux or macos, amd64 or arm64
#   components.tsv                      the Debian source package and version of everything that these contain
#   SHA256SUMS                         the checksums of all other files
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/components.bash
case ${1:-} in
  '') ;;
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  *) die "invalid arguments '$*'; release takes none" ;;
esac

pack() { # archive in the release, file...
  local archive=$1 directory=$work/edgeswarm-$version-$architecture
  shift
  mkdir "$directory"
  cp "$@" "$directory/"
  tar --create --gzip --file="$out/$archive" --directory="$work" --sort=name --mtime="@$SOURCE_DATE_EPOCH" \
    --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "${directory##*/}"
  rm -r "$directory"
}

add_architecture() {
  local name=edgeswarm-$version-$architecture build package=build/packages/edgeswarm_$architecture.deb image built
  build=build/$(preset_of "$architecture")
  if [[ $architecture == amd64 ]]; then
    ./dev package --arch "$architecture" >/dev/null
  else
    image=$(./dev image --arch "$architecture") # also makes the package
    zstd --quiet --threads="$ES_JOBS" "$image" -o "$out/$name.img.zst"
    cp "${image%.img}.system" "$out/$name.system"
  fi
  built=$(dpkg-deb --field "$package" Version)
  [[ $built == "$version" ]] || die "the product has the version $built, not $version; did the sources change during the build?"
  cp "$package" "$out/edgeswarm_${version}_$architecture.deb"
  pack "$name.tar.gz" "$build"/{edgeswarm,crun} LICENSE NOTICE
  pack "$name-debug.tar.gz" "$build/edgeswarm.debug"
  { product_components "$architecture"; image_components "$architecture"; } | sed "s/^/$architecture /" |
    tr ' ' '\t' >>"$out/components.tsv"
}

[[ -e .git ]] || die "a release needs a git repository, because its version comes from a tag"
# Untracked files count, because the build compiles every source file that it finds.
changes=$(git status --porcelain --untracked-files=normal)
[[ -z $changes ]] || die "the working tree has changes or untracked files; commit or remove them (see git status)"
tag=$(git tag --no-column --points-at HEAD --sort=version:refname | grep -Ex 'v[0-9]+\.[0-9]+\.[0-9]+' | tail -n 1) ||
  die "this commit has no tag vX.Y.Z; create one with git tag -a"
version=${tag#v}

export ES_REQUIRE_PINS=1
./dev setup >&2
# build/release exists only when it is complete.
rm -rf build/release
mkdir -p build
work=$(mktemp -d build/release.XXXXXX)
trap 'rm -rf "$work"' EXIT
out=$work/release
mkdir "$out"
printf 'architecture\tname\tsource\tversion\tsuite\tuse\n' >"$out/components.tsv"
for architecture in amd64 arm64 armhf; do add_architecture; done
./dev build clients >&2
for architecture in client-{linux,macos}-{amd64,arm64}; do
  pack "edgeswarm-$version-$architecture.tar.gz" "build/$architecture/edgeswarm" LICENSE NOTICE
done
(cd "$out" && sha256sum -- * >../SHA256SUMS)
mv "$work/SHA256SUMS" "$out/"
mv "$out" build/release
printf '%s\n' build/release/*
