# shellcheck shell=sh disable=SC2154
# Prints lines NAME=VALUE about a board, and changes nothing. An empty value means "none".
set +e
exec 2>/dev/null
first_of() { for path; do [ ! -e "$path" ] || { echo "$path" && return; }; done; }
process() { cat /proc/[0-9]*/comm | grep -Ex -m 1 "$1"; }

ask_docker() {
  [ "$(readlink "$(command -v docker)")" != ../lib/edgeswarm/docker ] || return
  # A request to the socket would start a stopped engine, and with it its containers.
  [ "$(systemctl is-active docker.socket docker.service | xargs)" != 'active inactive' ] || return
  timeout 30 docker "$@" | head -n 1
}

echo "identity=$(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)"
echo "work_dir=$work"
echo "earlier_run=$(first_of "$work")"
echo "cluster=$(first_of "$data_dir/node.pem" "$data_dir/membership" /var/lib/docker/swarm/state.json)"
echo "cluster=$(process 'kubelet|kubelite|k3s.*')"
for key in join-token first-board site-secret site-bundle bundle-url report-url; do
  case $(setting $key) in '' | no) ;; *) echo "site_setting=$key" ;; esac
done
echo "container=$(process 'containerd-shim|conmon|edgeswarm-shi.*|lxc-start|systemd-nspawn')"
echo "container=$(ask_docker ps -q)"
echo "volume=$(first_of "$data_dir"/volumes/* "$data_dir"/volumes/.[!.]*/* /var/lib/docker/volumes/*/_data \
  /var/lib/containers/storage/volumes/*/_data /home/*/.local/share/containers/storage/volumes/*/_data \
  /home/*/.local/share/docker/volumes/*/_data)"
echo "volume=$(ask_docker volume ls -q)"
for program in systemctl perl ip; do command -v $program >/dev/null || echo "missing=$program"; done
echo "ports=$(sed -n 's/^ *[0-9]*: [0-9A-F]*:\([0-9A-F]*\) [0-9A-F:]* 0A .*/\1/p' /proc/net/tcp /proc/net/tcp6 | xargs)"
echo "free_mib=$(df -m --output=avail ~root "$(first_of "$data_dir" /var/lib)" | tail -n +2 | sort -n | head -n 1)"

echo "version=$(edgeswarm --version)"
echo "daemon=$(edgeswarm info --format '{{.Swarm.LocalNodeState}}')"
echo "package_state=$(dpkg-query -W -f '${db:Status-Status}' edgeswarm)"
echo "architecture=$(dpkg --print-architecture)"
echo "cmdline_file=$(first_of /boot/firmware/cmdline.txt /boot/cmdline.txt)"

echo "model=$(tr -d '\0' </sys/firmware/devicetree/base/model)"
echo "kernel=$(uname -r)"
# shellcheck disable=SC1091
echo "system=$(. /etc/os-release && echo "$ID $VERSION_ID")"
echo "memory_kib=$(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo)"
echo "card=$(cat /sys/block/mmcblk0/device/name /sys/block/mmcblk0/device/date | xargs)"
link=/sys/class/net/$(ip route show default | sed -n '1s/.* dev \([^ ]*\).*/\1/p')
echo "wireless=$(first_of "$link/wireless" "$link/phy80211")"
echo "link_mbit=$(cat "$link/speed")"
