# shellcheck shell=sh disable=SC2154
# Removes what `./dev acceptance` has made on this board, and at last itself. Run it as root. It can be repeated after a failure.
set -e
cd "$work"
die() { echo "$*" >&2 && exit 1; }
has_daemon() { timeout 60 edgeswarm info >/dev/null 2>&1; }

# Somebody may run this script long after the test, when the board has other work.
refuse_if_in_use() {
  advice="so nothing was removed; to keep the board as it is, delete $work"
  for volume in "$data_dir"/volumes/*; do
    case ${volume##*/} in '*' | acceptance_*) ;; *) die "the test has not made $volume, $advice" ;; esac
  done
  [ -e "$data_dir/node.pem" ] || return 0
  [ -e node-id ] || die "the test has not made this board's cluster, $advice"
  has_daemon || return 0
  node_id=$(edgeswarm info --format '{{.Swarm.NodeID}}')
  [ ! -s node-id ] || [ "$node_id" = "$(cat node-id)" ] || die "this board is in another cluster now, $advice"
  if edgeswarm ps --format '{{.Names}}' | grep -qv '^acceptance[_-]'; then die "this board runs other containers, $advice"; fi
}

# Tasks release their volumes and images a moment after the node has left.
retry() {
  for _ in $(seq 30); do
    if "$@" 2>/dev/null; then return; fi
    sleep 1
  done
  "$@"
}

# This is for a data directory that was there before, and may have the owner's images.
leave_cluster() {
  retry has_daemon || die "the daemon does not answer; see journalctl -u edgeswarm"
  [ ! -e "$data_dir/node.pem" ] || edgeswarm leave --force
  for volume in $(edgeswarm volume ls -q | grep '^acceptance_'); do retry edgeswarm volume rm "$volume"; done
  for image in $(edgeswarm image ls -q --no-trunc --filter label=edgeswarm-acceptance | sort -u); do
    retry edgeswarm image rm --force "$image"
  done
  rm node-id
}

remove_package() {
  if [ -e new/package-record ]; then
    # A purge deletes the settings, whoever has written them.
    [ -e new/settings ] || [ ! -e /etc/edgeswarm.conf ] || { cp -a /etc/edgeswarm.conf . && sync -f .; }
    retry dpkg --purge --force-remove-reinstreq edgeswarm # apt's timer may have the lock
    if [ -e edgeswarm.conf ] || [ -L edgeswarm.conf ]; then cp -a edgeswarm.conf /etc/; fi
  else
    retry dpkg --remove --force-remove-reinstreq edgeswarm
  fi
  if [ -e new/group ] && getent group edgeswarm >/dev/null; then groupdel edgeswarm; fi
  for record in new/run-dir new/data-dir; do [ ! -s $record ] || rm -rf --one-file-system "$(cat $record)"; done
  while IFS=: read -r file value; do
    [ ! -w "$file" ] || [ "$(cat "$file")" = "$value" ] || echo "$value" >"$file"
  done <sysctl
}

restore_boot_files() {
  for file in $boot_files; do
    are_equal "$file" "after$file" || continue # doctor has not written it, or the owner has since
    if [ -e "before$file" ]; then
      cp "before$file" "$file.acceptance"
      sync "$file.acceptance"
      mv "$file.acceptance" "$file"
    else
      rm "$file"
    fi
    sync -f "${file%/*}"
  done
}

restore_firewall() {
  sh firewall.sh || die "cannot restore the firewall; run the commands in $work/firewall.sh, and delete that file"
  [ ! -e new/docker-drop-ins ] || rmdir /etc/systemd/system/docker.service.d 2>/dev/null || true
  rm firewall.sh
}

refuse_if_in_use
restore_boot_files
[ -e new/data-dir ] || [ ! -e node-id ] || leave_cluster
[ ! -e new/package ] || remove_package
[ ! -s firewall.sh ] || restore_firewall
cd /
rm -rf "$work" /run/edgeswarm-acceptance
sync -f ~root
