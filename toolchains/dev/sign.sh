# usage: ./dev sign KEY [DIRECTORY]
#
# Check the draft that the workflow has made for the tag of this commit, sign its checksums, and publish it. KEY is the private
# key for toolchains/release/key.pub. With DIRECTORY, such as build/release, only check and sign the files there.
#
# It needs git, ssh-keygen and, for a draft, GitHub's gh, but not Debian. It runs no file of the release.
# docs/internals/releasing.md lists the checks.
cd "${ES_ROOT:?run this through ./dev}" || exit
version=$(<VERSION.txt) default_url=
source services/client/engine/download.sh
case $#:${1:-} in
  *:-h | *:--help) exec awk '!/^#/ { exit } { print substr($0, 3) }' "${BASH_SOURCE[0]}" ;;
  [12]:[!-]*) ;;
  *) die "invalid arguments '$*'; use ./dev sign KEY [DIRECTORY]" ;;
esac

absolute() { if [[ $1 == /* ]]; then echo "$1"; else echo "$OLDPWD/$1"; fi; }

download_draft() {
  local is_draft passed query
  has gh || die "cannot find gh; install GitHub's command line, and run gh auth login"
  is_draft=$(gh release view "$tag" --json isDraft --jq .isDraft) || die "cannot find a draft for $tag; wait until the workflow has ended"
  [[ $is_draft == true ]] || die "$tag is already published; to change its files, release another version"
  query="event=push&branch=$tag&head_sha=$(git rev-parse HEAD)&status=success"
  passed=$(gh api "repos/{owner}/{repo}/actions/workflows/ci.yml/runs?$query" --jq .total_count)
  [[ $passed == [1-9]* ]] || die "the workflow has not passed for $tag on this commit; wait for it, or see whether the tag has moved"
  gh release download "$tag" --dir "$files"
}

check_checksums() {
  local file
  echo "# edgeswarm $version" >"$work/expected"
  for file in "$files"/*; do
    case ${file##*/} in
      SHA256SUMS | SHA256SUMS.sig) ;;
      *) echo "$(checksum_of "$file")  ${file##*/}" >>"$work/expected" ;;
    esac
  done
  diff <(sort "$work/expected") <(sort "$work/SHA256SUMS") >&2 ||
    die "SHA256SUMS (>) does not match the version and the files (<); make the release again"
}

# A program with another key could never download the next release.
check_programs() {
  local file
  for file in "$files/edgeswarm-$version"-{amd64,arm64,armhf,client-{linux,macos}-{amd64,arm64}}.tar.gz \
    "$files/edgeswarm_$version"_{amd64,arm64,armhf}.deb; do
    [[ -f $file ]] || die "${file##*/} is missing; make the release again"
    check_program_version "$file"
    [[ $(marked_text "$file" 'release key') == "$key" ]] || die "the program in ${file##*/} lacks the key of this commit; make the release again"
  done
}

check_install_script() {
  local place
  place=$(sed -n 's|^  default_url=\([A-Za-z0-9._~:/-]*\)$|\1|p' "$files/install.sh" | sed 1q)
  toolchains/release/write-install-script "$version" "$place" "$key" | cmp -s - "$files/install.sh" ||
    die "install.sh is not that of this commit; make the release again"
}

tag=v$version private_key=$(absolute "$1")
[[ -f toolchains/release/key.pub ]] || die "there is no toolchains/release/key.pub; make the release key as docs/internals/releasing.md says"
key=$(awk '{ print $1, $2; exit }' toolchains/release/key.pub)
[[ -f $private_key ]] || die "there is no $1; name the private release key"
[[ -n $(git tag --points-at HEAD --list "$tag") && -z $(git status --porcelain --untracked-files=no) ]] ||
  die "the working tree is not that of the tag $tag; check out the tag that you want to sign"
work=$(mktemp -d "${TMPDIR:-/var/tmp}/edgeswarm.XXXXXX")
trap 'rm -rf "$work"' EXIT
files=$(absolute "${2:-$work/draft}")

[[ $# == 2 ]] || download_draft
cp "$files/SHA256SUMS" "$work/"
check_checksums
check_programs
check_install_script
ssh-keygen -q -Y sign -n edgeswarm-release -f "$private_key" "$work/SHA256SUMS" || die "cannot sign with $1; check the file and its passphrase"
has_valid_signature || die "$1 does not belong to toolchains/release/key.pub; name the release key"
if [[ $# == 2 ]]; then
  cp "$work/SHA256SUMS.sig" "$files/"
  echo "Signed $tag in $2."
else
  gh release upload "$tag" --clobber "$work/SHA256SUMS.sig"
  gh release edit "$tag" --draft=false
  echo "Signed and published $tag."
fi
