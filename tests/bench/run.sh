#!/usr/bin/env bash
# usage: ./dev bench card|channel|create|exec|failover|grow|idle|images|memory|mirror|move|neighbours|network|per_byte|placement|pull|releases|status|store|system|volumes [COUNT]
#
# Measure a build, and compare it with the targets in docs/BENCHMARKS.md. COUNT is the number of
# runs (default: create 9, exec 30, failover 10, grow 9, network 5, pull 5, store 15), of seconds (default:
# idle 30) or of nodes (default: images and status 100).
# The build is build/x86_64, or the binary in $EDGESWARM. Results are only reliable on an idle machine;
# therefore, the output includes the load.
#   card       time, bytes written and the longest fsync of a first deploy, a boot, an update and a removal of
#              Node-RED and of a Python service on a model of an SD card, compared with Docker Swarm
#   channel    bytes, requests and time of releases from a web server that is 150 ms away; time of a
#              bundle with shared images
#   create     time until 1 and 50 tasks of a new service run; the same number of `crun run` alone
#   exec       time of `exec true` in a task of the same node and of another, compared with Docker
#   failover   time until a write succeeds after the leader was killed, and until tasks run on
#              other nodes after a power cut
#   grow       cost of one update in a cluster with 1 to 10,000 tasks, and the memory used
#   idle       memory, processor time, traffic and disk writes of idle daemons, compared with dockerd,
#              etcd and serf; time from start until the API responds
#   images     time and bytes of a pull, a roll-out and an update on five nodes, compared with Docker
#              Swarm; time until a small image runs on COUNT nodes
#   memory     requests to a task within its reservation beside each kind of offender, for COUNT seconds
#              each (default 120), on a virtual board with 512 MB, with and without swap on zram
#   mirror     reads, freeze, age and writes of the mirror of PostgreSQL with COUNT MB (default 2000) on models
#              of SD cards, compared with rsync; outage of a move to it
#   move       outage of PostgreSQL while its volume of COUNT MB (default 1000) moves over 100 Mbit/s,
#              compared with stopping it and `rsync -a`; bytes of a pass to its mirror
#   neighbours the share of its reservation that a task gets, which task a leak ends in COUNT drawn cases (default 60), and
#              commits beside a writer, on a virtual board with 512 MB, compared with Docker
#   network    throughput and connections between tasks, compared with those between nodes, also of
#              Docker Swarm; names; cost of 200 services
#   per_byte   processor time of hashing, decompression and encryption, and their instructions for
#              ARM; builds its own programs, and ignores $EDGESWARM
#   placement  share of COUNT drawn sites (default 100) at which a task stays pending although a solver finds a
#              placement; runs the simulator of build/dev, or the program in $SCENARIO
#   pull       time and disk writes of a pull, compared with `skopeo copy` and tar
#   releases   bytes and inodes of the boards, and the size of a backup, after 300 releases
#   status     time of `edgeswarm status` with COUNT real daemons, also while one of them hangs
#   store      commits per second through the API, and their bytes on the disk, compared with etcd,
#              and with the binary in $ES_OTHER if it is set
#   system     failed requests while a virtual Raspberry Pi takes one system and undoes three; takes over an hour
#   volumes    processor time, freeze and memory of passes, backups and exports of COUNT files (default 200000), and of
#              a second COUNT of MB in large files (default 1000), compared with restic and rsync over ssh; 0 skips
#              either; with `memory` after both, it measures only that, and with `text`, the files compress well
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
case ${1:-} in
  memory) ES_MEMORY_SECONDS=${2:-120} exec "$root/dev" qemu memory ;;
  placement)
    "$root/dev" setup python3-pulp coinor-cbc
    [[ -n ${SCENARIO:-} ]] || "$root/dev" build scenario
    SCENARIO=${SCENARIO:-$root/build/dev/tests/scenario} exec "$here/placement.py" "${@:2}"
    ;;
  system) exec "$root/dev" qemu system ;;
  card | channel | create | exec | failover | grow | idle | images | mirror | move | neighbours | network | per_byte | pull | releases | status | store | volumes) ;;
  -h | --help) sed -n '2,/^[^#]/{/^#/s/^# \{0,1\}//p}' "$0"; exit 0 ;;
  *) echo "bench: choose card, channel, create, exec, failover, grow, idle, images, memory, mirror, move, neighbours, network, per_byte, placement, pull, releases, status, store, system or volumes; see ./dev bench --help" >&2; exit 2 ;;
esac
"$root/dev" setup tests
[[ $1 != card ]] || command -v npm >/dev/null || "$root/dev" setup npm
[[ -n ${EDGESWARM:-} || -x $root/build/x86_64/edgeswarm ]] || "$root/dev" build x86_64 edgeswarm
export EDGESWARM=${EDGESWARM:-$root/build/x86_64/edgeswarm}
exec "$here/$1.py" "${@:2}"
