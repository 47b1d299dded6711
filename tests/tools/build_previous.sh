#!/usr/bin/env bash
# usage: tests/tools/build_previous.sh
#
# Builds version 0.1.0 and the previous release as build/previous/{first,previous}/edgeswarm, for ES_PREVIOUS (docs/TESTING.md). Until
# there is a release, both are the commit from which the site in tests/data was frozen. A second run does nothing. It needs the history
# of the repository.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# usage: build NAME PATTERN-OF-TAGS
build() {
  local revision commit directory
  revision=$(git describe --tags --abbrev=0 --match "$2" HEAD^ 2>/dev/null ||
    git log -n 1 --format=%H^ -- tests/data/site-0.1.0.tar.xz)
  commit=$(git rev-parse "$revision^{commit}")
  directory=build/previous/$commit
  if [[ ! -x $directory/edgeswarm ]]; then
    rm -rf "$directory"
    git clone --quiet --shared --no-checkout . "$directory/source"
    git -C "$directory/source" checkout --quiet --detach "$commit"
    (cd "$directory/source" && ./dev build dev edgeswarm)
    strip -o "$directory/edgeswarm" "$directory/source/build/dev/edgeswarm"
    rm -rf "$directory/source"
  fi
  ln -sfn "$commit" "build/previous/$1"
}

build first v0.1.0
build previous 'v[0-9]*'
