# usage: ./dev mutants [--only WORD] [--rewrite]
#
# Check that each mutant (core/base/planted_bug.h) is caught by the tests that
# tests/mutants/mutants.txt lists for it, and that these tests pass without it.
#   --only WORD   test only mutants with WORD in their name
#   --rewrite     update the table in docs/MUTATIONS.md
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;; esac
targets=(tests/scenario tests/simulate)
mapfile -t -O 2 targets < <(grep -v '^#' tests/mutants/mutants.txt | grep -oE 'unit:[a-z_]+' | sort -u | tr : _)
./dev build "$ES_PRESET" "${targets[@]}" >&2
exec python3 tests/mutants/run.py "$ES_ROOT/build/$ES_PRESET" "$@"
