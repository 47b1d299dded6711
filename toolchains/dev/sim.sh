# usage: ./dev sim [--optimized] [--random] [ARGUMENT]...
#
# Build and run the simulator, by default with one job per processor. tests/sim/main.cpp lists its arguments.
#   --optimized   use a build for thousands of seeds. It gives the same traces, but takes minutes to compile, and twice that at first
#   --random      begin at a random seed, and print the command that repeats the run
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# The profile tells the compiler which code is hot. It still serves after small changes; `./dev clean sim-profile` renews it.
record_profile() {
  local directory=$ES_ROOT/build/sim-profile load
  ./dev build sim-profile simulate
  for load in '' --stacks --placement --channels; do
    # A seed that fails gives a profile, too.
    LLVM_PROFILE_FILE=$directory/%m.profraw "$directory/tests/simulate" --seeds 20 --no-shrink $load || true
  done
  llvm-profdata-22 merge --output "$directory/merged.profdata" "$directory"/*.profraw
}

preset=dev
if [[ ${1:-} == --optimized ]]; then
  preset=sim
  shift
fi
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  --random)
    set -- --from $((SRANDOM % 2000000000 + 1)) "${@:2}"
    say "to repeat this run: ./dev sim $*"
    ;;
esac
[[ $preset == dev || -f build/sim-profile/merged.profdata ]] || record_profile >&2
./dev build "$preset" simulate >&2
jobs=(--jobs "$(nproc)")
for argument in "$@"; do [[ $argument == --jobs || $argument == --trace ]] && jobs=(); done
exec nice "$ES_ROOT/build/$preset/tests/simulate" "${jobs[@]}" "$@"
