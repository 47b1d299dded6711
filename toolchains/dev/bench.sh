# usage: ./dev bench create|failover|grow|idle|network|pull|store      run tests/bench/run.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/packages.bash
[[ ${1:-} != pull ]] || fetch_registry >&2
if [[ ${1:-} == network ]]; then
  ./dev setup iperf3 >&2
  fetch_docker_engine || warn "cannot fetch a Docker engine to compare with"
fi
[[ ${1:-} != store ]] || fetch_etcd || warn "cannot fetch etcd to compare with"
exec tests/bench/run.sh "$@"
