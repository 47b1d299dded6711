#!/bin/sh
# Installs the client of edgeswarm for Linux or macOS. It needs no root, and writes only one file.
#
#   EDGESWARM_INSTALL_DIR  the directory for the program (default: ~/.local/bin)
#   EDGESWARM_RELEASE_URL  a mirror of the releases
#
# Copyright the edgeswarm authors. Licensed under the Apache License 2.0: https://www.apache.org/licenses/LICENSE-2.0

# The shell reads up to the closing brace before it runs anything, so half a download does nothing.
{
  version=@VERSION@
  default_url=@RELEASE_URL@
  key='@KEY@'
  . services/client/engine/download.sh

  choose_client() {
    case $(uname -s):$(uname -m) in
      Linux:x86_64) client=linux-amd64 ;;
      Linux:aarch64 | Linux:arm64) client=linux-arm64 ;;
      Darwin:x86_64) client=macos-amd64 ;;
      Darwin:arm64) client=macos-arm64 ;;
      *) die "there is no client for $(uname -s) on $(uname -m); use 64-bit Linux, macOS or WSL, or on a board the Debian package" ;;
    esac
  }

  # A server may offer the script of an old release as the latest.
  refuse_downgrade() {
    installed=$("$directory/edgeswarm" --version 2>/dev/null </dev/null | sed -n 's/^edgeswarm \([0-9.]*\).*/\1/p')
    printf '%s\n' "$installed" "$version" | LC_ALL=C sort -c -t. -k1,1n -k2,2n -k3,3n 2>/dev/null ||
      die "$directory/edgeswarm has the version $installed, which is newer than $version; to go back, remove it first"
  }

  # The rename replaces an older client in one step, even while it runs.
  install_program() {
    { mkdir -p "$directory" && cp "$1" "$staged" && chmod 755 "$staged"; } 2>/dev/null ||
      die "cannot write to $directory; name another directory with EDGESWARM_INSTALL_DIR"
    "$staged" --version >/dev/null 2>&1 </dev/null ||
      die "the client for $client does not run in $directory; name another directory with EDGESWARM_INSTALL_DIR, or build from source"
    mv -f "$staged" "$directory/edgeswarm"
  }

  say_what_follows() {
    printf 'Installed edgeswarm %s as %s.\n' "$version" "$directory/edgeswarm"
    program=edgeswarm
    if [ "$(command -v edgeswarm)" != "$directory/edgeswarm" ]; then
      program=$directory/edgeswarm
      # shellcheck disable=SC2016 # The user's shell expands it.
      printf 'To run it by its name, enter this line, and add it to ~/.bashrc or ~/.zshrc:\n    export PATH="%s:$PATH"\n' "$directory"
    fi
    printf 'To set up a board:\n    %s node add USER@BOARD\n' "$program"
  }

  [ $# = 0 ] || die "this script takes no arguments; EDGESWARM_INSTALL_DIR names another directory than ~/.local/bin"
  choose_client
  directory=${EDGESWARM_INSTALL_DIR:-$HOME/.local/bin}
  staged=$directory/.edgeswarm.$$
  work=$(mktemp -d "${TMPDIR:-/tmp}/edgeswarm.XXXXXX")
  trap 'rm -rf "$work" "$staged"' EXIT
  trap 'exit 130' HUP INT TERM

  refuse_downgrade
  open_release
  fetch "edgeswarm-$version-client-$client.tar.gz" >/dev/null
  install_program "$work/edgeswarm"
  say_what_follows
}
