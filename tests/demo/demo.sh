#!/usr/bin/env bash
# usage: ./dev demo [--keep|--stop]
#
# Run five boards in network namespaces on this machine. Three managers and two workers form a
# cluster and run a service. Then the leader is killed, and a worker loses power while a client gets
# the page of a Compose file. Everything is removed at the end, even after Ctrl-C.
#   --keep   keep the cluster running, and show how to use it
#   --stop   stop a cluster that was started with --keep
# To use an existing binary instead of building one, set EDGESWARM=PATH.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)

case ${1:-} in
  -h | --help) sed -n '2,/^[^#]/{/^#/s/^# \{0,1\}//p}' "$0"; exit 0 ;;
  '' | --keep | --stop) ;;
  *) echo "demo: unknown option '$1'; see ./dev demo --help" >&2; exit 2 ;;
esac
[[ $# -le 1 ]] || { echo "demo: use only one option, --keep or --stop" >&2; exit 2; }

if [[ ${1:-} != --stop && -z ${EDGESWARM:-} ]]; then
  "$root/dev" setup dev lab
  "$root/dev" build dev edgeswarm
  export EDGESWARM=$root/build/dev/edgeswarm
fi
if [[ $(id -u) != 0 ]]; then
  command -v sudo >/dev/null || { echo "demo: must be root to create namespaces and containers" >&2; exit 1; }
  exec sudo --preserve-env=EDGESWARM "$here/demo.py" "$@"
fi
exec "$here/demo.py" "$@"
