#!/bin/sh
# The program of each drawn service: program serve SERVICE NUMBER. It answers HTTP at port 800NUMBER, with BIND=hostname only at
# that address, and UDP at port 700NUMBER. It runs the other functions for the test at port 900NUMBER. They run as its children, so
# they see what it sees, unlike a command of `exec`.

serve() {
  read -r PROBE_START </proc/sys/kernel/random/uuid
  PROBE_TERMINAL=no
  [ ! -t 1 ] || PROBE_TERMINAL=yes
  export PROBE_START PROBE_TERMINAL PROBE_SERVICE="$1" PROBE_PID=$$ PROBE_ARGUMENTS="$*"
  trap 'kill $web $control $PROBE_DATAGRAMS; exit 0' TERM USR1
  trap 'kill $web $control $PROBE_DATAGRAMS; exit 1' USR2
  datagrams "700$2" 203.0.113.9 "750$2" &
  export PROBE_DATAGRAMS=$!
  address=
  [ "${BIND:-}" != hostname ] || address=$(hostname -i)
  httpd -f -p "${address:-0.0.0.0}:800$2" -h /www &
  web=$!
  until nc "${address:-127.0.0.1}" "800$2" </dev/null; do sleep 0.05; done
  nc -ll -p "900$2" -e /bin/program obey &
  control=$!
  wait
}

obey() {
  read -r line
  eval "$line" 2>/dev/null
  echo "start=$PROBE_START"
}

# Leaves the number of a step in each place that can keep it. Replicas that share a place leave one line each.
mark() {
  for directory in /layer /mnt/*; do
    marks=$(grep -x "$1" "$directory/mark-$PROBE_SERVICE"; echo "$1")
    echo "$marks" >"$directory/mark-$PROBE_SERVICE"
  done
}

# Prints KEY=VALUE for what the program sees, and for whom it reaches at each argument, which is LABEL=HOST:PORT.
look() {
  for target; do
    echo "reach ${target%=*}=$(RES_OPTIONS='timeout:1 attempts:1' timeout 3 wget -qO- "http://${target#*=}/cgi-bin/peer")" &
  done
  wait
  env | sed '/^PROBE_/d; s/^/variable /'
  echo "arguments=$PROBE_ARGUMENTS"
  echo "terminal=$PROBE_TERMINAL"
  echo "process 1=$((PROBE_PID == 1))"
  echo "image=$(cat /version)"
  echo "hostname=$(hostname)"
  echo "namespace=$(readlink /proc/self/ns/net)"
  echo "addresses=$(ip -o -4 address | awk -F '[ /]+' '{ printf "%s ", $4 }')"
  source=$(ip route get 203.0.113.9 | sed -n 's/.* src \([^ ]*\).*/\1/p')
  echo "default source=$(hostname -i | grep -qw "${source:-$(hostname -i)}" && echo 'that of the host name' || echo another)"
  echo "interface MTU=$(cat /sys/class/net/eth0/mtu)"
  echo "interface broadcast=$(ip -o -4 address show dev eth0 | awk '{ print $5 == "brd" ? "set" : "none" }' | sort -u | xargs)"
  echo "open files=$(awk '/open files/ { print $4, $5 }' /proc/self/limits)"
  echo "oom_score_adj=$(cat /proc/self/oom_score_adj)"
  echo "somaxconn=$(cat /proc/sys/net/core/somaxconn)"
  echo "shm size=$(stat -fc %b /dev/shm)"
  echo "device=$(stat -c '%F %t:%T' /dev/meter)"
  echo "extra host=$(awk '$2 == "meter" { print $1 }' /etc/hosts)"
  awk '/^search/ { print "dns search=" $2 } /^options.*rotate/ { print "dns option=rotate" }' /etc/resolv.conf
  sed -En 's/^(Umask|Uid|Gid|Groups|CapEff|CapBnd|NoNewPrivs|Seccomp):/status \1=/p' /proc/self/status
  for path in /layer /mnt/* /run/secrets/*; do
    [ -e "$path" ] || continue
    [ "$path" != /mnt/seeded ] || grep -q " $path " /proc/mounts || continue
    stat -c 'owner %n=%u:%g
mode %n=%A' "$path"
    # A write to an existing file would count as the container's own edit.
    if [ -f "$path" ]; then
      echo "content $path=$(cat "$path")"
      continue
    fi
    echo "writable $path=$(touch "$path/.$PROBE_START" && rm "$path/.$PROBE_START" && echo yes)"
    [ ! -e "$path/file" ] || echo "content $path=$(cat "$path/file")"
    echo "data $path=$(cd "$path" && grep -H . -- mark-* */mark-* | xargs)"
  done
}

"$@"
