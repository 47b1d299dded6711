# usage: ./dev scenario raft|cluster [--rewrite] FILE...      build and run build/dev/tests/scenario
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;; esac
./dev build dev scenario >&2
exec "$ES_ROOT/build/dev/tests/scenario" "$@"
