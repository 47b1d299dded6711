# shellcheck shell=sh disable=SC2154
# Functions that download the files of a release and check them, for both the install script and the program. The caller
# sets `default_url`, `version` (empty for the latest), and `work`, the directory for the files.
set -eu
url=${EDGESWARM_RELEASE_URL:-$default_url}

die() {
  printf '%s\n' "$*" >&2
  exit 1
}

has() { command -v "$1" >/dev/null; }

# The checksums come from the same server as the files, so only TLS shows who has made them.
check_url() {
  case $url in
    '') die "this build does not know where releases are published; set EDGESWARM_RELEASE_URL, or install from a file" ;;
    *@*) die "EDGESWARM_RELEASE_URL must not have a password, which other users could see; put it into ~/.netrc" ;;
    https://* | http://127.0.0.1[:/]* | http://localhost[:/]* | 'http://[::1]'[:/]*) ;;
    *) die "$url is not secure; set EDGESWARM_RELEASE_URL to a URL with https://" ;;
  esac
}

download() { # file
  # A board may have chosen the version, so it must not lead to another URL or directory.
  case $version in
    '') from=${url%/}/latest/download/$1 ;;
    *[!0-9.+~]*) die "\"$version\" is not a version; use one such as 1.2.3" ;;
    *) from=${url%/}/download/v$version/$1 ;;
  esac
  error=$(curl --fail --silent --show-error --globoff --netrc-optional --location --proto-redir =https \
    --connect-timeout 30 --speed-time 60 --output "$work/$1" "$from" 2>&1) ||
    die "cannot download $from: $(printf '%s\n' "$error" | sed 1q); check the network and the version"
}

# Downloads the checksums, and sets `version`. Later downloads name it, because another release may become the latest.
open_release() {
  check_url
  for tool in curl tar; do has $tool || die "cannot find $tool; install it"; done
  has sha256sum || has shasum || die "cannot find sha256sum or shasum to check the download; install one of them"
  download SHA256SUMS
  [ -n "$version" ] || version=$(sed -n 's/^[0-9a-f]*  edgeswarm-\([0-9.+~]*\)-arm64\.tar\.gz$/\1/p' "$work/SHA256SUMS" | sed 1q)
  [ -n "$version" ] || die "$from names no version of edgeswarm; check that URL"
}

# Downloads and checks a file, unpacks it if it is an archive, and prints its path.
fetch() { # file
  download "$1"
  if has sha256sum; then sum=$(sha256sum <"$work/$1"); else sum=$(shasum -a 256 <"$work/$1"); fi
  grep -qxF "${sum%% *}  $1" "$work/SHA256SUMS" || die "$from does not match its checksum in SHA256SUMS; try again"
  case $1 in
    *.tar.gz) tar -xzf "$work/$1" -C "$work" --strip-components=1 2>/dev/null || die "cannot unpack $1 in $work; free some space" ;;
  esac
  printf '%s\n' "$work/$1"
}
