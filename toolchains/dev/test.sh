# usage: ./dev test [lint | arm | full | resume | failed | release [PART]... | KIND[:PATTERN]...] [CTEST-OPTION]...
#
# Run tests with CTest, and build what they need. Without an argument, run the quick tier: the checks, the unit tests, the
# scenarios, 100 seeds of the simulator, and some clusters of real daemons.
#   lint             run clang-tidy on new lines of C++, and mypy on new Python files
#   arm              build the product for aarch64, and run it on an emulated board
#   full             run the quick tier, all end-to-end tests with the product, upgrades, the slow unit tests, and random seeds
#   resume           like `full`, but do not repeat the tests that have passed on this commit; local changes make it run all
#   release [PART]   run all other tests, or some parts of them; it resumes in the same way. The parts are:
#                    asan tsan fuzz mutants tidy separate products toolchain series bare systems boards features image alone update
#   failed           run the tests that failed in the last run
#   KIND[:PATTERN]   run the tests of any tier whose name begins with KIND; PATTERN is a regular expression: unit:raft, e2e:network
#   -N               list the tests, and run none
#
# tests/suite has the lists of the tests. Those that need root are skipped without it.
#
# The output of each test is in build/test-logs/. The last line is 'N passed, N failed', followed by ', N skipped' if tests
# were skipped. The exit status is 1 if a test failed or, with ES_NO_SKIPS=1, if tests/allowed_skips.txt does not list a skip.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

parts=(asan tsan fuzz mutants tidy separate products toolchain series bare systems boards features image alone update)
kinds=(check unit scenario sim e2e series alone qemu products mutants fuzz costs asan tsan toolchain presets bare packager)
selection=(--label-regex '^quick$')
patterns=
export ES_PASSED=$ES_ROOT/build/passed ES_RESUME= # for tests/tools/resumable.sh
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  lint) ./dev setup tidy mypy; selection=(--label-regex '^lint$'); shift ;;
  arm) selection=(--label-regex '^arm$'); shift ;;
  full) selection=(--label-regex '^(quick|full)$'); shift ;;
  resume) selection=(--label-regex '^(quick|full)$'); ES_RESUME=1; shift ;;
  failed) selection=(--rerun-failed); shift ;;
  release)
    while shift && [[ ${1:--} != -* ]]; do
      [[ " ${parts[*]} " == *" $1 "* ]] || die "unknown part '$1' of the release tier; use some of: ${parts[*]}"
      patterns+="${patterns:+|}$1"
    done
    selection=(--label-regex "^release\\.(${patterns:-.+})$") ES_RESUME=1
    ;;
  *)
    while [[ ${1:--} != -* ]]; do
      IFS=: read -r kind pattern <<<"$1"
      [[ " ${kinds[*]} " == *" $kind "* ]] || die "unknown tests '$kind'; use lint, arm, full, resume, release, failed, or some of: ${kinds[*]}"
      patterns+="${patterns:+|}^$kind\\..*${pattern:+($pattern)}"
      selection=(--tests-regex "$patterns")
      shift
    done
    ;;
esac
[[ ${1:--} == -* ]] || die "unexpected argument '$1'; see ./dev test --help"

PATH=$EDGESWARM_CACHE/docker-newest:$PATH # unit tests use the client, too
./dev setup dev tests
./dev build dev build.ninja # only configures, and finds new tests
results=$(mktemp)
trap 'rm -f "$results"' EXIT
status=0
# The resources limit how many tests run at a time, not --parallel.
ctest --test-dir build/dev --parallel 1000 --resource-spec-file "$ES_ROOT/build/dev/resources.json" --no-tests=error \
  --no-label-summary --output-junit "$results" --test-output-truncation middle \
  --test-output-size-passed 1000000 --test-output-size-failed 1000000 "${selection[@]}" "$@" </dev/null || status=$?
[[ -s $results ]] || exit "$status"
python3 -B tests/summary.py "$results" build/test-logs
exit "$status"
