#!/usr/bin/env bash
# usage: tests/tools/build_previous.sh
#
# Builds the product of each commit that has a frozen site in tests/data, as $EDGESWARM_CACHE/previous/COMMIT/edgeswarm. A second run
# does nothing. It needs the history of the repository.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
preset=$(uname -m)
previous=${EDGESWARM_CACHE:-$HOME/.cache/edgeswarm}/previous

# Checkouts share the cache, and one must not delete the sources that another is building.
mkdir -p "$previous"
exec 8>"$previous/.lock"
flock 8

for site in tests/data/site-*/; do
  commit=$(basename "${site#*-}")
  directory=$previous/$commit
  [[ ! -x $directory/edgeswarm ]] || continue
  rm -rf "$directory"
  git clone --quiet --shared --no-checkout . "$directory/source"
  git -C "$directory/source" checkout --quiet --detach "$commit"
  (cd "$directory/source" && ./dev build "$preset" edgeswarm crun) 8>&-
  mv "$directory/source/build/$preset/"{crun,edgeswarm} "$directory"
  rm -rf "$directory/source"
done
