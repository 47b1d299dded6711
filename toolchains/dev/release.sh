# usage: [ES_RELEASE_URL=URL] ./dev release
#
# Make the files of a release in build/release. The commit must have the tag vX.Y.Z for the version in VERSION.txt, the
# working tree must be clean, and the mirror must have each pinned source. Nothing is published. URL is where the install
# script and the programs look for releases (docs/internals/releasing.md). ARCH is amd64, arm64 or armhf:
#
#   edgeswarm-X.Y.Z-ARCH.tar.gz        edgeswarm and crun
#   edgeswarm-X.Y.Z-ARCH-debug.tar.gz  the debug symbols; unpack them in the same place
#   edgeswarm_X.Y.Z_ARCH.deb           the Debian package
#   edgeswarm-X.Y.Z-ARCH.img.zst       the experimental card image (not for amd64)
#   edgeswarm-X.Y.Z-ARCH.system        its system, for a bundle that updates cards
#   edgeswarm-X.Y.Z-client-OS-CPU.tar.gz  the command line for laptops: linux or macos, amd64 or arm64
#   edgeswarm-X.Y.Z-source.tar.gz      the sources and all pinned inputs, for a build without a network
#   install.sh                         installs the client
#   NOTES.md                           the section of CHANGELOG.md for this version
#   components.tsv                     the Debian source package and version of everything that these contain
#   SHA256SUMS                         the version, and the checksums of all other files; `./dev sign` adds SHA256SUMS.sig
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
  cp "$@" LICENSE NOTICE "$directory/"
  toolchains/release/licences "$architecture" >"$directory/THIRD-PARTY-LICENSES"
  make_tarball "$out/$archive" "$directory"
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
  pack "$name.tar.gz" "$build"/{edgeswarm,crun}
  pack "$name-debug.tar.gz" "$build/edgeswarm.debug"
  { product_components "$architecture"; image_components "$architecture"; image_built_using_components "$architecture"; } |
    sed "s/^/$architecture /" | tr ' ' '\t' >>"$out/components.tsv"
}

[[ -e .git ]] || die "a release needs a git repository, because it is made from a tagged commit"
# Untracked files count, because the build compiles every source file that it finds.
changes=$(git status --porcelain --untracked-files=normal)
[[ -z $changes ]] || die "the working tree has changes or untracked files; commit or remove them (see git status)"
version=$(<VERSION.txt)
[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || die "VERSION.txt has '$version'; write a version X.Y.Z into it"
[[ -n $(git tag --points-at HEAD --list "v$version") ]] ||
  die "this commit has no tag v$version; create it with git tag -a, or correct VERSION.txt"
notes=$(awk -v version="$version" '$1 == "##" { is_wanted = $2 == version; next } is_wanted' CHANGELOG.md)
[[ -n $notes ]] || die "CHANGELOG.md has no section '## $version'; write the notes of the release there"
# The URL becomes a string in C++ and in a shell script.
url=${ES_RELEASE_URL:-}
[[ $url =~ ^(https?://[A-Za-z0-9._~:/-]*[A-Za-z0-9])?$ ]] ||
  die "ES_RELEASE_URL is invalid; use one such as https://github.com/OWNER/NAME/releases"
[[ -f toolchains/release/key.pub ]] ||
  die "there is no toolchains/release/key.pub, so these clients could download nothing; make the release key as docs/internals/releasing.md says"
key=$(awk '{ print $1, $2; exit }' toolchains/release/key.pub)
[[ -n $url ]] || warn "ES_RELEASE_URL is not set, so the users of these files must set EDGESWARM_RELEASE_URL"

export ES_REQUIRE_PINS=1
./dev setup >&2
# build/release exists only when it is complete.
rm -rf build/release
mkdir -p build
work=$(mktemp -d build/release.XXXXXX)
trap 'rm -rf "$work"' EXIT
out=$work/release
mkdir "$out"
# This comes first, because it fails if a pin has left the mirror.
toolchains/release/source-archive "$out/edgeswarm-$version-source.tar.gz"
toolchains/release/write-install-script "$version" "$url" "$key" >"$out/install.sh"
{
  [[ -z $url ]] || printf 'To install the client:\n\n    curl -fsSL %s | sh\n' "$url/download/v$version/install.sh"
  say "$notes"
} >"$out/NOTES.md"
printf 'architecture\tname\tsource\tversion\tsuite\tuse\n' >"$out/components.tsv"
for architecture in amd64 arm64 armhf; do add_architecture; done
./dev build clients >&2
for architecture in client-{linux,macos}-{amd64,arm64}; do
  pack "edgeswarm-$version-$architecture.tar.gz" "build/$architecture/edgeswarm"
done
(cd "$out" && say "# edgeswarm $version" && sha256sum -- *) >"$work/SHA256SUMS"
mv "$work/SHA256SUMS" "$out/"
mv "$out" build/release
printf '%s\n' build/release/*
