# usage: ./dev test [PART[:PATTERN]]...
#
# Run tests. Without PART, or with `all`, run cluster, fresh (which includes unit) and qemu. At the same time, at a lower
# priority, run scenario, sim, mutants, fuzz, products, gate and check. Tests whose result depends only on their programs and
# files (scenario, sim, mutants, fuzz) run again only after a change of these, or with ES_REPEAT=1. PATTERN selects
# programs, scenario files or scripts of a part by name: unit:raft, scenario:election, cluster:01, qemu:pi. Missing packages are
# installed before the tests start.
#
# `fresh` runs the first commands of the README on a bare Debian 12: the demo and the unit tests.
#
# Two parts are not included in `all`. `asan` runs unit tests, scenarios and some seeds with the address and undefined
# behaviour sanitizers, and `tsan` runs the unit tests of platform and services with the thread sanitizer; both also
# test some clusters of real daemons.
#
# Logs are in build/test-logs/. The last line is 'N passed, N failed', followed by ', N skipped' if tests were skipped.
# The exit status is 1 if a test failed or, with ES_NO_SKIPS=1, if a test was skipped.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

parts=(unit scenario cluster fresh sim mutants fuzz products gate qemu check asan tsan)
case ${1:-all} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  all) set -- ;;
esac
for part in "$@"; do
  [[ " ${parts[*]} " == *" ${part%%:*} "* ]] || die "unknown part '$part'; the parts are: ${parts[*]}"
done

logs=$ES_ROOT/build/test-logs
mkdir -p "$logs"
doctest_seconds=300 # ten times that under a sanitizer
total_passed=0
total_failed=0
total_skipped=0
summary=()
built= # the preset whose programs for the parts below are built already, and whose folder another run may be using

# The unit tests, scenario runner, simulator and daemon under test; scripts of tests/cluster read EDGESWARM.
use_preset() {
  build=$ES_ROOT/build/$1
  export EDGESWARM=$build/edgeswarm
}

# Adds the results of one program or script. Arguments: part, name, exit status, passed, failed, skipped.
record() {
  local part=$1 name=$2 status=$3 passed=$4 failed=$5 skipped=$6
  # A crash, a timeout or an exit status that contradicts the counts is a failure of its own.
  if [[ $status != 0 && $failed == 0 ]]; then
    failed=1
    say "FAILED $part $name: exit status $status"
  fi
  total_passed=$((total_passed + passed))
  total_failed=$((total_failed + failed))
  total_skipped=$((total_skipped + skipped))
  [[ $failed == 0 ]] || summary+=("FAILED $part $name: $failed failed; see build/test-logs/$part-${name//\//-}.log")
}

# Runs a command that ends with 'N passed, N failed[, N skipped]'. Arguments: part, name, seconds, command...
run_counted() {
  local part=$1 name=$2 seconds=$3 log status=0 line
  shift 3
  log=$logs/$part-${name//\//-}.log
  say "== $part $name"
  timeout --kill-after=20 "$seconds" "$@" 2>&1 </dev/null | tee "$log" | indent || status=${PIPESTATUS[0]}
  line=$(grep -aE '^[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$' "$log" | tail -1)
  if [[ $line =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed(,\ ([0-9]+)\ skipped)?$ ]]; then
    record "$part" "$name" "$status" "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}" "${BASH_REMATCH[4]:-0}"
  else
    [[ $status != 0 ]] || status="0, but without a last line 'N passed, N failed'"
    record "$part" "$name" "$status" 0 0 0
  fi
}

# Counts a command as one test. Arguments: part, name, command...
run_step() { run_counted "$1" "$2" 1800 bash -c '"$@" && echo "1 passed, 0 failed"' bash "${@:3}"; }

indent() { sed -u 's/^/   /'; }

# Runs a test whose result depends only on its command and on FILES. A success is remembered, as ccache remembers what a compiler wrote.
# Arguments: part, name, seconds, 'FILE...', command...
run_pure() {
  local part=$1 name=$2 seconds=$3 files=$4 sum known failed=$total_failed skipped=$total_skipped passed=$total_passed
  shift 4
  # shellcheck disable=SC2086 # a list of files
  sum=$({ echo "$*"; cat $files; } | b2sum --length=160)
  known=$EDGESWARM_CACHE/passed/${sum%% *}
  if [[ -f $known && ${ES_REPEAT:-} != 1 ]]; then
    say "== $part $name: nothing has changed since it passed"
    record "$part" "$name" 0 "$(<"$known")" 0 0
    return
  fi
  run_counted "$part" "$name" "$seconds" "$@"
  if [[ $total_failed == "$failed" && $total_skipped == "$skipped" ]]; then
    mkdir -p "${known%/*}"
    echo $((total_passed - passed)) >"$known"
  fi
}

# Runs a doctest program; shows its output only if it fails. Arguments: part, name, command...
run_doctest() {
  local part=$1 name=$2 log status=0 passed=0 failed=0 skipped=0
  shift 2
  log=$logs/$part-$name.log
  timeout --kill-after=20 "$doctest_seconds" "$@" --no-colors=true >"$log" 2>&1 </dev/null || status=$?
  if [[ $(grep -a 'test cases:' "$log" | tail -1) =~ ([0-9]+)\ passed\ \|\ *([0-9]+)\ failed ]]; then
    passed=${BASH_REMATCH[1]}
    failed=${BASH_REMATCH[2]}
  fi
  if [[ $(grep -aE '^[0-9]+ test cases skipped$' "$log" | tail -1) =~ ^([1-9][0-9]*) ]]; then
    skipped=${BASH_REMATCH[1]}
    passed=$((passed - skipped)) # doctest counts them as passed
  fi
  if [[ $status == 0 && $((passed + failed + skipped)) == 0 ]]; then status="0, but without a summary"; fi
  say "$part $name: $passed passed, $failed failed$([[ $skipped == 0 ]] || echo ", $skipped skipped")"
  [[ $status == 0 ]] || tail -n 40 "$log" | indent
  record "$part" "$name" "$status" "$passed" "$failed" "$skipped"
}

skip() { # part, why
  say "skipped $1: $2"
  total_skipped=$((total_skipped + 1))
}

# Builds and counts the build as a test; 1 when it failed. Arguments: part, preset, target...
build_or_fail() {
  local part=$1 preset=$2 log
  [[ $preset != "$built" ]] || return 0
  log=$logs/$part-build-$preset.log
  shift
  say "== $part build $preset"
  if ./dev build "$@" >"$log" 2>&1; then return 0; fi
  grep -aE 'error|FAILED:|^dev:' "$log" | head -30 | cut -c1-300 | indent
  record "$part" "build-$preset" 1 0 1 0
  return 1
}

# Lists unit tests by their sources, because an older build may have left programs without any.
unit_tests() {
  local folder name
  for folder in tests/unit/*/; do
    name=$(basename "$folder")
    compgen -G "$folder*.cpp" >/dev/null || continue
    [[ $name == *"$1"* ]] && say "$name"
  done
}

run_units() { # part, pattern
  local name
  for name in $(unit_tests "$2"); do
    run_doctest "$1" "$name" "$build/tests/unit_$name"
  done
}

run_scenarios() { # part, pattern
  local kind files file
  for kind in raft cluster; do
    files=()
    for file in tests/scenario/"$kind"/*.txt; do
      [[ -f $file && $file == *"$2"* ]] && files+=("$file")
    done
    [[ ${#files[@]} == 0 ]] || run_pure "$1" "$kind" 2400 "$build/tests/scenario ${files[*]}" "$build/tests/scenario" "$kind" "${files[@]}"
  done
}

part_check() { run_counted check rules 2400 tests/check/run; }

part_unit() { build_or_fail unit dev && run_units unit "$1"; }

part_scenario() {
  build_or_fail scenario dev scenario && run_scenarios scenario "$1"
}

part_sim() {
  build_or_fail sim dev simulate || return 0
  local program=build/dev/tests/simulate
  run_pure sim seeds 4200 "$program" "$program" --seeds "${ES_SIM_SEEDS:-2000}" --jobs "$(nproc)"
  run_pure sim nodes 1800 "$program" "$program" --nodes "${ES_SIM_NODES:-300}"
  run_pure sim raft-seeds 1800 "$program" "$program" --raft --seeds "${ES_RAFT_SEEDS:-20000}"
}

# Checks that the tests detect the bugs that they are for.
part_mutants() {
  build_or_fail mutants dev || return 0
  local programs=build/dev/tests
  run_pure mutants planted-bugs 1200 "$(echo "$programs"/{scenario,simulate,unit_*} && find tests/mutants tests/scenario -type f | sort)" \
    ./dev mutants --only "$1"
}

# Runs the stored inputs of each target, then each target for a few seconds.
part_fuzz() {
  local targets
  mapfile -t targets < <(./dev fuzz)
  build_or_fail fuzz smoke "${targets[@]/#/fuzz_}" &&
    run_pure fuzz smoke 1800 "$(find build/smoke/tests/fuzz_* tests/fuzz -type f | sort)" ./dev fuzz --smoke
}

# Returns 1 if another lane has begun this test.
take() { [[ -z ${ES_TAKEN:-} ]] || mkdir "$ES_TAKEN/$1" 2>/dev/null || [[ ! -d $ES_TAKEN/$1 ]]; }

part_cluster() {
  local script
  [[ $(id -u) == 0 ]] || { skip cluster "needs root for network namespaces and containers"; return; }
  build_or_fail cluster dev edgeswarm judge || return 0
  source toolchains/dev/packages.bash
  fetch_tools
  for script in tests/cluster/*; do
    [[ -f $script && -x $script && $script == *.@(sh|py) && $script == *"$1"* ]] || continue
    take "${script##*/}" || continue
    run_counted cluster "$(basename "$script")" 600 "$script"
  done
}

# Lists the tests that run on the processor of a product. The core must behave the same on every processor, so the traces of
# the simulator are compared with those of `dev`. armv7 has 32-bit words and an unsigned char, so the unit tests of code that handles bytes run there, too.
# The tests of platform and services need the real machine, and run only in `dev`.
product_tests() { # preset
  local name
  if [[ $1 == armv7 ]]; then
    for name in base wire model state identity third_party json; do say "unit_$name"; done
  fi
  [[ $1 == x86_64 ]] || say simulate
}

# Checks the code with clang and clang-tidy. Builds the three products, and checks their size, that they are static, and that they run.
part_products() {
  local preset tests
  local -A architectures=([x86_64]=amd64 [aarch64]=arm64 [armv7]=armhf)
  if [[ -z $1 || $1 == clang ]] && build_or_fail products clang; then record products clang 0 1 0 0; fi
  for preset in x86_64 aarch64 armv7; do
    [[ $preset == *"$1"* ]] || continue
    mapfile -t tests < <(product_tests "$preset")
    build_or_fail products "$preset" edgeswarm crun "${tests[@]}" || continue
    run_counted products "$preset" 600 bash toolchains/dev/product_check.bash "$preset" edgeswarm
    run_step products "$preset-package" ./dev package --arch "${architectures[$preset]}"
    [[ $preset != armv7 ]] || run_step products armv7-image ./dev image --arch armhf # `qemu` boots the other one
    [[ ${#tests[@]} != 0 ]] || continue
    build_or_fail products dev simulate || return 0 # for its traces
    run_pure products "$preset-tests" 2400 "build/dev/tests/simulate ${tests[*]/#/build/$preset/tests/}" \
      bash toolchains/dev/product_check.bash "$preset" "${tests[@]}"
  done
}

# Checks the costs that do not depend on the speed of this machine.
part_gate() {
  ./dev setup valgrind
  build_or_fail gate x86_64 edgeswarm && build_or_fail gate dev edgeswarm simulate || return 0
  EDGESWARM=build/x86_64/edgeswarm run_counted gate costs 1800 tests/bench/gate.py
}

# Runs the products on virtual boards. The longest test comes first.
part_qemu() {
  local name
  [[ $(id -u) == 0 ]] || { skip qemu "needs root for network namespaces"; return; }
  build_or_fail qemu aarch64 edgeswarm crun && build_or_fail qemu armv7 edgeswarm crun || return 0
  for name in pi network cluster smoke tasks package; do
    [[ $name == *"$1"* ]] && take "qemu-$name" || continue
    # Only `pi` has a daemon on this machine.
    [[ $name != pi ]] || build_or_fail qemu dev edgeswarm || continue
    run_counted qemu "$name" 2400 ./dev qemu "$name"
  done
}

# Runs the first commands of the README on a system that has nothing but apt.
part_fresh() {
  ./dev setup mmdebstrap # nothing else needs it
  source toolchains/dev/third_party.bash
  local mirrors
  read -ra mirrors < <(debian_mirrors)
  [[ ${#mirrors[@]} != 0 ]] || { skip fresh "the apt configuration of this machine contains no Debian mirror"; return; }
  run_counted fresh debian-12 2400 tests/fresh/run "${mirrors[@]}"
}

# The unit tests run in `fresh`, on the last commit. If that is not possible, or files have changed since, they run here.
run_skipped_units() {
  grep -q '^== ./dev test unit' "$logs/fresh-debian-12.log" 2>/dev/null && [[ -z $(git status --porcelain) ]] && return
  built=
  run_parts unit
}

# Runs real daemons with a sanitizer. Each report is a failure. Arguments: part, the variable for the sanitizer's options, script...
run_sanitized_cluster() {
  local part=$1 variable=$2 options=${!2:-} reports=$logs/$1-reports script report
  shift 2
  [[ $(id -u) == 0 ]] || { skip "$part" "needs root for network namespaces and containers"; return; }
  rm -rf "$reports"
  mkdir -p "$reports"
  for script in "$@"; do
    export "$variable=${options:+$options:}log_path=$reports/${script%.py}"
    run_counted "$part" "$script" 900 "tests/cluster/$script"
    export "$variable=$options"
  done
  for report in "$reports"/*; do
    [[ -s $report ]] || continue
    head -n 40 "$report" | indent
    record "$part" "report-$(basename "$report")" 1 0 1 0
  done
}

part_asan() {
  build_or_fail asan asan || return 0
  use_preset asan
  doctest_seconds=3000
  run_units asan "$1"
  run_scenarios asan "$1"
  run_counted asan seeds 900 "$build/tests/simulate" --seeds "${ES_SIM_SEEDS:-50}" --jobs "$(nproc)"
  run_sanitized_cluster asan ASAN_OPTIONS 02_services.py 04_failures.py 43_shared_images.py 44_containers.py
}

# The core has no threads.
part_tsan() {
  local name threaded=()
  for name in $(unit_tests "$1"); do
    [[ -d core/$name ]] || threaded+=("$name")
  done
  build_or_fail tsan tsan edgeswarm "${threaded[@]/#/unit_}" || return 0
  use_preset tsan
  export TSAN_OPTIONS=suppressions=$ES_ROOT/toolchains/tsan.supp
  doctest_seconds=3000
  for name in "${threaded[@]}"; do
    run_doctest tsan "$name" "$build/tests/unit_$name"
  done
  run_sanitized_cluster tsan TSAN_OPTIONS 02_services.py 04_failures.py 43_shared_images.py 44_containers.py
}

run_parts() {
  local part pattern started
  for part in "$@"; do
    use_preset dev
    pattern=${part#"${part%%:*}"}
    started=$SECONDS
    "part_${part%%:*}" "${pattern#:}" || true
    say "== $part took $((SECONDS - started)) s" | tee -a "$logs/times"
  done
}

declare -A lanes=() # the process IDs of parts that run beside the others, by the name of their log

stop_lanes() {
  local pid
  for pid in "${lanes[@]}"; do kill -- "-$pid" 2>/dev/null || true; done
}
trap stop_lanes EXIT

# Runs parts beside the others. Arguments: name of the log, niceness, part...
# The kernel may group processes by session; then the niceness of the session counts. See sched(7).
start_lane() {
  local name=$1 niceness=$2 policy=--other
  shift 2
  [[ $niceness != 19 ]] || policy=--idle # parts that compute must not disturb tests that measure time
  setsid chrt "$policy" 0 bash -c '
    { echo "$1" >/proc/self/autogroup; } 2>/dev/null || true
    exec ./dev test "${@:2}"' bash "$niceness" "$@" >"$logs/$name.log" 2>&1 </dev/null &
  lanes[$name]=$!
}

finish_lane() { # name
  local status=0 line log=$logs/$1.log
  wait "${lanes[$1]}" || status=$?
  unset "lanes[$1]"
  sed '/^=====/,$d' "$log"
  mapfile -t -O "${#summary[@]}" summary < <(sed '1,/^=====/d' "$log" | grep '^FAILED')
  line=$(tail -1 "$log")
  if [[ $line =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed(,\ ([0-9]+)\ skipped)?$ ]]; then
    total_passed=$((total_passed + BASH_REMATCH[1]))
    total_failed=$((total_failed + BASH_REMATCH[2]))
    total_skipped=$((total_skipped + ${BASH_REMATCH[4]:-0}))
  else
    total_failed=$((total_failed + 1))
    summary+=("FAILED $1: exit status $status; see $log")
  fi
}

# The system of `fresh` gets the newest kernel headers, because mirrors keep no others. With the same headers here, it can use what the
# compiler cache has of this machine.
share_headers() {
  [[ $(id -u) == 0 ]] || return 0
  DEBIAN_FRONTEND=noninteractive apt-get -q=2 -o DPkg::Lock::Timeout=600 install --only-upgrade linux-libc-dev >"$logs/headers.log" 2>&1 ||
    warn "cannot update linux-libc-dev; the build on the bare system takes longer"
}

# Tests with real daemons mostly wait, and all others compute. Lanes keep the processors busy with both, and are ordered
# so that no two compile the same file: `fresh` fills the compiler cache with the product for x86-64 and the unit tests.
run_all() {
  rm -f "$logs/times" "$logs/fresh-debian-12.log"
  share_headers
  # What single parts need. Later, apt could replace the C library under a compiler.
  ./dev setup valgrind mmdebstrap qemu-system-arm openssh-client cpio e2fsprogs kmod squashfs-tools dosfstools fdisk mtools
  # A developer's build folder stays as it is. The bare system builds in the same way.
  ES_WHOLE=$(sed -n 's/^ES_WHOLE:BOOL=//p' build/dev/CMakeCache.txt 2>/dev/null || say ON)
  export ES_WHOLE
  start_lane compilers 19 products:aarch64 products:clang products:armv7
  if build_or_fail all dev edgeswarm judge simulate scenario; then
    built=dev
    source toolchains/dev/packages.bash
    [[ $(id -u) != 0 ]] || fetch_tools
    start_lane simulator 19 scenario check sim
    # Each lane takes the next test with daemons that no other one has begun.
    ES_TAKEN=$(mktemp -d)
    export ES_TAKEN
    start_lane fresh-system 5 fresh cluster
    start_lane clusters 0 cluster qemu
    run_parts cluster
    finish_lane fresh-system
    run_skipped_units
    start_lane after-fresh 5 mutants fuzz products:x86_64 gate
    run_parts qemu
    for lane in clusters after-fresh simulator; do finish_lane "$lane"; done
    rm -rf "$ES_TAKEN"
  fi
  finish_lane compilers
  say "== all took $SECONDS s"
}

shopt -s extglob
./dev setup
if [[ $# == 0 ]]; then run_all; else run_parts "$@"; fi

if [[ $((total_passed + total_failed + total_skipped)) == 0 && -z ${ES_TAKEN:-} ]]; then
  total_failed=1
  summary+=("FAILED there is no such test: $*")
fi

say "================================================================================"
for line in ${summary[@]+"${summary[@]}"}; do say "$line"; done
if [[ $total_skipped != 0 && ${ES_NO_SKIPS:-} == 1 ]]; then
  total_failed=$((total_failed + 1))
  say "FAILED $total_skipped skipped, but ES_NO_SKIPS=1 does not allow this; for the reasons, run: grep SKIP build/test-logs/*"
fi
line="$total_passed passed, $total_failed failed"
[[ $total_skipped == 0 ]] || line="$line, $total_skipped skipped"
say "$line"
[[ $total_failed == 0 ]]
