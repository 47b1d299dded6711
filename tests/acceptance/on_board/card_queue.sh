# shellcheck shell=sh disable=SC2154
# Measures commits beside a writer with the queue that the daemon has given the card, and then with the kernel's. Prints nothing
# unless the data directory is on a card with the daemon's queue.
device=$(readlink -f "/sys/dev/block/$(findmnt -nro MAJ:MIN -T "$data_dir" | tail -n 1)")
[ ! -e "$device/partition" ] || device=${device%/*}
[ "$(cat "$device/device/type" "$device/queue/nr_requests" 2>/dev/null | tr -d '\n')" = SD4 ] || exit 0
directory=$(mktemp -d "$data_dir/acceptance.XXXXXX")
short_kb=$(cat "$device/queue/max_sectors_kb")

set_queue() {
  echo "$1" >"$device/queue/nr_requests"
  echo "$2" >"$device/queue/max_sectors_kb"
}

trap 'set_queue 4 "$short_kb"; rm -rf "$directory"' EXIT
echo "short=$(perl "$work/workload.pl" commit_beside_writer "$directory" "$duration_s")"
set_queue 128 "$(cat "$device/queue/max_hw_sectors_kb")"
echo "long=$(perl "$work/workload.pl" commit_beside_writer "$directory" "$duration_s")"
