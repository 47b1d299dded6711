# usage: ./dev differential [OPTION]...
#
# Play random projects on Docker Compose and on two boards, and compare them (docs/internals/testing.md). This needs root.
# The program is $EDGESWARM, or a fresh build. The exit status is 1 if there is a difference.
# Relative paths start at the root of the checkout.
#   --seed N            the seed of the first project (default: random); the next one has N + 1
#   --count N           end when N projects in a row have shown nothing new (default 100)
#   --minutes N         begin no project after this time
#   --keep-going        go on after a difference, and report each kind once
#   --shrink-minutes N  the limit for shrinking one project (default 10, and 0 with --keep-going)
#   --only REGEX        look only for the differences that match
#   --known FILE...     pass over the differences of these saved projects
#   --replay FILE...    play saved projects, and draw none
#   --lives             draw longer lives, and compare only the markers that programs write into their mounts
#   --control           compare Compose with Compose, which must show no difference
#   --out DIR           where to save projects that differ (default build/differential)
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;; esac
[[ -n ${EDGESWARM:-} ]] || ./dev build dev edgeswarm
./dev setup tests
./dev tools docker
./dev tools e2e
export EDGESWARM=${EDGESWARM:-build/dev/edgeswarm} PYTHONPATH=tests PATH=$EDGESWARM_CACHE/docker-newest:$PATH:$EDGESWARM_CACHE/bin
exec /usr/bin/python3 -B -m differential "$@"
