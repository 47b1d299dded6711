# usage: ./dev sim [--random] [ARGUMENT]...
#
# Build and run the simulator, by default with one job per processor. tests/sim/main.cpp lists its arguments.
#   --random   begin at a random seed, and print the command that repeats the run
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  --random)
    set -- --from $((SRANDOM % 2000000000 + 1)) "${@:2}"
    say "to repeat this run: ./dev sim $*"
    ;;
esac
./dev build dev simulate >&2
jobs=(--jobs "$(nproc)")
for argument in "$@"; do [[ $argument == --jobs || $argument == --trace ]] && jobs=(); done
exec nice "$ES_ROOT/build/dev/tests/simulate" "${jobs[@]}" "$@"
