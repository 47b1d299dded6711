# usage: ./dev bench NAME [COUNT]: fetches the peers of a benchmark, and runs tests/bench/run.sh, which lists the names.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/packages.bash
[[ ${1:-} != pull ]] || fetch_registry >&2
if [[ ${1:-} == network ]]; then
  ./dev setup iperf3 >&2
  fetch_docker_engine || warn "cannot fetch a Docker engine to compare with"
fi
[[ ${1:-} != card && ${1:-} != images && ${1:-} != exec ]] || fetch_docker_engine || warn "cannot fetch a Docker engine to compare with"
[[ ${1:-} != move && ${1:-} != mirror ]] || { fetch_rsync && fetch_example_programs; } || warn "cannot fetch rsync and PostgreSQL"
[[ ${1:-} != volumes ]] || { fetch_rsync && fetch_packages "$EDGESWARM_CACHE/restic" restic; } || warn "cannot fetch rsync and restic"
[[ ${1:-} != store ]] || fetch_etcd || warn "cannot fetch etcd to compare with"
if [[ ${1:-} == idle ]]; then
  for peer in etcd serf docker_engine; do "fetch_$peer" || warn "cannot fetch $peer to compare with"; done
fi
exec tests/bench/run.sh "$@"
