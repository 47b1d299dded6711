# shellcheck shell=sh disable=SC2154
# Prints the counters of writes for readings.py twice: after $settle_s seconds, and when standard input ends. One script does both,
# because each login writes to the card.
set +e
exec 2>/dev/null
device=$(readlink -f "/sys/dev/block/$(findmnt -nro MAJ:MIN -T "$data_dir" | tail -n 1)")
[ ! -e "$device/partition" ] || device=${device%/*}
# A container sees the counters of a disk that is not its own.
[ -b "/dev/${device##*/}" ] || device=

print_counters() {
  [ -z "$device" ] || sync
  daemon=$(systemctl show --value -p MainPID edgeswarm)
  echo "$1_uptime=$(cut -d ' ' -f 1 /proc/uptime)"
  echo "$1_disk=$([ -z "$device" ] || cat "$device/stat")"
  echo "$1_pid=$daemon"
  echo "$1_daemon=$(sed -n 's/^write_bytes: //p' "/proc/$daemon/io")"
}

timeout "$settle_s" cat
print_counters first
cat
print_counters last
echo "pss_kib=$(sed -n 's/^Pss: *\([0-9]*\).*/\1/p' "/proc/$daemon/smaps_rollup")"
