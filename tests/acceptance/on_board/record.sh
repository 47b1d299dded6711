# shellcheck shell=sh disable=SC2154
# Records in $work what undo.sh must know about the board as it is now. A file in `new` names something that the board lacks.
# undo.sh removes only those things, so a record that is incomplete costs no data.
cd "$work" || exit
mkdir new before after
command -v edgeswarm >/dev/null || touch new/package
[ "$(dpkg-query -W -f '${db:Status-Status}' edgeswarm 2>/dev/null)" = config-files ] || touch new/package-record
getent group edgeswarm >/dev/null || touch new/group
is_absent() { [ ! -e "$1" ] && [ ! -L "$1" ]; }
if is_absent /etc/edgeswarm.conf; then touch new/settings; fi
if is_absent /etc/systemd/system/docker.service.d; then touch new/docker-drop-ins; fi
if is_absent "$data_dir"; then echo "$data_dir" >new/data-dir; fi
if is_absent "$run_dir"; then echo "$run_dir" >new/run-dir; fi
for file in $boot_files; do [ ! -e "$file" ] || cp --parents "$file" before; done
# The package sets these. Of a ratio and its number of bytes, the one that is not in use reads 0, and cannot be set to that.
grep -svx 0 /proc/sys/vm/dirty_*ratio /proc/sys/vm/dirty_*bytes /proc/sys/net/netfilter/nf_conntrack_buckets \
  /proc/sys/net/netfilter/nf_conntrack_max >sysctl || true
sync -f .
