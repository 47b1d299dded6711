# Sourced by every command of ./dev: defines paths, and functions that print messages.
set -euo pipefail
: "${ES_ROOT:?run this through ./dev}"
cd "$ES_ROOT"
# With an empty value, the directories would be in the root directory.
export EDGESWARM_CACHE=${EDGESWARM_CACHE:-${HOME:?}/.cache/edgeswarm}
# Tools that were only unpacked (packages.bash) come last, so that installed tools win. CMake is only fetched to replace an older one.
export PATH=$EDGESWARM_CACHE/cmake/bin:$PATH:/usr/local/sbin:/usr/sbin:/sbin:$EDGESWARM_CACHE/bin

# One compiler for each processor, as far as the memory of the machine or the container has room for the largest one.
default_jobs() {
  local max_compiler_kib=2500000 memory_kib limit_bytes file jobs processors
  read -r _ memory_kib _ </proc/meminfo
  for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
    [[ -r $file && $(<"$file") != max ]] || continue
    limit_bytes=$(<"$file")
    memory_kib=$((limit_bytes / 1024 < memory_kib ? limit_bytes / 1024 : memory_kib))
  done
  processors=$(nproc) jobs=$((memory_kib / max_compiler_kib))
  echo $((jobs < 1 ? 1 : jobs < processors ? jobs : processors))
}
ES_JOBS=${ES_JOBS:-$(default_jobs)}

say() { printf '%s\n' "$*"; }
warn() { printf 'dev: %s\n' "$*" >&2; }
die() {
  warn "$*"
  exit 1
}
help_and_exit() { # the comment block at the top of the calling script is its help text
  sed -n '1,/^[^#]/{/^#/s/^# \{0,1\}//p}' "$1"
  exit 0
}
as_root() {
  if [[ $(id -u) == 0 ]]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    die "must be root to run: $*"
  fi
}
