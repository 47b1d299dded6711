# usage: ./dev test [full | resume | failed | PART[:PATTERN]...] [CTEST-OPTION]...
#
# Run tests with CTest, and build what they need. Without an argument, run the quick tier: the checks, the unit tests, the
# scenarios, 100 seeds of the simulator, some clusters of real daemons, and one virtual ARM board.
#   full             run all tests
#   resume           like `full`, but do not repeat the tests that have passed on this commit; local changes make it run all
#   failed           run the tests that failed in the last run
#   PART[:PATTERN]   run the tests of a part, of both tiers; PATTERN is a regular expression: unit:raft, e2e:network
#   -N               list the tests, and run none
#
# The parts are: check unit scenario sim e2e qemu products, and only in `full`: tidy mutants fuzz costs asan tsan toolchain
# presets bare. tests/suite.cmake defines them. Tests that need root are skipped without it.
#
# The tests use build/dev if it exists, and otherwise build/test, which is quicker to build from nothing. ES_PRESET overrides this.
#
# The output of each test is in build/test-logs/. The last line is 'N passed, N failed', followed by ', N skipped' if tests
# were skipped. The exit status is 1 if a test failed or, with ES_NO_SKIPS=1, if a test was skipped.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

parts=(check unit scenario sim e2e qemu products tidy mutants fuzz costs asan tsan toolchain presets bare)
selection=(--label-regex '^quick$')
patterns=
export ES_PASSED=$ES_ROOT/build/passed ES_RESUME= # for tests/tools/resumable.sh
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  full) selection=(--label-regex '^(quick|full)$'); shift ;;
  resume) selection=(--label-regex '^(quick|full)$'); ES_RESUME=1; shift ;;
  failed) selection=(--rerun-failed); shift ;;
  *)
    while [[ ${1:--} != -* ]]; do
      IFS=: read -r part pattern <<<"$1"
      [[ " ${parts[*]} " == *" $part "* ]] || die "unknown part '$part'; use full, resume, failed, or some of: ${parts[*]}"
      patterns+="${patterns:+|}^$part\\..*${pattern:+($pattern)}"
      selection=(--tests-regex "$patterns")
      shift
    done
    ;;
esac
[[ ${1:--} == -* ]] || die "unexpected argument '$1'; see ./dev test --help"

PATH=$EDGESWARM_CACHE/docker-newest:$PATH # unit tests use the client, too
./dev build "$ES_PRESET" build.ninja # only configures, and finds new tests
results=$(mktemp)
trap 'rm -f "$results"' EXIT
status=0
# The resources limit how many tests run at a time, not --parallel.
ctest --test-dir "build/$ES_PRESET" --parallel 1000 --resource-spec-file "$ES_ROOT/build/$ES_PRESET/resources.json" --no-tests=error \
  --no-label-summary --output-junit "$results" --test-output-truncation middle \
  --test-output-size-passed 1000000 --test-output-size-failed 1000000 "${selection[@]}" "$@" </dev/null || status=$?
[[ -s $results ]] || exit "$status"
python3 -B tests/summary.py "$results" build/test-logs
exit "$status"
