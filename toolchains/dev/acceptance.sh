# shellcheck shell=sh
# Runs tests/acceptance, which prints its own help. This script also runs on macOS, so it does not use common.sh.
if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 8))' 2>/dev/null; then
  echo "dev: acceptance needs Python 3.8 or later; install it as python3" >&2
  exit 1
fi
PYTHONPATH=${ES_ROOT:?run this through ./dev}/tests exec python3 -B -m acceptance "$@"
