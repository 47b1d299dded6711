# shellcheck shell=sh disable=SC2154
# Functions that download the files of a release and check them, for the install script, the program and `./dev sign`.
# The caller sets `default_url`, the public `key`, `version` (empty for the latest), and `work`, the directory for the files.
set -eu
url=${EDGESWARM_RELEASE_URL:-$default_url}

die() {
  printf '%s\n' "$*" >&2
  exit 1
}

has() { command -v "$1" >/dev/null; }

check_enabled() {
  [ -n "$key" ] || die "this build has no release key to check a signature with, so it downloads nothing; use the client of a release"
  [ -n "$url" ] || die "this build does not know where releases are published; set EDGESWARM_RELEASE_URL"
}

# A signature does not show that a release is the latest. Without TLS, anybody on the way could hide a newer one.
check_url() {
  case $url in
    *@*) die "EDGESWARM_RELEASE_URL must not have a password, which other users could see; put it into ~/.netrc" ;;
    https://* | http://127.0.0.1[:/]* | http://localhost[:/]* | 'http://[::1]'[:/]*) ;;
    *) die "$url is not secure; set EDGESWARM_RELEASE_URL to a URL with https://" ;;
  esac
}

download() { # file, its largest size
  # A board may have chosen the version, so it must not lead to another URL or directory.
  case $version in
    '') from=${url%/}/latest/download/$1 ;;
    *[!0-9.+~]*) die "\"$version\" is not a version; use one such as 1.2.3" ;;
    *) from=${url%/}/download/v$version/$1 ;;
  esac
  error=$(curl --fail --silent --show-error --globoff --netrc-optional --location --proto-redir =https \
    --connect-timeout 30 --speed-time 60 --max-filesize "$2" --output "$work/$1" "$from" 2>&1) ||
    die "cannot download $from: $(printf '%s\n' "$error" | sed 1q); check the network and the version"
}

# The signer has no `valid-after`, which would fail on a board whose clock is at 1970.
has_valid_signature() {
  printf 'edgeswarm %s\n' "$key" >"$work/signers"
  ssh-keygen -Y verify -f "$work/signers" -I edgeswarm -n edgeswarm-release -s "$work/SHA256SUMS.sig" <"$work/SHA256SUMS" >/dev/null 2>&1
}

checksum_of() { # path
  if has sha256sum; then sum=$(sha256sum <"$1"); else sum=$(shasum -a 256 <"$1"); fi
  printf '%s\n' "${sum%% *}"
}

program_in() { # path of an archive or a package
  if [ "${1##*.}" != deb ]; then
    archive=${1##*/}
    tar -xzOf "$1" "${archive%.tar.gz}/edgeswarm"
  elif has dpkg-deb; then
    dpkg-deb --fsys-tarfile "$1" | tar -xOf - ./usr/bin/edgeswarm
  else
    # See deb(5) and ar(5): data.tar.xz follows the control archive and 192 bytes of headers.
    control_bytes=$(head -c 130 "$1" | tail -c 10 | tr -cd 0-9)
    tail -c "+$((control_bytes + 193))" "$1" | tar -xJOf - ./usr/bin/edgeswarm
  fi
}

# Prints a text that toolchains/cmake/commit.cmake has marked in the program, which may be for another processor.
marked_text() { # path of an archive or a package, mark
  program_in "$1" | LC_ALL=C tr -cs ' -~' '\n' | LC_ALL=C sed -n "s/.*edgeswarm $2: \(.\)/\1/p"
}

check_program_version() { # path of an archive or a package
  found=$(marked_text "$1" 'program version' 2>/dev/null)
  [ -n "$found" ] || die "cannot read the version of the program in ${1##*/}; check that gzip and xz are installed"
  [ "$found" = "$version" ] || die "the program in ${1##*/} has the version $found, not $version; tell the maintainers"
}

# Downloads and verifies the checksums, and sets `version`. Later downloads name it, because another release may become the latest.
open_release() {
  check_enabled
  check_url
  for tool in curl ssh-keygen tar; do has $tool || die "cannot find $tool; install it"; done
  has sha256sum || has shasum || die "cannot find sha256sum or shasum to check the download; install one of them"
  ssh-keygen '-?' 2>&1 | grep -q 'Y verify' || die "this ssh-keygen cannot check signatures; install OpenSSH 8.1 or later"
  download SHA256SUMS 1M
  named=$(LC_ALL=C sed -n '1s/^# edgeswarm \([0-9][0-9.+~]*\)$/\1/p' "$work/SHA256SUMS")
  [ -n "$named" ] || die "$from names no version of edgeswarm; check that URL"
  version=${version:-$named}
  [ "$named" = "$version" ] || die "$from is for the version $named, not $version; use another server"
  download SHA256SUMS.sig 1M
  has_valid_signature ||
    die "$from is not a valid signature by the release key; distrust this server, unless the maintainers have announced a new key"
}

# Downloads and checks a file, unpacks it if it is an archive, and prints its path.
fetch() { # file
  download "$1" 2G
  grep -qxF "$(checksum_of "$work/$1")  $1" "$work/SHA256SUMS" || die "$from does not match its checksum in SHA256SUMS; try again"
  case $1 in
    *.tar.gz | *.deb) check_program_version "$work/$1" ;;
  esac
  case $1 in
    *.tar.gz) tar -xzf "$work/$1" -C "$work" --strip-components=1 2>/dev/null || die "cannot unpack $1 in $work; free some space" ;;
  esac
  printf '%s\n' "$work/$1"
}
