#!/usr/bin/env bash
# usage: tests/tools/resumable.sh NAME COMMAND...
#
# Runs one test for CTest. If it passes on a commit without local changes, its output is kept in $ES_PASSED/COMMIT/NAME. With
# ES_RESUME=1, a test that has such a file is not run again; its output is repeated, so that its cases and skips still count.
set -euo pipefail
name=$1
shift

# Prints nothing if the files are not those of a commit.
clean_commit() {
  local changes
  if changes=$(git --no-optional-locks status --porcelain 2>/dev/null) && [[ -z $changes ]]; then git rev-parse HEAD; fi
}

commit=$(clean_commit)
[[ -n ${ES_PASSED:-} && -n $commit ]] || exec "$@"
result=$ES_PASSED/$commit/$name
[[ ${ES_RESUME:-} != 1 || ! -f $result ]] || exec cat "$result"
mkdir -p "${result%/*}"
rm -f "$result" # a failure cancels an earlier pass
"$@" 2>&1 | tee "$result.partial"
[[ $(clean_commit) != "$commit" ]] || mv "$result.partial" "$result"
