# Sourced by every command of ./dev: defines paths, and functions that print messages.
set -euo pipefail
: "${ES_ROOT:?run this through ./dev}"
cd "$ES_ROOT"
# With an empty value, the directories would be in the root directory.
export EDGESWARM_CACHE=${EDGESWARM_CACHE:-${HOME:?}/.cache/edgeswarm}
# Tools that were only unpacked (packages.bash) come last, so that installed tools win.
export PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:$EDGESWARM_CACHE/bin
# The build whose programs are tested. A developer's is the quickest to bring up to date, and `test` to build from nothing.
if [[ -z ${ES_PRESET:-} ]]; then
  if [[ -f build/dev/build.ninja ]]; then ES_PRESET=dev; else ES_PRESET='test'; fi
fi
export ES_PRESET
ES_JOBS=${ES_JOBS:-$(nproc)}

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
