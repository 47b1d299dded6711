# usage: ./dev build [PRESET] [TARGET]...
#
# Build PRESET in build/PRESET, and set it up first if necessary. PRESET is dev (default), separate, tidy, asan, tsan, cov, fuzz,
# x86_64, aarch64 or armv7; `products` builds the last three. `clients` builds the command line for laptops: client-linux-amd64,
# client-linux-arm64, client-macos-amd64 and client-macos-arm64. `all` builds every preset. Builds of the same preset wait for each
# other. ES_JOBS sets the number of parallel compilers (default: one for each processor, and at most one for each 2.5 GB of memory).
#
# Without TARGET, `fuzz` builds the fuzz targets, a product builds all but the unit tests, and other presets build all.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

unset LC_ALL # which other commands set; the compiler cache would miss everything
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1 # huge pages save a compiler most of its page faults
presets=(dev separate tidy asan tsan cov fuzz)
products=(x86_64 aarch64 armv7)
clients=(client-{linux,macos}-{amd64,arm64})

# Copies ninja's output, but of its status lines only one for each fifth of the work, and none in the first seconds. The last steps
# take longest, so it also prints the status when the last one is half a minute old.
show_progress() { # preset
  local part line='' finished=0 total='?' fifths=0 shown=0 start=$SECONDS shown_at=$SECONDS
  while :; do
    if IFS= read -r -t 5 part; then
      line+=$part
      if [[ $line =~ ^\[([0-9]+)/([0-9]+)\]\  ]]; then
        finished=${BASH_REMATCH[1]} total=${BASH_REMATCH[2]}
        fifths=$((5 * finished / total))
      elif [[ $line != 'ninja: Entering directory'* && $line != 'ninja: no work to do.' ]]; then
        say "$line"
      fi
      line=
    elif (($? > 128)); then # The timeout may come in the middle of a line.
      line+=$part
    else
      break
    fi
    if ((fifths > shown && SECONDS - start >= 3 || SECONDS - shown_at >= 30)); then
      shown=$fifths shown_at=$SECONDS
      say "build $1: $finished of $total steps, $((SECONDS - start)) s"
    fi
  done
}

build_one() { # preset target...
  local preset=$1 directory=build/$1
  shift
  # No other program is of use with libFuzzer's instrumentation, which is slow to compile.
  if [[ $# == 0 && $preset == fuzz ]]; then set -- fuzz_targets; fi
  "$ES_ROOT/dev" setup "$preset"
  [[ $preset != client-* ]] || "$ES_ROOT/dev" tools zig
  mkdir -p "$directory"
  exec 8>"$directory/.lock"
  flock -n 8 || { warn "waiting for another build of $preset"; flock 8; }
  # CMake itself does not notice that a preset has changed.
  if [[ ! -f $directory/build.ninja ]] || ! cmp -s CMakePresets.json "$directory/presets.json"; then
    cmake --fresh --preset "$preset" >"$directory/configure.log" 2>&1 || { cat "$directory/configure.log" >&2; exit 1; }
    cp CMakePresets.json "$directory/presets.json"
  fi
  # Compilers must not inherit the lock: a background process could keep it.
  NINJA_STATUS='[%f/%t] ' ninja -C "$directory" -j "$ES_JOBS" -k 20 "$@" 8>&- | show_progress "$preset"
  exec 8>&-
}

case ${1:-} in -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;; esac
chosen=(dev)
case ${1:-} in
  '') ;;
  all) shift; chosen=("${presets[@]}" "${products[@]}" "${clients[@]}") ;;
  clients) shift; chosen=("${clients[@]}") ;;
  products) shift; chosen=("${products[@]}") ;;
  *)
    if [[ " ${presets[*]} ${products[*]} ${clients[*]} sim sim-profile " == *" $1 "* ]]; then
      chosen=("$1")
      shift
    fi
    ;;
esac
for preset in "${chosen[@]}"; do
  build_one "$preset" "$@"
done
