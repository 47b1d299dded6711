# usage: ./dev fuzz [TARGET [ARGUMENT]...]
#        ./dev fuzz --smoke [TARGET]...
#        ./dev fuzz --minimise [TARGET]...
#
# Build the libFuzzer target tests/fuzz/TARGET.cpp with clang and the address and undefined behaviour sanitizers, and
# run it for 60 s, or with the libFuzzer options ARGUMENT... Its corpus is in build/fuzz/corpus/TARGET. Without TARGET,
# list all targets.
#   --smoke      run each target for ES_FUZZ_SECONDS (default: 10), starting with the saved inputs
#   --minimise   copy inputs that cover more code from the corpus to tests/fuzz/TARGET
# If an input makes the target fail, it is saved as build/fuzz/TARGET-*.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

all_targets() {
  local file
  for file in tests/fuzz/*.cpp; do basename "$file" .cpp; done
}

# An archive needs longer inputs: each of its blocks has 512 bytes.
max_len() { if [[ $1 == archive ]]; then say 20000; else say 4096; fi; }

build_targets() {
  local targets=("$@")
  ./dev build fuzz "${targets[@]/#/fuzz_}"
}

# Prints one line per target, and 'N passed, N failed' at the end.
smoke() {
  local target log passed=0 failed=0 seeds
  build_targets "$@" >&2
  for target in "$@"; do
    log=build/fuzz/smoke-$target.log
    mkdir -p "build/fuzz/corpus/$target"
    seeds=("build/fuzz/corpus/$target")
    [[ ! -d tests/fuzz/$target ]] || seeds+=("tests/fuzz/$target")
    # With seed 1, every smoke run of one build is the same.
    if timeout --kill-after=10 120 "build/fuzz/tests/fuzz_$target" -seed=1 -max_len="$(max_len "$target")" -timeout=20 -rss_limit_mb=2048 \
      -max_total_time="${ES_FUZZ_SECONDS:-10}" -artifact_prefix="build/fuzz/$target-" "${seeds[@]}" >"$log" 2>&1; then
      passed=$((passed + 1))
      say "ok     $target: $(grep -a '^Done' "$log" || true)"
    else
      failed=$((failed + 1))
      say "FAILED $target"
      tail -n 30 "$log" | cut -c1-200
    fi
  done
  say "$passed passed, $failed failed"
  [[ $failed == 0 ]]
}

minimise() {
  local target
  build_targets "$@" >&2
  for target in "$@"; do
    mkdir -p "tests/fuzz/$target" "build/fuzz/corpus/$target"
    "build/fuzz/tests/fuzz_$target" -merge=1 -max_len="$(max_len "$target")" "tests/fuzz/$target" "build/fuzz/corpus/$target" 2>&1 |
      grep -a 'MERGE-OUTER' | tail -1
  done
}

case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  '') all_targets; exit 0 ;;
  --smoke | --minimise)
    action=${1#--}
    shift
    if [[ $# == 0 ]]; then mapfile -t chosen < <(all_targets); else chosen=("$@"); fi
    "$action" "${chosen[@]}"
    exit
    ;;
esac
target=$1
shift
[[ -f tests/fuzz/$target.cpp ]] || die "unknown fuzz target '$target'; run ./dev fuzz for a list"
build_targets "$target"
mkdir -p "build/fuzz/corpus/$target"
[[ $# != 0 ]] || set -- -max_total_time=60
seeds=()
[[ ! -d tests/fuzz/$target ]] || seeds=("tests/fuzz/$target")
exec "build/fuzz/tests/fuzz_$target" -artifact_prefix="build/fuzz/$target-" "$@" "build/fuzz/corpus/$target" "${seeds[@]}"
