#!/bin/bash
# When DHCP has failed, NetworkManager 1.42 pauses for 300 s, and then tries the profile again. If another program adds an address
# in that pause, it calls the device "connected (externally)", and does not try again. 1.52 does the same. With an endless
# ipv4.dhcp-timeout there is no pause, so config/network/NetworkManager.conf sets that.
#
# Seen, 320 s after the failure:  plain0: 2 attempts, disconnected
#                                 added0: 1 attempts, connected (externally)
#
# Run it as root on Debian 12 for amd64; it takes 6 minutes. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p archives/partial root/{dev,proc,sys,run/dbus,usr/{bin,lib,lib64,sbin}}
ln -s usr/{bin,lib,lib64,sbin} root
apt-get -qq -o Dir::Cache="$work" -o Dir::State::status=/dev/null -o APT::Sandbox::User=root -o Debug::NoLocking=1 --download-only \
  --no-install-recommends install 'network-manager=1.42.4-*' dbus-daemon dbus-system-bus-common >/dev/null
for package in archives/*.deb; do dpkg --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C root; done
echo root:x:0:0::/: >root/etc/passwd
ln -sT /run root/var/run
sed -i '/<user>/d' root/usr/share/dbus-1/system.conf
chroot root dbus-uuidgen >root/etc/machine-id

cat >inside <<'END'
mount -t proc proc root/proc; mount --bind /dev root/dev
mount -t sysfs sysfs root/sys; mount -o remount,bind,ro root/sys # so that it does not wait for udevd
for device in plain0 added0; do
  ip link add $device type veth peer name to-$device; ip link set to-$device up
  printf '%s\n' '[connection]' id=$device type=ethernet interface-name=$device autoconnect-retries=1 '[ipv4]' method=auto dhcp-timeout=3 \
    '[ipv6]' method=disabled | install -m 600 /dev/stdin root/etc/NetworkManager/system-connections/$device.nmconnection
done
chroot root dbus-daemon --system --fork --nopidfile 2>/dev/null
chroot root NetworkManager --debug >log 2>&1 &
sleep 20
ip address add 192.0.2.7/24 dev added0
sleep 305
for device in plain0 added0; do
  state=$(chroot root nmcli -g DEVICE,STATE device | sed -n "s/^$device://p")
  echo "$device: $(grep -c "^<info>.*auto-activating connection '$device'" log) attempts, $state"
done
END
seen=$(unshare --net --mount --uts --pid --fork bash -e inside)
echo "$seen"
[[ $seen == $'plain0: 2 attempts, disconnected\nadded0: 1 attempts, connected (externally)' ]]
