#!/usr/bin/env bash
# usage: tests/tools/build_previous.sh
#
# Builds the previous release as build/previous/edgeswarm, for ES_PREVIOUS (docs/TESTING.md). Until there is a release, it
# builds the commit that added tests/data/level-11.tar.xz. A second run does nothing. It needs the history of the repository.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
previous=$(git describe --tags --abbrev=0 --match 'v[0-9]*' HEAD^ 2>/dev/null ||
  git log --diff-filter=A --format=%H -- tests/data/level-11.tar.xz | tail -n 1)
commit=$(git rev-parse "$previous^{commit}")
directory=build/previous
[[ ! -x $directory/edgeswarm || $(cat $directory/commit) != "$commit" ]] || exit 0

rm -rf $directory
git clone --quiet --shared --no-checkout . $directory/source
git -C $directory/source checkout --quiet --detach "$commit"
(cd $directory/source && ./dev build dev edgeswarm)
echo "$commit" >$directory/commit
strip -o $directory/edgeswarm $directory/source/build/dev/edgeswarm
rm -rf $directory/source
