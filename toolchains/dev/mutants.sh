# usage: ./dev mutants [--apply-only] [WORD]...
#
# Check that the tests kill the mutants: the patches in tests/mutants (docs/internals/testing.md#mutants). Each is built in a copy of the
# checkout, which takes about a minute. With WORDs, run only the mutants that have one of them in their name.
#   --apply-only   only check that the patches apply
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;; esac
./dev setup python3 git
exec python3 -B tests/mutants/run.py "$@"
